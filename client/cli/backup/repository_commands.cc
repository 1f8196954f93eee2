// backups list, check, prune and forget: they need no cluster.
#include <CLI/CLI.hpp>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <absl/time/clock.h>
#include <memory>

#include "client/backup/repository/check.h"
#include "client/backup/repository/retention.h"
#include "client/cli/backup/common.h"
#include "client/cli/backup/retention_flags.h"
#include "client/cli/base/help.h"
#include "client/cli/base/options.h"
#include "client/cli/base/question.h"
#include "client/cli/base/text.h"
#include "proto/support/numbers/number_text.h"

namespace gyre::cli {
namespace {

constexpr char kNoRetention[] = "all generations are kept, because no backup was given a --keep option";

struct RepositoryFlags {
  std::string location;
  PassphraseFlags passphrase;
  bool keyspaces = false;
  backup::CheckOptions check;
  backup::RetentionChange retention;
  bool dry_run = false;
  std::vector<uint64_t> forget;
  bool sure = false;
};

struct OpenedRepository {
  backup::ObjectStore& store;
  const backup::History& history;
  std::map<uint64_t, std::vector<std::string>> last_copies = backup::LastCopies(history.generations);
};

Json GenerationJson(const backup::Generation& generation, const std::vector<std::string>& last_copy_of) {
  const auto known = [&](uint64_t number) { return generation.is_old() ? Json() : Json(number); };
  Json keyspaces = Json::array();
  for (const backup::SavedKeyspace& keyspace : generation.keyspaces)
    keyspaces.push_back({{"name", keyspace.name}, {"keys", known(keyspace.keys)}, {"whole", keyspace.whole}});
  return {{"generation", generation.number},
          {"made_at_ms", generation.made_at_ms},
          {"cluster", ToHex(generation.cluster_id)},
          {"keyspaces", keyspaces},
          {"keys", known(generation.keys())},
          {"bytes", known(generation.bytes)},
          {"added_bytes", known(generation.added_bytes)},
          {"held", generation.held},
          {"left_out", generation.left_out},
          {"trimmed", generation.trimmed.has_value()},
          {"last_copy_of", last_copy_of}};
}

void AddRowsOf(const backup::Generation& generation, bool each_keyspace,
               std::vector<std::vector<Cell>>& rows) {
  constexpr size_t kNamesShown = 4;
  const auto count = [&](uint64_t keys) { return generation.is_old() ? NumberCell("-") : CountCell(keys); };
  const auto size = [&](uint64_t bytes) { return NumberCell(generation.is_old() ? "-" : HumanBytes(bytes)); };
  const size_t first = rows.size();
  rows.push_back({NumberCell(std::to_string(generation.number)), backup::TimeText(generation.made_at_ms),
                  count(generation.keys()), size(generation.bytes), size(generation.added_bytes),
                  generation.held ? "yes" : "no"});
  std::vector<std::string> names;
  ptrdiff_t partial = 0;  // these are listed first
  for (const backup::SavedKeyspace& keyspace : generation.keyspaces) {
    const std::string name = keyspace.name + (keyspace.whole ? "" : " (in part)");
    names.insert(keyspace.whole ? names.end() : names.begin() + partial++, name);
    if (each_keyspace) rows.push_back({"", "", count(keyspace.keys), "", "", "", name});
  }
  if (names.size() > kNamesShown + 1) {
    names[kNamesShown] = absl::StrCat("and ", names.size() - kNamesShown, " more");
    names.resize(kNamesShown + 1);
  }
  const std::string listed = (generation.trimmed ? "trimmed to " : "") + absl::StrJoin(names, ", ");
  rows[first].emplace_back(each_keyspace && !generation.trimmed ? "all" : listed);
}

void PrintGenerations(const Session& session, const backup::History& history, bool each_keyspace) {
  Table table = {{{"GENERATION"},
                  {"TIME"},
                  {"KEYS"},
                  {"SIZE"},
                  {"ADDED"},
                  {"CONSISTENT", Shown::kIfItFits, "ONE MOMENT"},
                  {"KEYSPACES"}}};
  for (const backup::Generation& each : history.generations) AddRowsOf(each, each_keyspace, table.rows);
  session.PrintTable(std::move(table));
}

void PrintLastCopies(const Session& session, const OpenedRepository& repository) {
  for (const auto& [number, names] : repository.last_copies) {
    session.PrintWrapped(absl::StrCat("generation ", number, " is the last copy of ",
                                      absl::StrJoin(names, ", "),
                                      " as it was then; only gyre backups forget removes it"));
  }
}

void ListGenerations(Session& session, OpenedRepository repository, const RepositoryFlags& flags) {
  const backup::History& history = repository.history;
  if (session.json) {
    Json generations = Json::array();
    for (const backup::Generation& each : history.generations)
      generations.push_back(GenerationJson(each, repository.last_copies[each.number]));
    session.Print(Json{{"generations", generations},
                       {"prunes", history.has_retention()},
                       {"keep", history.retention().count},
                       {"keep_for_ms", history.retention().age_ms},
                       {"keep_daily", history.retention().daily},
                       {"keep_weekly", history.retention().weekly},
                       {"keep_monthly", history.retention().monthly},
                       {"warnings", repository.store.warnings()}});
  } else {
    PrintGenerations(session, history, flags.keyspaces);
    PrintLastCopies(session, repository);
    session.PrintWrapped(history.has_retention() ? RetentionText(history.retention()) : kNoRetention);
  }
  for (const auto& [number, why] : history.damaged)
    session.FailHere(absl::DataLossError(absl::StrCat("generation ", number, " cannot be restored: ", why)));
}

void CheckGenerations(Session& session, const OpenedRepository& repository, const RepositoryFlags& flags) {
  ProgressLine line;
  backup::CheckOptions options = flags.check;
  options.progress = ShowOn(line);
  const absl::StatusOr<backup::CheckResult> checked = backup::Check(repository.store, options);
  line.Clear();
  if (!checked.ok()) return session.Fail(checked.status(), Effect::kRead);
  Json generations = Json::array();
  std::vector<uint64_t> damaged;
  for (const auto& [number, ranges] : checked->generations) {
    generations.push_back({{"generation", number}, {"damage", DamageJson(ranges)}});
    if (!ranges.empty()) damaged.push_back(number);
    if (session.json) continue;
    if (ranges.empty())
      session.Print(GenerationsText({number}) + (options.quick ? " has all its files" : " is sound"));
    session.PrintSentences(GenerationsText({number}) + " is damaged:", DamageSentences(ranges));
  }
  if (session.json)
    session.Print(Json{{"generations", generations},
                       {"chunks", checked->chunks},
                       {"read_bytes", checked->read_bytes},
                       {"warnings", repository.store.warnings()}});
  if (damaged.empty()) return;
  session.FailHere(absl::DataLossError("there is damage in " + GenerationsText(damaged) +
                                       ". gyre cluster backup --verify adds an intact one, and gyre cluster "
                                       "restore --skip-damaged restores what is left"));
}

void PruneGenerations(Session& session, const OpenedRepository& repository, const RepositoryFlags& flags) {
  const backup::Retention retention = flags.retention.AppliedTo(repository.history.retention());
  const backup::PruneOptions options = {
      .retention = flags.retention, .dry_run = flags.dry_run, .now = absl::Now()};
  absl::StatusOr<backup::PruneResult> pruned = backup::Prune(repository.store, options);
  if (!pruned.ok()) return session.Fail(pruned.status(), Effect::kRead);
  if (pruned->blocked) return session.FailHere(absl::DataLossError(pruned->postponed));
  if (const std::string longer = backup::FlagsToLengthen(repository.history.retention(), retention);
      !longer.empty() && repository.history.has_retention()) {
    pruned->warnings.push_back(
        "these flags apply to this prune only, and each backup without --no-prune keeps less. To make the "
        "repository remember them, run: gyre cluster backup " +
        AsShellWord(flags.location) + longer);
  }
  if (session.json) {
    Json json = PruneJson(*pruned);
    json["warnings"] = pruned->warnings;
    for (const std::string& warning : repository.store.warnings()) json["warnings"].push_back(warning);
    session.Print(json);
  } else {
    if (pruned->removed.empty() && pruned->trimmed.empty())
      session.PrintWrapped((session.terminal ? "nothing to remove: " : "no generation goes: ") +
                           (repository.history.has_retention() || flags.retention != backup::RetentionChange()
                                ? RetentionText(retention)
                                : kNoRetention));
    PrintPruned(session, *pruned, flags.dry_run);
    PrintLastCopies(session, repository);
    for (const std::string& warning : pruned->warnings) session.Note("warning: " + warning);
  }
  WarnOfPruned(session, *pruned);
  if (!pruned->damage.ok()) session.Fail(pruned->damage, Effect::kRead);
}

// The newest generation says how long all stay, and so does the next backup after it.
absl::Status CheckRetentionLasts(const backup::History& history, const std::vector<uint64_t>& forgotten) {
  backup::History after = history;
  std::erase_if(after.generations, [&](const backup::Generation& each) {
    return std::ranges::count(forgotten, each.number) > 0;
  });
  if (after.generations.empty() || !history.has_retention() ||
      backup::LongerOf(after.retention(), history.retention()) == after.retention())
    return absl::OkStatus();
  return absl::FailedPreconditionError("no other generation records that " +
                                       RetentionText(history.retention()) + "; take a backup first");
}

void ForgetGenerations(Session& session, OpenedRepository repository, const RepositoryFlags& flags) {
  std::string question;
  for (const uint64_t number : flags.forget) {
    if (!repository.history.Has(number))
      return session.FailHere(backup::NoSuchGeneration(repository.store, number));
    if (const std::vector<std::string>& names = repository.last_copies[number]; !names.empty())
      absl::StrAppend(&question, "Generation ", number, " is the last copy of ", absl::StrJoin(names, ", "),
                      ". ");
  }
  if (const absl::Status status = CheckRetentionLasts(repository.history, flags.forget); !status.ok())
    return session.FailHere(status);
  const std::vector<backup::Generation>& all = repository.history.generations;
  if (!all.empty() && std::ranges::count(flags.forget, all.back().number) > 0)
    absl::StrAppend(&question, "Generation ", all.back().number, " is the newest. ");
  backup::PruneOptions options = {
      .forget = {flags.forget.begin(), flags.forget.end()}, .dry_run = true, .now = absl::Now()};
  if (!flags.sure) {
    const absl::StatusOr<backup::PruneResult> planned = backup::Prune(repository.store, options);
    if (planned.ok() && !planned->unresumable.empty())
      question += "An interrupted restore needs " + GenerationsText(planned->unresumable) + ". ";
  }
  if (!ConfirmOrFail(session, flags.sure,
                     question + "This would remove " + GenerationsText(flags.forget) + " for good."))
    return;
  options.dry_run = false;
  options.now = absl::Now();
  const absl::StatusOr<backup::PruneResult> pruned = backup::Prune(repository.store, options);
  if (!pruned.ok()) return session.Fail(pruned.status(), Effect::kRead);
  session.json ? session.Print(PruneJson(*pruned)) : PrintPruned(session, *pruned, /*dry_run=*/false);
  WarnOfPruned(session, *pruned);
  if (!pruned->unresumable.empty()) {
    session.Warn("an interrupted restore of " + GenerationsText(pruned->unresumable) +
                 " can no longer be resumed, so its cluster may lack keys. Restore another generation that "
                 "has them, with --generation");
  }
  if (!pruned->in_use.empty())
    session.FailHere(absl::FailedPreconditionError("a restore is reading " + GenerationsText(pruned->in_use) +
                                                   "; try again when it has finished"));
}

}  // namespace

void AddRepositoryCommands(CLI::App& app, Session& session) {
  CLI::App* const backups = app.add_subcommand("backups", "List, check and prune backups");
  Explain(*backups,
          "gyre cluster backup takes a backup, and gyre cluster restore restores one. Each backup is a "
          "numbered generation in a repository. These commands work on the repository, and need no cluster.",
          {});
  backups->require_subcommand(1);
  const auto flags = std::make_shared<RepositoryFlags>();
  const auto add = [&](const char* name, const char* help, auto run) -> CLI::App& {
    CLI::App& command = *backups->add_subcommand(name, help);
    AddLocation(command, flags->location, flags->passphrase);
    return *command.callback([&session, flags, run] {
      const std::unique_ptr<backup::ObjectStore> store =
          OpenOrFail(session, flags->location, flags->passphrase, /*create=*/false);
      if (store == nullptr) return;
      const absl::StatusOr<backup::History> history = backup::ReadHistory(*store);
      if (!history.ok()) return session.Fail(history.status(), Effect::kRead);
      run(session, {*store, *history}, *flags);
    });
  };
  CLI::App& list = add("list", "List the generations in a backup repository", ListGenerations);
  list.add_flag("--keyspaces", flags->keyspaces, "Show a line for each keyspace");
  Explain(list,
          "SIZE is all the data of a generation. ADDED is the part that earlier generations did not have.",
          {{"See what can be restored", "gyre backups list ./backups"}});

  CLI::App& check = add("check", "Check backups for damage", CheckGenerations);
  check.add_option("--generation", flags->check.generation, "Check only this generation (default: all)")
      ->type_name("NUMBER")
      ->transform(WholeNumber(0, UINT32_MAX));
  check.add_flag("--quick", flags->check.quick, "Check only that no file is missing");
  Explain(check,
          "It reads the data and changes nothing. If it finds damage, it names the affected keyspaces and "
          "exits with 1.",
          {{"Check all generations", "gyre backups check ./backups"}});

  CLI::App& prune = add("prune", "Remove old generations and unused files", PruneGenerations);
  AddRetention(prune, flags->retention);
  prune.add_flag("--dry-run", flags->dry_run, "Only show what would be removed");
  Explain(prune,
          "Once the repository has a retention, every backup prunes automatically. The --keep options given "
          "to this command are not saved. The "
          "last copy of a keyspace is never pruned, but the other keyspaces are removed from its generation.",
          {{"See what a shorter history would remove",
            "gyre backups prune ./backups --keep 3 --keep-for 1d --dry-run"}});

  CLI::App& forget = add("forget", "Remove specific generations", ForgetGenerations);
  forget.add_option("NUMBER", flags->forget, "The generations to remove")
      ->required()
      ->transform(WholeNumber(0, UINT32_MAX));
  AddYes(forget, flags->sure);
  Explain(
      forget,
      "This cannot be undone, and can remove the last copy of a keyspace. The command asks for confirmation.",
      {{"Remove generation 1 from a script", "gyre backups forget ./backups 1 --yes"}});

  AddPassphraseCommand(*backups, session);
}

}  // namespace gyre::cli
