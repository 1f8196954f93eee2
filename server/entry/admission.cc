// As many calls of clients at a time as there is memory for.
#include "server/entry/admission.h"

#include <algorithm>
#include <iterator>
#include <numeric>
#include <string>
#include <utility>

#include "server/core/base/overloaded.h"

namespace gyre {
namespace {

// Bytes of memory for each byte of a value that is written: as it came, in its record, in the frames to other
// replicas, in the batch, the log and the memtable.
constexpr size_t kCopiesOfWrite = 8;
constexpr size_t kCopiesOfRead = 3;  // two replicas' answers and the reply
constexpr size_t kCopiesOfPage = 4;
constexpr size_t kCallBytes = 1024;         // whatever it is
constexpr size_t kSmallCost = 8 << 10;      // so small ones do not wait behind others
constexpr size_t kGetBytesLeast = 1 << 10;  // however small the last ones were
// A watcher's question waits in the lane nearly all the time, and the lane bounds its memory. A node with
// nothing but questions counts as idle, so that they keep no call from its turn.
constexpr size_t kQuestionCost = 1;
constexpr size_t kIdleBytes = (ChangesCall::kWaitingMax + ChangesCall::kRelayedMax) * kQuestionCost;
static_assert(kIdleBytes < kSmallCost);

size_t PayloadOf(const Call& call) {
  const auto add = [](size_t sum, const std::string& context) { return sum + context.size(); };
  return std::visit(
      Overloaded{
          [](const PutCall& put) {
            return put.key.size() + put.value.size() + (put.context ? put.context->size() : 0);
          },
          [](const PutPageCall& page) { return page.bytes(); },
          [](const ChangesCall& changes) { return changes.prefix.size() + changes.position.size(); },
          [](const DeleteCall& del) { return del.key.size() + (del.context ? del.context->size() : 0); },
          [&](const GetCall& get) {
            return std::accumulate(get.contexts.begin(), get.contexts.end(), get.key.size(), add);
          },
          [](const ScanCall& scan) {
            return scan.prefix.size() + scan.cursor.size() + scan.after_key.size() +
                   (scan.range ? scan.range->from.size() + scan.range->to.size() : 0);
          }},
      call);
}

absl::Status Full() {
  return absl::ResourceExhaustedError(
      "this node has no memory for more calls (limits.call_bytes); nothing was done. "
      "Send fewer or smaller ones at a time");
}

}  // namespace

size_t Admission::CostOf(const Call& call) const {
  if (std::holds_alternative<ChangesCall>(call)) return kQuestionCost;
  const size_t payload = PayloadOf(call);
  const size_t row = std::max(get_bytes_.load(std::memory_order_relaxed), kGetBytesLeast);
  const auto of_write = [&](const auto& write) {
    return kCopiesOfWrite * payload + (write.tell_value_found ? kCopiesOfRead * row : 0);
  };
  const auto of_scan = [&](const ScanCall& scan) {
    const size_t rows = scan.limit == 0 ? ScanCall::kRowsMax : scan.limit;
    return payload + kCopiesOfPage * std::min<size_t>(rows * row, peer::FetchPage::kBytesMax);
  };
  return kCallBytes +
         std::visit(Overloaded{[&](const PutCall& put) { return of_write(put); },
                               [&](const PutPageCall& page) {
                                 return kCopiesOfWrite * payload + kCallBytes * page.puts.size();
                               },
                               [](const ChangesCall&) { return size_t{0}; },
                               [&](const DeleteCall& del) { return of_write(del); },
                               [&](const GetCall&) { return payload + kCopiesOfRead * row; }, of_scan},
                    call);
}

void Admission::Charge(Share& share, size_t cost) {
  used_ += cost;
  share.used_ += cost;
}

void Admission::GiveBack(Share& share, size_t bytes) {
  share.used_ -= bytes;
  used_ -= bytes;
  if (waiting_ == 0) return;
  const absl::MutexLock lock(&mutex_);
  Pump();
}

void Admission::Submit(Share& share, std::vector<Input> calls, std::span<const size_t> costs) {
  const size_t cost = std::accumulate(costs.begin(), costs.end(), size_t{0});
  if (ended_ || (waiting_ == 0 && Allows(share) && used_ + cost <= limits_.bytes)) {
    Charge(share, cost);  // others may do so at the same time: the limit is not exact
    return lanes_.ToKeys(std::move(calls));
  }
  const Micros now = clock_.Read().steady;
  std::vector<Input> small;
  std::vector<Waiting> refused;
  {
    const absl::MutexLock lock(&mutex_);
    for (size_t i = 0; i < calls.size(); ++i) {
      // The reply to a question may be large, so a session that leaves its replies unread has to wait.
      if (costs[i] == kQuestionCost ? Allows(share) : costs[i] <= kSmallCost) {
        Charge(share, costs[i]);
        small.push_back(std::move(calls[i]));
        continue;
      }
      const auto& call = std::get<ClientCall>(calls[i]);
      const Micros give_up = now + Micros{(call.deadline - now).value / 2};
      Waiting waiting = {{}, costs[i], kCallBytes + PayloadOf(call.call), give_up};
      waiting.call = std::move(calls[i]);
      const bool full = queue_bytes_ != 0 && queue_bytes_ + waiting.bytes > limits_.bytes / 2;
      if (full || waiting_ >= limits_.waiting_calls) {
        refused.push_back(std::move(waiting));
        continue;
      }
      queue_bytes_ += waiting.bytes;
      if (share.waiting_.empty()) line_.push_back(&share);
      share.waiting_.push_back(std::move(waiting));
      ++waiting_;
    }
    Pump();
  }
  if (!small.empty()) lanes_.ToKeys(std::move(small));
  Refuse(share, std::move(refused));
}

void Admission::Answered(Share& share, size_t cost, size_t reply_bytes) {
  reply_bytes_ += reply_bytes;
  Charge(share, reply_bytes);
  size_t uncharged = share.uncharged_;
  while (uncharged != 0 &&
         !share.uncharged_.compare_exchange_weak(uncharged, uncharged - std::min(uncharged, cost))) {
  }
  GiveBack(share, cost - std::min(uncharged, cost));
}

void Admission::Left(Share& share, size_t reply_bytes) {
  reply_bytes_ -= reply_bytes;
  GiveBack(share, reply_bytes);
}

// One call always finds room, however much it costs. Who uses all of its share is passed over; else nobody
// overtakes, or large calls would wait for ever.
void Admission::Pump() {
  std::vector<Input> calls;
  for (size_t passed = 0; passed < line_.size();) {
    Share& share = *line_.front();
    Waiting& next = share.waiting_.front();
    const bool allowed = ended_ || Allows(share);
    // A get may have been priced before any reply had shown how small the values are.
    const size_t cost = std::min(next.cost, CostOf(std::get<ClientCall>(next.call).call));
    if (allowed && !ended_ && used_ > kIdleBytes && used_ + cost > limits_.bytes) break;
    line_.pop_front();
    if (allowed) {
      Charge(share, cost);
      share.uncharged_ += next.cost - cost;
      queue_bytes_ -= next.bytes;
      calls.push_back(std::move(next.call));
      share.waiting_.pop_front();
      --waiting_;
    }
    passed = allowed ? 0 : passed + 1;
    if (!share.waiting_.empty()) line_.push_back(&share);
  }
  if (!calls.empty()) lanes_.ToKeys(std::move(calls));
}

// The first replies replace the guess. While that holds, a session gets only 21 gets at a time, and the
// others wait until they are refused. Of two notes at a time one may be lost.
void Admission::NoteGets(size_t bytes, size_t replies) {
  if (replies == 0) return;
  const size_t last = get_bytes_.load(std::memory_order_relaxed);
  const size_t notes = std::min<size_t>(++get_notes_, 16);
  get_bytes_.store(last - last / notes + bytes / replies / notes, std::memory_order_relaxed);
}

// Leaves the share in the line.
template <typename Chosen>
std::vector<Admission::Waiting> Admission::TakeIf(Share& share, Chosen chosen) {
  std::vector<Waiting> taken;
  std::deque<Waiting>& queue = share.waiting_;
  const auto kept = std::stable_partition(queue.begin(), queue.end(),
                                          [&](const Waiting& waiting) { return !chosen(waiting); });
  std::move(kept, queue.end(), std::back_inserter(taken));
  queue.erase(kept, queue.end());
  for (const Waiting& waiting : taken) queue_bytes_ -= waiting.bytes;
  waiting_ -= taken.size();
  return taken;
}

void Admission::Tick() {
  if (waiting_ == 0) return;
  const Micros now = clock_.Read().steady;
  std::vector<std::pair<Share*, std::vector<Waiting>>> late;
  {
    const absl::MutexLock lock(&mutex_);
    for (Share* const share : line_) {
      std::vector<Waiting> taken =
          TakeIf(*share, [&](const Waiting& waiting) { return waiting.give_up <= now; });
      if (!taken.empty()) late.emplace_back(share, std::move(taken));
    }
    std::erase_if(line_, [](const Share* share) { return share->waiting_.empty(); });
    Pump();
  }
  for (auto& [share, calls] : late) Refuse(*share, std::move(calls));
}

void Admission::End() {
  ended_ = true;
  const absl::MutexLock lock(&mutex_);
  Pump();
}

void Admission::Drop(Share& share) {
  std::vector<Waiting> taken;
  {
    const absl::MutexLock lock(&mutex_);
    taken = TakeIf(share, [](const Waiting&) { return true; });
    std::erase(line_, &share);
  }
  Refuse(share, std::move(taken));
}

void Admission::CancelPoll(Ticket ticket) {
  std::vector<Input> one;
  one.emplace_back(PollCancelled{ticket});
  lanes_.ToKeys(std::move(one));
}

// Charged first, as who is answered gives the cost back.
void Admission::Refuse(Share& share, std::vector<Waiting> calls) {
  if (calls.empty()) return;
  refused_ += calls.size();
  std::vector<Outbox::Reply> replies;
  replies.reserve(calls.size());
  for (const Waiting& waiting : calls) {
    Charge(share, waiting.cost);
    const auto& call = std::get<ClientCall>(waiting.call);
    replies.push_back({.ticket = call.ticket, .result = {.status = Full()}});
  }
  calls.clear();
  calls_.Answer(std::move(replies));
}

}  // namespace gyre
