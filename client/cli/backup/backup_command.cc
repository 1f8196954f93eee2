// cluster backup: adds a generation, and prunes.
#include <CLI/CLI.hpp>
#include <absl/strings/str_cat.h>
#include <absl/time/clock.h>
#include <memory>

#include "client/backup/repository/retention.h"
#include "client/backup/take/lifecycle.h"
#include "client/backup/take/snapshots.h"
#include "client/backup/take/take.h"
#include "client/cli/backup/common.h"
#include "client/cli/backup/retention_flags.h"
#include "client/cli/base/help.h"
#include "client/cli/base/options.h"
#include "client/cli/base/question.h"

namespace gyre::cli {
namespace {

struct BackupFlags {
  std::string location;
  PassphraseFlags passphrase;
  backup::TakeOptions options;
  std::vector<std::string> without;
  std::optional<uint64_t> wait_ms;
  bool no_prune = false;
  bool sure = false;
};

absl::StatusOr<backup::TakeResult> TakeBackup(const Session& session, backup::ObjectStore& store,
                                              const BackupFlags& flags) {
  ProgressLine line;
  backup::TakeOptions options = flags.options;
  options.cluster = AccessOf(session);
  options.progress = ShowOn(line);
  options.may_shorten = [&](const std::string& harm) {
    line.Clear();
    return Confirm(session, flags.sure, harm).ok();
  };
  if (flags.wait_ms) options.wait = std::chrono::milliseconds(*flags.wait_ms);
  const absl::StatusOr<ClusterInfo> cluster = backup::AwaitCluster(options);
  if (!cluster.ok()) return cluster.status();
  session.labels = NodeLabels(*cluster, session.wide);
  for (const std::string& name : flags.without) {
    const absl::StatusOr<std::string> id = MemberOf(*cluster, name);
    if (!id.ok()) return id.status();
    options.without.insert(*id);
  }
  return backup::Take(store, *backup::MembersAt(options.cluster, *cluster), *cluster, options);
}

std::vector<std::string> WarningsOf(const backup::TakeResult& taken) {
  std::vector<std::string> warnings = taken.warnings;
  for (const std::string& node : taken.generation.left_out) {
    const bool given_up = std::ranges::count(taken.given_up, node) > 0;
    warnings.push_back("node " + node +
                       (given_up ? " was given up, and is left out: what only it had is not in this backup"
                                 : " is left out; its keys were read from their other replicas"));
  }
  for (const backup::SavedKeyspace& keyspace : taken.generation.keyspaces) {
    if (keyspace.whole) continue;
    warnings.push_back(
        "keyspace " + keyspace.name +
        " may lack acknowledged writes, so no prune removes the last generation that has it whole");
  }
  for (const std::string& node : taken.mismatched) {
    warnings.push_back("node " + node +
                       " may have lost rows, which are in this backup only if another replica has them: run "
                       "gyre node verify");
  }
  if (taken.previous_ms && !backup::MayFollow(*taken.previous_ms, taken.generation.made_at_ms)) {
    warnings.push_back(
        "the cluster dates this backup " + backup::TimeText(taken.generation.made_at_ms) +
        ", and the one before " + backup::TimeText(*taken.previous_ms) +
        ". If either is wrong, check the nodes' clocks, and restore by --generation, not by --at");
  }
  if (taken.damaged > 0) {
    warnings.emplace_back(
        "the generation before is damaged, and those rows were fetched again: run gyre backups check, and "
        "check the disk");
  }
  return warnings;
}

void PrintTaken(Session& session, const std::string& location, const backup::TakeResult& taken,
                const backup::PruneResult& pruned, const std::vector<std::string>& warnings) {
  const backup::Generation& generation = taken.generation;
  WarnOfPruned(session, pruned);
  if (session.json) {
    return session.Print(Json{{"generation", generation.number},
                              {"nodes", generation.nodes.size()},
                              {"keys", generation.keys()},
                              {"bytes", generation.bytes},
                              {"added_bytes", generation.added_bytes},
                              {"files", taken.chunks},
                              {"reused", taken.reused},
                              {"damaged", taken.damaged},
                              {"unread", taken.unread},
                              {"held", generation.held},
                              {"left_out", generation.left_out},
                              {"given_up", taken.given_up},
                              {"mismatched", taken.mismatched},
                              {"warnings", warnings},
                              {"pruned", PruneJson(pruned)}});
  }
  if (session.terminal) {
    session.PrintWrapped(absl::StrCat(
        "Backed up ", HumanCount(generation.keys(), "key"), " from ",
        HumanCount(generation.nodes.size(), "node"), " to ", location, " as generation ", generation.number,
        ": ", HumanBytes(generation.bytes), ", ", HumanBytes(generation.added_bytes), " of it new."));
  } else {
    session.Print(absl::StrCat("backup of ", generation.nodes.size(), " nodes in ", location, ": ",
                               generation.keys(), " keys, ", generation.bytes, " bytes, of which ",
                               generation.added_bytes, " are new; it is generation ", generation.number));
  }
  for (const std::string& warning : warnings) session.Warn(warning);
  PrintPruned(session, pruned, /*dry_run=*/false);
}

// Not OK if the generation was stored, but is less than what was asked for.
absl::Status ShortfallOf(const backup::TakeResult& taken) {
  const std::string stored = absl::StrCat("generation ", taken.generation.number, " was stored, but ");
  if (!taken.absent_region.empty()) {
    return absl::UnavailableError(
        stored + "only in part: it lacks the writes that had not been replicated from region " +
        taken.absent_region + ". Take another backup when that region is back");
  }
  if (taken.wanted_hold && !taken.generation.held) {
    return absl::AbortedError(
        stored +
        "it is not a consistent snapshot, because a member was slow or was restarted. Take "
        "another backup, or pass --no-hold if you do not need one");
  }
  return absl::OkStatus();
}

void Backup(Session& session, const BackupFlags& flags) {
  const std::unique_ptr<backup::ObjectStore> store =
      OpenOrFail(session, flags.location, flags.passphrase, /*create=*/true);
  if (store == nullptr) return;
  const std::vector<std::string> shown = store->warnings();  // by OpenOrFail
  const absl::StatusOr<backup::TakeResult> taken = TakeBackup(session, *store, flags);
  if (!taken.ok()) return session.Fail(taken.status(), Effect::kRead);
  std::vector<std::string> warnings = WarningsOf(*taken);
  absl::StatusOr<backup::PruneResult> pruned = backup::PruneResult();
  // An earlier generation, also one in part, may have the last copy of the absent region's writes. It may
  // also be the last consistent snapshot.
  const absl::Status shortfall = ShortfallOf(*taken);
  if (!flags.no_prune && shortfall.ok())
    pruned = backup::Prune(*store, {.only_owner = !flags.sure, .now = absl::Now()});
  absl::Status prune_status;
  if (!pruned.ok()) {
    prune_status = absl::AbortedError("the backup is complete, but pruning failed: " +
                                      std::string(pruned.status().message()));
    pruned = backup::PruneResult();
  }
  warnings.insert(warnings.end(), pruned->warnings.begin(), pruned->warnings.end());
  if (!pruned->damage.ok()) warnings.emplace_back(pruned->damage.message());
  if (pruned->blocked)
    prune_status = absl::DataLossError(
        "the backup is complete, but damage prevents pruning from freeing space: run gyre backups check");
  std::ranges::copy(backup::LifecycleWarnings(*store), std::back_inserter(warnings));
  for (const std::string& warning : store->warnings()) {
    if (session.json || std::ranges::count(shown, warning) == 0) warnings.push_back(warning);
  }
  PrintTaken(session, flags.location, *taken, *pruned, warnings);
  if (!shortfall.ok()) session.FailHere(shortfall);
  if (!prune_status.ok()) session.FailHere(prune_status);
}

}  // namespace

void AddBackupCommand(CLI::App& cluster, Session& session) {
  const auto flags = std::make_shared<BackupFlags>();
  backup::TakeOptions& options = flags->options;
  CLI::App& command = *cluster.add_subcommand("backup", "Back up all keyspaces to a directory or to S3");
  AddLocation(command, flags->location, flags->passphrase);
  command.add_flag("--encrypt", flags->passphrase.encrypt,
                   "Encrypt and compress a new repository (default if a passphrase is given)");
  command.add_option("--without", flags->without, "Skip this node, even if the backup may then miss writes")
      ->type_name("NODE")
      ->transform(NodeName());
  command.add_flag(
      "--skip-down", options.skip_down,
      "Leave out nodes that are down, if the others hold every acknowledged write. A region that is entirely "
      "down is left out in any case; the exit code is then 1 if writes may be missing");
  AddDuration(command, "--wait", flags->wait_ms,
              "How long to wait for a node that is down. By default, the backup waits one request timeout "
              "for a node that is down at the start, and 5m for one that fails later");
  command.add_flag("--verify", options.verify,
                   "Also reread unchanged data, in the repository and on the nodes");
  command.add_flag(
      "--hold,!--no-hold", options.hold,
      "Pause writes for up to a second, for a consistent snapshot (default), or never pause them");
  command.add_flag("--adopt", options.adopt,
                   "Make this cluster the repository's owner; needed once after replacing a cluster");
  AddRetention(command, options.retention);
  command.add_flag("--no-prune", flags->no_prune, "Do not remove old generations");
  command.add_flag("--yes", flags->sure,
                   "Allow a shorter retention, and pruning the generations of a former owner");
  Explain(command,
          "The cluster keeps serving requests during a backup. A directory path refers to the machine where "
          "you run gyre, and is created if needed. Each run adds a generation: a complete backup that shares "
          "unchanged data with earlier ones. If a run is interrupted, repeat the command to resume.\n"
          "\n"
          "Once you have given a --keep option, old generations are then pruned. The repository saves those "
          "options. gyre cluster restore "
          "brings the data back, and gyre help environment lists the variables for S3.",
          {{"Take a backup, and check that it can be read",
            "gyre cluster backup ./backups\n"
            "gyre backups check ./backups"},
           {"Also keep one generation a week for 8 weeks, and one a month for a year",
            "gyre cluster backup ./backups --keep-weekly 8 --keep-monthly 12"},
           {"Back up to S3, keep 30 days, and tolerate a node that is down",
            "gyre cluster backup s3://backups/gyre --keep-for 30d --skip-down", Given::kBucket}});
  command.callback([&session, flags] { Backup(session, *flags); });
}

}  // namespace gyre::cli
