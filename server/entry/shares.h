// Shares: a limit on the calls that one client has under way in one keyspace (limits.shares).
//
// The inbox, the links and the disk work in the order of arrival. So a put into `carts` would wait for all
// that an import into `photos` has in flight. With a limit the import waits here, where others can pass it.
//
// Each pair of client and keyspace has a share, which is charged for its calls as Admission prices them.
// Unlike there, the charge ends when the reply is known. Otherwise one session that leaves its replies unread
// would stop all other sessions of its client.
#pragma once

#include <absl/container/flat_hash_set.h>
#include <absl/container/inlined_vector.h>
#include <absl/container/node_hash_map.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <list>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "server/entry/admission.h"
#include "server/entry/share_rule.h"
#include "server/lane/cluster_state.h"

namespace gyre {

// Threads: thread-safe. Only Answered may be called with a waiter's lock, because the others call waiters.
class Shares {
  struct Share;

 public:
  struct Request {
    absl::StatusOr<Call> call;  // or why the request is none
    int64_t timeout_ms = 0;
  };
  // What a waiter keeps for each call, and gives back with its answer.
  struct Charge {
    size_t cost = 0;         // 0: the request is no call.
    Share* share = nullptr;  // nullptr also for a long poll, and for a keyspace that does not exist.
    bool limited = false;    // The call goes to Submit, and not straight to Admission.
  };
  // The charges of calls that were answered together.
  class Answers {
   public:
    // `get_bytes`: the size of the reply, if it is that of a successful get.
    void Add(const Charge& charge, std::optional<size_t> get_bytes = std::nullopt) {
      if (charge.share != last_.share) {
        if (last_.calls != 0) earlier_.push_back(last_);
        last_ = {.share = charge.share};
      }
      last_.cost += charge.cost;
      ++last_.calls;
      if (!get_bytes) return;
      last_.get_bytes += *get_bytes;
      ++last_.gets;
    }
    // In addition to Add, for the reply to a successful scan or range.
    void AddPage(size_t bytes) {
      page_bytes_ += bytes;
      ++pages_;
    }

   private:
    friend class Shares;
    struct Run {
      Share* share = nullptr;
      size_t cost = 0, calls = 0, get_bytes = 0, gets = 0;
    };
    Run last_;
    absl::InlinedVector<Run, 4> earlier_;
    size_t page_bytes_ = 0;
    size_t pages_ = 0;
  };
  // The sums over all clients of a keyspace.
  struct Load {
    size_t charged_bytes = 0;
    size_t waiting_calls = 0;    // for their share, or for memory
    uint64_t refused_calls = 0;  // by their share
  };

  // All of these must outlive this.
  Shares(Clock& clock, const ClusterState& state, Admission& admission, Calls& calls)
      : clock_(clock), state_(state), admission_(admission), calls_(calls) {}

  // The first rule that matches counts. They also apply to the calls that wait.
  void SetRules(std::vector<ShareRule> rules);

  // One charge for each request. Each must come back through Answered or Withdraw.
  std::vector<Charge> Price(const std::string& client, std::span<const Request> requests);
  // For calls that are not submitted after all.
  void Withdraw(std::span<const Charge> charges);
  // Hands limited calls to Admission, now or later. A call that finds no place to wait, or has waited for a
  // quarter of its time, ends with RESOURCE_EXHAUSTED. It has then had no effect.
  void Submit(Admission::Account& account, std::vector<std::pair<ClientCall, Charge>> calls);
  // Gives the charges back, also to Admission, which charges `reply_bytes` instead.
  void Answered(Admission::Account& account, const Answers& answers, size_t reply_bytes);

  // Refuses the waiting calls of a session whose client is gone, here and in Admission.
  void Drop(Admission::Account& account);
  // Blocks until RefuseLate has something to do. False after End.
  bool AwaitLate();
  void RefuseLate();
  // Frees idle shares. To be called regularly.
  void Sweep();
  // The node stops: limited calls end with UNAVAILABLE, unless they have begun.
  void End();

  // Has each keyspace of the layout.
  std::map<std::string, Load, std::less<>> LoadByKeyspace() const;

 private:
  using Queue = std::list<Admission::Waiting>;
  struct Share {
    std::string keyspace;
    size_t limit = 0;  // 0: none
    size_t charged = 0;
    size_t waived = 0;  // Waiters will give back so much more than their calls were charged.
    size_t calls = 0;   // Charges that point here.
    bool used_lately = true;
    GetSize get_size;  // Kept only while there is a limit.
    Queue waiting;
    size_t waiting_bytes = 0;
  };
  using OfClient = absl::node_hash_map<std::string, Share>;  // by the keyspace's name

  size_t LimitOf(const std::string& client, const std::string& keyspace) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Share* Find(const std::string& client, OfClient& shares, std::string_view keyspace)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  static size_t CostIn(const Share& share, const Call& call);
  bool HasPlace(const Share& share, size_t bytes) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Dequeue(Share& share, Queue::iterator call, Queue& into) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void LetIn(Share& share, Instant now, Queue& admitted) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void PassOn(Queue admitted) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Refuse(Share& share, const Admission::Waiting& call) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void RefuseIf(absl::FunctionRef<bool(const Admission::Waiting&)> chosen) ABSL_LOCKS_EXCLUDED(mutex_);
  void DeliverRefusals() ABSL_LOCKS_EXCLUDED(mutex_);

  Clock& clock_;
  const ClusterState& state_;
  Admission& admission_;
  Calls& calls_;

  mutable absl::Mutex mutex_;  // Taken after a waiter's lock, and before Admission's.
  absl::CondVar late_;
  std::vector<ShareRule> rules_ ABSL_GUARDED_BY(mutex_);
  absl::node_hash_map<std::string, OfClient> clients_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_set<Share*> with_waiting_ ABSL_GUARDED_BY(mutex_);
  size_t waiting_calls_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t waiting_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  std::optional<Instant> first_give_up_ ABSL_GUARDED_BY(mutex_);     // No waiting call is late before that.
  std::vector<Outbox::Reply> refusals_ ABSL_GUARDED_BY(mutex_);      // Not delivered yet.
  std::map<std::string, uint64_t> refused_ ABSL_GUARDED_BY(mutex_);  // by keyspace
  Instant sweep_at_ ABSL_GUARDED_BY(mutex_);
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace gyre
