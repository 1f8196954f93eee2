// Charges calls to their shares, and holds back those beyond a limit.
#include "server/entry/shares.h"

#include <algorithm>
#include <utility>

#include "server/core/coordinator/call_errors.h"

namespace gyre {
namespace {

// After a third of a call's timeout an SDK asks another node, and no longer knows the outcome at this one.
// The refusal must arrive before that.
constexpr int64_t kWaitsPerTimeout = 4;
constexpr Duration kRefuseTogether = Millis(2);  // bounds how often the queues are searched
constexpr Duration kSweepSharesEvery = Seconds(60);

absl::Status ShareIsFull(const std::string& keyspace) {
  return absl::ResourceExhaustedError("this client has used up its share of keyspace \"" + keyspace +
                                      "\" at this node (limits.shares); nothing was done. Send fewer or "
                                      "smaller calls at a time, or have an operator raise the limit");
}

}  // namespace

size_t Shares::LimitOf(const std::string& client, const std::string& keyspace) const {
  const auto rule =
      std::ranges::find_if(rules_, [&](const ShareRule& each) { return each.Matches(client, keyspace); });
  return rule == rules_.end() ? 0 : rule->bytes;
}

void Shares::SetRules(std::vector<ShareRule> rules) {
  const Instant now = clock_.Read().steady;
  const absl::MutexLock lock(&mutex_);
  rules_ = std::move(rules);
  Queue admitted;
  for (auto& [client, shares] : clients_) {
    for (auto& [keyspace, share] : shares) {
      share.limit = LimitOf(client, keyspace);
      LetIn(share, now, admitted);
    }
  }
  PassOn(std::move(admitted));
}

// Names that no keyspace has get no share, so that a client cannot fill the memory with them.
Shares::Share* Shares::Find(const std::string& client, OfClient& shares, std::string_view keyspace) {
  auto found = shares.find(absl::string_view(keyspace.data(), keyspace.size()));
  if (found == shares.end()) {
    const std::shared_ptr<const View> view = state_.view();
    if (view == nullptr || view->Keyspace(keyspace) == nullptr) return nullptr;
    found = shares.try_emplace(std::string(keyspace)).first;
    found->second.keyspace = keyspace;
    found->second.limit = LimitOf(client, found->first);
  }
  found->second.used_lately = true;
  return &found->second;
}

// A client that only writes never corrects the guess that rows are large. With that guess, its writes that
// return the old value would run one at a time for ever.
size_t Shares::CostIn(const Share& share, const Call& call) {
  const bool writes = std::holds_alternative<PutCall>(call) || std::holds_alternative<DeleteCall>(call);
  return Admission::CostOf(call, writes && !share.get_size.known() ? 0 : share.get_size.bytes());
}

std::vector<Shares::Charge> Shares::Price(const std::string& client, std::span<const Request> requests) {
  std::vector<Charge> charges(requests.size());
  const absl::MutexLock lock(&mutex_);
  OfClient& shares = clients_[client];
  Share* share = nullptr;
  for (size_t i = 0; i < requests.size(); ++i) {
    if (!requests[i].call.ok()) continue;
    const Call& call = *requests[i].call;
    const std::string_view keyspace = KeyspaceNameOf(call);
    if (share == nullptr || share->keyspace != keyspace) share = Find(client, shares, keyspace);
    if (share == nullptr || std::holds_alternative<ChangesCall>(call)) {
      charges[i].cost = admission_.CostOf(call);
      continue;
    }
    const bool limited = share->limit != 0;
    charges[i] = {limited ? CostIn(*share, call) : admission_.CostOf(call), share, limited};
    ++share->calls;
    if (!limited) share->charged += charges[i].cost;
  }
  return charges;
}

void Shares::Withdraw(std::span<const Charge> charges) {
  const absl::MutexLock lock(&mutex_);
  for (const Charge& charge : charges) {
    if (charge.share == nullptr) continue;
    --charge.share->calls;
    if (!charge.limited) charge.share->charged -= charge.cost;
  }
}

// A share gets half of the room that the others leave. So two full shares still leave some for a third, and
// do not make their session stop reading.
bool Shares::HasPlace(const Share& share, size_t bytes) const {
  const Admission::Limits& room = admission_.limits();
  return waiting_calls_ + share.waiting.size() < room.waiting_calls &&
         (waiting_calls_ == 0 || waiting_bytes_ + share.waiting_bytes + 2 * bytes <= room.bytes / 2);
}

void Shares::Submit(Admission::Account& account, std::vector<std::pair<ClientCall, Charge>> calls) {
  const Instant now = clock_.Read().steady;
  {
    const absl::MutexLock lock(&mutex_);
    Queue admitted;
    for (auto& [call, charge] : calls) {
      Share& share = *charge.share;
      const size_t bytes = Admission::WaitingBytesOf(call.call);
      const Instant give_up = now + (call.deadline - now) / kWaitsPerTimeout;
      Admission::Waiting waiting = {std::move(call), charge.cost, bytes, give_up, &account, charge.cost};
      // While calls wait, the share is full. So this one overtakes none.
      const bool fits = share.limit == 0 || share.charged < share.limit;
      if (ended_ || (!fits && !HasPlace(share, bytes))) {
        Refuse(share, waiting);
      } else if (fits) {
        share.charged += charge.cost;
        admitted.push_back(std::move(waiting));
      } else {
        share.waiting.push_back(std::move(waiting));
        share.waiting_bytes += bytes;
        waiting_bytes_ += bytes;
        ++waiting_calls_;
        with_waiting_.insert(&share);
        if (first_give_up_ && *first_give_up_ <= give_up) continue;
        first_give_up_ = give_up;
        late_.Signal();
      }
    }
    if (!admitted.empty()) admission_.Admit(std::move(admitted), refusals_);
    if (refusals_.empty()) return;
  }
  DeliverRefusals();
}

void Shares::Dequeue(Share& share, Queue::iterator call, Queue& into) {
  share.waiting_bytes -= call->bytes;
  waiting_bytes_ -= call->bytes;
  --waiting_calls_;
  into.splice(into.end(), share.waiting, call);
  if (share.waiting.empty()) with_waiting_.erase(&share);
}

void Shares::LetIn(Share& share, Instant now, Queue& admitted) {
  while (!share.waiting.empty() && (share.limit == 0 || share.charged < share.limit)) {
    Dequeue(share, share.waiting.begin(), admitted);
    Admission::Waiting& next = admitted.back();
    if (next.give_up <= now) {
      Refuse(share, next);
      admitted.pop_back();
      continue;
    }
    // A get may have been priced before any reply had shown how small the values are.
    next.price = std::min(next.cost, CostIn(share, std::get<ClientCall>(next.call).call));
    share.charged += next.price;
    share.waived += next.cost - next.price;
  }
}

// A waiter's lock may be held, so refusals are left to the thread in AwaitLate.
void Shares::PassOn(Queue admitted) {
  if (!admitted.empty()) admission_.Admit(std::move(admitted), refusals_);
  if (!refusals_.empty()) late_.Signal();
}

void Shares::Answered(Admission::Account& account, const Answers& answers, size_t reply_bytes) {
  const absl::MutexLock lock(&mutex_);
  size_t cost = 0, get_bytes = 0, gets = 0;
  Queue admitted;
  for (size_t i = 0; i <= answers.earlier_.size(); ++i) {
    const Answers::Run& run = i < answers.earlier_.size() ? answers.earlier_[i] : answers.last_;
    cost += run.cost;
    if (run.share == nullptr) continue;
    Share& share = *run.share;
    const size_t waived = std::min(share.waived, run.cost);
    share.waived -= waived;
    share.charged -= run.cost - waived;
    share.calls -= run.calls;
    if (share.limit == 0) {
      get_bytes += run.get_bytes;
      gets += run.gets;
      continue;
    }
    share.get_size.Note(run.get_bytes, run.gets);
    if (!share.waiting.empty()) LetIn(share, clock_.Read().steady, admitted);
  }
  admission_.NoteGets(get_bytes, gets);
  admission_.NotePages(answers.page_bytes_, answers.pages_);
  admission_.Answered(account, cost, reply_bytes);
  PassOn(std::move(admitted));
}

void Shares::Refuse(Share& share, const Admission::Waiting& call) {
  share.waived += call.cost;
  Admission::Waive(*call.account, call.cost);
  ++refused_[share.keyspace];
  refusals_.push_back({.ticket = std::get<ClientCall>(call.call).ticket,
                       .result = {.status = ended_ ? ShutsDown() : ShareIsFull(share.keyspace)}});
}

void Shares::RefuseIf(absl::FunctionRef<bool(const Admission::Waiting&)> chosen) {
  Queue refused;  // freed outside the lock
  {
    const absl::MutexLock lock(&mutex_);
    first_give_up_.reset();
    for (Share* const share : std::vector(with_waiting_.begin(), with_waiting_.end())) {
      for (auto next = share->waiting.begin(); next != share->waiting.end();) {
        const auto call = next++;
        if (!chosen(*call)) {
          first_give_up_ = Earlier(first_give_up_, call->give_up);
          continue;
        }
        Refuse(*share, *call);
        Dequeue(*share, call, refused);
      }
    }
  }
  DeliverRefusals();
}

void Shares::DeliverRefusals() {
  std::vector<Outbox::Reply> refusals;
  {
    const absl::MutexLock lock(&mutex_);
    refusals.swap(refusals_);
  }
  calls_.Answer(std::move(refusals));
}

void Shares::Drop(Admission::Account& account) {
  RefuseIf([&](const Admission::Waiting& call) { return call.account == &account; });
  admission_.Drop(account);
}

bool Shares::AwaitLate() {
  const absl::MutexLock lock(&mutex_);
  while (!ended_ && refusals_.empty()) {
    if (!first_give_up_) {
      late_.Wait(&mutex_);
      continue;
    }
    const Duration left = *first_give_up_ + kRefuseTogether - clock_.Read().steady;
    if (left <= Duration()) break;
    late_.WaitWithTimeout(&mutex_, absl::FromChrono(left));
  }
  return !ended_;
}

void Shares::RefuseLate() {
  DeliverRefusals();
  const Instant now = clock_.Read().steady;
  {
    const absl::MutexLock lock(&mutex_);
    if (!first_give_up_ || now < *first_give_up_ + kRefuseTogether) return;
  }
  RefuseIf([&](const Admission::Waiting& call) { return call.give_up <= now; });
}

// To let all in at once would leave writes half done when the lane ends.
void Shares::End() {
  {
    const absl::MutexLock lock(&mutex_);
    ended_ = true;
    late_.Signal();
  }
  RefuseIf([](const Admission::Waiting&) { return true; });
}

void Shares::Sweep() {
  const Instant now = clock_.Read().steady;
  const absl::MutexLock lock(&mutex_);
  if (now < sweep_at_) return;
  sweep_at_ = now + kSweepSharesEvery;
  for (auto& [client, shares] : clients_) {
    absl::erase_if(shares,
                   [](const auto& each) { return each.second.calls == 0 && !each.second.used_lately; });
    for (auto& [keyspace, share] : shares) share.used_lately = false;
  }
  absl::erase_if(clients_, [](const auto& each) { return each.second.empty(); });
  if (const std::shared_ptr<const View> view = state_.view())
    std::erase_if(refused_, [&](const auto& each) { return view->Keyspace(each.first) == nullptr; });
}

std::map<std::string, Shares::Load, std::less<>> Shares::LoadByKeyspace() const {
  const std::shared_ptr<const View> view = state_.view();
  if (view == nullptr) return {};
  std::map<std::string, Load, std::less<>> loads;
  for (const KeyspaceSpec& keyspace : view->layout.keyspaces) loads[keyspace.name] = {};
  Load of_dropped;
  const auto of = [&](std::string_view keyspace) -> Load& {
    const auto found = loads.find(keyspace);
    return found == loads.end() ? of_dropped : found->second;
  };
  const absl::MutexLock lock(&mutex_);
  for (const auto& [keyspace, calls] : refused_) of(keyspace).refused_calls = calls;
  for (const auto& [client, shares] : clients_) {
    for (const auto& [keyspace, share] : shares) {
      Load& load = of(keyspace);
      load.charged_bytes += share.charged;
      load.waiting_calls += share.waiting.size();
    }
  }
  // These have passed their share, and wait for memory.
  admission_.ForEachWaiting([&](const Admission::Waiting& waiting) {
    Load& load = of(KeyspaceNameOf(std::get<ClientCall>(waiting.call).call));
    load.charged_bytes -= std::min(load.charged_bytes, waiting.price != 0 ? waiting.price : waiting.cost);
    ++load.waiting_calls;
  });
  return loads;
}

}  // namespace gyre
