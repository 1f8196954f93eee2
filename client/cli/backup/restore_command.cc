// cluster restore: writes a generation, or a part of it, into the cluster.
#include <CLI/CLI.hpp>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <memory>

#include "client/backup/restore/restore.h"
#include "client/cli/backup/common.h"
#include "client/cli/base/help.h"
#include "client/cli/base/options.h"
#include "client/cli/base/question.h"
#include "client/sdk/admin/cluster_ring.h"

namespace gyre::cli {
namespace {

// A script may check that a restore into an empty cluster has written every key, however often it resumed.
backup::KeyCounts CountsOfAllRuns(const backup::RestoreResult& restored) {
  backup::KeyCounts total = TotalOf(restored.counts);
  total.written += restored.written_earlier;
  total.kept -= restored.written_earlier;
  return total;
}

Json KeyCountsJson(const backup::KeyCounts& counts) {
  return {{"keys", counts.keys()},
          {"written", counts.written},
          {"kept", counts.kept},
          {"differing", counts.differing},
          {"expired", counts.expired}};
}

Json RestoreJson(const backup::RestoreOptions& options, const backup::RestoreResult& restored,
                 const std::vector<std::string>& warnings) {
  Json keyspaces = Json::array();
  for (const auto& [name, counts] : restored.counts)
    keyspaces.emplace_back(Json{{"name", name}}).update(KeyCountsJson(counts));
  Json json = {{"generation", restored.generation.number}, {"nodes", restored.generation.nodes.size()}};
  json.update(KeyCountsJson(CountsOfAllRuns(restored)));
  json.update(Json{{"bytes", restored.bytes},
                   {"files", restored.chunks},
                   {"resumed", restored.resumed},
                   {"held", restored.generation.held},
                   {"dry_run", options.dry_run},
                   {"keyspaces", keyspaces},
                   {"created_keyspaces", restored.created_keyspaces},
                   {"created_tables", restored.created_tables},
                   {"live_tables", restored.live_tables},
                   {"left_out_tables", restored.left_out_tables},
                   {"warnings", warnings},
                   {"skipped", DamageJson(restored.skipped)}});
  return json;
}

void PrintRestored(const Session& session, const backup::RestoreOptions& options, const std::string& location,
                   const backup::RestoreResult& restored) {
  const backup::KeyCounts total = CountsOfAllRuns(restored);
  const char* const were = options.dry_run ? "would be" : "were";
  if (options.dry_run) {
    Table table = {{{"KEYSPACE"}, {"WRITE"}, {"KEEP"}, {"DIFFERING"}, {"EXPIRED"}}};
    for (const auto& [name, each] : restored.counts)
      table.rows.push_back({name, CountCell(each.written), CountCell(each.kept), CountCell(each.differing),
                            CountCell(each.expired)});
    session.PrintTable(std::move(table));
  }
  session.PrintWrapped(absl::StrCat(options.dry_run ? "dry run of " : "restored ", location, ": of ",
                                    total.keys(), " keys ", total.written, " ", were, " written, and ",
                                    total.kept, " ", were, " kept as they are in the cluster"));
  session.Print(absl::StrCat("that was generation ", restored.generation.number, ", of ",
                             backup::TimeText(restored.generation.made_at_ms)));
  const auto print_created = [&](const char* what, const std::vector<std::string>& names) {
    if (!names.empty())
      session.PrintWrapped(absl::StrCat(what, " that ", were, " created: ", absl::StrJoin(names, ", ")));
  };
  if (options.dry_run || !options.selection.prefix.empty())
    print_created("keyspaces", restored.created_keyspaces);
  print_created("tables", restored.created_tables);
  if (total.differing > 0)
    session.PrintWrapped(absl::StrCat("keys that differed from the backup: ", total.differing));
  session.PrintSentences("skipped:", DamageSentences(restored.skipped));
}

void WarnOfResult(const Session& session, const backup::RestoreOptions& options,
                  const backup::RestoreResult& restored) {
  const backup::KeyCounts total = CountsOfAllRuns(restored);
  const char* const were = options.dry_run ? "would be" : "were";
  if (total.differing > 0 && !options.overwrite) {
    session.Warn(absl::StrCat("keys that differ from the backup ", were, " left unchanged: ", total.differing,
                              ". To replace them, add --overwrite"));
  }
  // A prefix that matches nothing, and damage, have messages of their own.
  if (total.keys() + total.expired == 0 && options.selection.prefix.empty() && restored.skipped.empty()) {
    session.Warn(absl::StrCat("generation ", restored.generation.number,
                              " has no keys to restore in the selected keyspaces; gyre backups list "
                              "--keyspaces shows what each generation has"));
  }
  if (restored.resumed)
    session.Note(options.dry_run ? "this would resume an interrupted restore"
                                 : "this resumed an interrupted restore, so some keys that were there "
                                   "already may count as written");
}

// A restore that fails does not say which keyspaces it has changed.
void ForgetRestoredContexts(const Session& session, const absl::StatusOr<backup::RestoreResult>& restored) {
  if (!restored.ok()) return session.ForgetContextsIn("");
  for (const auto& [name, counts] : restored->counts) {
    if (counts.written > 0) session.ForgetContextsIn(name);
  }
}

// Every command that reads or writes keys goes by -k, and so does a restore unless it names something else.
void SelectKeyspaceOfSession(const Session& session, backup::Selection& selection) {
  const bool names_keyspace = session.has_keyspace_option || session.keyspace != "default";
  if (!names_keyspace || !selection.only.empty() || !selection.table.empty()) return;
  selection.only = {session.keyspace};
  if (!session.has_keyspace_option)
    session.Note("only keyspace " + session.keyspace +
                 " is restored, because the profile, GYRE_KEYSPACE or the shell selects it");
}

void Restore(Session& session, const std::string& location, const PassphraseFlags& passphrase,
             backup::RestoreOptions options, bool sure) {
  SelectKeyspaceOfSession(session, options.selection);
  const std::unique_ptr<backup::ObjectStore> store =
      OpenOrFail(session, location, passphrase, /*create=*/false);
  if (store == nullptr) return;
  ProgressLine line;
  std::vector<std::string> warnings = store->warnings();
  options.cluster = AccessOf(session);
  options.progress = ShowOn(line);
  options.warn = [&](const std::string& sentence) {
    line.Clear();
    session.Warn(warnings.emplace_back(sentence));
  };
  options.confirm = [&](const std::string& harm) {
    line.Clear();
    return Confirm(session, sure, harm);
  };
  bool is_announced = false;
  options.wait.pause = [&](absl::Duration time, const absl::Status& why) {
    if (time >= backup::Throttle::kPauseMax && !std::exchange(is_announced, true)) {
      line.Clear();
      session.Narrate(absl::StrCat("waiting for the cluster, for up to ",
                                   absl::FormatDuration(options.wait.limit), ": ", why.message()));
    }
    absl::SleepFor(time);
  };
  const absl::StatusOr<backup::RestoreResult> restored = backup::Restore(*store, options);
  line.Clear();
  if (!options.dry_run) ForgetRestoredContexts(session, restored);
  if (!restored.ok())
    return session.Fail(restored.status(), options.dry_run ? Effect::kRead : Effect::kWrite);
  if (session.json) {
    session.Print(RestoreJson(options, *restored, warnings));
  } else {
    PrintRestored(session, options, location, *restored);
  }
  WarnOfResult(session, options, *restored);
  if (!restored->crossed.ok()) session.FailHere(restored->crossed);
  if (!restored->unreadable_tables.empty()) {
    session.FailHere(absl::DataLossError(
        "the descriptions of these tables are damaged, so try another generation for them: " +
        absl::StrJoin(restored->unreadable_tables, ", ")));
  }
  if (restored->skipped.empty()) return;
  session.FailHere(absl::DataLossError(
      "keys in the ranges that were skipped may be missing or outdated. A restore of another generation adds "
      "those that it has, also keys that were deleted in between"));
}

void AddCopiesToRestore(CLI::App& command, backup::RestoreOptions& options) {
  const auto take = [&options](const std::string& text) {
    const absl::StatusOr<std::vector<RegionCopies>> copies = ParseCopies(text);
    if (!copies.ok()) throw CLI::ValidationError("--copies", std::string(copies.status().message()));
    options.copies = SdkCopiesOf(*copies);
  };
  command
      .add_option_function<std::string>(
          "--copies", take,
          "Create missing keyspaces with these replication factors (default: as in the backup)")
      ->type_name("REGION=N,...");
}

}  // namespace

void AddRestoreCommand(CLI::App& cluster, Session& session) {
  const auto location = std::make_shared<std::string>();
  const auto options = std::make_shared<backup::RestoreOptions>();
  backup::Selection& selection = options->selection;
  CLI::App& command = *cluster.add_subcommand("restore", "Restore a backup into a running cluster");
  const auto passphrase = std::make_shared<PassphraseFlags>();
  AddLocation(command, *location, *passphrase);
  CLI::Option* const generation =
      command
          .add_option("--generation", selection.generation,
                      "The generation to restore (default: the newest with the requested data)")
          ->type_name("NUMBER")
          ->transform(WholeNumber(0, UINT32_MAX));
  const auto take_time = [&selection](const std::string& text) {
    selection.at_ms = ParseMoment(text);
    if (!selection.at_ms)
      throw CLI::ValidationError("--at",
                                 "must be like 2026-05-01, 2026-05-01T14:30 or 2026-05-01T14:30:00+02:00");
  };
  command
      .add_option_function<std::string>(
          "--at", take_time,
          "Use the newest generation up to this time, such as 2026-05-01T14:30 (UTC unless it has an offset)")
      ->type_name("TIME")
      ->excludes(generation);
  CLI::Option* const only =
      command.add_option("--only", selection.only, "Restore only this keyspace; may be repeated")
          ->type_name("KEYSPACE")
          ->allow_extra_args(false)
          ->check(NotEmpty());
  CLI::Option* const table =
      command.add_option("--table", selection.table, "Restore only this DynamoDB table, with its indexes")
          ->type_name("TABLE")
          ->check(NotEmpty())
          ->excludes(only);
  command.add_option("--as", selection.as, "Restore the table, or the one keyspace, under this name")
      ->type_name("NAME")
      ->check(NotEmpty());
  command.add_option("--prefix", selection.prefix, "Restore only keys with this prefix")
      ->type_name("PREFIX")
      ->check(NotEmpty())
      ->excludes(table);
  command.add_flag("--no-expiry", selection.no_expiry,
                   "Restore keys without their expiry, including keys that have expired since the backup");
  command.add_flag("--dry-run", options->dry_run,
                   "Change nothing, but count the keys that would be written, and the existing keys that "
                   "differ from the backup");
  AddCopiesToRestore(command, *options);
  const auto wait_ms = std::make_shared<std::optional<uint64_t>>();
  AddDuration(
      command, "--wait", *wait_ms,
      "How long to wait if the cluster is overloaded, or replication to another region stalls (default: 5m)");
  command.add_flag("--overwrite", options->overwrite, "Also replace keys that exist in the cluster");
  const auto sure = std::make_shared<bool>(false);
  AddYes(command, *sure);
  command.add_flag("--skip-damaged", options->skip_damaged,
                   "Continue past damage in the backup, list it, and exit with 1");
  Explain(command,
          "The cluster may be the original or a new one. Missing keyspaces are created, and missing keys are "
          "written. Keys that exist keep their values unless you give --overwrite. Keys that are not in the "
          "backup are never deleted. The command asks for confirmation before it writes into a keyspace that "
          "has keys. With -k, it restores only that keyspace. If a restore is interrupted, repeat the "
          "command to resume.",
          {{"Restore missing keys from the newest backup", "gyre cluster restore ./backups --yes"},
           {"See what that would change", "gyre cluster restore ./backups --dry-run"},
           {"Revert the keys of one keyspace to their values in an older generation",
            "gyre backups list ./backups\n"
            "gyre cluster restore ./backups --generation 2 --only orders --overwrite --yes"},
           {"Restore a keyspace beside the original, to compare them",
            "gyre cluster restore ./backups --only orders --as orders-restored"}});
  command.callback([&session, location, passphrase, options, wait_ms, sure] {
    if (*wait_ms) options->wait.limit = absl::Milliseconds(**wait_ms);
    Restore(session, *location, *passphrase, *options, *sure);
  });
}

}  // namespace gyre::cli
