// The control thread: drives membership as a lane drives a node. Few messages, each decision durable before
// it is told.
//
// Threads: everything public may be called from any thread.
#pragma once

#include <absl/status/statusor.h>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "server/core/membership/membership.h"
#include "server/lane/cluster_state.h"
#include "server/lane/commit_thread.h"
#include "server/lane/inbox.h"
#include "server/lane/pulse.h"
#include "server/lane/runtime.h"
#include "server/lane/stop_flag.h"

namespace gyre {

class ControlThread {
 public:
  // Called on the control thread.
  struct Hooks {
    std::function<void(const std::string& to_address, const control::Message& message)> tell;
    // Whether a node with a layout has received a message from before this node had one.
    std::function<bool()> reached_cluster = [] { return false; };
    std::function<void(const Layouts& layouts)> new_layouts;  // in the order of their stamps
    std::function<LaneSteps()> steps;                         // what the lane has done about them
    // After every round: who there is, and (sorted by id) who of the members is suspected.
    std::function<void(const ClusterState::Known& known, const std::vector<NodeId>& suspects)> known;
    std::function<NodeFactsValue()> facts;  // what this node says of itself
    std::function<Presence()> presence;     // what it tells a member that wants to stop
    std::function<void(const std::string& sentence)> log;
    std::function<void(const std::string& sentence)> warn;
    std::function<void(const std::string& sentence)> removed;  // this node must end, and why
    // Called again and again once this node was given up, or has handed over. It need not end.
    std::function<void()> has_left = [] {};
    std::function<void(uint64_t generation)>
        outlived;  // MembershipOutbox::outlived, each time that it is said
    std::function<void(const std::string& how)> older_copy;  // MembershipOutbox::older_copy, the same
    std::shared_ptr<Pulse> pulse = std::make_shared<Pulse>();
  };
  // What membership persisted in earlier lives must have been given to `membership` already.
  ControlThread(std::unique_ptr<Membership> membership, Clock& clock, CommitThread& disk, ClusterState& state,
                Hooks hooks);
  ~ControlThread() { Stop(); }

  // Both are dropped while many wait, as they do when the disk stalls. Peers say everything again.
  void Receive(control::Message message);
  // This peer knows more of the layouts: it is asked at once.
  void WantLayout(NodeId from) {
    if (inbox_.size() < kWaitingMax) inbox_.Push(LayoutWantedFrom{from});
  }

  // Asks for a change of the layout; `done` is called once, on the control thread: the view that has it, or
  // why not. A change of a keyspace is told as LayoutChange::until_known says. While the disk refuses to
  // store a decision, changes in progress end with UNKNOWN, and new ones with the disk's error.
  using Done = std::function<void(absl::StatusOr<std::shared_ptr<const View>>)>;
  void Change(LayoutChange::What what, Duration timeout, Done done);
  // The same for a claim or its release; errors as of StopClaim::Ask. While too many inputs wait, `done` is
  // called at once, with RESOURCE_EXHAUSTED.
  void AskAboutStop(StopRequest request, Done done);

  // Idempotent. Changes under way are answered with UNKNOWN.
  void Stop();

  // What Membership persists lies below kMetaMembership in Table::kMeta.
  static absl::StatusOr<std::map<std::string, std::string>> Load(Engine& engine);

 private:
  static constexpr size_t kWaitingMax = 2048;

  struct LayoutWantedFrom {
    NodeId peer;
  };
  struct ChangeWanted {
    LayoutChange change;
    Duration timeout = {};
    Done done;
  };
  struct StopWanted {
    StopRequest request;
    Done done;
  };
  using Item = std::variant<control::Message, ChangeWanted, StopWanted, LayoutWantedFrom>;

  void Loop();
  bool TakeInputs(Duration timeout);
  void AnswerCallers(const absl::Status& disk_error);
  void Step(Now now, Item item);
  void Carry(MembershipOutbox& out);
  void Persist(const std::vector<MembershipOutbox::Persist>& persists);

  const std::unique_ptr<Membership> membership_;
  Clock& clock_;
  CommitThread& disk_;
  ClusterState& state_;
  const Hooks hooks_;
  Inbox<Item> inbox_;
  std::deque<Item> inputs_;  // taken from the inbox, and not stepped yet
  MembershipOutbox out_;
  std::map<uint64_t, Done> waiting_;  // by ticket
  uint64_t next_ticket_ = 1;
  std::map<std::string, std::string> notes_;  // what is no decision and not durable yet, by key
  Instant notes_at_;                          // when that is tried again
  StopFlag stopping_;
  std::thread thread_;
};

}  // namespace gyre
