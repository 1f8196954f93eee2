// ScanMerge: one page of one range of a scan, read from several replicas and merged row by row.
#pragma once

#include <absl/status/statusor.h>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/core/coordinator/fanout.h"

namespace gyre {

// A value of a coordinator's operation, which calls AskNext when an answer is late. Complete up to where the
// slowest of the replicas that answered got: a page never skips a row that a quorum knows.
class ScanMerge {
 public:
  ScanMerge() = default;
  // REQUIRES: 1 <= need <= replicas.size(); page.after < page.end.
  ScanMerge(const ReplicaSet& replicas, int need, peer::FetchPage page)
      : fanout_(replicas, need), page_(std::move(page)) {}

  void Start(const Turn& turn, OpId op);
  void AskNext(const Turn& turn, OpId op);
  Verdict Answer(const Turn& turn, OpId op, NodeId from, peer::FetchPageReply reply);
  Verdict Lost(const Turn& turn, OpId op, NodeId node);
  const Fanout& fanout() const { return fanout_; }
  Fanout& fanout() { return fanout_; }
  const peer::FetchPage& page() const { return page_; }

  // The lowest and the highest cut of the pages. REQUIRES: one has come.
  std::pair<Timestamp, Timestamp> cuts() const;

  struct Merged {
    std::vector<Row> rows;   // ordered by row key, in the direction of the page
    std::string covered_to;  // row key: everything up to it (inclusive) is in `rows`; empty when complete
    std::set<std::string>
        unsettled;  // with `tells_contested`: row keys that the replicas do not all vouch for
  };
  // Takes the answers out. REQUIRES: fanout().verdict() == kMet. DATA_LOSS when a record cannot be decoded.
  absl::StatusOr<Merged> Take(ConflictRule rule);

 private:
  std::set<std::string> Unsettled() const;
  auto Ask(const Turn& turn, OpId op) const;

  Fanout fanout_;
  peer::FetchPage page_;
  std::vector<peer::FetchPageReply> pages_;
};

}  // namespace gyre
