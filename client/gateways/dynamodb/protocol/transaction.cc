// The attempts of one transaction, and its record.
#include "client/gateways/dynamodb/protocol/transaction.h"

#include <algorithm>
#include <atomic>
#include <tuple>
#include <utility>

#include "storage/format/sha256.h"

namespace gyre::dynamodb {
namespace {

// The size of an item is not known before it is read, so only this many are read at once.
constexpr size_t kItemsAtOnce = 32;
constexpr std::chrono::seconds kInsistAfter{2};
constexpr std::chrono::seconds kTurnTimeMin{1};

bool IsConflict(const Failure& failure) { return failure && failure->kind() == Error::Kind::kConflict; }

// Another attempt would end the same way.
bool Cancels(const Failure& failure) {
  using enum Error::Kind;
  return failure && (failure->kind() == kConditionFailed || failure->kind() == kValidation ||
                     failure->kind() == kCollectionFull || failure->kind() == kDuplicateItem);
}

// A sweep would find the record too, but that may take minutes, and streams lack the change until then.
Task<> RecoverSoon(Tables tables, LockOwner owner) {
  for (std::chrono::seconds pause(1); pause < kPatience; pause *= 2) {
    co_await Pause(tables.cluster, pause);
    const Failure failure = co_await Try(Recover(tables.cluster, tables.catalog, owner));
    if (!failure) co_return;
  }
}

// Step 6, beside the answer. With a stream, other gateways' writers must confirm the slot of our release
// before they can take the item. The turn then lasts one write longer, or our next transaction would overtake
// them.
Task<> EndTurn(Cluster& cluster, Turns& turns, Turns::Uses uses, std::optional<FoundRecord> to_finish,
               bool has_stream) {
  if (!has_stream) turns.Leave(uses, cluster.now());
  if (to_finish) co_await PutRecord(cluster, *to_finish, TransactionRecord::State::kFinished);
  if (has_stream) turns.Leave(uses, cluster.now());
}

class Transaction {
 public:
  Transaction(Tables tables, const Seat& seat, TransactionRequest request)
      : tables_(tables),
        seat_(seat),
        is_get_(request.is_get),
        caller_(request.caller),
        guards_token_(!request.token.empty() && !is_get_),
        discard_results_(std::move(request.discard_results)) {
    record().owner.token = request.token.empty() ? RandomOwnerId(cluster_.random)
                                                 : Sha256(request.token).substr(0, LockOwner::kBytes);
    record().request_hash = std::move(request.hash);
    record().request_hash.resize(TransactionRecord::kHashBytes);
    items_.reserve(request.actions.size());
    for (ItemAction& action : request.actions) {
      const Table& table = *action.place.table;
      deadline_ms_ = std::min(deadline_ms_, table.write_deadline_ms());
      record().targets.push_back({table.name, table.id, action.place.row_key});
      has_stream_ |= table.makes_records() && !action.only_reads;
      in_order_.push_back(items_.size());
      uses_.push_back({std::hash<std::string>()(table.id + action.place.row_key), !action.only_reads});
      items_.emplace_back(tables, seat.admission(), manner_, std::move(action));
    }
    std::ranges::sort(in_order_, {}, [&](size_t i) {
      return std::tie(items_[i].place().table->id, items_[i].place().row_key);
    });
  }

  Task<TransactionEnd> Run() {
    for (size_t i = 0; i < items_.size() && !is_get_; ++i)
      co_await tables_.writer.AwaitAbandoned(items_[i].place(), caller_);
    Turns& turns = seat_.admission().turns();
    if (const Turns::Standing standing = turns.TryToTake(uses_); standing != Turns::Standing::kTaken) {
      bool has_turn = false;
      co_await seat_.StepAside(Into(has_turn, turns.Await(uses_, give_up_at_)),
                               standing == Turns::Standing::kInCrowd);
      // This is no cancellation, because an earlier request with this token may have committed.
      if (!has_turn) throw ItemIsBusy();
      give_up_at_ = std::max<Instant>(give_up_at_, cluster_.now() + kTurnTimeMin);
    }
    TransactionEnd end;
    const Failure failure = co_await Try(Into(end, MakeAttempts()));
    Spawn(EndTurn(cluster_, turns, std::move(uses_), std::move(to_finish_), has_stream_));
    if (failure) throw Error(*failure);
    co_return end;
  }

 private:
  using State = TransactionRecord::State;
  using ReadLocks = Manner::ReadLocks;
  using Step = Task<> (*)(Participant&);
  enum class Fate : uint8_t {
    kDone,
    kRepeated,
    kAborted,  // `failures_` say why
    // Its record was not its own to the end. A repeated request may have aborted it and committed, which can
    // make its conditions false. So its failures must not be told.
    kUnclear,
  };

  TransactionRecord& record() { return own_.record; }
  bool takes_locks() const { return !is_get_ || manner_.read_locks != ReadLocks::kNone; }
  bool has_failed() const { return std::ranges::any_of(failures_, &Failure::has_value); }

  Task<TransactionEnd> MakeAttempts() {
    for (bool is_first = true;; is_first = false) {
      ++cluster_.counts->transaction_attempts;
      const Fate fate = co_await Attempt(is_first);
      TransactionEnd end = {.is_repeated = fate == Fate::kRepeated};
      if (fate == Fate::kDone || fate == Fate::kRepeated) co_return end;
      const bool is_late = cluster_.now() >= give_up_at_;
      if (fate == Fate::kAborted) {
        for (const Failure& failure : failures_) {
          if (failure && !IsConflict(failure) && !Cancels(failure)) throw Error(*failure);
        }
        end.reasons = std::move(failures_);
        if (is_late || was_cancelled_ || std::ranges::any_of(end.reasons, Cancels)) {
          const bool is_final = co_await RetireToken();
          if (is_final) co_return end;
        }
      }
      if (is_late)
        throw Error(is_get_ ? Error::Kind::kUnavailable : Error::Kind::kInternal,
                    "the transaction ran out of time, and may or may not have happened. Send it again with "
                    "the same ClientRequestToken");
      if (discard_results_) discard_results_();
      ChooseReadLocks(is_first);
    }
  }

  // An earlier copy of this request may be delayed in the network. It must not commit after this one was
  // reported as cancelled, so the token gets a finished record with another hash. Returns false if another
  // request has the token now, or if the outcome is unknown.
  Task<bool> RetireToken() {
    if (!guards_token_) co_return true;
    FoundRecord retired = {record()};
    retired.record.owner.attempt = RandomOwnerId(cluster_.random);  // No lock may count as committed.
    retired.record.request_hash = HashOfCancelled();
    const Written put = co_await PutRecord(cluster_, retired, State::kFinished);
    if (!put.ok() && !put.outbid() && !put.unknown()) throw ErrorOf(put.status);
    co_return put.ok();
  }
  std::string HashOfCancelled() { return Sha256(record().request_hash); }

  // Read locks hold up writers and disturb other readers, so a transaction takes as few as will do. A get
  // tries twice without any, because one write should not turn all readers of its item into lockers.
  void ChooseReadLocks(bool was_first) {
    manner_.insists = cluster_.now() >= insists_at_;
    const auto busy_before = std::exchange(busy_items_, std::ranges::count_if(items_, &Participant::is_busy));
    if (manner_.read_locks != ReadLocks::kNone) {
      if (busy_items_ > busy_before) manner_.read_locks = ReadLocks::kAll;
    } else if (busy_items_ > 0 && !(is_get_ && was_first)) {
      manner_.read_locks = busy_items_ > 1 ? ReadLocks::kAll : ReadLocks::kBusy;
    }
  }

  Task<Fate> Attempt(bool is_first) {
    record().owner.attempt = RandomOwnerId(cluster_.random);
    manner_.owner = record().owner;
    own_.version = 0;
    failures_.assign(items_.size(), std::nullopt);
    if (takes_locks()) {
      const bool is_repeated = co_await Begin();
      if (own_.version == 0) co_return is_repeated ? Fate::kRepeated : Fate::kUnclear;
    }
    co_await LockAll(is_first);
    if (!has_failed()) co_await CheckAll();
    if (!has_failed() && !is_get_) co_await Commit();
    if (has_failed() || is_get_) co_return co_await RollBack();

    // A lock that outlived its record would be undone. Without proof that all are gone, the record stays for
    // Recover.
    const Failure left = co_await Try(UnlockAll(/*committed=*/true));
    if (left) {
      Spawn(RecoverSoon(tables_, record().owner));
    } else {
      to_finish_ = std::move(own_);
    }
    co_return Fate::kDone;
  }

  // Sets the record's version if it is put. True if another request has committed under this token.
  Task<bool> Begin() {
    record().begun_ms = items_.front().place().table->replied_at.At(cluster_.now());
    const Written put = co_await PutRecord(cluster_, own_, State::kPending, deadline_ms_);
    own_.version = put.version;
    if (put.ok() || put.unknown()) co_return false;
    if (!put.outbid()) throw ErrorOf(put.status);

    const std::optional<FoundRecord> other = co_await ReadRecord(cluster_, record().owner);
    if (!other) co_return false;
    if (other->record.request_hash == HashOfCancelled()) {
      // The client needs reasons, so the next attempt runs under a token of its own, but does not commit.
      was_cancelled_ = true;
      guards_token_ = false;
      record().owner.token = RandomOwnerId(cluster_.random);
      co_return false;
    }
    if (other->record.request_hash != record().request_hash)
      throw Error(Error::Kind::kTokenMismatch,
                  "another request has used this ClientRequestToken within ten minutes; nothing was changed. "
                  "Give each transaction its own token");
    if (other->record.state != State::kPending) co_return true;
    const Verdict verdict = co_await WaitFor(other->record.owner);
    if (verdict == Verdict::kPending && !is_get_)
      throw Error(Error::Kind::kTokenInProgress,
                  "an earlier request with this ClientRequestToken is still under way, and may yet commit. "
                  "Send it again to learn how it ends");
    co_return verdict == Verdict::kCommitted;
  }

  // REQUIRES: no step of an item is under way.
  Task<Verdict> WaitFor(const LockOwner& owner) {
    for (Participant& item : items_) item.DropCopy();
    Verdict verdict = Verdict::kPending;
    co_await seat_.StepAside(Into(verdict, AwaitVerdict(cluster_, tables_.catalog, owner, give_up_at_)));
    co_return verdict;
  }

  // Two transactions must not wait for each other. So an attempt either never waits while it has a lock, or
  // takes its items in the order that all agree on.
  Task<> LockAll(bool is_first) {
    if (is_first || !takes_locks()) {
      const auto blocked =
          std::ranges::find_if(items_, [](const Participant& item) { return item.blocker().has_value(); });
      if (blocked != items_.end()) co_await WaitFor(*blocked->blocker());
      co_return co_await ForAllItems(LockAtOnce);
    }
    for (const size_t i : in_order_) {
      failures_[i] = co_await Try(LockPatiently(items_[i]));
      if (failures_[i]) break;
    }
  }

  static Task<> LockAtOnce(Participant& item) {
    const bool is_held = co_await item.Lock();
    if (!is_held) throw ItemIsBusy();
  }

  Task<> LockPatiently(Participant& item) {
    do {
      const bool is_held = co_await item.Lock();
      if (is_held) co_return;
      if (item.blocker()) co_await WaitFor(*item.blocker());
    } while (cluster_.now() < give_up_at_);
    throw ItemIsBusy();
  }

  // A blind write may have replaced a lock. This proves that all stood at one moment, which is the
  // transaction's place in the serial order.
  Task<> CheckAll() {
    return ForAllItems([](Participant& item) { return item.Check(); });
  }

  // What a step throws goes into `failures_`.
  Task<> ForAllItems(Step step) {
    std::atomic<size_t> next = 0;
    std::vector<Task<>> workers;
    while (workers.size() < std::min(items_.size(), kItemsAtOnce))
      workers.push_back(ForNextItems(step, next));
    co_await All(std::move(workers));
  }

  Task<> ForNextItems(Step step, std::atomic<size_t>& next) {
    for (size_t n = next++; n < in_order_.size(); n = next++) {
      const size_t i = in_order_[n];
      failures_[i] = co_await Try(step(items_[i]));
    }
  }

  // If the caller is still there, its next write comes after this transaction's place in the serial order.
  Task<> Commit() {
    if (caller_.HasLeft()) {
      failures_.front() = CallerHasLeft(cluster_);
    } else if (was_cancelled_) {
      failures_.front() =
          Error(Error::Kind::kConflict,
                "a transaction with this ClientRequestToken was cancelled within ten minutes, so "
                "this one is too. Send it again with a new token");
    }
    if (has_failed()) co_return;
    const Written put = co_await PutRecord(cluster_, own_, State::kCommitted, deadline_ms_);
    if (put.unknown()) throw ErrorOf(put.status, /*may_have_written=*/true);
    if (put.ok()) {
      own_.version = put.version;
    } else {
      failures_.front() = ErrorOf(put.status);
    }
  }

  Task<Fate> RollBack() {
    Written aborted;
    if (own_.version != 0) aborted = co_await Abort(cluster_, own_);
    co_await Try(UnlockAll(/*committed=*/false));
    if (is_get_) co_return has_failed() ? Fate::kAborted : Fate::kDone;
    co_return aborted.ok() ? Fate::kAborted : Fate::kUnclear;
  }

  Task<> UnlockAll(bool committed) {
    std::vector<Task<>> releases;
    releases.reserve(items_.size());
    for (Participant& item : items_) releases.push_back(item.Unlock(committed));
    return All(std::move(releases));
  }

  const Tables tables_;
  Cluster& cluster_ = tables_.cluster;
  const Seat seat_;
  const bool is_get_;
  const gateway::Caller caller_;
  bool guards_token_;  // Another request may have the same token, and nothing keeps it from committing yet.
  bool was_cancelled_ = false;  // by an earlier request with this token
  const std::function<void()> discard_results_;
  const Instant insists_at_ = cluster_.now() + kInsistAfter;
  Instant give_up_at_ = cluster_.now() + kPatience;
  // It keeps a front that was paused from repeating a transaction whose token is forgotten.
  uint64_t deadline_ms_ = UINT64_MAX;
  std::vector<Participant> items_;  // in the order of the request
  std::vector<size_t> in_order_;    // their places, by table id and key
  Turns::Uses uses_;
  bool has_stream_ = false;
  std::optional<FoundRecord> to_finish_;  // the committed record, once all locks are gone
  ptrdiff_t busy_items_ = 0;
  // Of the current attempt.
  Manner manner_ = {.is_get = is_get_};
  FoundRecord own_;
  std::vector<Failure> failures_;  // one for each item
};

}  // namespace

Task<TransactionEnd> Transact(Tables tables, Seat seat, TransactionRequest request) {
  Transaction transaction(tables, seat, std::move(request));
  co_return co_await transaction.Run();
}

}  // namespace gyre::dynamodb
