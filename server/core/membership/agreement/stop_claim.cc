// Asks the members before a stop, answers their questions, and lets a claim run out.
#include "server/core/membership/agreement/stop_claim.h"

#include <algorithm>

#include "ring/stop_rule.h"
#include "server/core/layout/layout_line.h"
#include "server/core/layout/plan.h"

namespace gyre {
namespace {

constexpr Duration kRepeatStopQuestion = Millis(300);

ClusterFitness FitnessByAnswers(const Knowledge& known,
                                const std::map<NodeId, control::StopAnswer>& answers) {
  const auto stays = [&](NodeId node) { return answers.contains(node) && answers.at(node).unfit.empty(); };
  ClusterFitness fitness;
  for (const auto& [node, info] : known.book.nodes()) {
    if (!known.layouts().HasMember(node)) continue;
    MemberFitness& member = fitness[node];
    const auto answer = answers.find(node);
    if (known.layouts().GaveUp(node)) {
      member.unfit = kUnfitGivenUp;
    } else if (answer == answers.end()) {
      member = {.unfit = "does not answer", .hints_for = info.facts.hints_for};
    } else {
      member = {answer->second.unfit, answer->second.unlinked, answer->second.hints_for};
      // No quorum needs a link with a member that does not count anyway.
      std::erase_if(member.cut_from, [&](NodeId other) { return !stays(other); });
    }
  }
  return fitness;
}

}  // namespace

void StopClaim::Ask(Now now, StopRequest request, MembershipOutbox& out) {
  if (request.releases) return Release(request, out);
  if (absl::Status status = MayAsk(request); !status.ok())
    return out.answers.push_back({request.ticket, std::move(status), nullptr});
  ++question_;
  attempt_ = Attempt{
      .request = std::move(request), .deadline = now.steady + kAnswerTimeout, .ask_again_at = now.steady};
  Proceed(now, out);
}

void StopClaim::Release(const StopRequest& request, MembershipOutbox& out) {
  const auto is_meant = [&](const std::string& holder) {
    return request.holder.empty() || request.holder == holder;
  };
  if (attempt_ && is_meant(attempt_->request.holder))
    Refuse(absl::FailedPreconditionError("the claim was released before it was granted"), out);
  if (!holder_.empty() && is_meant(holder_))
    out.log.push_back("The stop that " + std::exchange(holder_, "") + " had claimed is released.");
  out.answers.push_back({request.ticket, absl::OkStatus(), known_.view()});
}

// Two holders cannot share a claim. The first one's restart would end it, and the second would then stop a
// node on which others count again.
absl::Status StopClaim::MayAsk(const StopRequest& request) const {
  if (!holder_.empty() && holder_ != request.holder && !request.replaces) {
    return absl::FailedPreconditionError(
        holder_ + " has claimed the stop of " + NodeName(known_.self()) +
        " already. If it will not stop the node, run gyre cluster release-stop " + ToString(known_.self()));
  }
  if (attempt_) return absl::AbortedError(attempt_->request.holder + " claims the same stop at this moment");
  return absl::OkStatus();
}

// None if this node is no member, because no quorum counts it then.
std::vector<NodeId> StopClaim::OtherMembers() const {
  if (!known_.view() || !known_.layouts().HasMember(known_.self())) return {};
  std::vector<NodeId> nodes = ParticipantsOf(known_.view()->layout, known_.other());
  std::erase_if(nodes,
                [&](NodeId node) { return node == known_.self() || !known_.layouts().HasMember(node); });
  return nodes;
}

// Two nodes that ask at once would refuse each other, so the one with the higher id gives way.
void StopClaim::Receive(control::Peer from, const control::StopQuestion& question, MembershipOutbox& out) {
  if (from.id < known_.self())
    Refuse(absl::AbortedError(NodeName(from.id) + " claims its stop at this moment, and goes first"), out);
  post_.Send(from,
             control::StopAnswer{.question = question.number,
                                 .layout_epoch = known_.epoch(),
                                 .unfit = Unfit(),
                                 .unlinked = presence_.unlinked,
                                 .hints_for = facts_.hints_for},
             out);
}

std::string StopClaim::Unfit() const {
  if (attempt_) return "is claiming its own stop";
  NodeFactsValue facts = facts_;
  facts.stop_claimed_by = holder_;
  if (std::string unfit = UnfitByFacts(facts); !unfit.empty()) return unfit;
  if (!presence_.serves || !local_.confirmed()) return "is not ready, or is stopping";
  return known_.moves.moving() && known_.moves.own() == MoveStep::kNone ? kUnfitWithoutAck : "";
}

void StopClaim::Receive(Now now, NodeId from, const control::StopAnswer& answer, MembershipOutbox& out) {
  if (!attempt_ || answer.question != question_) return;
  attempt_->newest_epoch = std::max(attempt_->newest_epoch, answer.layout_epoch);
  // Gossip soon gives both the same layout, and the question is repeated.
  if (answer.layout_epoch != known_.epoch() || !known_.layouts().HasMember(from)) return;
  attempt_->answers[from] = answer;
  Proceed(now, out);
}

// Time in which this process was paused does not count. Its SIGTERM may have been waiting all that time.
void StopClaim::Tick(Now now, MembershipOutbox& out) {
  if (attempt_) Proceed(now, out);
  if (holder_.empty()) return;
  left_ =
      left_ - std::min(now.steady - std::exchange(counted_at_, now.steady), FailureDetector::kPausedAfter);
  if (left_ > Duration()) return;
  ++expired_;
  out.warnings.push_back(
      "The stop that " + std::exchange(holder_, "") +
      " had claimed did not come in time, so other nodes count on this one again. Claim it "
      "anew before you stop this node.");
}

void StopClaim::Proceed(Now now, MembershipOutbox& out) {
  if (now.steady > attempt_->deadline + FailureDetector::kPausedAfter)
    return Refuse(absl::AbortedError("the node was paused, so the members' answers are out of date"), out);
  std::vector<NodeId> silent = OtherMembers();
  std::erase_if(silent, [&](NodeId node) { return attempt_->answers.contains(node); });
  const auto is_suspect = [&](NodeId node) { return known_.detector.Suspects(node); };
  if (now.steady < attempt_->deadline && !std::ranges::all_of(silent, is_suspect)) {
    if (now.steady < attempt_->ask_again_at) return;
    attempt_->ask_again_at = now.steady + kRepeatStopQuestion;
    for (const NodeId node : silent) post_.Send(node, control::StopQuestion{question_}, out);
    return;
  }
  if (absl::Status verdict = Verdict(); !verdict.ok()) return Refuse(std::move(verdict), out);
  const StopRequest& request = attempt_->request;
  left_ = holder_.empty() ? request.lasts : std::max(left_, request.lasts);
  counted_at_ = now.steady;
  holder_ = request.holder;
  out.log.push_back("This node may stop: " + holder_ + " has claimed that for " +
                    std::to_string(left_ / Seconds(1)) + " s.");
  out.answers.push_back({request.ticket, absl::OkStatus(), known_.view()});
  attempt_.reset();
}

absl::Status StopClaim::Verdict() const {
  if (!known_.view()) return absl::OkStatus();
  const Layouts& layouts = known_.layouts();
  if (!layouts.HasMember(known_.self())) {
    if (known_.layouts().IsFormerMember(known_.self()) ? local_.may_be_stopped() : !known_.lane.holds_data)
      return absl::OkStatus();
    return absl::FailedPreconditionError("it is no member any more, but still hands over its data");
  }
  if (attempt_->newest_epoch > known_.epoch()) return absl::AbortedError("the layout has just changed");
  ClusterFitness fitness = FitnessByAnswers(known_, attempt_->answers);
  fitness[known_.self()].hints_for = facts_.hints_for;
  const auto judge = [&](const View& view, std::string_view replicas) {
    std::vector<PlacedKeyspace> keyspaces;
    for (const KeyspaceSpec& keyspace : view.layout.keyspaces) {
      if (!attempt_->request.except.contains(keyspace.name))
        keyspaces.push_back({keyspace.name, view.ReplicationOf(keyspace)});
    }
    const std::vector<std::string> why = ObstaclesToStop({known_.self()}, keyspaces, fitness, replicas);
    return why.empty() ? absl::OkStatus() : absl::FailedPreconditionError(why.front());
  };
  absl::Status verdict = judge(*layouts.view, layouts.moving() ? "new replicas" : "replicas");
  if (layouts.moving()) verdict.Update(judge(*layouts.other, "old replicas"));
  return verdict;
}

void StopClaim::Refuse(absl::Status why, MembershipOutbox& out) {
  if (attempt_) out.answers.push_back({attempt_->request.ticket, std::move(why), nullptr});
  attempt_.reset();
}

}  // namespace gyre
