// The attempts of one transaction, and its record.
#include "client/dynamodb/protocol/transaction.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "storage/format/sha256.h"

namespace gyre::dynamodb {
namespace {

std::string RandomBytes(const Chance& random) {
  std::string bytes;
  while (bytes.size() < LockOwner::kBytes) bytes += static_cast<char>(random());
  return bytes;
}

bool IsConflict(const Failure& failure) { return failure && failure->kind() == Error::Kind::kConflict; }

// Another attempt would end the same way.
bool Cancels(const Failure& failure) {
  using enum Error::Kind;
  return failure && (failure->kind() == kConditionFailed || failure->kind() == kValidation ||
                     failure->kind() == kCollectionFull);
}

// A sweep would find the record too, but that may take minutes, and streams lack the change until then.
Task<> RecoverSoon(Tables tables, LockOwner owner) {
  for (std::chrono::seconds pause(1); pause < kPatience; pause *= 2) {
    co_await Pause(tables.cluster, pause);
    const Failure failure = co_await Try(Recover(tables.cluster, tables.catalog, owner));
    if (!failure) co_return;
  }
}

class Transaction {
 public:
  Transaction(Tables tables, TransactionRequest request) : tables_(tables), is_get_(request.is_get) {
    record().owner.token = request.token.empty() ? RandomBytes(cluster_.random)
                                                 : Sha256(request.token).substr(0, LockOwner::kBytes);
    record().request_hash = std::move(request.hash);
    record().request_hash.resize(TransactionRecord::kHashBytes);
    items_.reserve(request.actions.size());
    for (ItemAction& action : request.actions) {
      const Table& table = *action.place.table;
      deadline_ms_ = std::min(deadline_ms_, table.write_deadline_ms());
      record().targets.push_back({table.name, table.id, action.place.row_key});
      in_order_.push_back(items_.size());
      items_.emplace_back(tables, std::move(action));
    }
    std::ranges::sort(in_order_, {}, [&](size_t i) {
      return std::tie(items_[i].place().table->id, items_[i].place().row_key);
    });
  }

  Task<TransactionEnd> Run() {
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
        end.reasons = failures_;
        if (is_late || std::ranges::any_of(failures_, Cancels)) co_return end;
      }
      if (is_late)
        throw Error(is_get_ ? Error::Kind::kUnavailable : Error::Kind::kInternal,
                    "the transaction ran out of time, and may or may not have happened. Send it again with "
                    "the same ClientRequestToken");
    }
  }

 private:
  using State = TransactionRecord::State;
  enum class Fate : uint8_t {
    kDone,
    kRepeated,
    kAborted,  // `failures_` say why
    // Its record was not its own to the end. A repeated request may have aborted it and committed, which can
    // make its conditions false. So its failures must not be told.
    kUnclear,
  };

  TransactionRecord& record() { return own_.record; }
  bool has_failed() const { return std::ranges::any_of(failures_, &Failure::has_value); }

  Task<Fate> Attempt(bool is_first) {
    record().owner.attempt = RandomBytes(cluster_.random);
    own_.version = 0;
    failures_.assign(items_.size(), std::nullopt);
    // Anybody may remove the locks of a get without a record. Step 3 notices that.
    if (!is_get_ || !is_first) {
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
    left ? Spawn(RecoverSoon(tables_, record().owner)) : Spawn(PutRecord(cluster_, own_, State::kFinished));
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
    if (other->record.request_hash != record().request_hash)
      throw Error(Error::Kind::kTokenMismatch,
                  "another request has used this ClientRequestToken within ten minutes; nothing was changed. "
                  "Give each transaction its own token");
    if (other->record.state != State::kPending) co_return true;
    const Verdict verdict =
        co_await AwaitVerdict(cluster_, tables_.catalog, other->record.owner, give_up_at_);
    if (verdict == Verdict::kPending && !is_get_)
      throw Error(Error::Kind::kTokenInProgress,
                  "an earlier request with this ClientRequestToken is still under way, and may yet commit. "
                  "Send it again to learn how it ends");
    co_return verdict == Verdict::kCommitted;
  }

  // Two transactions must not wait for each other. So an attempt either never waits, or takes its items in
  // the order that all agree on.
  Task<> LockAll(bool at_once) {
    Manner manner = {.owner = record().owner,
                     .locks_all = std::ranges::any_of(items_, &Participant::needs_lock)};
    if (!at_once) manner.waits_until = give_up_at_;
    std::vector<Task<>> locks;
    locks.reserve(items_.size());
    for (const size_t i : in_order_) locks.push_back(Into(failures_[i], Try(items_[i].Lock(manner))));
    if (at_once) co_return co_await All(std::move(locks));
    for (Task<>& lock : locks) {
      if (!has_failed()) co_await lock;
    }
  }

  // A blind write may have replaced a lock. This proves that all stood at one moment, which is the
  // transaction's place in the serial order.
  Task<> CheckAll() {
    std::vector<Task<>> checks;
    checks.reserve(items_.size());
    for (const size_t i : in_order_) checks.push_back(Into(failures_[i], Try(items_[i].Check())));
    return All(std::move(checks));
  }

  Task<> Commit() {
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
  const bool is_get_;
  const Instant give_up_at_ = cluster_.now() + kPatience;
  // It keeps a front that was paused from repeating a transaction whose token is forgotten.
  uint64_t deadline_ms_ = UINT64_MAX;
  std::vector<Participant> items_;  // in the order of the request
  std::vector<size_t> in_order_;    // their places, by table id and key
  // Of the current attempt.
  FoundRecord own_;
  std::vector<Failure> failures_;  // one for each item
};

}  // namespace

Task<TransactionEnd> Transact(Tables tables, TransactionRequest request) {
  Transaction transaction(tables, std::move(request));
  co_return co_await transaction.Run();
}

}  // namespace gyre::dynamodb
