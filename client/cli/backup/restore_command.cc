// cluster restore: writes a generation, or a part of it, into the cluster.
#include <CLI/CLI.hpp>
#include <absl/strings/str_cat.h>
#include <memory>

#include "client/backup/restore/restore.h"
#include "client/cli/backup/common.h"
#include "client/cli/base/help.h"
#include "client/cli/base/options.h"

namespace gyre::cli {
namespace {

void Restore(Session& session, const std::string& location, backup::RestoreOptions options) {
  if (session.keyspace != "default" && options.selection.only.empty() && options.selection.table.empty())
    session.Note(
        "all keyspaces of the backup are restored, regardless of -k; to choose one, use --only KEYSPACE");
  const std::unique_ptr<backup::ObjectStore> store = OpenOrFail(session, location, /*create=*/false);
  if (store == nullptr) return;
  ProgressLine line;
  std::vector<std::string> warnings;
  options.cluster = AccessOf(session);
  options.progress = ShowOn(line);
  options.warn = [&](const std::string& sentence) {
    line.Clear();
    session.Note(warnings.emplace_back(sentence));
  };
  const absl::StatusOr<backup::RestoreResult> restored = backup::Restore(*store, options);
  line.Clear();
  if (!restored.ok()) return session.Fail(restored.status(), Effect::kWrite);
  const backup::Generation& generation = restored->generation;
  if (session.json) {
    session.Print(Json{{"generation", generation.number},
                       {"nodes", generation.nodes.size()},
                       {"keys", restored->keys},
                       {"written", restored->written},
                       {"kept", restored->kept},
                       {"bytes", restored->bytes},
                       {"files", restored->chunks},
                       {"resumed", restored->resumed},
                       {"held", generation.held},
                       {"warnings", warnings},
                       {"skipped", DamageJson(restored->skipped)}});
  } else {
    session.Print(absl::StrCat("restored ", location, ": of ", restored->keys, " keys ", restored->written,
                               " were written, and ", restored->kept,
                               " were kept as they are in the cluster"));
    session.Print(absl::StrCat("that was generation ", generation.number, ", of ",
                               backup::TimeText(generation.made_at_ms)));
    if (session.terminal && restored->kept > 0) {
      session.Note(
          options.overwrite
              ? "the keys that were kept already had their values from the backup, or were written meanwhile"
              : "the keys that were kept may differ from the backup; to replace them, add --overwrite");
    }
    if (restored->resumed)
      session.Note(
          "this resumed an interrupted restore, so some keys that were there already may count as written");
    session.PrintSentences("skipped:", DamageSentences(restored->skipped));
  }
  if (restored->skipped.empty()) return;
  session.FailHere(absl::DataLossError(
      "keys in the ranges that were skipped may be missing or outdated. A restore of another generation adds "
      "those that it has, also keys that were deleted in between"));
}

}  // namespace

void AddRestoreCommand(CLI::App& cluster, Session& session) {
  const auto location = std::make_shared<std::string>();
  const auto options = std::make_shared<backup::RestoreOptions>();
  backup::Selection& selection = options->selection;
  CLI::App& command = *cluster.add_subcommand("restore", "Restore a backup into a running cluster");
  AddLocation(command, *location);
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
  command.add_option("--table", selection.table, "Restore only this DynamoDB table, with its indexes")
      ->type_name("TABLE")
      ->check(NotEmpty())
      ->excludes(only);
  command.add_option("--as", selection.as, "Restore the table, or the one keyspace, under this name")
      ->type_name("NAME")
      ->check(NotEmpty());
  command.add_flag("--overwrite", options->overwrite, "Also replace keys that exist in the cluster");
  command.add_flag("--skip-damaged", options->skip_damaged,
                   "Continue past damage in the backup, list it, and exit with 1");
  Explain(command,
          "The cluster may be the original or a new one. Missing keyspaces are created, and missing keys are "
          "written. Keys that exist keep their values unless you give --overwrite. Keys that are not in the "
          "backup are never deleted. If a restore is interrupted, repeat the command to resume.",
          {{"Bring back missing keys from the newest backup", "gyre cluster restore ./backups"},
           {"Set the keys of one keyspace back to their values in an older generation",
            "gyre backups list ./backups\n"
            "gyre cluster restore ./backups --generation 2 --only orders --overwrite"},
           {"Restore a keyspace beside the original, to compare them",
            "gyre cluster restore ./backups --only orders --as orders-restored"}});
  command.callback([&session, location, options] { Restore(session, *location, *options); });
}

}  // namespace gyre::cli
