// cluster set-members: adds, removes and replaces nodes until the members are those that were listed.
//
// Each round reads the status, and takes the next step from that alone. So a second run goes on wherever the
// first was interrupted.
#include <CLI/CLI.hpp>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <algorithm>
#include <memory>

#include "client/cli/base/help.h"
#include "client/cli/base/pause.h"
#include "client/cli/base/question.h"
#include "client/cli/cluster/automation/declaration.h"
#include "client/cli/cluster/automation/waiting.h"
#include "client/cli/cluster/leavers.h"
#include "client/cli/cluster/plan_text.h"
#include "storage/time/steady_now.h"

namespace gyre::cli {
namespace {

struct SetMembersFlags {
  Declaration declared;
  std::string wait_for = "5m";
  bool dry_run = false;
  bool sure = false;
};

// The cluster's advice on shared machines assumes `cluster plan`, and this command has no --zone.
absl::Status WithPlanCommand(const absl::Status& refusal, const ClusterChanges& unapplied) {
  if (ReasonOf(refusal) != Reason::kNeedsZones) return refusal;
  std::string command = "gyre cluster plan --out plan.json";
  for (const std::string& node : unapplied.add) absl::StrAppend(&command, " --add ", node);
  for (const std::string& node : unapplied.remove) absl::StrAppend(&command, " --remove ", node);
  for (const auto& [old, by] : unapplied.replace) absl::StrAppend(&command, " --replace ", old, "=", by);
  return {refusal.code(),
          absl::StrCat(refusal.message(),
                       ". Append those options to this command, and apply its plan: ", command)};
}

class MemberSetting {
 public:
  MemberSetting(Session& session, const SetMembersFlags& flags)
      : session_(session), flags_(flags), limit_(DurationUpTo(168, "--wait-for", flags.wait_for)) {}

  void Run() {
    WaitingNote note;
    for (absl::Time advanced_at = SteadyNow();; Pause(absl::Milliseconds(500))) {
      const auto info = session_.ClusterStatus();
      const absl::StatusOr<Wait> wait = info.ok() ? Round(*info) : info.status();
      if (!wait.ok() && !IsPassingFailure(wait.status())) return session_.Fail(wait.status(), Effect::kRead);
      if (wait.ok() && wait->reason.empty()) return Report(*info);
      const std::string reason = wait.ok() ? wait->reason : std::string(wait.status().message());
      if (wait.ok() && wait->advances) advanced_at = SteadyNow();
      if (flags_.dry_run || SteadyNow() - advanced_at >= limit_) {
        return session_.Fail(
            info.ok() ? kOtherFailure : kUnavailable, info.ok() ? "FAILED_PRECONDITION" : "UNAVAILABLE",
            "not finished, so do not shut down any node, and run this again later: " + reason);
      }
      note.Say(session_, reason);
    }
  }

 private:
  struct Wait {
    std::string reason = {};  // empty: all is done
    bool advances = false;    // it ends without an operator, however long it takes
  };

  absl::StatusOr<Wait> Round(const ClusterInfo& info) {
    if (info.cluster_id == 0) return Wait{"the cluster has not formed yet"};
    if (info.layout_epoch < newest_epoch_) return Wait{"the asked node has yet to learn the newest layout"};
    const auto difference = DifferenceTo(flags_.declared, info);
    if (!difference.ok()) return difference.status();
    // This comes first, because a rebalance may be waiting for those nodes.
    if (difference->blocked.empty() && !difference->to_give_up.empty()) {
      absl::StatusOr<Wait> wait = GiveUp(difference->to_give_up);
      if (!wait.ok() || !wait->reason.empty()) return wait;
    }
    const auto moves = session_.Admin().Moves();
    if (!moves.ok()) return moves.status();
    if (info.active_layouts > 1) return ForRebalance(info, moves->paused);
    if (!difference->blocked.empty()) return Wait{difference->blocked};
    // A node without a majority may not know the newest layout.
    if (!info.layout_blocked.empty()) return Wait{info.layout_blocked};
    if (!moves->finished || moves->layout_epoch != info.layout_epoch) return Wait{"the layout is changing"};
    return difference->changes == ClusterChanges{} ? ForLeavers(info) : Change(info, difference->changes);
  }

  // Whether rows may fail to reach this member until an operator acts.
  static bool Hinders(const NodeStatus& node) {
    return IsRemainingMember(node) &&
           (node.state != "up" || node.closed || !node.refuses_writes.empty() || !node.cut_from.empty());
  }

  static Wait ForRebalance(const ClusterInfo& info, bool paused) {
    if (paused) return {"the rebalance is paused: continue it with gyre cluster moves resume"};
    return {info.rebalance_waits_for.empty() ? "data moves" : info.rebalance_waits_for,
            std::ranges::none_of(info.nodes, Hinders)};
  }

  static Wait ForLeavers(const ClusterInfo& info) {
    const bool all_well = std::ranges::none_of(info.nodes, Hinders);
    for (const Leaver& leaver : info.leavers) {
      if (!leaver.handed_over && !leaver.node.given_up)
        return {LeaverText(leaver), all_well && leaver.node.state == "up"};
    }
    for (const NodeStatus& node : info.nodes) {
      if (!node.member && node.state == "up" && node.dropping)
        return {"node " + node.id + " hands back the rows of an aborted rebalance", all_well};
    }
    return {};
  }

  // The cluster refuses while nodes are down, or when another change came first. Both may pass.
  static absl::StatusOr<Wait> AfterRefusal(const absl::Status& status) {
    if (absl::IsFailedPrecondition(status) || absl::IsAborted(status))
      return Wait{std::string(status.message())};
    return status;
  }

  absl::StatusOr<Wait> GiveUp(const std::vector<std::string>& ids) {
    const std::string nodes = absl::StrJoin(ids, " ");
    const auto preview = session_.Admin().GiveUp(ids, AdminClient::Deciding::kPreview);
    if (!preview.ok()) return AfterRefusal(preview.status());
    if (!preview->loss.empty()) {
      return absl::FailedPreconditionError(
          "nothing is replaced, because data may be lost: " + absl::StrJoin(preview->loss, "; ") +
          ". Bring the old disks back, or accept the loss with gyre cluster give-up " + nodes);
    }
    if (flags_.dry_run) return Wait{};
    const auto result = session_.Admin().GiveUp(ids, AdminClient::Deciding::kApply);
    if (!result.ok()) return AfterRefusal(result.status());
    newest_epoch_ = result->layout_epoch;
    may_plan_ = true;
    return Wait{"gave up " + nodes + ", and the replacement comes next", true};
  }

  absl::StatusOr<Wait> Change(const ClusterInfo& info, const ClusterChanges& changes) {
    // Planning again would undo an operator's abort, or fight another run that has another list.
    if (!may_plan_) {
      return absl::AbortedError(
          "the rebalance was aborted, or someone else changed the members in the meantime. Do not shut down "
          "any node, and run this again if the list is still correct");
    }
    auto plan = session_.Admin().Plan(changes);
    if (!plan.ok()) return AfterRefusal(WithPlanCommand(plan.status(), changes));
    if (plan->base_epoch != info.layout_epoch) return Wait{"the layout is changing"};
    if (!plan->obstacles.empty()) return Wait{absl::StrJoin(plan->obstacles, "; ")};
    if (!plan->loss.empty())
      return Wait{"gyre cluster plan finds that data may be lost: " + plan->loss.front()};
    if (flags_.dry_run) {
      Record(*plan);
      return Wait{};
    }
    const bool names_all_risks = flags_.declared.allow_fewer_copies && plan->risks == plan->fewer_copies;
    const absl::Status confirmed = ConfirmRisks(session_, flags_.sure || names_all_risks, *plan);
    if (!confirmed.ok())
      return absl::IsCancelled(confirmed) ? absl::AbortedError(confirmed.message()) : confirmed;
    const auto epoch = session_.Admin().Apply(*plan, /*force=*/false);
    if (!epoch.ok()) return AfterRefusal(epoch.status());
    Record(*plan);
    newest_epoch_ = *epoch;
    may_plan_ = false;
    return Wait{"layout " + std::to_string(*epoch) + " is applied, and its data moves", true};
  }

  void Record(const ClusterPlan& plan) {
    added_.insert(plan.changes.add.begin(), plan.changes.add.end());
    removed_.insert(plan.changes.remove.begin(), plan.changes.remove.end());
    for (const auto& [old, by] : plan.changes.replace) replaced_[old] = by;
    if (session_.json) {
      for (const std::string& warning : plan.warnings) session_.Warn(warning);
      return;
    }
    PrintPlan(session_, plan);
    std::fflush(stdout);
  }

  void Report(const ClusterInfo& info) const {
    std::vector<std::string> members;
    for (const NodeStatus& node : info.nodes) {
      if (node.member) members.push_back(node.id);
    }
    if (session_.json) {
      return session_.Print(Json{{"layout", info.layout_epoch},
                                 {"members", members},
                                 {"added", added_},
                                 {"removed", removed_},
                                 {"replaced", replaced_},
                                 {"dry_run", flags_.dry_run}});
    }
    if (flags_.dry_run && added_.size() + removed_.size() + replaced_.size() > 0)
      return session_.Say("nothing is changed; without --dry-run this plan is applied");
    session_.Say("the members are as listed, and no data moves");
    for (const Leaver& leaver : info.leavers) session_.Say(LeaverText(leaver));
  }

  Session& session_;
  const SetMembersFlags& flags_;
  const absl::Duration limit_;
  uint64_t newest_epoch_ = 0;  // that this run has brought about
  bool may_plan_ = true;
  std::set<std::string> added_;
  std::set<std::string> removed_;
  std::map<std::string, std::string> replaced_;
};

}  // namespace

void AddSetMembersCommand(CLI::App& cluster, Session& session) {
  CLI::App* command =
      cluster.add_subcommand("set-members", "Add and remove nodes to match a list of members");
  const auto flags = std::make_shared<SetMembersFlags>();
  Declaration& declared = flags->declared;
  command->add_option("NODE", declared.nodes, "All nodes that should be members")
      ->required()
      ->transform(NodeName());
  command->add_flag("--replace-empty", declared.replace_empty,
                    "If a member restarted with an empty disk, declare its old identity dead and replace it");
  command->add_flag("--allow-fewer-copies", declared.allow_fewer_copies,
                    "Allow shrinking to fewer members than a keyspace's N");
  command->add_option("--only-region", declared.region, "Change only the members of this region")
      ->type_name("REGION")
      ->check(NotEmpty());
  command->add_option("--wait-for", flags->wait_for, "Fail after being blocked for this long (default 5m)")
      ->type_name("DURATION");
  command->add_flag("--dry-run", flags->dry_run, "Show the plan, change nothing, and do not wait");
  AddYes(*command, flags->sure);
  Explain(*command,
          "Every member that is not listed is removed. The command waits until all listed nodes are known, "
          "applies one plan, and waits until the data has moved. After exit code 0 you can shut down the "
          "removed nodes. Ctrl-C only ends the wait, and you can run it again at any time.\n"
          "A NODE is a name, an address HOST:PORT, or at least 8 digits of an id. gyre cluster plan --help "
          "shows how to start a new node.",
          {{"Grow to four nodes", "gyre cluster set-members node-1 node-2 node-3 node-4", Given::kNewNode},
           {"See what removing node-3 would move", "gyre cluster set-members node-1 node-2 node-4 --dry-run",
            Given::kFourMembers}});
  command->callback([&session, flags] {
    flags->declared.allow_fewer_copies |= flags->sure;
    MemberSetting(session, *flags).Run();
  });
}

}  // namespace gyre::cli
