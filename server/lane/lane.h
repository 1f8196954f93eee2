// A lane: the one loop that turns a node's obligations into I/O.
//
// A turn drains everything that waits, steps the core, starts one disk batch and sends one batch of messages
// per peer. While the disk syncs, the next batch grows: that is the group commit. NOT thread-safe: one thread
// at a time drives it.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <deque>
#include <optional>
#include <vector>

#include "server/core/node.h"
#include "server/lane/runtime.h"

namespace gyre {

class Lane {
 public:
  // A disk batch ends at about this many bytes; what is left follows in the next.
  static constexpr size_t kBatchBytesMax = 4 << 20;
  // A turn with streamed rows takes many milliseconds, in which the disk should not be idle. So if rows wait
  // beyond this many bytes when a batch ends, the next one starts at once, and not at the end of the turn.
  static constexpr size_t kLargeBatchBytes = 512 << 10;
  // A turn reads about so much from the caches. What is left waits for the next one: meanwhile what was read
  // is answered, and lets go of its memory.
  static constexpr size_t kReadBytesMax = 16 << 20;
  // A look into the caches of a large store costs half as much as a read, which has to repeat it. So while
  // reads seldom wait, a turn looks for only so many rows, and the readers share the rest among all cores.
  static constexpr size_t kLooksMax = 8;
  // So many pages are read for clients at a time, and so many for repair and rebalancing.
  static constexpr size_t kClientsPagesMax = 32;
  static constexpr size_t kOtherPagesMax = 8;
  static constexpr Duration kPageWaitMax =
      Seconds(2);  // for a place among those; then a peer's page is refused
  // So many inputs at a time are brought near: more would push each other out of the processor's cache again.
  static constexpr size_t kExpected = 64;

  Lane(Node::Config config, ActorClock clock, Runtime runtime)
      : self_(config.self), node_(std::move(config), std::move(clock)), runtime_(runtime) {}

  // Takes all of `inputs`, leaves it empty.
  void Turn(std::vector<Input>& inputs);

  // When the next turn is due even without inputs.
  std::optional<Instant> next_deadline() const { return rows_.empty() ? node_.next_deadline() : Instant(); }
  // Nothing is under way: no call, no read, no commit.
  bool idle() const {
    return node_.calls_in_flight() == 0 && rows_.empty() && rows_on_disk_ == 0 && !committing_ &&
           waiting_.empty() && node_.restarts().released();
  }
  const Node& node() const { return node_; }

 private:
  struct Pages {
    size_t reading_max = 0;
    size_t reading = 0;
    std::deque<PageRequest> waiting = {};
  };

  void Settle(Now now, std::vector<Input>& inputs);
  void Arrived(Now now, const Input& input);
  void Rebase(Now now, const std::vector<RowCommit>& failed, std::vector<Input>& to_self);
  Pages& PagesOf(const PageRequest& request) {
    return request.for_a_client() ? clients_pages_ : other_pages_;
  }
  void ReadRows(Now now);
  void ReadPages(Now now);
  void Collect(Now now, std::vector<Input>& to_self);
  void StartCommit();
  void Publish(Now now);
  void CountMoves(Now now);
  void SendAll();

  NodeId self_;
  Node node_;
  Runtime runtime_;
  Outbox out_;
  std::vector<Input> to_self_;
  std::vector<Input> again_;  // of Settle, kept for its room
  absl::flat_hash_map<NodeId, std::vector<Message>> to_peers_;
  std::vector<NodeId> peers_;  // keys of to_peers_ with messages, in the order they came
  std::vector<Outbox::Reply> replies_;
  std::deque<std::string> rows_;  // to be looked for in the caches
  size_t rows_on_disk_ = 0;       // that the readers have
  Pages clients_pages_ = {kClientsPagesMax};
  Pages other_pages_ = {kOtherPagesMax};
  size_t looks_ = 0;        // into the caches, in this turn
  size_t read_bytes_ = 0;   // from the caches, in this turn
  size_t taken_bytes_ = 0;  // of rows from the disk, in this turn
  Disk::Batch waiting_;     // for the disk
  bool committing_ = false;
  NodeId layout_wanted_from_;
  NodeNumbers numbers_;
  Instant publish_moves_at_;
};

}  // namespace gyre
