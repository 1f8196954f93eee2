// Which rows are listed, when a question is answered, and when a list ends.
#include "server/core/watch/change_feed.h"

#include <algorithm>
#include <utility>

#include "server/core/coordinator/call_checks.h"
#include "server/core/watch/sources.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

void ReplyToPoller(const Turn& turn, Poller poller, CallResult result) {
  if (poller.relay) return turn.Send(poller.relay, poller.id, peer::ForwardReply{std::move(result)});
  turn.out.replies.push_back({.ticket = {poller.id}, .result = std::move(result)});
}

absl::StatusOr<const KeyspaceSpec*> WatchedKeyspace(const Turn& turn, const ChangesCall& call) {
  if (call.node && call.node != turn.self && !call.relay) {
    return absl::UnavailableError("this is node " + ToString(turn.self) + ", and not " + ToString(call.node) +
                                  "; fetch the topology again");
  }
  if (turn.view() == nullptr)
    return absl::UnavailableError("this node has not joined a cluster yet; ask again in a few seconds");
  absl::StatusOr<const KeyspaceSpec*> keyspace = FindKeyspace(*turn.view(), call.keyspace);
  if (!keyspace.ok() && SourcesVersionOf(turn.layouts) < call.sources_version)
    return absl::UnavailableError("this node does not know the keyspace yet; ask again in a few seconds");
  return keyspace;
}

}  // namespace

void ChangeFeed::Ask(const Turn& turn, Poller poller, ChangesCall call, Instant deadline) {
  if (poller.relay) call.relay = false;  // A poll makes one hop at most.
  if (call.relay && call.node && call.node != turn.self)
    return Relay(turn, poller, std::move(call), deadline);
  ++numbers_.questions;
  if (turn.view() != nullptr && call.first_cluster_id != 0 &&
      call.first_cluster_id != FirstClusterIdOf(turn.layouts)) {
    call.sources_version = 0;
    call.wait_ms = 0;
  }
  const absl::StatusOr<const KeyspaceSpec*> keyspace = WatchedKeyspace(turn, call);
  if (!keyspace.ok()) return Refuse(turn, poller, keyspace.status());
  const std::optional<ListPosition> position = DecodePosition(call.position);
  if (!position && !call.position.empty()) {
    return Refuse(turn, poller,
                  absl::InvalidArgumentError(
                      "position is not one that a node has returned; leave it out to begin at the end"));
  }
  Question question = {poller, (*keyspace)->id, std::move(call)};
  const ChangesCall& asked = question.call;
  if (asked.sources_only) return Answer(turn, question, {});

  const Watched& watched = Open(turn, question.keyspace);
  ChangesResult result =
      Read(watched, asked, position.value_or(ListPosition{watched.id, watched.list.end()}));
  const bool new_sources = asked.sources_version != 0 && asked.sources_version < sources_version_;
  if (asked.wait_ms == 0 || !result.keys.empty() || result.gap || !result.at_end || new_sources)
    return Answer(turn, question, std::move(result));
  if (waiting_.size() >= ChangesCall::kWaitingMax) {
    ++numbers_.refused;
    return Refuse(
        turn, poller,
        absl::ResourceExhaustedError("1,024 watchers wait at node " + ToString(turn.self) +
                                     " already, its limit; let fewer watchers share wider prefixes"));
  }
  const Instant until = turn.now.steady + Millis(std::min(asked.wait_ms, ChangesCall::kWaitMsMax));
  waiting_.Add(std::move(question), std::min(until, deadline));
}

void ChangeFeed::Relay(const Turn& turn, Poller poller, ChangesCall call, Instant deadline) {
  // Only the named node may end a watch by saying that its keyspace is gone: this may be another cluster.
  if (const absl::Status known = WatchedKeyspace(turn, call).status(); !known.ok())
    return Refuse(turn, poller, absl::UnavailableError(known.message()));
  if (relay_.size() < ChangesCall::kRelayedMax)
    return relay_.Begin(turn, {poller.id}, std::move(call), deadline);
  ++numbers_.refused;
  Refuse(turn, poller,
         absl::ResourceExhaustedError("node " + ToString(turn.self) +
                                      " relays 2,048 polls of watchers already, "
                                      "its limit; let fewer watchers share wider prefixes"));
}

void ChangeFeed::Refuse(const Turn& turn, Poller poller, absl::Status why) {
  ReplyToPoller(turn, poller, {.status = std::move(why)});
}

void ChangeFeed::Cancel(const Turn& turn, Poller poller) {
  const bool waited = waiting_.Remove(poller);
  if (poller.relay) return;
  const absl::Status why = absl::CancelledError("the watcher has left");
  waited ? Refuse(turn, poller, why) : relay_.Cancel(turn, {poller.id}, why);
}

// The time is part of the id, because two lives have the same seed if the wall clock repeats itself.
ChangeFeed::Watched& ChangeFeed::Open(const Turn& turn, uint32_t keyspace) {
  const auto [place, is_new] = watched_.try_emplace(keyspace);
  Watched& watched = place->second;
  if (is_new)
    watched.id = (ids_.Next() + static_cast<uint64_t>(turn.now.steady.time_since_epoch().count())) | 1;
  watched.asked_at = turn.now.steady;
  return watched;
}

ChangesResult ChangeFeed::Read(const Watched& watched, const ChangesCall& call, ListPosition from) {
  constexpr uint64_t kLooksMax = 16384;
  const ChangeList& list = watched.list;
  ChangesResult result;
  result.overrun = from.list == watched.id && from.entry < list.first();
  result.gap = result.overrun || from.list != watched.id || from.entry > list.end();
  if (result.overrun) ++numbers_.overruns;

  uint64_t entry = result.gap ? list.end() : from.entry;
  const uint64_t end = std::min(list.end(), entry + std::min<uint64_t>(kLooksMax, allowance_.entries));
  const size_t bytes_max = std::min(kReplyBytesMax, allowance_.bytes);
  size_t bytes = 0;
  for (; entry < end && bytes < bytes_max && result.keys.size() < kReplyKeysMax; ++entry) {
    --allowance_.entries;
    std::optional<std::string> key = list.KeyWith(call.prefix, entry);
    if (!key) continue;
    bytes += key->size();
    if (!call.whole_key || *key == call.prefix) result.keys.push_back(*std::move(key));
  }
  allowance_.bytes -= std::min(allowance_.bytes, bytes);
  result.position = EncodePosition({watched.id, entry});
  result.at_end = entry == list.end();
  return result;
}

void ChangeFeed::Answer(const Turn& turn, const Question& question, ChangesResult result) const {
  const uint64_t now_ms = std::max({turn.time_ms, replica_.watermarks().write_bound().millis()});
  result.newest_counter = Timestamp::FromMillis(now_ms + clock_.drift_ms);
  result.cut_of_all = replica_.cuts().forgotten;
  if (question.call.sources_version < sources_version_) {
    const KeyspaceSpec& keyspace = *turn.view()->Keyspace(question.keyspace);
    const NodeId asked = question.poller.relay ? question.poller.relay : turn.self;
    result.sources = std::make_shared<const ChangesResult::Sources>(
        SourcesOf(turn.layouts, keyspace, question.call, turn.layouts.RegionOf(asked)));
    if (!question.call.relay && !question.poller.relay) {
      if (absl::Status near = CheckSourcesAreNear(turn.layouts, keyspace, *result.sources); !near.ok())
        return Refuse(turn, question.poller, std::move(near));
    }
  }
  ReplyToPoller(turn, question.poller,
                {.result = std::move(result), .layout_epoch = turn.view()->layout.epoch});
}

void ChangeFeed::AnswerWithoutNews(const Turn& turn, const Question& question) {
  const Watched& watched = Open(turn, question.keyspace);
  Answer(turn, question, Read(watched, question.call, {watched.id, watched.list.end()}));
}

// Every replica has had a row below the cut of all, so a refill or a rebalance that brings it is no news. But
// if a replica takes such a row in a range for which it answers reads, a get may have missed it. A key's only
// replica answers as soon as it has lost its store, and a former replica may then hand the row over again.
bool ChangeFeed::IsNews(const RowCommit& row) const {
  // A node that refills answers reads in some ranges, so a watcher may hold the value that it drops now.
  // Today's full ranges do not tell: a new layout or the end of the refill may have cleared them since.
  if (row.cause == RowCause::kVetted) return true;
  if (Erases(row.cause) || row.after == nullptr || SameRecord(row.before, row.after)) return false;
  if (NewestCounter(*row.after) > replica_.cuts().forgotten) return true;
  return row.cause != RowCause::kStreamed && replica_.state().CanServeRead(row.row_key, ReadPurpose::kClient);
}

void ChangeFeed::EndListsIf(auto ends) {
  std::erase_if(watched_, [&](const auto& each) {
    if (!ends(each.first, each.second)) return false;
    numbers_.bytes -= each.second.list.bytes();
    return true;
  });
}

void ChangeFeed::Committed(const Turn& turn, const gyre::Committed& batch) {
  if (watched_.empty() || batch.rows.empty()) return;
  if (!batch.status.ok()) {  // its rows may be on the disk all the same
    EndListsIf([](uint32_t, const Watched&) { return true; });
    for (const Question& question : waiting_.TakeAll())
      Answer(turn, question, Read(Open(turn, question.keyspace), question.call, /*from=*/{}));  // no id is 0
    return;
  }
  std::vector<std::pair<Question, ListPosition>> woken;
  for (const RowCommit& row : batch.rows) {
    RowKeyParts parts;
    ParseRowKey(row.row_key, parts);
    const auto watched = watched_.find(parts.keyspace);  // hints have a keyspace of their own
    if (watched == watched_.end() || !IsNews(row)) continue;
    ChangeList& list = watched->second.list;
    for (Question& question : waiting_.TakeFor(parts.keyspace, parts.key))
      woken.emplace_back(std::move(question), ListPosition{watched->second.id, list.end()});
    numbers_.bytes -= list.bytes();
    list.Add(parts.key);
    numbers_.bytes += list.bytes();
    ++numbers_.entries;
  }
  for (const auto& [question, from] : woken)
    Answer(turn, question, Read(Open(turn, question.keyspace), question.call, from));
  Trim();
}

void ChangeFeed::Trim() {
  constexpr size_t kStepBytes = 4096;  // between two searches for the longest list
  const auto bytes_of = [](const auto& each) { return each.second.list.bytes(); };
  while (numbers_.bytes > bytes_max_) {
    ChangeList& longest = std::ranges::max_element(watched_, {}, bytes_of)->second.list;
    const size_t before = longest.bytes();
    const size_t goal = before - std::min<size_t>({before, kStepBytes, numbers_.bytes - bytes_max_});
    while (longest.bytes() > goal) longest.DropOldest();
    numbers_.bytes -= before - longest.bytes();
  }
}

void ChangeFeed::SetLimit(size_t bytes_max) {
  bytes_max_ = bytes_max;
  Trim();
}

void ChangeFeed::LayoutsChanged(const Turn& turn) {
  const uint64_t version = SourcesVersionOf(turn.layouts);
  if (std::exchange(sources_version_, version) == version) return;
  EndListsIf([&](uint32_t keyspace, const Watched&) { return turn.view()->Keyspace(keyspace) == nullptr; });
  for (Question& question : waiting_.TakeAll()) {
    if (watched_.contains(question.keyspace)) {
      AnswerWithoutNews(turn, question);
    } else {  // it gets an error, or a gap if a new keyspace has the name
      Ask(turn, question.poller, std::move(question.call), turn.now.steady);
    }
  }
}

void ChangeFeed::RefuseWaiting(const Turn& turn, const absl::Status& why) {
  for (const Question& question : waiting_.TakeAll()) Refuse(turn, question.poller, why);
  relay_.CancelAll(turn, why);
}

void ChangeFeed::Tick(const Turn& turn) {
  allowance_ = {};
  relay_.Tick(turn);
  if (watched_.empty()) return;
  for (const Question& question : waiting_.TakeDue(turn.now.steady)) AnswerWithoutNews(turn, question);
  if (turn.now.steady < sweep_at_) return;
  sweep_at_ = turn.now.steady + Seconds(1);
  EndListsIf([&](uint32_t, const Watched& each) { return turn.now.steady - each.asked_at >= kListKept; });
}

WatchNumbers ChangeFeed::numbers() const {
  WatchNumbers numbers = numbers_;
  numbers.lists = watched_.size();
  numbers.waiting = waiting_.size();
  numbers.relayed = relay_.size();
  return numbers;
}

}  // namespace gyre
