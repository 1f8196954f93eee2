// The peers of one connection: it asks them for topologies, and decides which topology to follow.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>

#include "client/sdk/transport/cluster/own_region.h"
#include "client/sdk/transport/cluster/routes.h"
#include "client/sdk/transport/grpc_connection.h"
#include "client/sdk/transport/node_clocks.h"
#include "client/sdk/transport/poll_router.h"

namespace gyre {
inline namespace sdk_v1 {

// Must be owned by a shared_ptr. Thread-safe.
class Discovery final : public PeerHost, public std::enable_shared_from_this<Discovery> {
 public:
  // After Shutdown, gRPC gets this long to let go of a connection.
  static constexpr std::chrono::milliseconds kLateEndMax{60000};

  Discovery(const GrpcConnectionOptions& options, std::shared_ptr<Timer> timer,
            std::shared_ptr<Running> running);
  ~Discovery() override;
  // Shuts all peers down.
  void Shutdown();

  // These five are as in Connection.
  std::optional<PeerId> Pick(const Request& request, std::span<const PeerId> avoid);
  bool IsLinearizable(const std::string& keyspace);
  uint64_t FirstClusterId();
  std::string Region();
  uint64_t Random();

  std::shared_ptr<Peer> PeerOf(PeerId id);
  PollRouter::Paths PathsTo(uint64_t node);
  struct Informant {
    std::shared_ptr<Peer> peer;  // nullptr if none is left.
    bool needs_probe = false;
  };
  // A node outside `tried` to ask for a watcher's sources.
  Informant ForSources(std::span<const PeerId> tried);
  NodeClocks& clocks() const { return *environment_.clocks; }
  NodeHealth& health() const { return environment_.statistics->health; }

  // Asks the node for its topology, and learns from it. `done` gets OK if the node may get calls.
  void Probe(PeerId id, std::function<void(const absl::Status&, const v1::Topology&)> done);
  // Asks for a topology, `first` first; soon if one was asked for only just now.
  void Refresh(std::optional<PeerId> first);

  void Vet(PeerId peer, const v1::Topology& topology, std::function<void(const v1::Topology&)> then) override;
  absl::Status OnTopology(PeerId peer, const v1::Topology& topology) override;
  absl::Status OnSources(PeerId peer, const std::string& region) override;
  std::string LayoutDigest() override;
  void OnEpoch(PeerId peer, uint64_t layout_epoch) override;
  void OnForwarded(const Request& request) override;
  void OnTrouble(PeerId peer, int failures) override;
  void OnStall(PeerId peer, TimePoint::duration silence) override;
  bool HasWorkingSession() override;
  void ConnectToSeveral() override;
  void PingOthers(PeerId silent, const std::function<void()>& answered) override;

 private:
  // REQUIRES, for these seven: mutex_ is held.
  const std::shared_ptr<Peer>& PeerAt(PeerId id);
  bool MayReplaceCluster(PeerId stranger) const;
  bool ReplacesCluster(PeerId stranger) const;
  bool IsOutdated(const v1::Topology& topology);
  // Returns the peers that may get no calls any more.
  std::vector<std::shared_ptr<Peer>> Follow(const v1::Topology& topology);
  void SetKeyspaces(KeyspaceKinds keyspaces);
  bool IsUnwanted(PeerId peer) const;

  void RefreshLater(TimePoint time);
  // Asks the first of `asked`, and if that fails the next.
  void AskInTurn(std::vector<PeerId> asked);
  void LookForSuccessor();

  const Peer::Environment environment_;
  const std::chrono::milliseconds topology_age_max_;
  std::atomic<uint64_t> epoch_{0};  // The epoch of the layout that is followed; 0: none.

  // Guards what follows. Every call takes it, and an absl::Mutex is slow in programs that leave its search
  // for deadlocks on.
  std::mutex mutex_;
  AddressBook book_;
  Routes routes_;
  std::vector<std::shared_ptr<Peer>> peers_;  // By PeerId; each is made when first needed.
  std::shared_ptr<const KeyspaceKinds> keyspaces_ = std::make_shared<KeyspaceKinds>();
  Lineage lineage_;
  OwnRegion region_;
  uint64_t unopposed_ = 0;  // Another cluster, for which Vet has found no node of this one alive. 0: none.
  std::optional<TimePoint> behind_since_;  // Since then every topology was older than `epoch_`.
  std::string layout_digest_;
  TimePoint topology_at_;
  TimePoint refresh_after_;
  bool refreshing_ = false;  // A refresh is under way, or waits for `refresh_after_`.
  bool ended_ = false;

  std::mutex random_mutex_;
  std::mt19937_64 random_;  // Guarded by random_mutex_.
};

}  // namespace sdk_v1
}  // namespace gyre
