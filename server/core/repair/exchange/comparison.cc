// The course of one comparison, and its Merkle hashes.
#include "server/core/repair/exchange/comparison.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "server/core/repair/exchange/slices.h"

namespace gyre {
namespace {

constexpr size_t kQuickSumRequestsMax = 2;
constexpr size_t kQuickUnequalSumsMax = 512;  // A hot key makes about four differ.

bool IsPartitioned(const Turn& turn, uint32_t id) {
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(id);
  return keyspace != nullptr && keyspace->partition;
}

}  // namespace

RangeComparison::RangeComparison(const Turn& turn, const Parts& parts, const RepairTask& task,
                                 const Start& start)
    : parts_(parts),
      task_(task),
      expects_differences_(start.expects_differences),
      quick_(start.quick),
      only_takes_(Recovers() && !turn.conditions.CanStore(task.peer, /*is_delete=*/false)),
      result_{.confirmed = !start.peer_fills, .withheld = only_takes_},
      frontier_(start.slices.begin(), start.slices.end()),
      suspects_(start.looked_twice, turn.spans_regions(), turn.IsFar(task.peer)),
      unequal_(task.range) {
  Continue(turn);
  assert(!ended_);
}

void RangeComparison::Tick(const Turn& turn) {
  const auto is_due = [&](std::optional<Instant> at) { return at && turn.now.steady >= *at; };
  if (by_rows_ && IsHeldUpByDisk(turn)) return Abandon();
  if (is_due(suspects_.look_at())) {
    LookAgain(turn);
  } else if (is_due(flow_.paused_until)) {
    flow_.paused_until.reset();
    Continue(turn);
  } else if (!requests_.empty() && is_due(check_at_)) {
    check_at_ = turn.now.steady + Links::kProbeEvery;
    if (turn.IsLost(task_.peer, progress_at_)) Abandon();
  }
  // A probe that goes only with a request travels ahead of the rows, and never meets their queue.
  flow_.probe_at.reset();
  if (!requests_.empty() && IsPaced(turn)) flow_.probe_at = turn.PaceOf(task_.peer).period_end();
}

void RangeComparison::NoteProgress(const Turn& turn) {
  progress_at_ = turn.now.steady;
  check_at_ = progress_at_ + kTimeout;
}

// Sends the requests that may be sent now, or ends the comparison if nothing is left.
void RangeComparison::Continue(const Turn& turn) {
  while (!frontier_.empty() && MayAskSums(turn)) AskSums(turn);
  if (!by_rows_ && !requests_.empty()) return;
  if (!suspects_.leaves().empty()) {
    if (IsHeldUpByDisk(turn)) return Abandon();
    // Nobody writes a range that this node gives away, so a second look would see the same.
    const bool looked = suspects_.looked_twice() || task_.give_only || expects_differences_;
    if (!looked || MustWaitWithRows(turn)) return LookLater(turn);
    if (!task_.give_only && !quick_ && IsPartitioned(turn, task_.keyspace) &&
        suspects_.GlanceLater(turn.now.steady))
      return;
    MaybeTakeNewerFirst();
    unequal_.Add(suspects_.Take());
  }
  by_rows_ = true;
  AskRows(turn);
  if (!requests_.empty() || flow_.paused_until) return;
  if (flow_.refused) return LookLater(turn);
  if (!newer_.than.is_zero()) return EndNewerFirst(turn);
  assert(unconfirmed_.empty() && unequal_.empty() && large_.empty());  // The result covers the whole range.
  result_.equal = !moved_ && !result_.skipped;
  ended_ = true;
}

// That pass also reads the equal leaves between the suspects, so they must lie close together.
void RangeComparison::MaybeTakeNewerFirst() {
  const uint64_t leaves = WidthOf({0, task_.range.begin, task_.range.end}) >> peer::Slice::kLeafBits;
  const size_t suspects = suspects_.leaves().size();
  if (suspects < kNewerFirstLeavesMin || suspects * kNewerFirstSparsest < leaves) return;
  // A refill or a rebalance lacks rows of any age.
  if (!result_.confirmed || task_.on_demand() || parts_.replica.refilling()) return;
  if (moved_ || flow_.was_refused || !newer_.leaves.empty()) return;
  newer_ = {suspects_.leaves(), parts_.replica.cuts().cut};
}

void RangeComparison::EndNewerFirst(const Turn& turn) {
  newer_.than = Timestamp();
  by_rows_ = false;
  unequal_ = UnequalLeaves(task_.range);
  frontier_.assign(newer_.leaves.begin(), newer_.leaves.end());
  Continue(turn);
}

void RangeComparison::GiveUpAsTooLarge() {
  result_.too_large = true;
  Abandon();
}

void RangeComparison::LookLater(const Turn& turn) {
  if (suspects_.LookLater(turn.now.steady)) return;
  result_.confirmed = false;
  ended_ = true;
}

void RangeComparison::LookAgain(const Turn& turn) {
  if (MustWaitWithRows(turn)) return LookLater(turn);
  if (std::exchange(flow_.refused, false)) {
    flow_.was_refused = true;
    flow_.window = 1;
  }
  const std::vector<peer::Slice> leaves = suspects_.Take();
  frontier_.assign(leaves.begin(), leaves.end());
  Continue(turn);
}

// Two nodes compare with each other at once only if one of them refills. Then the lower id goes first.
bool RangeComparison::Excludes(const Turn& turn, NodeId node) const {
  const bool receives_rows = by_rows_ && !suspects_.look_at() && !task_.give_only;
  return receives_rows && (task_.peer != node || turn.self < node);
}

bool RangeComparison::MustWaitWithRows(const Turn& turn) const {
  if (quick_) return false;
  return Excludes(turn, task_.peer) || parts_.partner.Excludes(turn, task_.peer);
}

bool RangeComparison::IsHeldUpByDisk(const Turn& turn) const {
  return turn.conditions.IsStalled(turn.self) || (!only_takes_ && turn.conditions.IsStalled(task_.peer));
}

// Whether it is for a range that a rebalance gives this node.
bool RangeComparison::Fetches() const {
  return parts_.replica.state().has_incoming_ranges() && task_.on_demand() && !task_.for_operator();
}

// Whether a refill, a rebalance or a vote waits for it.
bool RangeComparison::Recovers() const {
  return task_.on_demand() ? !task_.give_only && !task_.for_operator() : parts_.replica.refilling();
}

bool RangeComparison::MayAskSums(const Turn& turn) const {
  constexpr size_t kRequestBytes = peer::CompareSums::kSlicesMax * 32;
  if (requests_.size() >= (quick_ ? kQuickSumRequestsMax : kSumRequestsMax)) return false;
  if (!IsPaced(turn)) return true;
  LinkPace& pace = turn.PaceOf(task_.peer);
  if (requests_.size() * kRequestBytes < pace.allowance()) return true;
  pace.WantMore();
  return false;
}

void RangeComparison::AskSums(const Turn& turn) {
  const size_t count = std::min(frontier_.size(), peer::CompareSums::kSlicesMax);
  const auto end = frontier_.begin() + static_cast<ptrdiff_t>(count);
  std::vector<peer::Slice> slices(frontier_.begin(), end);
  frontier_.erase(frontier_.begin(), end);
  turn.out.sum_reads.push_back({.asked_by = turn.self, .op = Open(turn, {}), .slices = std::move(slices)});
}

void RangeComparison::SumsRead(const Turn& turn, gyre::SumsRead read) {
  const OpId op = read.request.op;
  Request* const request = Answered(turn, op, Request::Awaits::kDisk);
  if (request == nullptr) return;
  if (request->about == Request::About::kBlocks) return BlocksRead(turn, *request, std::move(read));
  peer::CompareSums asked;
  for (size_t i = 0; i < read.sums.size(); ++i) {
    if (const std::optional<RowHash>& sum = read.sums[i]) {
      asked.slices.push_back(read.request.slices[i]);
      asked.sums.push_back(*sum);
    } else {
      Descend(read.request.slices[i]);
    }
  }
  if (quick_ && asked.sums.size() < read.sums.size()) return GiveUpAsTooLarge();
  if (asked.sums.size() < read.sums.size() && !BearsDirtyAnswer(parts_.replica.refilling())) return Abandon();
  if (asked.slices.empty()) return Close(turn, op);
  request->slices = asked.slices;
  parts_.counters.CountSlices(asked.sums.size());
  turn.Send(task_.peer, op, std::move(asked));
}

// A dirty hash proves nothing, but the hashes below it may. Damage keeps a hash dirty for good, so a recovery
// bears any number of them, unless their node refills.
bool RangeComparison::BearsDirtyAnswer(bool of_filling_node) {
  return (Recovers() && !of_filling_node) || ++dirty_answers_ <= kDirtyAnswersMax;
}

void RangeComparison::SumsReply(const Turn& turn, NodeId from, OpId op, const peer::CompareSumsReply& reply) {
  const Request* const request = AnsweredBy(turn, from, op, /*about_rows=*/false);
  if (request == nullptr) return;
  // The peer may be an older copy. A node that gains ranges has no cut by which to see its deleted values.
  if (reply.filling && Fetches()) return Abandon();
  if (reply.streamed_to) return Abandon();
  if (!task_.on_demand() && YieldsToHints(turn, from, reply)) return Abandon();
  unequal_sums_ += reply.unequal.size();
  if (quick_ && (reply.filling || reply.in_doubt || unequal_sums_ > kQuickUnequalSumsMax))
    return GiveUpAsTooLarge();
  if (reply.filling) result_.confirmed = false;
  if (request->about == Request::About::kBlocks) return BlocksReply(turn, *request, op, reply);
  for (const uint32_t index : reply.unequal) {
    if (index >= request->slices.size()) return Abandon();
  }
  if (reply.in_doubt && !BearsDirtyAnswer(reply.filling)) return Abandon();
  for (const uint32_t index : reply.unequal) Descend(request->slices[index]);
  Close(turn, op);
}

// `slice` is not known to be equal.
void RangeComparison::Descend(const peer::Slice& slice) {
  if (IsLeaf(slice)) return suspects_.Add(slice);
  std::ranges::copy(PartsOf(slice), std::back_inserter(frontier_));
}

OpId RangeComparison::Open(const Turn& turn, Request request) {
  NoteProgress(turn);
  const OpId op = parts_.ids.Next();
  requests_.emplace(op, std::move(request));
  return op;
}

// Returns the request, which now awaits its next step. nullptr: the answer is late, or has come twice.
RangeComparison::Request* RangeComparison::Answered(const Turn& turn, OpId op, Request::Awaits by) {
  const auto found = requests_.find(op);
  if (found == requests_.end() || found->second.awaits != by) return nullptr;
  found->second.awaits = by == Request::Awaits::kDisk ? Request::Awaits::kPeer : Request::Awaits::kStores;
  NoteProgress(turn);
  return &found->second;
}

// A message may also come from the wrong node, or be of the wrong kind.
RangeComparison::Request* RangeComparison::AnsweredBy(const Turn& turn, NodeId from, OpId op,
                                                      bool about_rows) {
  const auto found = requests_.find(op);
  if (task_.peer != from || found == requests_.end()) return nullptr;
  if ((found->second.about == Request::About::kRows) != about_rows) return nullptr;
  return Answered(turn, op, Request::Awaits::kPeer);
}

void RangeComparison::Close(const Turn& turn, OpId op) {
  requests_.erase(op);
  Continue(turn);
}

}  // namespace gyre
