// ScanMerge: one page of one range of a scan, merged from several replicas.
#include "server/core/coordinator/scan_merge.h"

#include <algorithm>
#include <map>
#include <utility>

#include "storage/format/register_codec.h"

namespace gyre {

auto ScanMerge::Ask(const Turn& turn, OpId op) const {
  return [this, &turn, op](NodeId to) { turn.Send(to, op, page_); };
}

void ScanMerge::Start(const Turn& turn, OpId op) { fanout_.Start(turn, Ask(turn, op)); }

void ScanMerge::AskNext(const Turn& turn, OpId op) { fanout_.AskNext(turn, Ask(turn, op)); }

Verdict ScanMerge::Lost(const Turn& turn, OpId op, NodeId node) {
  return fanout_.Lost(turn, node, Ask(turn, op));
}

Verdict ScanMerge::Answer(const Turn& turn, OpId op, NodeId from, peer::FetchPageReply reply) {
  const int slot = fanout_.Awaited(from);
  if (slot < 0) return fanout_.verdict();
  // An incomplete page without rows would make no progress, nor would rows of before: its sender is at fault.
  const bool stuck = reply.rows.empty() && !reply.complete;
  const bool strays = !reply.rows.empty() &&
                      (reply.rows.front().row_key < page_.first() || reply.rows.back().row_key >= page_.end);
  if (reply.code != absl::StatusCode::kOk || stuck || strays)
    return fanout_.Failed(turn, slot, Ask(turn, op));
  pages_.push_back(std::move(reply));
  const bool stale = pages_.back().expects_hints;
  return stale ? fanout_.YesButStale(turn, slot, Ask(turn, op)) : fanout_.Yes(turn, slot);
}

std::pair<Timestamp, Timestamp> ScanMerge::cuts() const {
  const auto [lowest, highest] = std::ranges::minmax_element(pages_, {}, &peer::FetchPageReply::cut);
  return {lowest->cut, highest->cut};
}

// As for a get: a row is decided if each replica of a majority has it, and has promised no higher ballot.
std::set<std::string> ScanMerge::Unsettled() const {
  std::map<std::pair<std::string_view, Timestamp>, size_t> votes;  // by row key and ballot
  for (const peer::FetchPageReply& page : pages_) {
    for (uint32_t place = 0; place < page.rows.size(); ++place) {
      const Row& row = page.rows[place];
      votes[{row.row_key, BallotOf(row.record)}] += std::ranges::binary_search(page.contested, place) ? 0 : 1;
    }
  }
  std::set<std::string> unsettled;
  for (const auto& [row, count] : votes) {
    if (count < pages_.size()) unsettled.emplace(row.first);
  }
  return unsettled;
}

absl::StatusOr<ScanMerge::Merged> ScanMerge::Take(ConflictRule rule) {
  Merged merged;
  if (page_.tells_contested) merged.unsettled = Unsettled();
  const auto covered = [&](const std::string& row_key) {
    return merged.covered_to.empty() ||
           (page_.reverse ? row_key >= merged.covered_to : row_key <= merged.covered_to);
  };
  for (const peer::FetchPageReply& page : pages_) {
    if (page.complete) continue;
    const std::string& reached = (page_.reverse ? page.rows.front() : page.rows.back()).row_key;
    if (covered(reached)) merged.covered_to = reached;
  }
  std::map<std::string, RecordBytes> by_key;
  for (peer::FetchPageReply& page : pages_) {
    for (Row& row : page.rows) {
      if (!covered(row.row_key)) continue;
      RecordBytes& record = by_key[std::move(row.row_key)];
      absl::StatusOr<RecordBytes> both = MergeBytes(record, row.record, rule);
      if (!both.ok()) return both.status();
      record = *std::move(both);
    }
  }
  merged.rows.reserve(by_key.size());
  for (auto& [row_key, record] : by_key) merged.rows.push_back({row_key, std::move(record)});
  if (page_.reverse) std::ranges::reverse(merged.rows);
  return merged;
}

}  // namespace gyre
