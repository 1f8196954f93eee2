// The stages of a round that write nothing.
#include <algorithm>
#include <tuple>

#include "server/core/consensus/register_proposer.h"

namespace gyre {

// This node's row may be old, so this is only a guess. ConcludeRead judges the writes by the decided row.
bool RegisterProposer::BeginsWithRead(const Turn& turn, Round& round, bool row_is_loaded) {
  std::optional<Register> own;
  for (const Waiting& waiting : round.waiting) {
    const RegisterCommand& command = waiting.command;
    if (command.kind == RegisterCommand::Kind::kGet) continue;
    if (!command.if_version && command.bounds == SumBounds{}) return false;
    if (!row_is_loaded) {
      if (std::exchange(round.has_loaded, true)) return false;
      Ask(turn, round, Stage::kLoading, round.PeersOf(turn.self));
      return true;
    }
    if (!own) own = DecodeRegister(round.tally.own).value_or(std::nullopt).value_or(Register{});
    if (!RefusalByRead(*own, command, NowMs(turn), clock_.drift_ms)) return false;
  }
  round.spare_reader = round.is_short ? SpareReader(turn, round.replicas) : 0;
  Ask(turn, round, Stage::kReading, round.spare_reader);
  return true;
}

// The peer that a read asks last. Peers in other regions are all asked, so that the nearest one answers.
Quorum::Slots RegisterProposer::SpareReader(const Turn& turn, const ReplicaSet& replicas) {
  const int own = replicas.SlotOf(turn.self);
  const int one = (own + 1) % 3;
  const int other = (own + 2) % 3;
  if (turn.IsFar(replicas[one])) return 0;
  const auto rank = [&](int slot) { return turn.laggards.RankOf(replicas[slot], turn.now.steady); };
  return 1u << (rank(one) < rank(other) ? other : one);
}

// A peer that the spare one has overtaken is asked last for a while.
void RegisterProposer::NoteReadTime(const Turn& turn, const Round& round) {
  read_latency_.Add(turn.now.steady - round.begun);
  for (int slot = 0; round.unasked == 0 && slot < round.replicas.size(); ++slot) {
    if (!round.tally.quorum.Answered(slot) && (round.spare_reader >> slot & 1) == 0)
      turn.laggards.Add(round.replicas[slot], turn.now.steady);
  }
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
      return Begin(turn, round, /*may_shortcut=*/false);
    if (round.unasked != 0 && (!vote.counts || heard.verdict() == Verdict::kMet)) AskTheRest(turn, round);
    const Duration late_start = round.spare_reader != 0 ? turn.now.steady - round.begun : Duration();
    if (heard.verdict() == Verdict::kMet) WakeBy(round, turn.now.steady + kStragglers + late_start);
    return;
  }
  if (round.spare_reader != 0) NoteReadTime(turn, round);
  absl::StatusOr<std::optional<Register>> found = DecodeRegister(vote.record);
  if (!found.ok()) return GiveUp(round, found.status());
  const auto state = std::make_shared<const Register>(std::move(*found).value_or(Register{}));
  if (clock_.checked() ? HasExpired(*state, NowMs(turn)) : state->expires_ms != 0)
    return Begin(turn, round, /*may_shortcut=*/false);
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
  Conclude(turn, round, state, /*may_shortcut_next=*/guessed_right);
}

}  // namespace gyre
