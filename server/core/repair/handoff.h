// Hinted handoff: delivers the hints that this node holds, once their targets are up.
//
// A hint says that a replica, its *target*, may have missed a write. It is stored as a row of its own, named
// by the target and the key (storage/format/row_key.h), so many writes to one key leave one hint. There are
// two kinds:
//
// - A *data hint* holds the record. A fallback stores one in place of a replica that is down
//   (coordinator/sloppy_quorum.h).
// - A *marker* holds the empty record, and means "send my row". The coordinator of a write stores one for
//   each replica that did not acknowledge it, or a data hint if it is a fallback (Replicator::StoreHints).
//
// Handoff scans each target's hints in repeated *passes* (hint_queue.h). For each hint it loads the hint and
// this node's row, decides what to send to whom (hint_plan.h), and erases the hint once that is acknowledged.
// Hints do not expire. Deliveries yield to client calls (base/headroom.h). A pass skips unreadable hints,
// which stay undelivered; later passes try to read them again.
//
// Source: DeCandia et al., "Dynamo", section 4.6.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/core/base/headroom.h"
#include "server/core/message/request_router.h"
#include "server/core/repair/hint_inventory.h"
#include "server/core/repair/hint_queue.h"
#include "server/core/repair/hint_waiters.h"

namespace gyre {

// Invariants:
// - A hint is erased only if it is obsolete, or if every receiver has stored it or refused it as too old. In
//   addition, neither the hint nor this node's row may have changed meanwhile.
// - Each delivery is counted in the window of its target.
// - At most one page of hints is being read.
//
// Not thread-safe.
class Handoff final : public BackgroundJob {
 public:
  // The references must outlive it.
  Handoff(Replica& replica, Headroom& headroom, RequestRouter& router)
      : replica_(replica),
        headroom_(headroom),
        ids_(router.Register(*this, OpKind::kHandoff)),
        waiters_(replica) {}

  void Tick(const Turn& turn) override;
  std::optional<Instant> next_deadline() const override;
  // A node pauses until it has heard the members' stable cut. Its disk may have been restored from a
  // snapshot, and then its hints could bring deleted values back.
  void SetPaused(bool paused) { paused_ = paused; }
  void OnPeerUp(const Turn& turn, NodeId node) override {
    Reset(node, HintQueue::ActiveFrom(turn.now.steady));
  }
  void OnPeerLost(const Turn&, NodeId node) override { Reset(node, HintQueue()); }

  void OnPageRead(const Turn& turn, OpId op, peer::FetchPageReply& page) override;
  void Resume(const Turn& turn, OpId op);  // A row that the delivery `op` waits for has been loaded.
  void RowUnreadable(OpId op) { EndDelivery(op); }
  void OnStoreReply(const Turn& turn, NodeId from, OpId op, const peer::StoreReply& reply) override;

  // See HintWaiters. Tick calls AnswerWaiting, too.
  void Await(const Turn& turn, const AwaitHints& asked) { waiters_.Add(turn, asked); }
  void AnswerWaiting(const Turn& turn) { waiters_.Answer(turn, counted()); }

  // Whether Replica::hints includes the hints that were on disk when the node started.
  bool counted() const { return inventory_.complete(); }
  // The same, and none of them was unreadable.
  bool knows_all() const { return counted() && !inventory_.met_damage(); }
  // How many records were refused as older than their receiver's garbage collection, since the node started.
  uint64_t too_old() const { return too_old_; }

 private:
  struct Delivery {
    enum class Stage : uint8_t { kLoading, kSent, kErasable };
    NodeId target;
    std::string row_key;
    Instant since;  // When it began, and later when it was sent.
    Stage stage = Stage::kLoading;
    // Set once the rows are loaded.
    std::vector<NodeId> unacknowledged = {};
    RecordBytes hint = {};
    RecordBytes row = {};  // nullptr if this node has none

    size_t bytes() const { return hint->size() + (row ? row->size() : 0); }
  };
  struct PendingPage {
    OpId op = 0;
    NodeId target;              // Zero if the page is for the inventory.
    uint64_t hint_changes = 0;  // HintAccounting::changes when the page was requested.
  };

  void ReadNextPage(const Turn& turn);
  void ReadPage(const Turn& turn, NodeId target, const std::string& cursor);
  std::optional<Instant> PageDue(NodeId target, const HintQueue& queue) const;
  std::optional<Instant> DeliveryDue(const HintQueue& queue) const;

  // The steps of a delivery, in order. Resume loads its rows before Send, and again before EraseIfUnchanged.
  void BeginDeliveries(const Turn& turn, NodeId target, HintQueue& queue);
  void Send(const Turn& turn, OpId op, Delivery& delivery, const RecordBytes& hint, const RecordBytes& row);
  void EraseIfUnchanged(const Turn& turn, const Delivery& delivery, const RecordBytes& hint,
                        const RecordBytes& row);
  void EndDelivery(OpId op);

  void EndLostDeliveries(const Turn& turn);
  void Reset(NodeId target, HintQueue queue);

  Replica& replica_;
  Headroom& headroom_;
  OpSequence ids_;
  HintInventory inventory_;
  HintWaiters waiters_;
  std::map<NodeId, HintQueue> queues_;  // by target
  std::map<OpId, Delivery> deliveries_;
  std::optional<PendingPage> page_;
  bool paused_ = false;
  Instant throttled_until_;  // What was sent has used up the rate limit until then.
  Instant next_loss_check_;
  uint64_t too_old_ = 0;
};

}  // namespace gyre
