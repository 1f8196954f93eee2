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
// The same for pages. With the default limit, one session can then keep all page threads busy, and a sudden
// burst of full pages still fits into NodeLimits::answer_bytes.
constexpr size_t kPageBytesLeast = 512 << 10;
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

size_t Admission::WaitingBytesOf(const Call& call) { return kCallBytes + PayloadOf(call); }

size_t Admission::CostOf(const Call& call, size_t row_bytes, size_t page_bytes) {
  if (std::holds_alternative<ChangesCall>(call)) return kQuestionCost;
  const size_t payload = PayloadOf(call);
  const size_t row = std::max(row_bytes, kGetBytesLeast);
  const auto of_write = [&](const auto& write) {
    return kCopiesOfWrite * payload + (write.tell_value_found ? kCopiesOfRead * row : 0);
  };
  const auto of_scan = [&](const ScanCall& scan) {
    const size_t rows = scan.limit == 0 ? ScanCall::kRowsMax : scan.limit;
    const size_t page = std::clamp<size_t>(page_bytes, kPageBytesLeast, peer::FetchPage::kBytesMax);
    return payload + kCopiesOfPage * std::min(rows * row, page);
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

void Admission::Charge(Account& account, size_t cost) {
  used_ += cost;
  account.used_ += cost;
}

void Admission::GiveBack(Account& account, size_t bytes) {
  account.used_ -= bytes;
  used_ -= bytes;
  if (waiting_ == 0) return;
  const absl::MutexLock lock(&mutex_);
  Pump();
}

void Admission::Submit(Account& account, std::vector<Input> calls, std::span<const size_t> costs) {
  const size_t cost = std::accumulate(costs.begin(), costs.end(), size_t{0});
  if (ended_ || (waiting_ == 0 && Allows(account) && used_ + cost <= limits_.bytes)) {
    Charge(account, cost);  // others may do so at the same time: the limit is not exact
    return inbox_.PushAll(std::move(calls));
  }
  const Instant now = clock_.Read().steady;
  std::vector<Input> small;
  std::vector<Waiting> refused;
  {
    const absl::MutexLock lock(&mutex_);
    for (size_t i = 0; i < calls.size(); ++i) {
      // The reply to a question may be large, so a session that leaves its replies unread has to wait.
      if (costs[i] == kQuestionCost ? Allows(account) : costs[i] <= kSmallCost) {
        Charge(account, costs[i]);
        small.push_back(std::move(calls[i]));
        continue;
      }
      const auto& call = std::get<ClientCall>(calls[i]);
      const Instant give_up = now + (call.deadline - now) / 2;
      Waiting waiting = {{}, costs[i], WaitingBytesOf(call.call), give_up, &account};
      waiting.call = std::move(calls[i]);
      if (!Enqueue(waiting)) refused.push_back(std::move(waiting));
    }
    Pump();
  }
  if (!small.empty()) inbox_.PushAll(std::move(small));
  Refuse(std::move(refused));
}

void Admission::Admit(std::list<Waiting> calls, std::vector<Outbox::Reply>& refusals) {
  std::vector<Input> begun;
  const absl::MutexLock lock(&mutex_);
  for (Waiting& call : calls) {
    Account& account = *call.account;
    if (call.price <= kSmallCost ||
        (waiting_ == 0 && Allows(account) && used_ + call.price <= limits_.bytes)) {
      Charge(account, call.price);
      Waive(account, call.cost - call.price);
      begun.push_back(std::move(call.call));
    } else if (!Enqueue(call)) {
      refusals.push_back(RefusalOf(call));
    }
  }
  if (!begun.empty()) inbox_.PushAll(std::move(begun));
  Pump();
}

bool Admission::Enqueue(Waiting& call) {
  const bool full = queue_bytes_ != 0 && queue_bytes_ + call.bytes > limits_.bytes / 2;
  if (full || waiting_ >= limits_.waiting_calls) return false;
  Account& account = *call.account;
  queue_bytes_ += call.bytes;
  if (account.waiting_.empty()) line_.push_back(&account);
  account.waiting_.push_back(std::move(call));
  ++waiting_;
  return true;
}

void Admission::ForEachWaiting(absl::FunctionRef<void(const Waiting&)> visit) const {
  const absl::MutexLock lock(&mutex_);
  for (const Account* const account : line_) std::ranges::for_each(account->waiting_, visit);
}

void Admission::Answered(Account& account, size_t cost, size_t reply_bytes) {
  reply_bytes_ += reply_bytes;
  Charge(account, reply_bytes);
  size_t uncharged = account.uncharged_;
  while (uncharged != 0 &&
         !account.uncharged_.compare_exchange_weak(uncharged, uncharged - std::min(uncharged, cost))) {
  }
  GiveBack(account, cost - std::min(uncharged, cost));
}

void Admission::Left(Account& account, size_t reply_bytes) {
  reply_bytes_ -= reply_bytes;
  GiveBack(account, reply_bytes);
}

// One call always finds room, however much it costs. Who uses its half of the memory is passed over; else
// nobody overtakes, or large calls would wait for ever.
void Admission::Pump() {
  std::vector<Input> calls;
  for (size_t passed = 0; passed < line_.size();) {
    Account& account = *line_.front();
    Waiting& next = account.waiting_.front();
    const bool allowed = ended_ || Allows(account);
    // A get may have been priced before any reply had shown how small the values are.
    const size_t cost =
        next.price != 0 ? next.price : std::min(next.cost, CostOf(std::get<ClientCall>(next.call).call));
    if (allowed && !ended_ && used_ > kIdleBytes && used_ + cost > limits_.bytes) break;
    line_.pop_front();
    if (allowed) {
      Charge(account, cost);
      account.uncharged_ += next.cost - cost;
      queue_bytes_ -= next.bytes;
      calls.push_back(std::move(next.call));
      account.waiting_.pop_front();
      --waiting_;
    }
    passed = allowed ? 0 : passed + 1;
    if (!account.waiting_.empty()) line_.push_back(&account);
  }
  if (!calls.empty()) inbox_.PushAll(std::move(calls));
}

// The first replies replace the guess. While that holds, a session gets only 21 gets at a time, and the
// others wait until they are refused.
void GetSize::Note(size_t bytes, size_t replies) {
  if (replies == 0) return;
  const size_t last = this->bytes();
  const size_t notes = std::min<size_t>(++notes_, 16);
  bytes_.store(last - last / notes + bytes / replies / notes, std::memory_order_relaxed);
}

// Leaves the account in the line.
template <typename Chosen>
std::vector<Admission::Waiting> Admission::TakeIf(Account& account, Chosen chosen) {
  std::vector<Waiting> taken;
  std::deque<Waiting>& queue = account.waiting_;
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
  const Instant now = clock_.Read().steady;
  std::vector<Waiting> late;
  {
    const absl::MutexLock lock(&mutex_);
    for (Account* const account : line_) {
      std::vector<Waiting> taken =
          TakeIf(*account, [&](const Waiting& waiting) { return waiting.give_up <= now; });
      std::ranges::move(taken, std::back_inserter(late));
    }
    std::erase_if(line_, [](const Account* account) { return account->waiting_.empty(); });
    Pump();
  }
  Refuse(std::move(late));
}

void Admission::End() {
  ended_ = true;
  const absl::MutexLock lock(&mutex_);
  Pump();
}

void Admission::Drop(Account& account) {
  std::vector<Waiting> taken;
  {
    const absl::MutexLock lock(&mutex_);
    taken = TakeIf(account, [](const Waiting&) { return true; });
    std::erase(line_, &account);
  }
  Refuse(std::move(taken));
}

void Admission::CancelPoll(Ticket ticket) {
  std::vector<Input> one;
  one.emplace_back(PollCancelled{ticket});
  inbox_.PushAll(std::move(one));
}

// Charged first, as who is answered gives the cost back.
Outbox::Reply Admission::RefusalOf(const Waiting& call) {
  ++refused_;
  Charge(*call.account, call.cost);
  return {.ticket = std::get<ClientCall>(call.call).ticket, .result = {.status = Full()}};
}

void Admission::Refuse(std::vector<Waiting> calls) {
  if (calls.empty()) return;
  std::vector<Outbox::Reply> replies;
  replies.reserve(calls.size());
  for (const Waiting& waiting : calls) replies.push_back(RefusalOf(waiting));
  calls.clear();
  calls_.Answer(std::move(replies));
}

}  // namespace gyre
