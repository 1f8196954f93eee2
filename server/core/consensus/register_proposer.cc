// From commands to decided rows.
#include "server/core/consensus/register_proposer.h"

#include <algorithm>
#include <bit>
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

Quorum MajoritiesOf(const ReplicaSet& voters) {
  const auto majority = [](Quorum::Slots slots) {
    return Quorum::Group{slots, static_cast<uint8_t>(slots == 0 ? 0 : Majority(std::popcount(slots)))};
  };
  return {voters.size(), majority(voters.first()), majority(voters.second())};
}

// D is a new replica, and B an old one. Suppose that B promises D a ballot, and loses its store. B then asks
// only the replicas that it knows to start over. If one of those knows D's layout, B learns of D first.
bool AwaitsOldReplicas(const Turn& turn, const ReplicaSet& voters) {
  const auto is_old = [&](int slot) { return (voters.second() >> slot & 1) != 0; };
  if (voters.second() == 0 || is_old(voters.SlotOf(turn.self))) return false;
  int acked = 0;
  int up = 0;
  for (int slot = 0; slot < voters.size(); ++slot) {
    acked += is_old(slot) && turn.layouts.HasAcked(voters[slot]) ? 1 : 0;
    up += is_old(slot) && turn.Up(voters[slot]) ? 1 : 0;
  }
  const int majority = Majority(std::popcount(voters.second()));
  return acked < majority && up >= majority;  // with fewer up, the round fails before it sends anything
}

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

absl::Status ClockIsUnchecked(const Turn& turn) {
  return absl::UnavailableError(
      "node " + ToString(turn.self) +
      " cannot tell yet when values expire. Since its start it has not heard from a majority of members "
      "whose clocks agree. Start the members that are down, or correct the clocks and wait a minute");
}

}  // namespace

uint64_t RegisterProposer::NowMs(const Turn& turn) const {
  return std::max(clock_.Ms(turn.now), MillisOfCounter(replica_.watermarks().timestamp_floor()));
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
  Begin(turn, round, /*may_read=*/true);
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

void RegisterProposer::Begin(const Turn& turn, Round& round, bool may_read) {
  round.replicas = VotersOf(turn.layouts, round.row_key);
  // Who has forgotten makes the replicas of the newest layout start over, and perhaps nobody else.
  if (const int own = round.replicas.SlotOf(turn.self); own < 0 || !round.replicas.InFirst(own)) {
    return GiveUp(round,
                  absl::UnavailableError("the key has moved to other nodes, or its keyspace was dropped"));
  }
  const RowTable::Entry* const row = replica_.rows().Find(round.row_key);
  round.tally = {.own = row == nullptr ? nullptr : row->latest};
  const uint64_t known = BallotOf(round.tally.own);
  round.room = peer::Room::kDeletes;
  for (Waiting& waiting : round.waiting) {
    waiting.in_round = true;
    round.room = std::max(round.room, waiting.room);
    round.bar = std::max(round.bar, CounterOfVersion(waiting.command.version_above));
  }
  may_read = may_read && NeedsOnlyRead(turn, round);
  if (may_read) return Ask(turn, round, Stage::kReading, {.row_key = round.row_key, .known = known});

  if (AwaitsOldReplicas(turn, round.replicas)) return Enter(turn, round, Stage::kPausing, kStragglers);
  // A ballot from a clock that is fast would stay for as long. A peer's clock is its first word on a link.
  const auto can_tell = [&](NodeId node) { return node != turn.self && turn.Up(node); };
  if (!clock_.checked() && !clock_.slowest_other && std::ranges::any_of(round.replicas.ids(), can_tell))
    return Enter(turn, round, Stage::kPausing, kPauseFirst);

  round.bar =
      std::max({round.bar, round.ballot, known, acceptor_.Bar(round.row_key), CounterOfMillis(NowMs(turn))});
  if (round.bar >= kBallotMax)
    return GiveUp(
        round, absl::DataLossError("the key has reached the highest possible Paxos ballot; use another key"));
  round.ballot = BallotAbove(round.bar);
  assert(round.ballot > known);  // no ballot of this key is used twice
  Ask(turn, round, Stage::kPreparing,
      {.row_key = round.row_key, .ballot = round.ballot, .known = known, .room = round.room});
}

// This node's row may be old, so this is only a guess. ConcludeRead judges the writes by the decided row.
bool RegisterProposer::NeedsOnlyRead(const Turn& turn, const Round& round) const {
  std::optional<Register> own;
  for (const Waiting& waiting : round.waiting) {
    const RegisterCommand& command = waiting.command;
    if (command.kind == RegisterCommand::Kind::kGet) continue;
    if (!command.if_version && command.bounds == SumBounds{}) return false;
    if (!own) own = DecodeRegister(round.tally.own).value_or(std::nullopt);
    if (!own || !RefusalByRead(*own, command, NowMs(turn), clock_.drift_ms)) return false;
  }
  return true;
}

// Under a new name, so that answers to the stage before find nobody.
void RegisterProposer::Enter(const Turn& turn, Round& round, Stage stage, Micros patience) {
  auto entry = rounds_.extract(round.op);
  entry.key() = next_op_;
  rounds_.insert(rounds_.end(), std::move(entry));
  round.op = next_op_++;
  round.stage = stage;
  round.until = turn.now.steady + patience;
  WakeBy(round, round.until);
}

void RegisterProposer::WakeBy(Round& round, Micros when) {
  round.until = std::min(round.until, when);
  wake_ = std::min(wake_.value_or(when), when);
}

// With three of five replicas in this region, no write waits for the other two, so writes could overfill the
// link. A first attempt therefore leaves out those that are late. Returns how much longer the stage must wait
// for the rest.
Micros RegisterProposer::SpareOrAwaitFar(const Turn& turn, Round& round, size_t bytes) {
  constexpr Micros kLagMax = Seconds(2);
  round.spared = 0;
  if (!turn.spans_regions()) return {};
  const bool needed =
      round.failures > 0 || NeedsFarReplicas(turn, round.replicas, MajoritiesOf(round.replicas));
  Micros lag;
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

void RegisterProposer::Ask(const Turn& turn, Round& round, Stage stage, const peer::Propose& question) {
  // A second round would send a large row again, after the first. So the row gets the time of a slow link.
  constexpr uint64_t kSlowLinkBytesPerSecond = 250'000;
  const size_t bytes = question.record ? question.record->size() : 0;
  const Micros transfer = TimeAtRate(bytes, kSlowLinkBytesPerSecond) + SpareOrAwaitFar(turn, round, bytes);
  Enter(turn, round, stage, Micros{kPatience.value * (1 + round.failures)} + transfer);
  Quorum& quorum = round.tally.quorum = MajoritiesOf(round.replicas);
  for (int slot = 0; slot < round.replicas.size(); ++slot) {
    const bool spared = (round.spared >> slot & 1) != 0;
    if (spared) round.tally.results[static_cast<size_t>(slot)] = peer::VoteResult::kFailed;
    if (spared || !turn.Up(round.replicas[slot])) quorum.No(slot);
  }
  if (quorum.verdict() == Verdict::kLost) return Lost(turn, round);
  for (int slot = 0; slot < round.replicas.size(); ++slot) {
    if (!quorum.Answered(slot)) turn.Send(round.replicas[slot], round.op, question);
  }
}

void RegisterProposer::Answered(const Turn& turn, NodeId from, uint64_t fence, OpId op, peer::Vote vote) {
  const auto round = rounds_.find(op);
  if (round == rounds_.end()) return;
  // It learnt a layout while the row waited for its disk: a new replica may have copied from it before.
  if (fence != turn.layouts.mark().fence) vote = peer::Vote::Of(kWrongLayout);
  Count(turn, round->second, from, std::move(vote));
}

void RegisterProposer::Count(const Turn& turn, Round& round, NodeId from, peer::Vote vote) {
  Tally& tally = round.tally;
  const int slot = round.replicas.SlotOf(from);
  if (round.stage == Stage::kPausing || slot < 0 || tally.quorum.Answered(slot)) return;
  if (vote.record == nullptr && vote.ballot != 0) vote.record = tally.own;
  round.bar = std::max(round.bar, vote.ballot);
  tally.cut = std::max(tally.cut, vote.cut);
  tally.results[static_cast<size_t>(slot)] = vote.result;
  if (round.stage == Stage::kReading) return CountRead(turn, round, slot, vote);

  if (vote.result != peer::VoteResult::kGranted) {
    if (tally.quorum.No(slot) == Verdict::kLost) return Lost(turn, round);
    const bool outbid = vote.result == peer::VoteResult::kOutbid && round.stage == Stage::kPreparing;
    if (outbid) WakeBy(round, turn.now.steady + kStragglers);
    return;
  }
  if (vote.ballot > BallotOf(tally.highest)) tally.highest = std::move(vote.record);
  if (tally.quorum.Yes(slot) != Verdict::kMet) return;
  if (round.stage == Stage::kPreparing) return Propose(turn, round);

  assert(round.stage == Stage::kAccepting && round.proposed != nullptr);
  ++counters_.decided;
  for (int other = 0; other < round.replicas.size(); ++other) {
    const NodeId node = round.replicas[other];
    if (!turn.Up(node) || (round.spared >> other & 1) != 0)
      replica_.Owe(turn, node, round.row_key, EmptyRecord());
  }
  Conclude(turn, round, std::exchange(round.proposed, nullptr));
}

// A row that counts with each majority is decided. Anything else, and that a value has expired, has to be
// decided before it is told.
void RegisterProposer::CountRead(const Turn& turn, Round& round, int slot, const peer::Vote& vote) {
  Tally& tally = round.tally;
  tally.rows[static_cast<size_t>(slot)] = vote.ballot;
  const Verdict verdict = vote.counts ? tally.quorum.Yes(slot) : tally.quorum.No(slot);
  Quorum same = MajoritiesOf(round.replicas);
  Quorum heard = same;
  for (int other = 0; other < round.replicas.size(); ++other) {
    if (tally.quorum.SaidYes(other) && tally.rows[static_cast<size_t>(other)] == vote.ballot) same.Yes(other);
    if (tally.quorum.Answered(other) &&
        tally.results[static_cast<size_t>(other)] == peer::VoteResult::kGranted &&
        turn.Up(round.replicas[other])) {
      heard.Yes(other);
    }
  }
  if (same.verdict() != Verdict::kMet) {
    if (verdict == Verdict::kLost || tally.quorum.all_answered())
      return Begin(turn, round, /*may_read=*/false);
    if (heard.verdict() == Verdict::kMet) WakeBy(round, turn.now.steady + kStragglers);
    return;
  }
  absl::StatusOr<std::optional<Register>> found = DecodeRegister(vote.record);
  if (!found.ok()) return GiveUp(round, found.status());
  const auto state = std::make_shared<const Register>(std::move(*found).value_or(Register{}));
  if (clock_.checked() ? HasExpired(*state, NowMs(turn)) : state->expires_ms != 0)
    return Begin(turn, round, /*may_read=*/false);
  ++counters_.reads;
  ConcludeRead(turn, round, state);
}

// A write that the decided row does not refuse needs a round of its own. It must not be guessed again.
void RegisterProposer::ConcludeRead(const Turn& turn, Round& round,
                                    const std::shared_ptr<const Register>& state) {
  bool guessed_right = true;
  for (Waiting& waiting : round.waiting) {
    if (!waiting.in_round || waiting.command.kind == RegisterCommand::Kind::kGet) continue;
    const std::optional<WriteOutcome> refusal =
        RefusalByRead(*state, waiting.command, NowMs(turn), clock_.drift_ms);
    waiting.outcome = refusal.value_or(WriteOutcome{});
    waiting.in_round = refusal.has_value();
    guessed_right = guessed_right && refusal;
  }
  Conclude(turn, round, state, /*may_read_next=*/guessed_right);
}

// The promises show no row, so the key is absent, and gets need not write that down. Those that came during
// the prepare are later than the promises, and go into the next round.
bool RegisterProposer::FoundNothingToWrite(const Round& round) {
  return round.tally.highest == nullptr && std::ranges::all_of(round.waiting, [](const Waiting& waiting) {
           return waiting.command.kind == RegisterCommand::Kind::kGet;
         });
}

// For a node whose clock is not checked: no expiry is set or judged. False: no call is left to be proposed
// now.
bool RegisterProposer::GoesOnWithoutTime(const Turn& turn, Round& round, bool value_expires) {
  const auto needs_time = [&](const Waiting& waiting) {
    return value_expires || waiting.command.ttl_ms != 0 || waiting.command.expires_ms != 0 ||
           waiting.command.not_after_ms != 0;
  };
  if (std::ranges::none_of(round.waiting, needs_time)) return true;
  // Just after a start, the check is one round trip away.
  if (++round.failures <= kRefusalsMax) {
    Enter(turn, round, Stage::kPausing, kStragglers);
    return false;
  }
  for (const Waiting& waiting : round.waiting) {
    if (needs_time(waiting))
      ended_.push_back(
          {.id = waiting.id, .status = ClockIsUnchecked(turn), .proposed = waiting.command.proposed_ms != 0});
  }
  std::erase_if(round.waiting, needs_time);
  if (!round.waiting.empty()) return true;
  Remove(round);
  return false;
}

// This node may have been paused since it read these writes, and their callers may have given up.
void RegisterProposer::DropLateWrites(Round& round, uint64_t timestamp_ms) {
  std::erase_if(round.waiting, [&](const Waiting& waiting) {
    const uint64_t limit_ms = waiting.command.timestamp_limit_ms;
    if (limit_ms == 0 || timestamp_ms <= limit_ms) return false;
    ended_.push_back({.id = waiting.id,
                      .status = absl::UnavailableError("no majority of the key's replicas agreed in time"),
                      .proposed = waiting.command.proposed_ms != 0,
                      .needed_ms = timestamp_ms});
    return true;
  });
}

// What came during the prepare goes along: it takes effect with the accept, and that is still to be sent.
// But a put waits for the next round unless the prepare has asked for its disk space.
void RegisterProposer::Propose(const Turn& turn, Round& round) {
  // Only a majority of promises shows every value that may have been decided.
  assert(round.stage == Stage::kPreparing && round.tally.quorum.verdict() == Verdict::kMet);
  absl::StatusOr<std::optional<Register>> base = DecodeRegister(round.tally.highest);
  if (!base.ok()) return GiveUp(round, base.status());
  DropLateWrites(round, std::max(NowMs(turn), MillisOfCounter(round.ballot)));
  if (round.waiting.empty()) return Remove(round);
  if (FoundNothingToWrite(round)) {
    ++counters_.reads;
    return Conclude(turn, round, std::make_shared<const Register>());
  }
  if (!clock_.checked() && !GoesOnWithoutTime(turn, round, base->has_value() && (*base)->expires_ms != 0))
    return;
  const uint64_t cut_ms = MillisOfCounter(round.tally.cut);
  RegisterDraft draft(*std::move(base),
                      {round.ballot, std::max(NowMs(turn), cut_ms), cut_ms, clock_.drift_ms});
  uint64_t writes = 0;
  for (Waiting& waiting : round.waiting) {
    const bool is_get = waiting.command.kind == RegisterCommand::Kind::kGet;
    waiting.in_round = is_get || (waiting.command.version_above < FirstVersionOf(round.ballot) &&
                                  waiting.room <= round.room && ++writes <= kWritesPerBallot);
    if (waiting.in_round && !is_get) waiting.outcome = draft.Write(waiting.command);
  }
  round.proposed = std::make_shared<const Register>(draft.Finish());
  round.tally = {};
  Ask(turn, round, Stage::kAccepting,
      {.row_key = round.row_key,
       .record = EncodeRegister(*round.proposed, round.ballot),
       .room = round.room});
}

void RegisterProposer::Conclude(const Turn& turn, Round& round, const std::shared_ptr<const Register>& state,
                                bool may_read_next) {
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
  Begin(turn, round, may_read_next);
}

// Two that compete for a key pause for different times, and longer each time.
void RegisterProposer::Lost(const Turn& turn, Round& round) {
  ++counters_.failed;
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
  const auto most = static_cast<uint64_t>(kPauseFirst.value) << std::min(round.failures - 1, kDoublingsMax);
  Enter(turn, round, Stage::kPausing,
        Micros{static_cast<int64_t>(PlaceInRound(turn.self.value, round.op) % most)});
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
  Begin(turn, round, /*may_read=*/true);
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
  ForEachRound([&](Round& round) { Begin(turn, round, /*may_read=*/true); });
}

void RegisterProposer::Tick(const Turn& turn) {
  if (!wake_ || turn.now.steady < *wake_) return;
  wake_.reset();
  ForEachRound([&](Round& round) {
    // Not more often than each millisecond, for all rounds are looked at.
    if (turn.now.steady < round.until)
      return WakeBy(round, std::max(round.until, turn.now.steady + Millis(1)));
    if (round.stage == Stage::kPreparing || round.stage == Stage::kAccepting) return Lost(turn, round);
    Begin(turn, round, /*may_read=*/round.stage == Stage::kPausing);
  });
}

}  // namespace gyre
