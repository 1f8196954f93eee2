// The control loop of a simulated node: a real Membership, driven as the control thread drives it.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ring/features.h"
#include "server/core/layout/rebuild.h"
#include "server/core/membership/membership.h"
#include "tests/sim/world/node.h"
#include "tests/sim/world/world.h"

namespace gyre::sim {

class SimControl {
 public:
  class Host {
   public:
    virtual ~Host() = default;
    virtual void Told(SimNode& from, const std::string& to_address, control::Message message) = 0;
    // This node must end: it was removed.
    virtual void Removed(SimNode& node) = 0;
    // It has found its store to be an older copy, and must begin anew. Told again and again.
    virtual void OlderCopy(SimNode& node) = 0;
    // It has left and handed over all. Told again and again.
    virtual void MayBeStopped(SimNode& node) = 0;
    virtual ClusterStatistics StatisticsAt(SimNode& node) = 0;
    // It has decided to rebuild its damaged store. `awaited`: some recovery cannot go on without that.
    virtual void Rebuilds(SimNode& node, bool awaited) = 0;
  };

  SimControl(World& world, Host& host, SimNode& node) : world_(world), host_(host), node_(node) {}

  static const std::string& AddressOf(const SimNode& node) { return node.name(); }
  // What a member has on its disk that helped to form the cluster.
  static void Form(SimNode& node, const Layout& first);

  // Begins a life, and with it the node's: on what the last ones left on its disk. False: it was removed, and
  // may not start any more.
  bool Start(const std::vector<std::string>& seeds);
  void Stop();

  void Receive(control::Message message);
  void WantLayout(NodeId from);
  using Done = std::function<void(const absl::Status& status)>;
  void Change(LayoutChange::What what, Duration timeout, Done done);
  // As StoreDamage::Accept.
  void AcceptDamage() { damage_accepted_ = damage_accepted_ || obstacle_.awaits_consent; }
  bool damage_accepted() const { return damage_accepted_; }

  // It says that it runs that release, so later gates of ring/features.h close. Its code stays today's.
  void SetRelease(ReleaseLevel level) { version_ = FirstVersionAt(level); }
  // From its next start on.
  void SetMachine(MachineLabel machine) { machine_ = std::move(machine); }
  // What it says of its rows, whatever its store holds.
  void SetRowCounts(std::map<uint32_t, RowTotals> rows) { rows_ = std::move(rows); }
  bool running() const { return membership_.has_value(); }
  // REQUIRES: running.
  const Membership& membership() const { return *membership_; }
  const Layouts& layouts() const { return membership_->layouts(); }

 private:
  void Turn();
  void WakeAt(Instant when);
  void Carry(MembershipOutbox& out);
  bool Persist();
  void WatchStore();
  NodeFactsValue Facts() const;

  World& world_;
  Host& host_;
  SimNode& node_;
  std::optional<Membership> membership_;
  std::deque<std::function<void(Now now, MembershipOutbox& out)>> inbox_;
  MembershipOutbox out_;  // what is not durable yet
  bool blocked_ = false;  // the disk refuses it
  std::map<uint64_t, Done> waiting_;
  uint64_t next_ticket_ = 1;
  uint64_t life_ = 0;
  std::string version_ = FirstVersionAt(kOwnLevel);
  std::map<uint32_t, RowTotals> rows_;
  MachineLabel machine_;
  RebuildNotice notice_;
  RebuildObstacle obstacle_;
  bool damage_accepted_ = false;
  bool rebuilds_next_ = false;
  Instant watch_at_;
  std::optional<Instant> wake_;
};

}  // namespace gyre::sim
