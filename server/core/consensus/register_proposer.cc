// How rounds begin, ask the replicas, and end.
#include "server/core/consensus/register_proposer.h"

#include <algorithm>
#include <cassert>

#include "ring/rendezvous.h"
#include "server/core/message/far_replicas.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

// By each active layout; none when the keyspace was dropped. What an abort goes back to was part of every
// majority, so it decides alone.
ReplicaSet VotersOf(const Layouts& layouts, const std::string& row_key) {
  RowKeyParts parts;
  ParseRowKey(row_key, parts);
  const auto by = [&](const View& view) {
    const KeyspaceSpec* const keyspace = view.Keyspace(parts.keyspace);
    return keyspace == nullptr ? ReplicaSet() : ReplicaSet::Of(view, *keyspace, Token{parts.token});
  };
  ReplicaSet voters = by(*layouts.view);
  if (layouts.moving() && !layouts.view->layout.abort) voters.Join(by(*layouts.other));
  return voters;
}

constexpr Duration kLagMax = Seconds(2);  // The most that a stage allows for a link between regions.

bool MayPass(peer::VoteResult refusal) {
  using enum peer::VoteResult;
  return refusal == kOutbid || refusal == kOtherLayout || refusal == kBusy;
}

const char* WhyNoVote(const Turn& turn, NodeId node, peer::VoteResult result) {
  if (!turn.Up(node)) return " is down";
  if (result == peer::VoteResult::kNoRoom) return " has a disk that is full or overloaded";
  return result == peer::VoteResult::kAbstains ? " has lost its store and not caught up"
                                               : " has a disk that is full, overloaded or failing";
}

peer::Room RoomFor(const RegisterCommand& command) {
  using enum RegisterCommand::Kind;
  const bool adds_data = (command.kind == kPut || command.kind == kAdd) && !command.counts_as_delete;
  return adds_data ? peer::Room::kPuts : peer::Room::kDeletes;
}

std::optional<uint64_t> ExpiryMade(const RegisterCommand& command, const WriteOutcome& outcome,
                                   const Register& state) {
  if (outcome.version == command.made_version) return command.made_expires_ms;
  if (outcome.version == state.version) return state.expires_ms;  // an earlier attempt made it
  return std::nullopt;
}

}  // namespace

uint64_t RegisterProposer::NowMs(const Turn& turn) const {
  return std::max(clock_.Ms(turn.now), replica_.watermarks().write_bound().millis());
}

// The first replica is more likely to remember what became of an earlier attempt, unless this node does.
bool RegisterProposer::MayTakeOn(const Turn& turn, const ReplicaSet& replicas, const std::string& row_key,
                                 const RegisterCommand& command) const {
  if (command.retry) return decided_.Find(row_key, command.id) != nullptr;
  const auto is_far = [&](NodeId node) { return turn.IsFar(node); };
  return rivals_.IsQuiet(row_key, turn.now.steady) && MayBeShort(turn, replicas, row_key) &&
         std::ranges::none_of(replicas.ids(), is_far);
}

// The peers would refuse a cut below the GC watermark.
bool RegisterProposer::MayBeShort(const Turn& turn, const ReplicaSet& replicas,
                                  std::string_view row_key) const {
  return acceptor_.right().CanVoteEverywhere() && AllowsShortRounds(turn, replicas, acceptor_.tokens()) &&
         replica_.row_cuts().ForRead(row_key) >= replica_.cuts().forgotten;
}

void RegisterProposer::Submit(const Turn& turn, OpId id, const std::string& row_key,
                              RegisterCommand command) {
  if (const DecidedWrites::Write* write = command.retry ? decided_.Find(row_key, command.id) : nullptr) {
    return ended_.push_back({.id = id,
                             .outcome = write->outcome,
                             .acks = MajoritiesOf(VotersOf(turn.layouts, row_key)).need(),
                             .expires_ms = write->expires_ms});
  }
  const peer::Room room = RoomFor(command);
  if (const auto busy = by_key_.find(row_key); busy != by_key_.end()) {
    return busy->second->waiting.push_back({id, std::move(command), room});
  }
  Round& round = rounds_[id];
  round.op = id;
  round.row_key = row_key;
  round.waiting.push_back({id, std::move(command), room});
  by_key_[round.row_key] = &round;
  Begin(turn, round, /*may_shortcut=*/true);
}

bool RegisterProposer::Withdraw(OpId id, const std::string& row_key) {
  Round& round = *by_key_.at(row_key);
  const auto waiting = std::ranges::find(round.waiting, id, &Waiting::id);
  assert(waiting != round.waiting.end());
  const bool proposed = waiting->command.proposed_ms != 0;
  round.waiting.erase(waiting);
  if (round.waiting.empty()) Remove(round);
  return proposed;
}

void RegisterProposer::Begin(const Turn& turn, Round& round, bool may_shortcut) {
  if (!rivals_.IsQuiet(round.row_key, turn.now.steady) && !GoesOnAfterYielding(round)) return;
  round.replicas = VotersOf(turn.layouts, round.row_key);
  // Who has forgotten makes the replicas of the newest layout start over, and perhaps nobody else.
  if (const int own = round.replicas.SlotOf(turn.self); own < 0 || !round.replicas.InFirst(own)) {
    return GiveUp(round,
                  absl::UnavailableError("the key has moved to other nodes, or its keyspace was dropped"));
  }
  const RowTable::Entry* const row = replica_.rows().Find(round.row_key);
  round.tally = {.own = row == nullptr ? nullptr : row->latest};
  round.base = BallotOf(round.tally.own);
  round.record = nullptr;
  round.is_short = may_shortcut && round.failures == 0 && MayBeShort(turn, round.replicas, round.row_key);
  round.room = peer::Room::kDeletes;
  for (Waiting& waiting : round.waiting) {
    waiting.in_round = true;
    round.room = std::max(round.room, waiting.room);
    round.bar = std::max(round.bar, CounterOfVersion(waiting.command.version_above));
  }
  if (!may_shortcut || !BeginsWithRead(turn, round, row != nullptr)) Prepare(turn, round);
}

// Under a new name, so that answers to the stage before find nobody.
void RegisterProposer::Enter(const Turn& turn, Round& round, Stage stage, Duration patience) {
  auto entry = rounds_.extract(round.op);
  entry.key() = next_op_;
  rounds_.insert(rounds_.end(), std::move(entry));
  round.op = next_op_++;
  round.stage = stage;
  round.unasked = 0;
  round.begun = turn.now.steady;
  round.until = turn.now.steady + patience;
  WakeBy(round, round.until);
}

void RegisterProposer::WakeBy(Round& round, Instant when) {
  round.until = std::min(round.until, when);
  wake_ = std::min(wake_.value_or(when), when);
}

// With three of five replicas in this region, no write waits for the other two, so writes could overfill the
// link. A first attempt therefore leaves out those that are late. Returns how much longer the stage must wait
// for the rest.
Duration RegisterProposer::SpareOrAwaitFar(const Turn& turn, Round& round, size_t bytes) {
  round.spared = 0;
  if (!turn.spans_regions()) return {};
  const bool needed =
      round.failures > 0 || NeedsFarReplicas(turn, round.replicas, MajoritiesOf(round.replicas));
  Duration lag = {};
  for (int slot = 0; slot < round.replicas.size(); ++slot) {
    if (!turn.Up(round.replicas[slot]) || !turn.IsFar(round.replicas[slot])) continue;
    LinkPace& pace = turn.PaceOf(round.replicas[slot]);
    if (needed) lag = std::clamp(pace.Lag(turn.now.steady), lag, kLagMax);
    if (!needed && pace.IsLate(turn.now.steady)) {
      round.spared |= 1u << slot;
    } else {
      pace.Spend(round.row_key.size() + bytes);
    }
  }
  return lag + lag;
}

// The queue of a link between regions may have grown since the stage began, and a new round would only join
// its end. Returns true if the stage has got more time for that.
bool RegisterProposer::AwaitsGrownLag(const Turn& turn, Round& round) {
  if (!turn.spans_regions() || round.spared != 0) return false;
  Duration lag = {};
  for (int slot = 0; slot < round.replicas.size(); ++slot) {
    const NodeId node = round.replicas[slot];
    if (round.tally.quorum.Answered(slot)) {
      if (MayPass(round.tally.results[static_cast<size_t>(slot)])) return false;
    } else if (turn.IsFar(node)) {
      lag = std::clamp(turn.PaceOf(node).Lag(turn.now.steady), lag, kLagMax);
    }
  }
  round.until = round.begun + PatienceOf(round) + lag + lag;
  if (round.until <= turn.now.steady) return false;
  WakeBy(round, std::max(round.until, turn.now.steady + Millis(1)));
  return true;
}

// A second round would send a large row again, after the first. So the row gets the time of a slow link.
Duration RegisterProposer::PatienceOf(const Round& round) {
  constexpr uint64_t kSlowLinkBytesPerSecond = 250'000;
  return kPatience * (1 + round.failures) +
         TimeAtRate(round.record ? round.record->size() : 0, kSlowLinkBytesPerSecond);
}

void RegisterProposer::Ask(const Turn& turn, Round& round, Stage stage, Quorum::Slots unasked) {
  const Duration far_lag = SpareOrAwaitFar(turn, round, round.record ? round.record->size() : 0);
  Enter(turn, round, stage, PatienceOf(round) + far_lag);
  round.unasked = unasked;
  Quorum& quorum = round.tally.quorum = MajoritiesOf(round.replicas);
  for (int slot = 0; slot < round.replicas.size(); ++slot) {
    const bool spared = (round.spared >> slot & 1) != 0;
    if (spared) round.tally.results[static_cast<size_t>(slot)] = peer::VoteResult::kFailed;
    if (spared || !turn.Up(round.replicas[slot])) quorum.No(slot);
  }
  if (quorum.verdict() == Verdict::kLost) return Lost(turn, round);
  if (unasked != 0 && stage != Stage::kOffering)
    WakeBy(round, turn.now.steady + (stage == Stage::kReading ? read_latency_.p95() : kOwnDisk));
  Send(turn, round, ~unasked);
}

// The stage keeps its name, so the answers of the replicas that were asked first still count.
void RegisterProposer::AskTheRest(const Turn& turn, Round& round) {
  round.until = turn.now.steady + PatienceOf(round);
  WakeBy(round, round.until);
  for (int slot = 0; slot < round.replicas.size(); ++slot) {
    const peer::VoteResult result = round.tally.results[static_cast<size_t>(slot)];
    if (round.tally.quorum.Answered(slot) && result == peer::VoteResult::kOutbid) HurryIfRefused(turn, round);
  }
  Send(turn, round, std::exchange(round.unasked, 0));
}

// A has promised, B has promised a rival, and C hangs. The stage is not lost, but only C could complete it,
// whereas B would take part in a round with a higher ballot. So C gets little more time than B has needed.
void RegisterProposer::HurryIfRefused(const Turn& turn, Round& round) {
  constexpr Duration kLeast = Millis(10);
  if (round.stage != Stage::kPreparing && round.stage != Stage::kAccepting) return;
  const Instant now = turn.now.steady;
  WakeBy(round, now + kLeast * (1 + round.failures) + 2 * (now - round.begun));
}

void RegisterProposer::Send(const Turn& turn, const Round& round, Quorum::Slots slots) const {
  for (int slot = 0; slot < round.replicas.size(); ++slot) {
    if ((slots >> slot & 1) == 0 || round.tally.quorum.Answered(slot)) continue;
    const NodeId node = round.replicas[slot];
    turn.Send(node, round.op, peer::Propose{round.row_key, RequestFor(round, node)});
  }
}

peer::Propose::Request RegisterProposer::RequestFor(const Round& round, NodeId node) const {
  assert(round.stage != Stage::kPausing);
  if (round.stage == Stage::kPreparing)
    return peer::Prepare{.ballot = round.ballot, .known = round.base, .room = round.room};
  if (round.stage == Stage::kAccepting) return peer::Accept{round.record, round.room};
  if (round.stage != Stage::kOffering) return peer::Read{round.base};
  return peer::Offer{.ballot = round.ballot,
                     .base = round.base,
                     .record = round.record,
                     .room = round.room,
                     .token = acceptor_.tokens().ReceivedFrom(node),
                     .cut = round.cut};
}

void RegisterProposer::Answered(const Turn& turn, NodeId from, uint64_t fence, OpId op, peer::Vote vote) {
  const auto round = rounds_.find(op);
  if (round == rounds_.end()) return SendMissedRow(turn, from, vote.refused_offer);
  // It learnt a layout while the row waited for its disk: a new replica may have copied from it before.
  if (fence != turn.layouts.mark().fence) vote = peer::Vote::Of(kWrongLayout);
  Count(turn, round->second, from, std::move(vote));
}

// The other two replicas may decide a row before the third has refused its offer. That one still needs a
// copy.
void RegisterProposer::SendMissedRow(const Turn& turn, NodeId to, const std::string& row_key) {
  if (row_key.empty()) return;
  const RowTable::Entry* const row = replica_.rows().Find(row_key);
  if (row == nullptr) {
    const Message again = {0, peer::Vote{.refused_offer = row_key}};
    return replica_.rows().Park(row_key, FromPeer{to, turn.layouts.mark(), again}, turn.out);
  }
  if (row->latest != nullptr) turn.Send(to, 0, peer::Propose{row_key, peer::Accept{row->latest}});
}

void RegisterProposer::Count(const Turn& turn, Round& round, NodeId from, peer::Vote vote) {
  Tally& tally = round.tally;
  const int slot = round.replicas.SlotOf(from);
  if (round.stage == Stage::kPausing || slot < 0 || tally.quorum.Answered(slot)) return;
  if (vote.record == nullptr && !vote.ballot.is_zero()) vote.record = tally.own;
  round.bar = std::max(round.bar, vote.ballot);
  tally.cut = std::max(tally.cut, vote.cut);
  tally.results[static_cast<size_t>(slot)] = vote.result;
  if (vote.result == peer::VoteResult::kOutbid) HurryIfRefused(turn, round);
  switch (round.stage) {
    case Stage::kLoading:
      return Begin(turn, round, /*may_shortcut=*/true);
    case Stage::kReading:
      return CountRead(turn, round, slot, vote);
    case Stage::kPreparing:
      return CountPromise(turn, round, slot, std::move(vote));
    case Stage::kOffering:
      return CountOffer(turn, round, slot, vote.result);
    case Stage::kAccepting:
      if (!vote.refused_offer.empty()) return Send(turn, round, 1u << slot);
      return CountAccept(turn, round, slot, vote.result);
    case Stage::kPausing:
      break;
  }
}

bool RegisterProposer::OnRivalProposal(const Turn& turn, const std::string& row_key) {
  rivals_.Note(row_key, turn.now.steady);
  const auto own = by_key_.find(row_key);
  if (own == by_key_.end() || !own->second->is_short) return false;
  const Stage stage = own->second->stage;
  return stage == Stage::kPreparing || stage == Stage::kOffering || stage == Stage::kAccepting;
}

void RegisterProposer::Conclude(const Turn& turn, Round& round, const std::shared_ptr<const Register>& state,
                                bool may_shortcut_next) {
  for (const Waiting& waiting : round.waiting) {
    if (!waiting.in_round) continue;
    ended_.push_back({.id = waiting.id,
                      .outcome = waiting.outcome,
                      .state = state,
                      .acks = round.tally.quorum.acks(),
                      .expires_ms = ExpiryMade(waiting.command, waiting.outcome, *state)});
    if (waiting.command.proposed_ms != 0 && waiting.outcome.kind == WriteOutcome::Kind::kDone) {
      decided_.Add(round.row_key, waiting.command.id, waiting.outcome, ended_.back().expires_ms);
    }
  }
  std::erase_if(round.waiting, [](const Waiting& waiting) { return waiting.in_round; });
  if (round.waiting.empty()) return Remove(round);
  round.failures = 0;
  Begin(turn, round, may_shortcut_next);
}

// Two that compete for a key pause for different times, and longer each time.
void RegisterProposer::Lost(const Turn& turn, Round& round) {
  ++counters_.failed;
  if (!GoesOnAfterYielding(round)) return;
  const Tally& tally = round.tally;
  const bool hopeless =
      tally.quorum.verdict() == Verdict::kLost && std::ranges::none_of(tally.results, MayPass);
  if (++round.failures >= kRefusalsMax && hopeless) {
    std::string why = "a majority of the key's replicas is needed, but";
    for (int slot = 0; slot < round.replicas.size(); ++slot) {
      if (!tally.quorum.Answered(slot) || tally.quorum.SaidYes(slot)) continue;
      const NodeId node = round.replicas[slot];
      why += " " + ToString(node) + WhyNoVote(turn, node, tally.results[static_cast<size_t>(slot)]) + ",";
    }
    why += " see gyre cluster status";
    if (std::ranges::count(tally.results, peer::VoteResult::kNoRoom) > 0)
      return RefuseForRoom(turn, round, absl::ResourceExhaustedError(why));
    return GiveUp(round, absl::UnavailableError(why));
  }
  const auto most = static_cast<uint64_t>(kPauseFirst.count()) << std::min(round.failures - 1, kDoublingsMax);
  Enter(turn, round, Stage::kPausing,
        Duration(static_cast<int64_t>(PlaceInRound(turn.self.value, round.op) % most)));
}

// Returns the commands that yield to their callers. False: none is left, and the round is gone.
bool RegisterProposer::GoesOnAfterYielding(Round& round) {
  const auto yields = [](const Waiting& waiting) { return waiting.command.yields; };
  for (const Waiting& waiting : round.waiting) {
    if (yields(waiting))
      ended_.push_back({.id = waiting.id, .yielded = std::make_shared<RegisterCommand>(waiting.command)});
  }
  std::erase_if(round.waiting, yields);
  if (!round.waiting.empty()) return true;
  Remove(round);
  return false;
}

// Ends the commands that need the space which was refused. The others start over, and ask for less. A put
// that shrinks the value counts as a delete.
void RegisterProposer::RefuseForRoom(const Turn& turn, Round& round, const absl::Status& why) {
  const std::optional<Register> own = DecodeRegister(round.tally.own).value_or(std::nullopt);
  for (Waiting& waiting : round.waiting) {
    const RegisterCommand& command = waiting.command;
    if (own && command.kind == RegisterCommand::Kind::kPut && command.value.size() < own->value.size())
      waiting.room = peer::Room::kDeletes;
    if (waiting.room < round.room) continue;
    ended_.push_back({.id = waiting.id, .status = why, .proposed = command.proposed_ms != 0});
  }
  std::erase_if(round.waiting, [&](const Waiting& waiting) { return waiting.room >= round.room; });
  if (round.waiting.empty()) return Remove(round);
  round.failures = 0;
  Begin(turn, round, /*may_shortcut=*/true);
}

void RegisterProposer::GiveUp(Round& round, const absl::Status& why) {
  for (const Waiting& waiting : round.waiting) {
    ended_.push_back({.id = waiting.id, .status = why, .proposed = waiting.command.proposed_ms != 0});
  }
  Remove(round);
}

void RegisterProposer::Remove(Round& round) {
  const OpId op = round.op;
  by_key_.erase(round.row_key);
  rounds_.erase(op);
}

// `visit` may rename or remove the round that it is given.
template <typename Visit>
void RegisterProposer::ForEachRound(Visit visit) {
  const OpId end = next_op_;
  for (auto next = rounds_.begin(); next != rounds_.end() && next->first < end;) visit((next++)->second);
}

void RegisterProposer::PeerLost(const Turn& turn, NodeId node) {
  ForEachRound(
      [&](Round& round) { Count(turn, round, node, peer::Vote::Of(absl::StatusCode::kUnavailable)); });
}

void RegisterProposer::StartOver(const Turn& turn) {
  ForEachRound([&](Round& round) { Begin(turn, round, /*may_shortcut=*/true); });
}

void RegisterProposer::Tick(const Turn& turn) {
  if (!wake_ || turn.now.steady < *wake_) return;
  wake_.reset();
  ForEachRound([&](Round& round) {
    // Not more often than each millisecond, for all rounds are looked at.
    if (turn.now.steady < round.until)
      return WakeBy(round, std::max(round.until, turn.now.steady + Millis(1)));
    if (round.stage == Stage::kLoading || round.stage == Stage::kPausing)
      return Begin(turn, round, /*may_shortcut=*/true);
    if (round.unasked != 0 && round.stage != Stage::kOffering) {
      round.is_short = false;
      return AskTheRest(turn, round);
    }
    if (round.stage == Stage::kReading) return Begin(turn, round, /*may_shortcut=*/false);
    if (round.stage == Stage::kOffering || !AwaitsGrownLag(turn, round)) Lost(turn, round);
  });
}

}  // namespace gyre
