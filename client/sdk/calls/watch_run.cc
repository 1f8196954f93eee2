// Client::Watch: makes a watcher's calls, and waits for their answers.
#include "client/sdk/calls/watch_run.h"

#include <absl/synchronization/mutex.h>
#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "client/sdk/base/callbacks.h"
#include "client/sdk/calls/handle.h"
#include "ring/rules.h"

namespace gyre {
inline namespace sdk_v1 {

// Brings answers from the client's threads. It holds at most one letter for each call or alarm.
class WatchRun::Mailbox {
 public:
  using Letter = std::function<void(WatchRun&)>;

  void Post(Letter letter) {
    const absl::MutexLock lock(&mutex_);
    letters_.push_back(std::move(letter));
  }
  // Waits until there is one, or `stop`.
  void Await(const std::stop_token& stop) {
    const std::stop_callback on_stop(stop, [this] { Post([](WatchRun&) {}); });
    const absl::MutexLock lock(&mutex_, absl::Condition(this, &Mailbox::HasLetters));
  }
  std::vector<Letter> Take() {
    const absl::MutexLock lock(&mutex_);
    return std::exchange(letters_, {});
  }

 private:
  bool HasLetters() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return !letters_.empty(); }

  absl::Mutex mutex_;
  std::vector<Letter> letters_ ABSL_GUARDED_BY(mutex_);
};

WatchRun::WatchRun(Client client, std::shared_ptr<Connection> connection, Watcher::Settings settings,
                   std::function<void(const absl::Status&)> on_freshness)
    : client_(std::move(client)),
      connection_(std::move(connection)),
      mailbox_(std::make_shared<Mailbox>()),
      watcher_(std::move(settings), connection_->Now()),
      on_freshness_(std::move(on_freshness)) {}

WatchRun::~WatchRun() {
  for (auto& [id, poll] : polls_) poll.request_stop();
}

std::optional<WatchEvent> WatchRun::TakeEvent() {
  std::optional<WatchEvent> event = watcher_.TakeEvent();
  const bool warns = !freshness().ok() || (warned_ && event);
  if (std::exchange(warned_, warns) != warns && on_freshness_) on_freshness_(freshness());
  return event;
}

absl::StatusOr<std::optional<WatchEvent>> WatchRun::Next(TimePoint deadline, const std::stop_token& stop) {
  while (!stop.stop_requested()) {
    if (std::optional<WatchEvent> event = TakeEvent()) return event;
    // Answers that came while the program was busy must not count as overdue.
    for (const Mailbox::Letter& letter : mailbox_->Take()) letter(*this);
    if (std::optional<WatchEvent> event = TakeEvent()) return event;
    if (!watcher_.status().ok()) return watcher_.status();
    if (shut_down_) return absl::CancelledError("the client's connection was shut down");
    const TimePoint now = connection_->Now();
    if (now >= deadline) return std::nullopt;
    Watcher::Calls calls = watcher_.Advance(now, client_.ClusterTimeMs());
    WakeAt(std::min(calls.again, deadline));
    Client::Together([&] { Start(std::move(calls)); });
    if (std::optional<WatchEvent> event = TakeEvent()) return event;
    mailbox_->Await(stop);
  }
  return StoppedByToken();
}

template <typename Result>
Client::Callback<Result> WatchRun::AnswerTo(Watcher::CallId id) const {
  return [mailbox = mailbox_, id](absl::StatusOr<Result> result) {
    mailbox->Post([id, result = std::move(result)](WatchRun& run) mutable {
      run.polls_.erase(id);
      run.watcher_.Answered(run.connection_->Now(), id, std::move(result));
    });
  };
}

void WatchRun::Start(Watcher::Calls calls) {
  for (const Watcher::CallId id : calls.cancelled) {
    if (auto poll = polls_.extract(id)) poll.mapped().request_stop();
  }
  for (auto& [id, question] : calls.questions) {
    question.stop = polls_[id].get_token();
    connection_->AskChanges(question, AnswerTo<ChangesReply>(id));
  }
  for (auto& [id, get] : calls.gets) {
    client_.AsyncGet(std::move(get.key), {.keyspace = get.keyspace, .r = get.r, .strict = get.strict},
                     AnswerTo<GetResult>(id));
  }
  if (!calls.page) return;
  auto& [id, scan] = *calls.page;
  client_.AsyncScan({.keyspace = scan.keyspace, .prefix = scan.prefix, .r = scan.r}, std::move(scan.cursor),
                    AnswerTo<ScanPage>(id));
}

void WatchRun::WakeAt(TimePoint time) {
  if (time >= (alarms_.empty() ? TimePoint::max() : *alarms_.begin())) return;
  alarms_.insert(time);
  connection_->RunAt(time, [mailbox = mailbox_, time](Wake wake) {
    mailbox->Post([time, wake](WatchRun& run) {
      run.alarms_.erase(time);
      if (wake == Wake::kStopped) run.shut_down_ = true;
    });
  });
}

absl::Status Client::Watch(const WatchOptions& options, const std::function<bool(const WatchEvent&)>& take) {
  const std::string& keyspace = options.keyspace.empty() ? keyspace_ : options.keyspace;
  const std::string prefix = options.key.value_or(options.prefix);
  absl::Status status = MayBlock();
  status.Update(InItsProcess(handle_->forks));
  if (options.key && !options.prefix.empty())
    status.Update(absl::InvalidArgumentError("a watch takes a key or a prefix, but not both"));
  if (options.key || !prefix.empty()) status.Update(rules::CheckKey(prefix));
  if (!keyspace.empty()) status.Update(rules::CheckKeyspace(keyspace, {}, /*ttl_ms=*/0));
  if (!status.ok()) return status;

  WatchRun run(*this, handle_->connection,
               {.keyspace = keyspace,
                .prefix = prefix,
                .whole_key = options.key.has_value(),
                .from_now = options.from_now,
                .patience = timeout_,
                .expiry_bytes = Watcher::kExpiryBytesMax},
               options.on_freshness);
  for (;;) {
    const absl::StatusOr<std::optional<WatchEvent>> next = run.Next(TimePoint::max(), options.stop);
    if (!next.ok()) return next.status();
    if (const std::optional<WatchEvent>& event = *next; event && !take(*event)) return absl::OkStatus();
  }
}

}  // namespace sdk_v1
}  // namespace gyre
