// cluster give-up, take-over: going on without nodes that never return.
#include <CLI/CLI.hpp>
#include <absl/strings/str_join.h>
#include <algorithm>
#include <memory>

#include "client/cli/base/help.h"
#include "client/cli/base/node_name.h"
#include "client/cli/base/options.h"
#include "client/cli/base/pause.h"
#include "client/cli/base/question.h"
#include "client/cli/base/session.h"
#include "client/cli/base/text.h"
#include "client/cli/cluster/advice.h"
#include "storage/time/steady_now.h"

namespace gyre::cli {
namespace {

using Deciding = AdminClient::Deciding;

struct GiveUpFlags {
  bool take_over = false;
  std::vector<std::string> nodes;  // to give up; of a take-over, to keep
  bool sure = false;
};

// The server takes only ids and their beginnings.
absl::Status NameByIdsAmongAll(const ClusterInfo& info, std::vector<std::string>& names) {
  for (std::string& name : names) {
    absl::StatusOr<std::string> id = IdOrPrefixOf(info, name);
    if (!id.ok()) return id.status();
    name = *std::move(id);
  }
  return absl::OkStatus();
}

// Only a kept node can lead a take-over. Where no name fits a node that is up, the endpoints say what is
// wrong.
std::vector<std::string> EndpointsOfKept(const Session& session, const ClusterInfo& info,
                                         const std::vector<std::string>& kept) {
  std::vector<std::string> addresses;
  for (const NodeStatus& node : info.nodes) {
    if (std::ranges::none_of(kept, [&](const std::string& name) { return node.id.starts_with(name); }))
      continue;
    if (node.id == info.answered_by) return session.endpoints;
    if (!node.address.empty()) addresses.push_back(node.address);
  }
  return addresses.empty() ? session.endpoints : addresses;
}

Json GiveUpJson(const GiveUpResult& result, bool applied) {
  return {{"applied", applied},
          {"given_up", result.given_up},
          {"kept", result.kept},
          {"loss", result.loss},
          {"warnings", result.warnings}};
}

// "000000000000000a at 10.0.0.1:7400" for each.
std::vector<std::string> WithAddresses(const ClusterInfo& info, std::vector<std::string> ids) {
  for (std::string& id : ids) {
    const auto node = std::ranges::find(info.nodes, id, &NodeStatus::id);
    if (node != info.nodes.end() && !node->address.empty()) id += " at " + node->address;
  }
  return ids;
}

void PrintPreview(const Session& session, const ClusterInfo& info, const GiveUpResult& preview) {
  session.PrintSentences(
      session.terminal ? "These nodes will continue as the cluster:" : "to be kept, as the only voters",
      WithAddresses(info, preview.kept));
  session.PrintSentences(
      session.terminal ? "These nodes will be declared permanently dead:" : "to be given up for good",
      WithAddresses(info, preview.given_up));
  session.PrintSentences(session.terminal ? "Data that may be lost:" : "may be lost", preview.loss);
  if (preview.loss.empty()) {
    session.Say(session.terminal
                    ? "No acknowledged write is lost, unless it used a lower W than its keyspace has now."
                    : "no key loses a whole write quorum of its replicas");
  }
  for (const std::string& warning : preview.warnings) session.Warn(warning);
}

// The advice that follows from layout `epoch`. The decision stands whether or not this can be had.
absl::StatusOr<ClusterInfo> StatusAfter(AdminClient& admin, uint64_t epoch) {
  const absl::Time deadline = SteadyNow() + absl::Seconds(2);
  while (true) {
    absl::StatusOr<ClusterInfo> info = admin.ClusterStatus();
    if (!info.ok() || info->layout_epoch >= epoch) return info;
    if (SteadyNow() > deadline) return absl::UnavailableError("the node does not show the new layout yet");
    Pause(absl::Milliseconds(50));
  }
}

void PrintNextSteps(const Session& session, const std::vector<Advice>& advice) {
  if (!session.terminal) return session.Print(AdviceText(advice));
  for (const Advice& step : advice) {
    session.Say("\n" + step.problem);
    session.Print("  " + session.ToPaste(step.command, session.labels));
  }
  session.Say("");
}

void PrintDecision(const Session& session, const GiveUpFlags& flags, const GiveUpResult& done,
                   const absl::StatusOr<ClusterInfo>& after) {
  const std::string layout = "layout " + std::to_string(done.layout_epoch);
  if (flags.take_over) {
    session.Print(layout + " has taken over, as cluster " + ToHex(done.cluster_id));
  } else {
    session.Say((session.terminal ? "Declared dead: " : layout + " has given up ") +
                absl::StrJoin(done.given_up, ", "));
  }
  if (after.ok() && after->active_layouts > 1) {
    session.Print(
        std::string("the rebalance goes on, and must end before the next plan: gyre cluster moves shows it"));
  }
  if (after.ok() && !after->advice.empty()) PrintNextSteps(session, after->advice);
  session.Print(std::string("gyre cluster status says what is left to do, until the cluster is converged"));
}

void GiveUpOrTakeOver(Session& session, GiveUpFlags flags) {
  const auto info = session.ClusterStatus();
  if (!info.ok()) return session.Fail(info.status(), Effect::kRead);
  if (const absl::Status named = NameByIdsAmongAll(WithLeaversAsNodes(*info), flags.nodes); !named.ok())
    return session.Fail(named, Effect::kRead);
  AdminClient admin(flags.take_over ? EndpointsOfKept(session, *info, flags.nodes) : session.endpoints,
                    session.timeout, session.tls);
  const auto ask = [&](Deciding deciding) {
    return flags.take_over ? admin.TakeOver(flags.nodes, deciding) : admin.GiveUp(flags.nodes, deciding);
  };

  const auto preview = ask(Deciding::kPreview);
  if (!preview.ok()) return session.Fail(preview.status(), Effect::kRead);
  if (!session.json) PrintPreview(session, *info, *preview);
  if (session.json && !flags.sure) session.Print(GiveUpJson(*preview, /*applied=*/false));
  if (!ConfirmOrFail(session, flags.sure,
                     flags.take_over
                         ? "All other nodes would be excluded from the cluster. This cannot be undone."
                         : "These nodes would be declared permanently dead. This cannot be undone."))
    return;

  auto done = ask(Deciding::kApply);
  if (!done.ok()) return session.Fail(done.status(), Effect::kWrite);
  // Another node may have failed while the operator read the preview.
  std::vector<std::string> more = done->loss;
  std::erase_if(more, [&](const std::string& loss) { return std::ranges::count(preview->loss, loss) > 0; });
  const auto after = StatusAfter(admin, done->layout_epoch);
  if (!session.json) {
    session.PrintSentences("may also be lost, as the cluster has changed meanwhile", more);
    return PrintDecision(session, flags, *done, after);
  }
  done->loss = preview->loss;
  done->loss.insert(done->loss.end(), more.begin(), more.end());
  done->warnings = preview->warnings;
  Json json = GiveUpJson(*done, /*applied=*/true);
  json["layout"] = done->layout_epoch;
  json["cluster"] = ToHex(done->cluster_id);
  json["advice"] = AdviceJson(after.ok() ? after->advice : std::vector<Advice>());
  session.Print(json);
}

void AddDecision(CLI::App& command, Session& session, const std::shared_ptr<GiveUpFlags>& flags,
                 const std::string& details, const Example& example) {
  AddYes(command, flags->sure);
  Explain(command,
          details +
              "\n\nA region that is only disconnected continues to acknowledge writes, and this command "
              "discards them.\n\nA node that was declared dead can never rejoin, so the command shows what "
              "may be lost and asks for confirmation. Without a terminal, or with -o json, it changes "
              "nothing unless you give --yes.\n\n" +
              kNodeHelp,
          {example});
  command.callback([&session, flags] { GiveUpOrTakeOver(session, *flags); });
}

}  // namespace

void AddGiveUpCommands(CLI::App& cluster, Session& session) {
  CLI::App* give_up =
      cluster.add_subcommand("give-up", "Declare nodes permanently dead, so that nothing waits for them");
  const auto lost = std::make_shared<GiveUpFlags>();
  give_up->add_option("NODE", lost->nodes, "The nodes that will never return")
      ->required()
      ->transform(NodeName());
  AddDecision(*give_up, session, lost,
              "While a member is down, deleted keys stay on disk, and a rebalance may wait for it. Declaring "
              "it dead unblocks both. Its keys have one replica fewer until you replace or remove it with "
              "gyre cluster plan.\n"
              "This needs a majority of the members. Without one, see gyre cluster take-over.",
              {"Declare node-3 dead", "gyre cluster give-up node-3 --yes", Given::kDeadNode});

  CLI::App* take_over = cluster.add_subcommand(
      "take-over", "Continue with the surviving nodes after permanently losing a majority");
  const auto kept = std::make_shared<GiveUpFlags>();
  kept->take_over = true;
  take_over->add_option("--keep", kept->nodes, "All surviving members; the others are declared dead")
      ->type_name("NODE")
      ->required()
      ->transform(NodeName());
  AddDecision(
      *take_over, session, kept,
      "This is the last resort. First make sure that the other nodes are permanently stopped, and not just "
      "unreachable. Afterwards, replace them with gyre cluster plan.",
      {"Continue with only node-1", "gyre cluster take-over --keep node-1 --yes", Given::kOneNodeLeft});
}

}  // namespace gyre::cli
