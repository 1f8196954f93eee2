// The stages of a round that decide a new row.
#include <algorithm>
#include <bit>
#include <cassert>

#include "server/core/consensus/register_proposer.h"

namespace gyre {
namespace {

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

absl::Status ClockIsUnchecked(const Turn& turn) {
  return absl::UnavailableError(
      "node " + ToString(turn.self) +
      " cannot tell yet when values expire. Since its start it has not heard from a majority of members "
      "whose clocks agree. Start the members that are down, or correct the clocks and wait a minute");
}

}  // namespace

void RegisterProposer::Prepare(const Turn& turn, Round& round) {
  if (AwaitsOldReplicas(turn, round.replicas)) return Enter(turn, round, Stage::kPausing, kStragglers);
  // A ballot from a clock that is fast would stay for as long. A peer's clock is its first word on a link.
  const auto can_tell = [&](NodeId node) { return node != turn.self && turn.Up(node); };
  if (!clock_.checked() && !clock_.slowest_other && std::ranges::any_of(round.replicas.ids(), can_tell))
    return Enter(turn, round, Stage::kPausing, kPauseFirst);

  round.bar = std::max({round.bar, round.ballot, round.base, acceptor_.Bar(round.row_key),
                        Timestamp::FromMillis(NowMs(turn))});
  if (round.bar >= kBallotMax)
    return GiveUp(
        round, absl::DataLossError("the key has reached the highest possible Paxos ballot; use another key"));
  round.ballot = BallotAbove(round.bar);
  assert(round.ballot > round.base);  // no ballot of this key is used twice
  round.cut = replica_.row_cuts().ForRead(round.row_key);
  Ask(turn, round, Stage::kPreparing, round.is_short ? round.PeersOf(turn.self) : 0);
}

// If this node cannot promise, or a peer has withdrawn its token meanwhile, a short round becomes an ordinary
// one. Its ballot has no row yet, and can stay.
void RegisterProposer::CountPromise(const Turn& turn, Round& round, int slot, peer::Vote vote) {
  Tally& tally = round.tally;
  const bool granted = vote.result == peer::VoteResult::kGranted;
  if (granted && vote.ballot > BallotOf(tally.highest)) tally.highest = std::move(vote.record);
  const Verdict verdict = granted ? tally.quorum.Yes(slot) : tally.quorum.No(slot);
  if (verdict == Verdict::kLost) return Lost(turn, round);
  if (verdict == Verdict::kMet) return Propose(turn, round);
  if (round.is_short) {
    round.is_short = granted && AllowsShortRounds(turn, round.replicas, acceptor_.tokens());
    return round.is_short ? Propose(turn, round) : AskTheRest(turn, round);
  }
  if (vote.result == peer::VoteResult::kOutbid) WakeBy(round, turn.now.steady + kStragglers);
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
  // Only a majority of promises shows every value that may have been decided. In a short round, the
  // peer that stores the row completes that majority.
  assert(round.stage == Stage::kPreparing &&
         (round.is_short || round.tally.quorum.verdict() == Verdict::kMet));
  absl::StatusOr<std::optional<Register>> base = DecodeRegister(round.tally.highest);
  if (!base.ok()) return GiveUp(round, base.status());
  DropLateWrites(round, std::max(NowMs(turn), round.ballot.millis()));
  if (round.waiting.empty()) return Remove(round);
  if (!round.is_short && FoundNothingToWrite(round)) {
    ++counters_.reads;
    return Conclude(turn, round, std::make_shared<const Register>());
  }
  if (!clock_.checked() && !GoesOnWithoutTime(turn, round, base->has_value() && (*base)->expires_ms != 0))
    return;
  const uint64_t cut_ms = round.tally.cut.millis();
  RegisterDraft draft(*std::move(base),
                      {round.ballot, std::max(NowMs(turn), cut_ms), cut_ms, clock_.drift_ms});
  uint64_t writes = 0;
  for (Waiting& waiting : round.waiting) {
    const bool is_get = waiting.command.kind == RegisterCommand::Kind::kGet;
    waiting.in_round = is_get || (waiting.command.version_above < FirstVersionOf(round.ballot) &&
                                  waiting.room <= round.room && ++writes <= kWritesPerBallot);
    waiting.first_proposal = waiting.command.proposed_ms == 0;
    if (waiting.in_round && !is_get) waiting.outcome = draft.Write(waiting.command);
  }
  round.proposed = std::make_shared<const Register>(draft.Finish());
  round.record = EncodeRegister(*round.proposed, round.ballot);
  round.base = BallotOf(round.tally.highest);
  round.tally = {};
  if (!round.is_short) return Ask(turn, round, Stage::kAccepting);
  Ask(turn, round, Stage::kOffering, ~round.PeersOf(turn.self) & round.replicas.first());
}

// A confirmation proves that the row is a valid proposal of Paxos. So this node, and a peer that refuses
// the offer, then get an ordinary accept.
void RegisterProposer::CountOffer(const Turn& turn, Round& round, int slot, peer::VoteResult result) {
  using enum peer::VoteResult;
  if (result == kGranted) {
    round.tally.quorum.Yes(slot);
    round.stage = Stage::kAccepting;
    return AskTheRest(turn, round);
  }
  round.tally.may_be_stored |= result == kFailed || result == kOtherLayout;
  round.unasked |= 1u << slot;
  if (round.unasked != round.replicas.first()) return WakeBy(round, turn.now.steady + kStragglers);
  for (Waiting& waiting : round.waiting) {
    if (waiting.first_proposal && !round.tally.may_be_stored) waiting.command.proposed_ms = 0;
  }
  Lost(turn, round);
}

void RegisterProposer::CountAccept(const Turn& turn, Round& round, int slot, peer::VoteResult result) {
  Quorum& quorum = round.tally.quorum;
  const Verdict verdict = result == peer::VoteResult::kGranted ? quorum.Yes(slot) : quorum.No(slot);
  if (verdict == Verdict::kLost) return Lost(turn, round);
  if (verdict != Verdict::kMet) return;
  ++counters_.decided;
  for (int other = 0; other < round.replicas.size(); ++other) {
    const NodeId node = round.replicas[other];
    if (!turn.Up(node) || (round.spared >> other & 1) != 0)
      replica_.Owe(turn, node, round.row_key, EmptyRecord());
  }
  Conclude(turn, round, std::exchange(round.proposed, nullptr));
}

}  // namespace gyre
