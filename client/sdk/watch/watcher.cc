// Questions, gaps and resets. docs/design/watching.md and README.md have the reasons.
#include "client/sdk/watch/watcher.h"

#include <algorithm>
#include <utility>

namespace gyre {
inline namespace sdk_v1 {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kPromptTimeout{3000};  // of a question that does not wait
constexpr milliseconds kWatchPauseFirst{50};
constexpr milliseconds kWatchPauseMax{1000};
constexpr milliseconds kFailedReadPause{250};
constexpr milliseconds kLookUpPause{5000};
constexpr milliseconds kRescanPauseMin{5000};

bool EndsAWatch(const absl::Status& status) {
  return absl::IsInvalidArgument(status) || absl::IsPermissionDenied(status) ||
         absl::IsFailedPrecondition(status);
}

// If `time` has not come, the driver is to call again then.
bool HasCome(TimePoint time, TimePoint now, Watcher::Calls& calls) {
  if (time > now) calls.again = std::min(calls.again, time);
  return time <= now;
}

}  // namespace

Watcher::Watcher(Settings settings, TimePoint now) : settings_(std::move(settings)), begun_(now) {}

std::optional<WatchEvent> Watcher::TakeEvent() {
  if (events_.empty()) return std::nullopt;
  WatchEvent event = std::move(events_.front());
  events_.pop_front();
  return event;
}

Watcher::Calls Watcher::Advance(TimePoint now, uint64_t cluster_ms) {
  cluster_ms_ = cluster_ms;
  Calls calls;
  if (!status_.ok()) return calls;
  LookUp(now, calls);
  if (sources_.empty()) return calls;
  if (ReadsLists()) OweExpired(now, calls);
  AdvancePhase(now, calls);
  if (phase_ == Phase::kScanning || phase_ == Phase::kStalled) Scan(now, calls);
  if (phase_ != Phase::kScanning) AskSources(now, calls);
  if (ReadsLists()) GetOwed(now, calls);
  calls.again = std::min(calls.again, JudgeFreshness(now));
  calls.cancelled = std::exchange(cancelled_, {});
  return calls;
}

// One hung node must not delay the listing. Its first answer will open a gap, as after any failed poll.
void Watcher::SkipStraggler(TimePoint now, Calls& calls) {
  constexpr milliseconds kStragglerWait{500};
  if (phase_ != Phase::kNoting || replicas_ < 3) return;
  const auto is_unheard = [](const auto& each) { return !each.second.noted || each.second.failures > 0; };
  if (std::ranges::count_if(sources_, is_unheard) != 1) return;
  auto& [node, source] = *std::ranges::find_if(sources_, is_unheard);
  if (source.noted || !source.asked || !HasCome(source.due + kStragglerWait, now, calls)) return;
  CancelQuestions([straggler = node](uint64_t each) { return each == straggler; });
  source.asked = false;
  NotHeard(now, node, absl::DeadlineExceededError("a replica did not answer in time"));
}

void Watcher::AdvancePhase(TimePoint now, Calls& calls) {
  SkipStraggler(now, calls);
  const auto is_noted = [](const auto& each) { return each.second.noted || each.second.given_up; };
  if (phase_ == Phase::kNoting && std::ranges::all_of(sources_, is_noted)) {
    phase_ = std::exchange(skips_scan_, false) ? Phase::kFollowing : Phase::kScanning;
    scan_begun_ = scan_advanced_ = now;
    stall_at_ = TimePoint::max();
    if (phase_ == Phase::kScanning) listed_before_ = next_call_;
    if (phase_ == Phase::kFollowing) events_.push_back({.kind = WatchEvent::Kind::kStarted});
  }
  if (phase_ == Phase::kScanning && HasCome(stall_at_, now, calls)) phase_ = Phase::kStalled;
}

// Returns when the verdict changes if no answer comes. A reset that runs smoothly leaves it as it is.
TimePoint Watcher::JudgeFreshness(TimePoint now) {
  if (!ReadsLists()) return TimePoint::max();
  const TimePoint unread_since = UnreadSince();
  const TimePoint since = std::min(unread_since, owed_.oldest());
  if (phase_ == Phase::kFollowing && since > now - kLateAfter) {
    freshness_ = absl::OkStatus();
    if (owed_.size(OwedGets::kRetries) == 0) read_failure_ = absl::OkStatus();
    return since == TimePoint::max() ? since : since + kLateAfter;
  }
  if (!freshness_.ok()) return TimePoint::max();
  std::string why = "its keys have been waiting for 3 seconds to be read";
  if (!read_failure_.ok()) why = "some keys cannot be read: " + std::string(read_failure_.message());
  if (unread_since <= now - kLateAfter) why = WhyUnread(unread_since);
  freshness_ = absl::UnavailableError("the watch may be late: " + why);
  return TimePoint::max();
}

// Since when so many lists are unread that the rest may be no majority of some key's replicas.
TimePoint Watcher::UnreadSince() const {
  std::vector<TimePoint> times;
  times.reserve(sources_.size());
  for (const auto& [node, source] : sources_) times.push_back(source.unread_since);
  const size_t harmless = (std::max(replicas_, 1u) - 1) / 2;
  if (times.size() <= harmless) return TimePoint::max();
  std::nth_element(times.begin(), times.begin() + static_cast<ptrdiff_t>(harmless), times.end());
  return times[harmless];
}

std::string Watcher::WhyUnread(TimePoint since) const {
  for (const auto& [node, source] : sources_) {
    if (source.unread_since <= since && !source.failure.ok()) return std::string(source.failure.message());
  }
  if (since == scan_begun_) return "it has yet to read the changes that were made during its listing";
  return "the nodes' lists of changes are overdue; they hang, or the watch is slower than the writes";
}

ChangesRequest Watcher::QuestionFor(uint64_t node, bool waits) const {
  return {.keyspace = settings_.keyspace,
          .prefix = settings_.prefix,
          .whole_key = settings_.whole_key,
          .node = node,
          .sources_version = sources_version_,
          .wait = waits ? kQuestionWait : milliseconds(0),
          .timeout = waits ? kQuestionWait + kSilentAfter : kPromptTimeout,
          .first_cluster_id = first_cluster_id_};
}

GetRequest Watcher::GetOf(std::string key) const {
  return {.keyspace = settings_.keyspace, .key = std::move(key), .r = Replicas::Quorum(), .strict = true};
}

void Watcher::LookUp(TimePoint now, Calls& calls) {
  // If a whole group is declared dead, no source is left to name the nodes that take its place.
  if (std::ranges::all_of(sources_, [](const auto& each) { return each.second.given_up; }))
    wants_look_up_ = true;
  if (!wants_look_up_ || look_up_ != 0 || !HasCome(look_up_at_, now, calls)) return;
  wants_look_up_ = false;
  look_up_ = next_call_++;
  ChangesRequest request = QuestionFor(/*node=*/0, /*waits=*/false);
  // Without a version a node also tells older sources. But it then cannot know that it lacks a new keyspace.
  if (!confirms_drop_) request.sources_version = 0;
  calls.questions.push_back({look_up_, std::move(request)});
}

void Watcher::AskSources(TimePoint now, Calls& calls) {
  const bool noting = phase_ == Phase::kNoting;
  const bool is_full = owed_.size(OwedGets::kFirstTries) >= kOwedMax;
  if (is_full && !noting) return;
  const bool skips_to_end = noting && (is_full || overruns_ > 0);
  const CallId end_wanted_from = std::max(listed_before_, gaps_.passed_before().value_or(0));
  for (auto& [node, source] : sources_) {
    if (source.asked || source.given_up) continue;
    if (noting ? source.noted : !HasCome(source.ask_at, now, calls)) continue;
    // It does not wait if even an empty answer is news: that the node is back, or that its list is read.
    const bool waits = !noting && !source.position.empty() && source.failures == source.refusals &&
                       source.read_to_end_by >= end_wanted_from;
    ChangesRequest request = QuestionFor(node, waits);
    if (!skips_to_end) request.position = source.position;
    source.unread_since = std::min(source.unread_since, now + request.wait);
    if (source.failures == 0) source.due = now + request.wait;
    source.asked = true;
    questions_[next_call_] = node;
    calls.questions.push_back({next_call_++, std::move(request)});
  }
}

void Watcher::Scan(TimePoint now, Calls& calls) {
  if (page_ != 0 || !HasCome(page_at_, now, calls)) return;
  page_ = next_call_++;
  stall_at_ = std::min(stall_at_, now + kLateAfter);
  if (phase_ == Phase::kScanning) calls.again = std::min(calls.again, stall_at_);
  got_since_page_.clear();
  if (settings_.whole_key) return calls.gets.push_back({page_, GetOf(settings_.prefix)});
  calls.page = {page_,
                {.keyspace = settings_.keyspace,
                 .prefix = settings_.prefix,
                 .cursor = cursor_,
                 .r = Replicas::Quorum()}};
}

// A get decides whether the key is gone, because its expiry may just have been extended.
void Watcher::OweExpired(TimePoint now, Calls& calls) {
  const auto time_of = [&](uint64_t ms) {
    constexpr uint64_t kAheadMsMax = 3'600'000;
    return now + milliseconds(static_cast<int64_t>(std::min(ms, cluster_ms_ + kAheadMsMax) - cluster_ms_));
  };
  const auto is_due = [&](uint64_t ms) { return ms != UINT64_MAX && HasCome(time_of(ms), now, calls); };
  if (phase_ == Phase::kFollowing && is_due(expiries_.first_forgotten_ms())) return Reset();
  // The other half is left to the nodes' lists.
  while (owed_.size(OwedGets::kFirstTries) < kOwedMax / 2 && is_due(expiries_.next_due_ms())) {
    const TimePoint since = time_of(expiries_.next_due_ms());
    owed_.Listed(now, expiries_.TakeNext(), /*replicas=*/1, since);
  }
}

void Watcher::GetOwed(TimePoint now, Calls& calls) {
  const auto send = [&](OwedGets::Queue queue, size_t gets_max) {
    while (owed_.under_way(queue) < gets_max && HasCome(owed_.next_due(queue), now, calls)) {
      const std::string& key = gets_[next_call_] = owed_.TakeNext(queue);
      calls.gets.push_back({next_call_++, GetOf(key)});
    }
  };
  const auto fails = [](const auto& each) { return !each.second.failure.ok(); };
  const bool in_outage = 2 * std::ranges::count_if(sources_, fails) >= replicas_;
  send(OwedGets::kFirstTries, in_outage ? kGetsInOutageMax : kGetsMax);
  send(OwedGets::kRetries, kGetsMax);
}

void Watcher::CancelQuestions(auto of_node) {
  std::erase_if(questions_, [&](const auto& each) {
    if (of_node(each.second)) cancelled_.push_back(each.first);
    return of_node(each.second);
  });
}

void Watcher::AbandonGets(auto of_key) {
  std::erase_if(gets_, [&](const auto& each) {
    if (!of_key(each.second)) return false;
    owed_.Abandoned(scan_advanced_, each.second);
    return true;
  });
}

void Watcher::Answered(TimePoint now, CallId id, absl::StatusOr<ChangesReply> reply) {
  if (!status_.ok()) return;
  if (id == look_up_) return LookedUp(now, reply);
  const auto question = questions_.extract(id);
  if (question.empty()) return;  // from before a reset
  const uint64_t node = question.mapped();
  sources_.at(node).asked = false;
  reply.ok() ? Heard(now, id, node, *std::move(reply)) : NotHeard(now, node, reply.status());
}

void Watcher::LookedUp(TimePoint now, const absl::StatusOr<ChangesReply>& reply) {
  look_up_ = 0;
  if (!reply.ok()) wants_look_up_ = true;
  confirms_drop_ = !confirms_drop_ && !sources_.empty() && absl::IsInvalidArgument(reply.status());
  if (confirms_drop_) return;
  look_up_at_ = now + (sources_.empty() ? kFailedReadPause : kLookUpPause);
  if (reply.ok() && reply->sources) {
    Follow(*reply->sources, reply->newest_counter);
    CheckForSetBack(now, *reply->sources, reply->newest_counter);
  }
  if (EndsAWatch(reply.status())) status_ = reply.status();
  if (!sources_.empty()) return;
  wants_look_up_ = true;
  if (now - begun_ < settings_.patience) return;
  status_ = reply.ok() ? absl::InternalError("the answer to a watch names no node to ask") : reply.status();
}

// One node may lag for a moment. If older sources persist, the cluster was set back to an earlier copy.
void Watcher::CheckForSetBack(TimePoint now, const ChangesReply::Sources& sources, uint64_t newest_counter) {
  if (sources.version >= sources_version_) return behind_since_.reset();
  wants_look_up_ = true;
  if (!behind_since_) behind_since_ = now;
  if (now - *behind_since_ < kDoubtMax) return;
  ForgetCluster();
  Follow(sources, newest_counter);
}

void Watcher::Heard(TimePoint now, CallId id, uint64_t node, ChangesReply reply) {
  Source& source = sources_.at(node);
  const bool following = ReadsLists();
  const bool gap = reply.gap || source.silent || (following && source.position.empty());
  const TimePoint unread_since = std::min(source.unread_since, now);
  // A warning stays in force until the keys that it was about are reported.
  const TimePoint since = freshness_.ok() ? now : unread_since;
  source = {.position = std::move(reply.position),
            .noted = true,
            .read_to_end_by = reply.at_end ? id : source.read_to_end_by,
            .unread_since = reply.at_end ? TimePoint::max() : unread_since};
  for (const std::string& key : reply.keys) owed_.Listed(now, key, replicas_, since);
  if (gap) Gap(node, reply.newest_counter);
  if (reply.gap && !reply.overrun) wants_look_up_ = true;  // It may have restarted from an earlier copy.
  if (reply.overrun && following && phase_ == Phase::kNoting && ++overruns_ > kOverrunsMax) {
    status_ = absl::ResourceExhaustedError(
        "the watch of keyspace \"" + settings_.keyspace +
        "\" was reset three times in a row, and has fallen behind the writes again; take its events faster, "
        "watch a smaller keyspace, or raise the nodes' limits.watch_bytes");
  }
  if (reply.sources) Follow(*reply.sources, reply.newest_counter);
  if (phase_ != Phase::kFollowing) return;
  CloseGaps(reply.cut_of_all);
  const auto is_behind = [&](const auto& each) {
    return !each.second.silent && each.second.read_to_end_by < listed_before_;
  };
  if (overruns_ > 0 && std::ranges::none_of(sources_, is_behind)) overruns_ = 0;
}

void Watcher::NotHeard(TimePoint now, uint64_t node, const absl::Status& why) {
  Source& source = sources_.at(node);
  source.noted = true;
  source.due = std::min(source.due, now);
  source.unread_since = std::min(source.unread_since, now);
  source.failure = why;
  source.ask_at = now + std::min(kWatchPauseMax, kWatchPauseFirst * (1 << std::min(source.failures, 5)));
  ++source.failures;
  source.refusals = absl::IsResourceExhausted(why) ? source.refusals + 1 : 0;
  if (EndsAWatch(why) || source.refusals >= kRefusalsMax) status_ = why;
  if (!status_.ok()) return;
  wants_look_up_ = true;
  if (!source.silent && now - source.due >= kSilentAfter) {
    source.silent = true;
    Gap(node, /*counter=*/0);  // it tells one when it returns, and until then no gap closes
  }
  // The nodes may be well, and only out of this client's reach. Then no reset would come by their return.
  if (phase_ == Phase::kFollowing && now >= rescan_at_ && 2 * SilentSources() > sources_.size()) Reset();
}

void Watcher::ForgetCluster() {
  Reset();
  CancelQuestions([](uint64_t) { return true; });
  sources_.clear();
  gaps_.Close();
  sources_version_ = 0;
}

void Watcher::Follow(const ChangesReply::Sources& sources, uint64_t newest_counter) {
  if (const uint64_t cluster = sources.first_cluster_id; cluster != 0) {
    if (first_cluster_id_ != 0 && first_cluster_id_ != cluster) ForgetCluster();
    first_cluster_id_ = cluster;
  }
  if (sources.version <= sources_version_) return;
  behind_since_.reset();
  const bool first = std::exchange(sources_version_, sources.version) == 0;
  if (std::exchange(keyspace_id_, sources.keyspace_id) != sources.keyspace_id && !first) {
    status_ = absl::InvalidArgumentError("keyspace \"" + settings_.keyspace +
                                         "\" was dropped, and another has its name now; begin a new watch");
    return;
  }
  if (first && !skips_scan_ && !std::exchange(reset_came_last_, true))
    events_.push_back({.kind = WatchEvent::Kind::kReset});
  replicas_ = sources.replicas;

  std::map<uint64_t, Source> before = std::exchange(sources_, {});
  std::vector<uint64_t> changed;  // they have joined, have left, or were given up
  for (const uint64_t node : sources.nodes) {
    const auto known = before.extract(node);
    const bool stays = !known.empty() && !known.mapped().given_up;  // a take-over can undo a give-up
    sources_[node] = stays ? std::move(known.mapped()) : Source{};
    if (!stays && !first) changed.push_back(node);
  }
  for (const uint64_t node : sources.given_up) {
    const auto known = before.extract(node);
    sources_[node] = {.given_up = true,
                      .silent = true,
                      .unread_since = TimePoint::min(),
                      .failure = absl::UnavailableError("a replica was declared dead; replace or remove it")};
    if (known.empty() || !known.mapped().silent) changed.push_back(node);
  }
  for (const auto& [node, source] : before) changed.push_back(node);
  CancelQuestions([&](uint64_t node) { return before.contains(node) || sources_.at(node).given_up; });
  for (const uint64_t node : changed) Gap(node, newest_counter);
  // After a rebalance a key's majority may show another value, although no node has stored anything new.
  if (sources.placement != 0 && std::exchange(placement_, sources.placement) != sources.placement) Reset();
}

void Watcher::Gap(uint64_t node, uint64_t counter) {
  const bool is_second = gaps_.Open(node, counter);
  if (is_second || replicas_ < 3) Reset();
}

void Watcher::CloseGaps(uint64_t cut_of_all) {
  gaps_.HeardCut(cut_of_all, next_call_);
  const std::optional<CallId> passed_before = gaps_.passed_before();
  const auto is_read = [&](const auto& each) {
    return !each.second.silent && each.second.read_to_end_by >= passed_before;
  };
  if (passed_before && std::ranges::all_of(sources_, is_read)) gaps_.Close();
}

size_t Watcher::SilentSources() const {
  return static_cast<size_t>(
      std::ranges::count_if(sources_, [](const auto& each) { return each.second.silent; }));
}

// Keys that are known to have changed stay owed, because the scan may stall before it reaches them.
void Watcher::Reset() {
  if (std::exchange(phase_, Phase::kNoting) == Phase::kNoting) return;  // the scan is still to come
  if (!std::exchange(reset_came_last_, true)) events_.push_back({.kind = WatchEvent::Kind::kReset});
  for (auto& [node, source] : sources_) source.asked = source.noted = false;
  CancelQuestions([](uint64_t) { return true; });
  AbandonGets([](const std::string&) { return true; });
  owed_.Clear(OwedGets::kRetries);
  told_ = ToldKeys(/*complete=*/true);
  expiries_ = Expiries(settings_.expiry_bytes);
  cursor_.clear();
  page_ = 0;
}

void Watcher::Answered(TimePoint now, CallId id, absl::StatusOr<GetResult> got) {
  if (id == page_) {  // the scan of a watch of one key
    if (!got.ok()) return Answered(now, id, absl::StatusOr<ScanPage>(got.status()));
    return Answered(now, id, ScanPage{{{settings_.prefix, std::move(got->values), std::move(got->context)}}});
  }
  const auto get = gets_.extract(id);
  if (get.empty() || !status_.ok()) return;
  if (got.ok()) {
    owed_.Succeeded(now, get.mapped());
    if (page_ != 0) got_since_page_.insert(get.mapped());
    return Tell(std::move(get.mapped()), *std::move(got));
  }
  ReadFailed(got.status());
  // The key has changed, and the program must not go on trusting its copy.
  const bool fails_for_long = owed_.Failed(now, get.mapped(), kFailedReadPause) >= kDoubtMax;
  if ((fails_for_long && phase_ == Phase::kFollowing) || owed_.size(OwedGets::kRetries) > kOwedMax) Reset();
}

void Watcher::Answered(TimePoint now, CallId id, absl::StatusOr<ScanPage> page) {
  if (id != page_ || !status_.ok()) return;
  page_ = 0;
  if (!page.ok()) {
    page_at_ = now + kWatchPauseMax;
    return ReadFailed(page.status());
  }
  // Of a row and a get that overlap, either may be the older one. So only the first to arrive is reported.
  scan_advanced_ = now;
  stall_at_ = TimePoint::max();
  std::erase_if(page->rows, [&](const ScanRow& row) { return got_since_page_.contains(row.key); });
  AbandonGets([&](const std::string& key) { return std::ranges::count(page->rows, key, &ScanRow::key) > 0; });
  for (ScanRow& row : page->rows) {
    if (settings_.repeats || !row.values.empty())
      Tell(std::move(row.key), {std::move(row.values), std::move(row.context)});
  }
  cursor_ = std::move(page->next_cursor);
  if (!cursor_.empty()) return;
  if (phase_ == Phase::kScanning) owed_.Clear(OwedGets::kFirstTries);  // They were listed before the scan.
  events_.push_back({.kind = WatchEvent::Kind::kListed});
  reset_came_last_ = false;
  phase_ = Phase::kFollowing;
  // A key of the first page may have changed long ago.
  for (auto& [node, source] : sources_) {
    if (source.read_to_end_by < listed_before_)
      source.unread_since = std::min(source.unread_since, scan_begun_);
  }
  JudgeFreshness(now);
  rescan_at_ = now + std::clamp<TimePoint::duration>(10 * (now - scan_begun_), kRescanPauseMin, kDoubtMax);
  listed_before_ = next_call_;
}

// INVALID_ARGUMENT may come from a node that has not heard of the keyspace yet. The look-up tells that from a
// drop.
void Watcher::ReadFailed(const absl::Status& why) {
  wants_look_up_ = true;
  read_failure_ = why;
  if (absl::IsPermissionDenied(why) || absl::IsUnauthenticated(why)) status_ = why;
}

// A node whose clock is behind still returns an expired value. The key is then read again after a pause.
void Watcher::NoteExpiry(const std::string& key, const GetResult& state) {
  constexpr uint64_t kPauseMs = 500;
  uint64_t due_ms = 0;
  for (const Value& value : state.values) {
    if (value.expires_at_ms != 0 && (due_ms == 0 || value.expires_at_ms < due_ms))
      due_ms = value.expires_at_ms;
  }
  expiries_.Set(key, due_ms != 0 && due_ms <= cluster_ms_ ? cluster_ms_ + kPauseMs : due_ms);
}

void Watcher::Tell(std::string key, GetResult state) {
  if (settings_.expiry_bytes != 0) NoteExpiry(key, state);
  if (!settings_.repeats && !told_.IsNews(key, state, /*may_hold_others=*/phase_ == Phase::kStalled)) return;
  reset_came_last_ = false;
  events_.push_back({.key = std::move(key), .state = std::move(state)});
}

}  // namespace sdk_v1
}  // namespace gyre
