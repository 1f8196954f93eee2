// cluster plan, apply: changing the members.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <charconv>
#include <iostream>
#include <memory>
#include <sstream>
#include <utility>

#include "client/cli/base/help.h"
#include "client/cli/base/input.h"
#include "client/cli/base/node_name.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output_file.h"
#include "client/cli/base/pause.h"
#include "client/cli/base/progress.h"
#include "client/cli/base/question.h"
#include "client/cli/base/session.h"
#include "client/cli/base/text.h"
#include "client/cli/cluster/advice.h"
#include "client/cli/cluster/leavers.h"
#include "client/cli/cluster/plan_file.h"
#include "client/cli/cluster/plan_text.h"
#include "client/sdk/admin/cluster_ring.h"
#include "client/sdk/base/endpoint.h"
#include "ring/shell_word.h"
#include "storage/time/steady_now.h"

namespace gyre::cli {
namespace {

struct PlanFlags {
  std::vector<std::string> add;
  std::vector<std::string> remove;
  std::vector<std::string> replace;
  std::vector<std::string> weight;
  std::vector<std::string> zone;
  std::vector<std::string> tokens;
  std::vector<std::string> keyspace_n;
  std::vector<std::string> copies;
  std::vector<std::string> quorums;
  std::vector<std::string> home;
  std::string name_region;
  std::string out;
};

struct NameAndText {
  std::string name;
  std::string text;
};

// "NAME=TEXT"; the text may be empty where a zone may.
NameAndText Split(const std::string& flag, const std::string& value, const char* form,
                  bool may_be_empty = false) {
  const size_t equals = value.find('=');
  if (equals == std::string::npos || equals == 0 || (!may_be_empty && equals + 1 == value.size())) {
    throw CLI::ValidationError(flag, std::string("must be like ") + form + ", not \"" + value + "\"");
  }
  return {value.substr(0, equals), value.substr(equals + 1)};
}

std::vector<ClusterChanges::Number> Numbers(const std::string& flag, const std::vector<std::string>& values,
                                            const char* form, uint32_t most) {
  std::vector<ClusterChanges::Number> numbers;
  for (const std::string& value : values) {
    const auto [name, text] = Split(flag, value, form);
    uint32_t number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error != std::errc() || end != text.data() + text.size() || number < 1 || number > most) {
      throw CLI::ValidationError(
          flag, "must be a whole number from 1 to " + std::to_string(most) + ", not \"" + text + "\"");
    }
    numbers.push_back({name, number});
  }
  return numbers;
}

// "KEYSPACE:TEXT"
NameAndText SplitAtColon(const char* flag, const std::string& value, const char* example) {
  const size_t colon = value.find(':');
  if (colon == std::string::npos || colon == 0 || colon + 1 == value.size())
    throw CLI::ValidationError(flag, std::string("must be like ") + example + ", not \"" + value + "\"");
  return {value.substr(0, colon), value.substr(colon + 1)};
}

std::vector<ClusterChanges::Placement> PlacementsOf(const PlanFlags& flags) {
  std::vector<ClusterChanges::Placement> placements;
  for (const std::string& value : flags.copies) {
    const auto [keyspaces, text] = SplitAtColon("--copies", value, "carts:east=3,west=3");
    const auto copies = ParseCopies(text, /*least=*/0);
    if (!copies.ok()) throw CLI::ValidationError("--copies", std::string(copies.status().message()));
    placements.push_back({.keyspaces = keyspaces, .copies = SdkCopiesOf(*copies)});
  }
  for (const std::string& value : flags.home) {
    const auto [keyspaces, home] = SplitAtColon("--home", value, "carts:west");
    if (const absl::Status valid = CheckRegionName(home); !valid.ok())
      throw CLI::ValidationError("--home", std::string(valid.message()));
    placements.push_back({.keyspaces = keyspaces, .home = home});
  }
  for (const std::string& value : flags.quorums) {
    const auto [keyspaces, kind] = SplitAtColon("--quorums", value, "carts:local");
    if (kind != "local" && kind != "global")
      throw CLI::ValidationError("--quorums", "must be local or global, not \"" + kind + "\"");
    placements.push_back({.keyspaces = keyspaces, .local_quorums = kind == "local"});
  }
  return placements;
}

ClusterChanges ChangesOf(const PlanFlags& flags) {
  constexpr uint32_t kWeightMax = 1000;
  constexpr uint32_t kTokensMax = 4096;
  constexpr uint32_t kReplicasMax = 8;
  ClusterChanges changes;
  changes.add = flags.add;
  changes.remove = flags.remove;
  for (const std::string& value : flags.replace) {
    const auto [old, by] = Split("--replace", value, "OLD=NEW");
    changes.replace.push_back({old, by});
  }
  changes.weight = Numbers("--weight", flags.weight, "NODE=WEIGHT", kWeightMax);
  for (const std::string& value : flags.zone) {
    const auto [node, zone] = Split("--zone", value, "NODE=ZONE", /*may_be_empty=*/true);
    // A node could not parse the request. It checks the rest, because it knows which zones exist.
    if (!IsUtf8(zone)) throw CLI::ValidationError("--zone", "the name of a zone must be printable UTF-8");
    changes.zone.push_back({node, zone});
  }
  changes.tokens = Numbers("--tokens", flags.tokens, "NODE=COUNT", kTokensMax);
  changes.keyspace_n = Numbers("--keyspace-n", flags.keyspace_n, "NAME=N", kReplicasMax);
  changes.placements = PlacementsOf(flags);
  changes.name_region = flags.name_region;
  if (changes == ClusterChanges{}) {
    throw CLI::RequiredError(
        "at least one of --add, --remove, --replace, --weight, --zone, --tokens, --keyspace-n, --copies");
  }
  return changes;
}

// The server takes only ids and their beginnings.
absl::Status NameByIds(const Session& session, ClusterChanges& changes) {
  std::vector<std::pair<std::string*, NodeRole>> words;
  words.reserve(changes.add.size());
  for (std::string& node : changes.add) words.emplace_back(&node, NodeRole::kNewcomer);
  for (std::string& node : changes.remove) words.emplace_back(&node, NodeRole::kAny);
  for (auto& each : changes.replace) {
    words.emplace_back(&each.old, NodeRole::kMember);
    words.emplace_back(&each.by, NodeRole::kNewcomer);
  }
  for (auto& each : changes.weight) words.emplace_back(&each.name, NodeRole::kAny);
  for (auto& each : changes.zone) words.emplace_back(&each.node, NodeRole::kAny);
  for (auto& each : changes.tokens) words.emplace_back(&each.name, NodeRole::kAny);
  for (const auto& [word, role] : words) {
    if (!IsAddress(*word)) continue;
    const auto address = ReadEndpoint(*word);
    if (!address.ok()) return address.status();
    *word = *address;
  }
  const auto info = session.ClusterStatus();
  if (!info.ok()) return info.status();
  for (const auto& [word, role] : words) {
    const auto id = IdOrPrefixOf(*info, *word, role);
    if (!id.ok()) return id.status();
    *word = *id;
  }
  return absl::OkStatus();
}

void MakePlan(Session& session, const PlanFlags& flags) {
  ClusterChanges changes = ChangesOf(flags);
  if (const absl::Status named = NameByIds(session, changes); !named.ok()) {
    return session.Fail(named, Effect::kRead);
  }
  // In the order that programs give them which sort the members of objects.
  std::ranges::sort(changes.replace, {}, &ClusterChanges::Replace::old);
  const auto plan = session.Admin().Plan(changes);
  if (!plan.ok()) return session.Fail(plan.status(), Effect::kRead);
  const Json json = PlanToJson(*plan);
  if (!flags.out.empty()) {
    if (const absl::Status written = WriteWhole(flags.out, json.dump(2) + "\n"); !written.ok())
      return session.FailHere(written);
  }
  if (session.json) return session.Print(json);
  PrintPlan(session, *plan);
  if (!plan->obstacles.empty()) {
    return session.Print(
        std::string("nothing is changed; gyre cluster apply refuses this plan while it has obstacles"));
  }
  if (session.terminal) {
    return session.Print("\nNothing has changed yet. To go ahead, " +
                         (flags.out.empty() ? "repeat this with --out plan.json, and apply that file."
                                            : "run:\n  gyre" + session.cluster_options + " cluster apply " +
                                                  flags.out + " --wait"));
  }
  session.Print(flags.out.empty()
                    ? "nothing is changed; with --out FILE it can be applied"
                    : "nothing is changed; gyre cluster apply " + AsShellWord(flags.out) + " does it");
}

// How many members have got their data.
void Show(const ClusterInfo& info, ProgressLine& progress) {
  if (info.active_layouts < 2) return;
  uint64_t members = 0;
  uint64_t synced = 0;
  for (const NodeStatus& node : info.nodes) {
    if (node.step.empty() || node.given_up) continue;
    ++members;
    if (node.step == "sync" || node.step == "sync-ack" || node.step == "done") ++synced;
  }
  const std::string counts = std::to_string(synced) + " of " + std::to_string(members);
  progress.Show(counts + " members have received their data", synced, members);
}

// Says what a rebalance waits for: at once when a member is not up, and otherwise when that has been the same
// for a while. Each is said once.
class WaitReport {
 public:
  // `leaving`: the members that the plan takes out. It is no news if one of them is down.
  explicit WaitReport(std::vector<std::string> leaving) : leaving_(std::move(leaving)) {}

  void Look(const Session& session, const ClusterInfo& info, ProgressLine& progress) {
    constexpr absl::Duration kUnremarkable = absl::Seconds(10);
    if (std::exchange(seen_, info.rebalance_waits_for) != info.rebalance_waits_for) seen_at_ = SteadyNow();
    const bool absent = std::ranges::any_of(info.nodes, [&](const NodeStatus& node) {
      return IsRemainingMember(node) && node.state != "up" && std::ranges::count(leaving_, node.id) == 0;
    });
    // A new member is absent for a moment, until its links are up. That would only alarm a person.
    const absl::Duration usual = absent ? absl::Seconds(session.terminal ? 3 : 0) : kUnremarkable;
    if (seen_.empty() || SteadyNow() - seen_at_ < usual) return;
    std::string text =
        WaitText(seen_) + (info.advice.empty() ? "" : "; see gyre cluster status for the next step");
    if (std::ranges::count(info.advice, "accept-loss", &Advice::kind) > 0)
      text += ". Closed linearizable keys block it until you run gyre cluster accept-loss";
    if (std::exchange(told_, text) == text) return;
    progress.Clear();
    session.Narrate(text);
  }

 private:
  std::vector<std::string> leaving_;
  std::string seen_;
  absl::Time seen_at_;
  std::string told_;
};

// Until the layout is the only active one on the node that answers, and the next change may come. OK, or why
// that cannot be told.
absl::Status AwaitRetirement(const Session& session, uint64_t epoch,
                             const std::vector<std::string>& leaving) {
  constexpr absl::Duration kLookEvery = absl::Milliseconds(300);
  constexpr absl::Duration kSilenceMax = absl::Minutes(1);
  const std::string applied = "layout " + std::to_string(epoch) + " is applied, but ";
  absl::Time answered_at = SteadyNow();
  ProgressLine progress;
  WaitReport report(leaving);
  while (true) {
    const auto moves = session.Admin().Moves();
    if (moves.ok()) {
      answered_at = SteadyNow();
      if (moves->layout_epoch > epoch && moves->going_back) {
        return absl::AbortedError("layout " + std::to_string(epoch) +
                                  " was applied, but then aborted: the data is moving back");
      }
      if (moves->layout_epoch >= epoch && moves->finished) return absl::OkStatus();
      if (const auto info = session.ClusterStatus(); info.ok()) {
        report.Look(session, *info, progress);
        Show(*info, progress);
      }
    } else if (SteadyNow() - answered_at > kSilenceMax) {
      return absl::AbortedError(
          applied + "the progress of its rebalance is unknown: " + std::string(moves.status().message()));
    }
    Pause(kLookEvery);
  }
}

void Apply(Session& session, const std::string& path, bool wait, bool force, bool sure) {
  const absl::StatusOr<std::string> text = ReadInput(path, /*bytes_max=*/64 << 20);
  if (!text.ok()) return session.FailUsage(std::string(text.status().message()));
  const auto plan = PlanFromJson(*text);
  if (!plan.ok()) return session.FailUsage(path + ": " + std::string(plan.status().message()));
  // The file may be hours old, and the disks fuller by now.
  const absl::StatusOr<ClusterPlan> current = session.Admin().Plan(plan->changes);
  // Apply reports the errors that last. It must not pass unconfirmed after a brief one.
  if (absl::IsUnavailable(current.status()) || absl::IsDeadlineExceeded(current.status()) ||
      absl::IsResourceExhausted(current.status()))
    return session.Fail(current.status(), Effect::kRead);
  if (current.ok() && !current->warnings.empty()) {
    if (session.terminal) session.ClusterStatus().IgnoreError();  // for the nodes' names
    for (const std::string& warning : current->warnings) session.Warn(warning);
  }
  if (current.ok() && current->hash == plan->hash) {
    if (absl::Status status = ConfirmRisks(session, sure, *current); !status.ok())
      return session.FailHere(status);
  }
  const auto epoch = session.Admin().Apply(*plan, force);
  if (!epoch.ok()) return session.Fail(epoch.status(), Effect::kWrite);
  absl::StatusOr<std::vector<Leaver>> leavers = std::vector<Leaver>();
  if (wait) {
    std::vector<std::string> leaving = plan->changes.remove;
    for (const auto& each : plan->changes.replace) leaving.push_back(each.old);
    const absl::Status status = AwaitRetirement(session, *epoch, leaving);
    if (!status.ok()) return session.Fail(status, Effect::kRead);
    leavers = AwaitLeavers(session, leaving);
    if (!leavers.ok()) return session.Fail(leavers.status(), Effect::kRead);
  }
  if (session.json) {
    Json applied = {{"layout", *epoch}};
    for (const Leaver& leaver : *leavers) applied["leavers"].push_back(LeaverJson(leaver));
    return session.Print(applied);
  }
  session.Print("layout " + std::to_string(*epoch) +
                (wait ? std::string(" is applied, and all its data has moved")
                      : " is applied; gyre cluster moves shows how its data moves"));
  for (const Leaver& leaver : *leavers) session.Say(LeaverText(leaver));
}

void ExplainPlan(CLI::App& plan) {
  Explain(plan,
          std::string("Planning changes nothing. Save the plan with --out, and run it with gyre cluster "
                      "apply. One plan may have several changes.\n\n"
                      "To add or replace a node, first start the new one. Give it the settings of a member, "
                      "but its own name and addresses, and an empty data directory. Its seeds are the peer "
                      "addresses of members. Do not set its cluster.bootstrap_expect to 1. For example, "
                      "with three members running on this machine:\n"
                      "  gyred --node.name=node-4 --node.data_dir=node-4 --cluster.seeds=127.0.0.1:7401 \\\n"
                      "    --listen.client=127.0.0.1:7430 \\\n"
                      "    --listen.peer=127.0.0.1:7431 --listen.http=127.0.0.1:7432\n"
                      "In a cluster from deploy/local, run deploy/local add instead. Continue when gyre "
                      "cluster status lists the new node.\n\n") +
              kNodeHelp +
              " A new node may have the name of the member that it replaces.\n\n"
              "With regions, a plan changes either members or replication factors. --copies leaves unlisted "
              "regions unchanged, and west=0 removes the replicas in west. In --copies, --quorums and "
              "--home, a NAME such as 'dynamodb*' matches all keyspaces with that prefix.",
          {{"Add node-4, once it is running",
            "gyre cluster plan --add node-4 --out plan.json\n"
            "gyre cluster apply plan.json --wait",
            Given::kNewNode},
           {"Replace node-3, which has failed permanently, with node-4",
            "gyre cluster give-up node-3 --yes\n"
            "gyre cluster plan --replace node-3=node-4 --out plan.json\n"
            "gyre cluster apply plan.json --wait",
            Given::kDeadNode},
           {"Remove node-4. Stop it only afterwards",
            "gyre cluster plan --remove node-4 --out plan.json\n"
            "gyre cluster apply plan.json --wait",
            Given::kFourMembers}});
}

}  // namespace

void AddPlanCommands(CLI::App& cluster, Session& session) {
  CLI::App* plan =
      cluster.add_subcommand("plan", "Plan to add, remove or replace nodes, and show what would move");
  ExplainPlan(*plan);
  const auto flags = std::make_shared<PlanFlags>();
  const auto add = [&](const char* name, std::vector<std::string>& values, const char* form,
                       const char* help) {
    return plan->add_option(name, values, help)->type_name(form)->allow_extra_args(false)->check(NotEmpty());
  };
  add("--add", flags->add, "NODE", "Add a running node to the cluster")->allow_extra_args();
  add("--remove", flags->remove, "NODE", "Decommission a member, and move its data to the others")
      ->allow_extra_args();
  add("--replace", flags->replace, "OLD=NEW", "Replace a live or dead member with a new node");
  add("--weight", flags->weight, "NODE=WEIGHT", "Set a member's relative share of the keys, 1 to 1000");
  add("--zone", flags->zone, "NODE=ZONE", "Set a member's zone, such as its rack");
  add("--tokens", flags->tokens, "NODE=COUNT", "Set a member's number of tokens, 1 to 4096");
  add("--keyspace-n", flags->keyspace_n, "NAME=N", "Set a keyspace's replication factor, 1 to 8");
  add("--copies", flags->copies, "NAME:COPIES",
      "Set a keyspace's replication factor per region, as in carts:west=3");
  add("--quorums", flags->quorums, "NAME:KIND", "Make a keyspace's quorums local to each region, or global");
  add("--home", flags->home, "NAME:REGION",
      "Set a keyspace's home region, whose nodes handle its linearizable calls");
  plan->add_option("--name-region", flags->name_region,
                   "Assign this region to all members that do not have one yet")
      ->type_name("REGION")
      ->check(NotEmpty());
  plan->add_option("--out", flags->out, "Save the plan for gyre cluster apply")
      ->type_name("FILE")
      ->check(NotEmpty());
  plan->callback([&session, flags] { MakePlan(session, *flags); });

  struct ApplyFlags {
    std::string file;
    bool wait = false;
    bool force = false;
    bool sure = false;
  };
  CLI::App* apply = cluster.add_subcommand("apply", "Apply a plan, and start moving data");
  const auto how = std::make_shared<ApplyFlags>();
  apply->add_option("FILE", how->file, "The file from gyre cluster plan --out, or - for standard input")
      ->required();
  apply->add_flag("--wait", how->wait, "Wait until all data has moved. You can then stop removed nodes");
  apply->add_flag("--force", how->force,
                  "Accept losing keys stored only on dead nodes that the plan removes");
  AddYes(*apply, how->sure);
  Explain(
      *apply,
      "Reads and writes continue while data moves. gyre cluster moves shows the progress, and can pause or "
      "abort it. Ctrl-C only ends the wait.\n"
      "It asks for confirmation if the data would not fit, or if keys would be less protected.\n"
      "If members or keyspaces have changed since the plan was made, the plan is rejected: create a new one.",
      {{"Add node-4",
        "gyre cluster plan --add node-4 --out plan.json\n"
        "gyre cluster apply plan.json --wait",
        Given::kNewNode}});
  apply->callback([&session, how] { Apply(session, how->file, how->wait, how->force, how->sure); });
}

}  // namespace gyre::cli
