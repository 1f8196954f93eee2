// backups list, check, prune and forget: they need no cluster.
#include <CLI/CLI.hpp>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <absl/time/clock.h>
#include <memory>

#include "client/backup/repository/check.h"
#include "client/backup/repository/retention.h"
#include "client/cli/backup/common.h"
#include "client/cli/base/options.h"
#include "client/cli/base/question.h"

namespace gyre::cli {
namespace {

struct RepositoryFlags {
  std::string location;
  bool keyspaces = false;
  backup::CheckOptions check;
  std::optional<uint64_t> keep;
  std::optional<uint64_t> keep_for_ms;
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
          {"last_copy_of", last_copy_of}};
}

void AddRowsOf(const backup::Generation& generation, bool each_keyspace, Table& rows) {
  constexpr size_t kNamesShown = 4;
  const auto known = [&](const std::string& text) { return generation.is_old() ? "-" : text; };
  const size_t first = rows.size();
  rows.push_back({std::to_string(generation.number), backup::TimeText(generation.made_at_ms),
                  known(std::to_string(generation.keys())), known(SizeText(generation.bytes)),
                  known(SizeText(generation.added_bytes)), generation.held ? "yes" : "no"});
  std::vector<std::string> names;
  for (const backup::SavedKeyspace& keyspace : generation.keyspaces) {
    names.push_back(keyspace.name + (keyspace.whole ? "" : " (in part)"));
    if (each_keyspace)
      rows.push_back({"", "", known(std::to_string(keyspace.keys)), "", "", "", names.back()});
  }
  std::ranges::stable_partition(names, [](const std::string& name) { return name.ends_with(" (in part)"); });
  if (names.size() > kNamesShown + 1) {
    names[kNamesShown] = absl::StrCat("and ", names.size() - kNamesShown, " more");
    names.resize(kNamesShown + 1);
  }
  rows[first].push_back(each_keyspace ? "all" : absl::StrJoin(names, ", "));
}

void PrintLastCopies(const Session& session, const OpenedRepository& repository) {
  for (const auto& [number, names] : repository.last_copies) {
    session.Print(absl::StrCat("generation ", number, " is the last copy of ", absl::StrJoin(names, ", "),
                               " as it was then; only gyre backups forget removes it"));
  }
}

std::string RetentionText(const backup::Retention& retention) {
  constexpr uint64_t kDayMs = 86'400'000;
  const std::string age = retention.age_ms % kDayMs == 0
                              ? absl::StrCat(retention.age_ms / kDayMs, "d")
                              : DurationText(static_cast<double>(retention.age_ms) / 1000);
  return absl::StrCat("a prune keeps the newest ", retention.count, " (--keep), and all of the last ", age,
                      " before the newest (--keep-for)");
}

void ListGenerations(Session& session, OpenedRepository repository, const RepositoryFlags& flags) {
  const backup::History& history = repository.history;
  if (session.json) {
    Json generations = Json::array();
    for (const backup::Generation& each : history.generations)
      generations.push_back(GenerationJson(each, repository.last_copies[each.number]));
    session.Print(Json{{"generations", generations},
                       {"keep", history.retention().count},
                       {"keep_for_ms", history.retention().age_ms}});
  } else {
    Table rows = {{"GENERATION", "TIME", "KEYS", "SIZE", "ADDED", "ONE MOMENT", "KEYSPACES"}};
    for (const backup::Generation& each : history.generations) AddRowsOf(each, flags.keyspaces, rows);
    session.Print(rows);
    PrintLastCopies(session, repository);
    session.Print(RetentionText(history.retention()));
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
    session.Print(
        Json{{"generations", generations}, {"chunks", checked->chunks}, {"read_bytes", checked->read_bytes}});
  if (damaged.empty()) return;
  session.FailHere(absl::DataLossError("there is damage in " + GenerationsText(damaged) +
                                       ". gyre cluster backup --verify adds a sound one, and gyre cluster "
                                       "restore --skip-damaged restores what is left"));
}

void PruneGenerations(Session& session, const OpenedRepository& repository, const RepositoryFlags& flags) {
  const backup::Retention usual = repository.history.retention();
  const backup::Retention retention = {flags.keep.value_or(usual.count),
                                       flags.keep_for_ms.value_or(usual.age_ms)};
  const absl::StatusOr<backup::PruneResult> pruned =
      backup::Prune(repository.store, {.retention = retention, .dry_run = flags.dry_run, .now = absl::Now()});
  if (!pruned.ok()) return session.Fail(pruned.status(), Effect::kRead);
  if (pruned->blocked) return session.FailHere(absl::DataLossError(pruned->postponed));
  if (session.json) return session.Print(PruneJson(*pruned));
  if (pruned->removed.empty()) session.Print("no generation goes: " + RetentionText(retention));
  PrintPruned(session, *pruned, flags.dry_run);
  PrintLastCopies(session, repository);
}

// The newest generation says how long all stay, and so does the next backup after it.
absl::Status CheckRetentionLasts(const backup::History& history, const std::vector<uint64_t>& forgotten) {
  backup::History after = history;
  std::erase_if(after.generations, [&](const backup::Generation& each) {
    return std::ranges::count(forgotten, each.number) > 0;
  });
  if (after.generations.empty() || (after.retention().count >= history.retention().count &&
                                    after.retention().age_ms >= history.retention().age_ms))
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
  question += "Remove " + GenerationsText(flags.forget) + " for good?";
  if (!flags.sure && !SomebodyCanBeAsked()) return session.FailUsage(question + " Then add --yes");
  if (!flags.sure && !Agrees(Escaped(question, /*keeps_layout=*/false)))
    return session.Fail(kOtherFailure, "CANCELLED", "nothing was removed");
  const absl::StatusOr<backup::PruneResult> pruned = backup::Prune(
      repository.store, {.forget = {flags.forget.begin(), flags.forget.end()}, .now = absl::Now()});
  if (!pruned.ok()) return session.Fail(pruned.status(), Effect::kRead);
  session.json ? session.Print(PruneJson(*pruned)) : PrintPruned(session, *pruned, /*dry_run=*/false);
  if (!pruned->in_use.empty())
    session.FailHere(absl::FailedPreconditionError("a restore reads " + GenerationsText(pruned->in_use) +
                                                   "; try again when it has ended"));
}

}  // namespace

void AddRepositoryCommands(CLI::App& app, Session& session) {
  CLI::App* const backups =
      app.add_subcommand("backups", "the generations that gyre cluster backup has made; needs no cluster");
  backups->require_subcommand(1);
  const auto flags = std::make_shared<RepositoryFlags>();
  const auto add = [&](const char* name, const char* help, auto run) -> CLI::App& {
    CLI::App& command = *backups->add_subcommand(name, help);
    AddLocation(command, flags->location);
    return *command.callback([&session, flags, run] {
      const std::unique_ptr<backup::ObjectStore> store =
          OpenOrFail(session, flags->location, /*create=*/false);
      if (store == nullptr) return;
      const absl::StatusOr<backup::History> history = backup::ReadHistory(*store);
      if (!history.ok()) return session.Fail(history.status(), Effect::kRead);
      run(session, {*store, *history}, *flags);
    });
  };
  add("list", "all generations, with time, keyspaces, keys and size", ListGenerations)
      .add_flag("--keyspaces", flags->keyspaces, "a line for each keyspace");

  CLI::App& check =
      add("check", "read all generations, and name what damage touches; changes nothing", CheckGenerations);
  check.add_option("--generation", flags->check.generation, "only this one")
      ->type_name("NUMBER")
      ->transform(WholeNumber(0, UINT32_MAX));
  check.add_flag("--quick", flags->check.quick, "read only the manifests, and see that all packs are there");

  CLI::App& prune =
      add("prune", "remove the generations that are not to be kept, and what no generation uses",
          PruneGenerations);
  AddRetention(prune, flags->keep, flags->keep_for_ms, "for this prune only");
  prune.add_flag("--dry-run", flags->dry_run, "only say which would go");

  CLI::App& forget = add("forget", "remove these generations, even the last copy of a keyspace; asks first",
                         ForgetGenerations);
  forget.add_option("NUMBER", flags->forget, "of a generation")
      ->required()
      ->transform(WholeNumber(0, UINT32_MAX));
  forget.add_flag("--yes", flags->sure, "do not ask");
}

}  // namespace gyre::cli
