// One page of a scan or range query, merged from R replicas of each token range. Scans use no fallbacks, and
// do no read repair.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "server/core/coordinator/held_bytes.h"
#include "server/core/coordinator/op_env.h"
#include "server/core/coordinator/scan_page.h"

namespace gyre {

// An operation reads one batch of token ranges. If they do not fill the page, it hands the page to a new
// operation for the next batch.
//
// Invariants: ranges are added to the page in ring order, without gaps. Only the first range can fail or
// restart the call. A problem with a later range ends the page before it, and the client's next call meets
// the problem.
class ScanOp final : public CallOp {
 public:
  // Unless `skip_bytes` is 0, replicas are asked for so many bytes of rows, however few rows the call wants.
  static void Begin(const Turn& turn, OpEnv& env, Origin origin, ScanCall&& call, Instant deadline,
                    uint32_t skip_bytes = 0);

  // What one batch hands to the next.
  struct Progress {
    std::shared_ptr<const View> view;  // Keeps `keyspace` alive.
    const KeyspaceSpec* keyspace = nullptr;
    ScanCall call;  // Its cursor advances with the page.
    Instant deadline;
    ScanPage page;
    HeldBytes held;  // The size of the replicas' pages.
  };
  struct Range {
    OpId id = 0;  // Its requests carry this id. The operation has the id of its first range.
    ScanMerge merge;
    std::string next_range;  // See ScanPlan.
  };
  ScanOp(OpId id, OpEnv& env, const Origin& origin, Progress&& scan, std::vector<Range>&& ranges);

  void OnFetchPageReply(const Turn& turn, NodeId from, OpId asked, peer::FetchPageReply&& reply) override;
  void OnAlarm(const Turn& turn) override;
  void OnPeerLost(const Turn& turn, NodeId node) override;
  void OnLayoutsChanged(const Turn&) override {}  // Replicas refuse a read whose layout is outdated.
  void Describe(SlowCall& slow) const override;

 private:
  static void BeginBatch(const Turn& turn, OpEnv& env, const Origin& origin, Progress&& scan,
                         uint32_t skip_bytes);
  void AddFinishedRanges(const Turn& turn);
  absl::Status AddToPage(const Turn& turn, Range& range);
  void SendPage(const Turn& turn);
  void SendPageOrFail(const Turn& turn, absl::Status status);
  void Restart(const Turn& turn);

  Progress scan_;
  std::vector<Range> ranges_;      // Those that are not in the page yet, in ring order.
  const Timestamp known_cut_;      // Cuts::highest when the batch began.
  bool awaiting_restart_ = false;  // A replica has a newer layout. The scan starts over at the next alarm.
};

}  // namespace gyre
