// cluster claim-stop, release-stop: stops that take turns.
//
// Each node decides about its own claim (server/core/membership/agreement/stop_claim.h). This command asks it
// only when the status allows the stop, because every attempt costs a message to each member.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>
#include <random>

#include "client/cli/base/help.h"
#include "client/cli/base/pause.h"
#include "client/cli/cluster/automation/restart_check.h"
#include "client/cli/cluster/automation/waiting.h"
#include "ring/node_names.h"
#include "storage/time/steady_now.h"

namespace gyre::cli {
namespace {

constexpr absl::Duration kClaimRetriedFor = absl::Seconds(15);
constexpr absl::Duration kTimeForOneClaim = absl::Seconds(3);
constexpr uint64_t kRestartMsMax = 300'000;

struct ClaimFlags {
  RestartQuestion asked;
  std::string lasts = "60s";
  std::string holder;
};

// A change of a claim travels by gossip. Waiting for it lets the caller's next command see it.
void AwaitClaimsInStatus(const Session& session, const auto& is_current) {
  for (const absl::Time end = SteadyNow() + absl::Seconds(2); SteadyNow() < end;
       Pause(absl::Milliseconds(100))) {
    const auto info = session.ClusterStatus();
    if (!info.ok() || std::ranges::all_of(info->nodes, is_current)) return;
  }
}

class StopClaiming {
 public:
  StopClaiming(Session& session, const ClaimFlags& flags)
      : session_(session),
        asked_(flags.asked),
        lasts_(DurationUpTo(1, "--for", flags.lasts)),
        holder_(flags.holder.empty() ? "claim-" + std::to_string(random_()) : flags.holder) {}

  void Run() {
    WaitingNote note;
    absl::Time retry_until = SteadyNow() + kClaimRetriedFor;
    // Commands that began together should not keep meeting.
    for (;; Pause(absl::Milliseconds(250 + random_() % 500))) {
      const auto info = session_.ClusterStatus();
      const absl::Status status = info.ok() ? Try(*info) : info.status();
      if (status.ok()) return Report();
      const bool refused = absl::IsFailedPrecondition(status) || absl::IsAborted(status);
      if (!refused && !IsPassingFailure(status)) return session_.Fail(status, Effect::kRead);
      if (refused && verdict_.why_not.empty()) verdict_.why_not = {std::string(status.message())};
      // The endpoint itself may be restarting. But a hook must end when its own node is gone.
      if (asked_.wait && (refused ? verdict_.choice.empty() : !info.ok() && !asked_.self)) {
        retry_until = SteadyNow() + kClaimRetriedFor;
      } else if (absl::IsFailedPrecondition(status) || SteadyNow() >= retry_until) {
        if (refused) return RefuseRestart(session_, asked_, verdict_);
        return session_.Fail(kUnavailable, "UNAVAILABLE",
                             "no stop is claimed: " + std::string(status.message()));
      }
      note.Say(session_, std::string(status.message()));
    }
  }

 private:
  // Errors as of AdminClient::ClaimStop.
  absl::Status Try(const ClusterInfo& info) {
    auto verdict = JudgeRestart(info, asked_);
    if (!verdict.ok()) return verdict.status();
    verdict_ = *std::move(verdict);
    if (!verdict_.why_not.empty()) return absl::FailedPreconditionError(verdict_.why_not.front());
    claimed_.clear();
    warnings_.clear();
    const ClusterInfo all = WithLeaversAsNodes(info);
    absl::Status status = ClaimAll(all);
    if (status.ok()) return status;
    // Two commands that each kept some of their nodes would wait for each other.
    for (const NodeStatus& node : all.nodes) {
      if (claimed_.erase(node.id) > 0 && node.stop_claimed_by != holder_ && !asked_.self)
        AdminFor(node).ReleaseStop(node.id, holder_).IgnoreError();
    }
    return status;
  }

  // The nodes hold their claims for longer than was asked, so that all of --for is left at the end.
  absl::Status ClaimAll(const ClusterInfo& info) {
    const absl::Duration allowed = kTimeForOneClaim * (verdict_.ids.size() + 1);
    const absl::Time end = SteadyNow() + allowed;
    for (const NodeStatus& node : info.nodes) {
      if (!verdict_.ids.contains(node.id)) continue;
      if (node.state == "down") {
        // It would soon be back, and counted on, when the caller stops it once more.
        if (!node.stop_claimed_by.empty() && node.stop_claimed_by != holder_ && !node.given_up &&
            node.state_ms < kRestartMsMax)
          return absl::FailedPreconditionError(node.stop_claimed_by + " is restarting node " + node.id +
                                               ": start it, or wait five minutes");
        warnings_.push_back("node " + node.id + " is down already, so its stop is not claimed");
        continue;
      }
      absl::Status status = AdminFor(node).ClaimStop({.node = node.id,
                                                      .holder = holder_,
                                                      .lasts = absl::ToChronoMilliseconds(lasts_ + allowed),
                                                      .except = asked_.except,
                                                      .replaces = asked_.self});
      if (absl::IsNotFound(status)) return absl::UnavailableError(status.message());
      if (!status.ok()) return status;
      claimed_.insert(node.id);
    }
    AwaitClaimsInStatus(session_, [&](const NodeStatus& node) {
      return !claimed_.contains(node.id) || node.stop_claimed_by == holder_;
    });
    if (claimed_.empty() || SteadyNow() <= end) return absl::OkStatus();
    return absl::AbortedError("the reservation took so long that it may expire too early");
  }

  AdminClient AdminFor(const NodeStatus& node) const {
    return asked_.self ? session_.Admin() : session_.AdminOf(node.address);
  }

  void Report() const {
    if (session_.json) {
      Json answer = RestartAnswer(asked_, verdict_);
      answer["claimed"] = claimed_;
      answer["holder"] = holder_;
      answer["warnings"] = warnings_;
      return session_.Print(answer);
    }
    for (const std::string& warning : warnings_) session_.Note("warning: " + warning);
    session_.Say(verdict_.who() + (claimed_.empty()
                                       ? " can be restarted now"
                                       : " may be stopped within " + absl::FormatDuration(lasts_)));
  }

  Session& session_;
  const RestartQuestion& asked_;
  std::random_device random_;
  const absl::Duration lasts_;
  const std::string holder_;
  // The next three belong to the latest attempt.
  RestartVerdict verdict_;
  std::set<std::string> claimed_;
  std::vector<std::string> warnings_;
};

void ReleaseStops(Session& session, const ClaimFlags& flags) {
  const auto info = session.ClusterStatus();
  if (!info.ok()) return session.Fail(info.status(), Effect::kRead);
  const ClusterInfo all = WithLeaversAsNodes(*info);
  std::set<std::string> ids;
  absl::Status failure;
  for (const std::string& word : flags.asked.nodes) {
    const auto node = NodeMeant(all, word);
    const absl::Status status =
        node.ok() ? session.AdminOf(node->address).ReleaseStop(node->id, flags.holder) : node.status();
    if (status.ok()) {
      ids.insert(node->id);
    } else {
      failure.Update(status);
    }
  }
  if (!failure.ok()) return session.Fail(failure, Effect::kWrite);
  AwaitClaimsInStatus(session, [&](const NodeStatus& node) {
    const std::string& holder = node.stop_claimed_by;
    return !ids.contains(node.id) || (flags.holder.empty() ? holder.empty() : holder != flags.holder);
  });
  if (session.json) return session.Print(Json{{"nodes", ids}});
  session.Say((flags.holder.empty() ? "there is" : flags.holder + " has") + " no claim to stop " +
              RestartVerdict{ids}.who() + " now");
}

void AddHolderOption(CLI::App& command, std::string& holder, const std::string& help) {
  const auto check = [](const std::string& text) -> std::string {
    return IsNodeName(text)
               ? ""
               : "must be 1 to 64 letters, digits, '-', '_' or '.', and begin with a letter or digit";
  };
  command.add_option("--holder", holder, help)->type_name("NAME")->check(CLI::Validator(check, ""));
}

}  // namespace

void AddStopClaimCommands(CLI::App& cluster, Session& session) {
  CLI::App* claim = cluster.add_subcommand(
      "claim-stop", "Reserve nodes for a restart, so that concurrent restarts keep quorum");
  const auto flags = std::make_shared<ClaimFlags>();
  AddRestartOptions(*claim, flags->asked);
  claim
      ->add_flag("--self", flags->asked.self,
                 "For a node's shutdown script: reserve the single node named in --endpoints")
      ->excludes("NODE")
      ->excludes("--zone");
  claim->add_option("--for", flags->lasts, "How long the reservation lasts, up to 1h (default 60s)")
      ->type_name("DURATION");
  AddHolderOption(*claim, flags->holder,
                  "The reservation's owner; give the same name again to renew it (default: random)");
  Explain(*claim,
          std::string(
              "This command runs the same check as can-restart, and then reserves the nodes, so that later "
              "checks by claim-stop count them as down. It does not stop them: do that yourself if the exit "
              "code is 0. The exit code is 1 if they must not stop now, and 5 if one is unreachable for 15 "
              "seconds. A reservation (a claim) ends when its node stops, or a few seconds after --for.\n") +
              kNodeHelp,
          {{"Reserve node-2, and then release it without a restart",
            "gyre cluster claim-stop node-2 --wait\ngyre cluster release-stop node-2"}});
  claim->callback([&session, flags] {
    const RestartQuestion& asked = flags->asked;
    if (asked.nodes.empty() && !asked.zone && !asked.self) throw CLI::RequiredError("NODE, --zone or --self");
    if (asked.self && session.endpoints.size() != 1)
      throw CLI::ValidationError("--self", "needs exactly one endpoint: the node that will stop");
    StopClaiming(session, *flags).Run();
  });

  CLI::App* release = cluster.add_subcommand("release-stop", "Cancel a reservation made with claim-stop");
  const auto which = std::make_shared<ClaimFlags>();
  release->add_option("NODE", which->asked.nodes, "The nodes to release")->required()->transform(NodeName());
  AddHolderOption(*release, which->holder, "Cancel only this holder's reservations (default: all)");
  Explain(*release,
          std::string("Make sure that the holder will no longer stop these nodes, because other nodes can "
                      "now be reserved. The command also succeeds if there is no reservation.\n") +
              kNodeHelp,
          {{"Cancel a reservation left by an interrupted script", "gyre cluster release-stop node-2"}});
  release->callback([&session, which] { ReleaseStops(session, *which); });
}

}  // namespace gyre::cli
