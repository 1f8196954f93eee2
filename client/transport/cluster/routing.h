// Which node a call goes to: a pure function of the members, of what is known of their health, and of the
// key.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "gyre/connection.h"
#include "ring/partition.h"
#include "ring/ring.h"

namespace gyre {
inline namespace sdk_v1 {

// What the client itself saw of the nodes lately, by PeerId: until when each is better left alone.
using AvoidUntil = std::span<const TimePoint>;

// Which of several replicas that are equally well is wanted most.
using Score = absl::FunctionRef<size_t(PeerId)>;
inline size_t Alike(PeerId) { return 0; }

// What a client sees of a node's work for it.
struct Load {
  size_t outstanding = 0;         // calls that it has not answered
  TimePoint::duration silent{};   // since it answered last, or was asked while it owed nothing
  TimePoint::duration usually{};  // nodes are silent for so long
  // It has been silent for much longer than that. Whoever waits for it makes no other calls, so that in the
  // end all would wait for it.
  bool hangs() const { return SilentFor(std::chrono::milliseconds(5)); }
  // It has been so for so long that it is better left alone for a while, even when it speaks again.
  bool stalls() const { return SilentFor(std::chrono::milliseconds(30)); }

 private:
  bool SilentFor(TimePoint::duration unnoticed) const;
};

// How much a node is wanted for a get that several replicas answer: any of them may coordinate it. Those of
// one moment go to the same node, in one message, which makes one of what it asks the others, too. When it
// has more than half of all `in_flight`, the rest goes to the next best, so that two work at a time. The next
// moment has another favourite: each node gets its share. One that hangs is wanted least.
size_t Favour(PeerId id, const Load& load, size_t in_flight, TimePoint now);

// How much a node is wanted for a write, and for a get that one replica answers. All clients of a machine
// send these of a key to the same replica, the one with the highest `rank`: another may not know yet what was
// written just before. And to as few nodes as hold the keys, so that calls share messages and disk batches.
// Each machine ranks the nodes in an order of its own, so that together they use all alike. Only a node that
// hangs with more than half of all calls is wanted less.
size_t FavourAtHome(uint64_t rank, const Load& load, size_t in_flight);

inline constexpr PeerId kNoPeer = std::numeric_limits<PeerId>::max();

// One layout as a client uses it. Immutable: any thread may use it.
class Routing {
 public:
  // As the cluster says, the best first. A node that refills its store must ask the others before each put.
  enum class State : uint8_t { kUp, kRefilling, kSuspect, kDown };
  struct Node {
    Member member;
    PeerId peer = kNoPeer;  // kNoPeer: its address is not known yet
    State state = State::kUp;
  };
  struct Input {
    uint64_t epoch = 0;
    std::vector<Node> nodes;                                            // all members
    std::map<std::string, size_t, std::less<>> replicas;                // N in this region
    std::map<std::string, PartitionRule, std::less<>> partitions = {};  // of those that have them
  };
  // INVALID_ARGUMENT when the nodes make no ring.
  static absl::StatusOr<Routing> Build(Input input);

  uint64_t epoch() const { return epoch_; }

  // The first replica of the key that is well, of those the one with the highest score; if none is, the first
  // other node that is; if none is, the least ill. A key that is empty may go anywhere. Nothing in `avoid` is
  // returned.
  std::optional<PeerId> Pick(std::string_view keyspace, std::string_view key, TimePoint now,
                             AvoidUntil health, std::span<const PeerId> avoid, Score score = Alike) const;

 private:
  struct Host {
    PeerId peer;
    State state;
  };
  explicit Routing(Ring ring) : ring_(std::move(ring)) {}

  uint64_t epoch_ = 0;
  Ring ring_;
  std::vector<Host> hosts_;  // by MemberIndex
  std::map<std::string, size_t, std::less<>> replicas_;
  std::map<std::string, PartitionRule, std::less<>> partitions_;
};

// Without a routing: the first of `peers` outside `avoid` that is well, else the first outside it.
std::optional<PeerId> PickAny(std::span<const PeerId> peers, TimePoint now, AvoidUntil health,
                              std::span<const PeerId> avoid);

}  // namespace sdk_v1
}  // namespace gyre
