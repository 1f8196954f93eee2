// import: keys and values out of people's own files.
#include <CLI/CLI.hpp>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>
#include <algorithm>
#include <csignal>
#include <filesystem>
#include <memory>

#include "client/cli/base/help.h"
#include "client/cli/base/options.h"
#include "client/cli/base/text.h"
#include "client/cli/import/cells.h"
#include "client/cli/import/import.h"
#include "client/cli/import/import_check.h"
#include "client/cli/import/import_place.h"
#include "storage/time/steady_now.h"

namespace gyre::cli {
namespace {

constexpr uint64_t kSaveRows = 2048;  // at most so many are written again by one that goes on
constexpr absl::Duration kSaveEvery = absl::Milliseconds(200);

struct ImportFlags {
  std::string path;
  std::string encoding;
  std::string rejects;
  std::string ttl;
  std::string columns;
  std::string separator;
  std::string duplicates;
  RowForm form;
  bool resume = false;
  bool dry_run = false;
};

volatile std::sig_atomic_t interrupted = 0;

// Ctrl-C ends an import that can go on between two rows, so that it says so; a second one ends it at once.
void EndOnInterrupt() {
  struct sigaction action{};
  action.sa_handler = [](int) { interrupted = 1; };
  action.sa_flags = static_cast<int>(SA_RESETHAND | SA_RESTART);
  sigaction(SIGINT, &action, nullptr);
}

// The whole of one import.
class Importing {
 public:
  Importing(Session& session, const ImportFlags& flags, TextInput& input, Rows& rows)
      : session_(session), flags_(flags), input_(input), rows_(rows), remarks_(flags.duplicates == "last") {}

  void Run() {
    absl::Status status = FindPlace();
    if (!status.ok()) return session_.FailHere(status);
    if (status = Connect(); !status.ok()) return session_.Fail(status, Effect::kRead);
    status = CheckKeyspace();
    if (status.ok()) status = OpenRejects();
    if (!status.ok()) return session_.FailHere(status);
    Import import(session_, *client_, rejects_.get(), TtlOf(flags_.ttl));
    if (place_) EndOnInterrupt();
    status = AddAll(import);
    import.Finish(status, remarks_.AsJson(rows_));
    if (!session_.json) import.ReportEarlyEnd(status);
    remarks_.Tell(session_, rows_);
    if (status.ok() && is_empty_) session_.Warn(input_.name() + " has no rows");
    if (before_.rejects_bytes > 0)
      session_.Warn("rows that failed before the interruption are not counted here; see " + flags_.rejects);
    if (before_.unsaved_failures > 0) {
      session_.Warn(absl::StrCat(
          "rows that failed before the interruption are not counted here: ", before_.unsaved_failures,
          ". To collect them, import the whole file with --rejects FILE, without --resume"));
    }
    rejects_kept_ = import.CheckRejects().ok();
    End(import, /*may_go_on=*/!rejects_kept_ || absl::IsUnavailable(status) || absl::IsCancelled(status) ||
                    (rejects_ == nullptr && import.missed()));
    if (session_.json) import.ReportEarlyEnd(status);   // Programs find the error in the last line.
    if (absl::IsCancelled(status)) std::raise(SIGINT);  // the handler is used up: this ends it as ever
  }

 private:
  absl::Status FindPlace() {
    const RowForm& form = flags_.form;
    const std::string how =
        absl::StrCat(absl::StrJoin(session_.endpoints, ","), " ", session_.keyspace, " ", flags_.encoding,
                     " ", form.key, " ", form.value, " ", absl::StrJoin(form.base64, ","), " ",
                     form.key_template, " ", rows_.what(), form.quotes == false, " ", form.skip_lines, " ",
                     flags_.ttl, " ", form.escapes == true, form.no_expiry, flags_.duplicates);
    place_ = ImportPlace::Of(flags_.path, how);
    if (!flags_.resume) return absl::OkStatus();
    if (!place_) return absl::InvalidArgumentError("--resume needs a file that can be read again");
    const absl::StatusOr<std::optional<ImportPlace::Rows>> found = place_->Load();
    if (!found.ok()) return found.status();
    if (*found) before_ = **found;
    // Rows that were under way may not have crossed yet. Written again elsewhere, they would get twins.
    if (session_.region.empty()) session_.region = before_.region;
    if (!before_.region.empty() && session_.region != before_.region)
      return absl::FailedPreconditionError("the import began in region " + before_.region +
                                           "; resume it with --region " + before_.region +
                                           ", or import the whole file, without --resume");
    if (before_.done > 0)
      session_.Note(absl::StrCat("resuming after row ", before_.done, " of ", flags_.path));
    return absl::OkStatus();
  }

  // Even the first checkpoint must name the region, so a node has to answer before the first row is sent.
  absl::Status Connect() {
    client_ = session_.Connect();
    if (!client_.ok() || !place_) return client_.status();
    absl::Status asked = client_->RulesOf("").status();
    const bool lacks_region = !session_.region.empty() && absl::IsInvalidArgument(asked);
    if (asked.ok()) asked = AskKeyspaceId();
    if (lacks_region || NeedsSameKeyspace()) return asked;
    return absl::OkStatus();  // The rows report any other failure.
  }

  absl::Status AskKeyspaceId() {
    const absl::StatusOr<std::vector<KeyspaceInfo>> all = session_.Admin().Keyspaces();
    if (!all.ok()) return all.status();
    const auto found = std::ranges::find(*all, session_.keyspace, &KeyspaceInfo::name);
    if (found != all->end()) keyspace_id_ = found->id;
    return absl::OkStatus();
  }

  bool NeedsSameKeyspace() const { return before_.done > 0 && before_.keyspace_id != 0; }

  absl::Status CheckKeyspace() const {
    if (!NeedsSameKeyspace() || keyspace_id_ == before_.keyspace_id) return absl::OkStatus();
    return absl::FailedPreconditionError("keyspace " + session_.keyspace +
                                         " was dropped and created again since the interrupted import, so it "
                                         "lacks the earlier rows; import the whole file, without --resume");
  }

  absl::Status OpenRejects() {
    if (flags_.rejects.empty() && before_.rejects_bytes > 0)
      return absl::InvalidArgumentError(
          "the import had --rejects FILE, which has rows already: name it again");
    if (flags_.rejects.empty()) return absl::OkStatus();
    std::error_code none;
    if (std::filesystem::equivalent(flags_.rejects, flags_.path, none))
      return absl::InvalidArgumentError("--rejects names the input file; choose a different file");
    if (before_.rejects_bytes == 0 && std::filesystem::file_size(flags_.rejects, none) > 0 && !none)
      return absl::InvalidArgumentError(flags_.rejects +
                                        " has rows of another import: name another file for --rejects");
    auto file = before_.rejects_bytes > 0 ? OutputFile::GoOn(flags_.rejects, before_.rejects_bytes)
                                          : OutputFile::Create(flags_.rejects);
    if (!file.ok()) return file.status();
    rejects_ = *std::move(file);
    return absl::OkStatus();
  }

  // Leaves what is needed to go on, or nothing.
  void End(Import& import, bool may_go_on) {
    const bool goes_on = place_ && may_go_on && (!rejects_kept_ || place_->Save(RowsOf(import)));
    if (place_ && !goes_on) place_->Remove();
    if (goes_on) {
      session_.Narrate(absl::StrCat("the same command with --resume continues after row ",
                                    RowsOf(import).done, " of ", flags_.path));
    }
    if (rejects_ == nullptr) return;
    if (goes_on) return rejects_->Leave();
    if (const absl::Status written = rejects_->Finish(); !written.ok()) session_.FailHere(written);
  }

  // An error: not all rows were tried.
  absl::Status AddAll(Import& import) {
    uint64_t total = input_.bytes();
    for (uint64_t number = 0;; ++number) {
      Row row;
      const absl::StatusOr<bool> more = rows_.Next(row);
      if (!more.ok()) return more.status();
      if (!*more) return absl::OkStatus();
      is_empty_ = false;
      remarks_.Check(row);
      if (number < before_.done) continue;
      if (interrupted) return absl::CancelledError("interrupted");
      if (absl::Status kept = Save(import, number); !kept.ok()) return kept;
      import.Show(total > 0 ? input_.bytes_read() : number, total);
      import.Add(std::move(row), /*again=*/number < before_.begun);
      if (!import.hopeless()) continue;
      return absl::UnavailableError("the cluster accepts no writes: the import ended at row " +
                                    std::to_string(number + 1));
    }
  }

  // Notes how far the import is, at the latest before a row is begun that a resumed run would not
  // know of. Fails when rejected rows can no longer be kept.
  absl::Status Save(Import& import, uint64_t number) {
    if (number < begun_ && SteadyNow() < save_at_) return absl::OkStatus();
    begun_ = number + kSaveRows;
    save_at_ = SteadyNow() + kSaveEvery;
    if (absl::Status kept = import.CheckRejects(); !kept.ok()) return kept;
    if (!place_ || place_->Save(RowsOf(import))) return absl::OkStatus();
    if (flags_.resume) session_.Note("the checkpoint for --resume cannot be saved beside " + flags_.path);
    place_.reset();
    return absl::OkStatus();
  }

  ImportPlace::Rows RowsOf(const Import& import) const {
    const Import::Settled settled = import.settled();
    return {.done = before_.done + settled.rows,
            .begun = std::max(begun_, before_.begun),
            .rejects_bytes = settled.rejects_bytes,
            .region = client_->Region(),
            .unsaved_failures = before_.unsaved_failures + settled.unsaved_failures,
            .keyspace_id = keyspace_id_};
  }

  Session& session_;
  const ImportFlags& flags_;
  TextInput& input_;
  Rows& rows_;
  absl::StatusOr<Client> client_;
  std::optional<ImportPlace> place_;  // nothing: it cannot go on
  ImportPlace::Rows before_;
  uint32_t keyspace_id_ = 0;  // 0: unknown
  std::unique_ptr<OutputFile> rejects_;
  ImportRemarks remarks_;
  bool rejects_kept_ = true;  // all of them; else the place stays that of the last ones that were
  bool is_empty_ = true;
  uint64_t begun_ = 0;
  absl::Time save_at_;
};

void ImportFile(Session& session, ImportFlags& flags) {
  constexpr std::chrono::years kTtlMax{100};
  if (const auto ttl = TtlOf(flags.ttl); ttl && (*ttl < std::chrono::seconds(1) || *ttl > kTtlMax))
    throw CLI::ValidationError("--ttl", "must be from 1 second to 100 years");
  if (!flags.separator.empty())
    flags.form.separator = flags.separator == "tab" ? '\t' : flags.separator.front();
  if (!flags.columns.empty()) flags.form.columns = absl::StrSplit(flags.columns, ',');
  for (std::string& name : flags.form.columns) name = std::string(Trimmed(name));
  const auto input = OpenTextFile(flags.path, flags.encoding);
  if (!input.ok()) return session.FailHere(input.status());
  const auto rows = Rows::Of(**input, flags.form);
  if (!rows.ok()) return session.FailHere(rows.status());
  if (flags.dry_run)
    return CheckWholeFile(session, **input, **rows, ImportRemarks(flags.duplicates == "last"));
  Importing(session, flags, **input, **rows).Run();
}

}  // namespace

void AddImportCommand(CLI::App& app, Session& session) {
  const auto flags = std::make_shared<ImportFlags>();
  CLI::App* command =
      app.add_subcommand("import", "Load keys from an export, or from a CSV, TSV or JSON file");
  command->add_option("FILE", flags->path, "The file, which may be gzipped; - is stdin")->required();
  command
      ->add_option("--key-field", flags->form.key, "The field or column that holds the key (default \"key\")")
      ->type_name("FIELD")
      ->check(NotEmpty());
  command
      ->add_option("--key-template", flags->form.key_template,
                   "Build the key from several fields, such as '{customer}/{date}'")
      ->type_name("TEMPLATE")
      ->check(NotEmpty())
      ->excludes("--key-field");
  CLI::Option* const no_header = command->add_flag("--no-header", flags->form.no_header,
                                                   "The table has no header; number its columns 1, 2, ...");
  command->add_option("--columns", flags->columns, "The table has no header; give its columns these names")
      ->type_name("NAME,...")
      ->check(NotEmpty())
      ->excludes(no_header);
  command
      ->add_option("--separator", flags->separator,
                   "The column separator: \",\", \";\", \"|\" or \"tab\" (default: detected)")
      ->type_name("SEPARATOR")
      ->check(CLI::IsMember({",", ";", "|", "tab"}).description(""));
  const auto add_choice = [command](const std::string& name, std::optional<bool>& choice, const char* yes,
                                    const char* no) {
    command->add_flag_callback("--" + name, [&choice] { choice = true; }, yes);
    command->add_flag_callback("--no-" + name, [&choice] { choice = false; }, no)->excludes("--" + name);
  };
  add_choice("quotes", flags->form.quotes, "Cells may be quoted, also in a file with tabs",
             "Treat quotes as ordinary characters");
  add_choice("escapes", flags->form.escapes,
             "Decode backslash escapes, as in exports of PostgreSQL and MySQL",
             "Treat backslashes as ordinary characters");
  command
      ->add_option("--duplicates", flags->duplicates,
                   "If rows of one key differ: \"error\" (default), or keep the \"last\"")
      ->type_name("RULE")
      ->check(CLI::IsMember({"error", "last"}).description(""));
  command->add_flag("--no-expiry", flags->form.no_expiry, "Treat \"expires_at\" as an ordinary field");
  command->add_option("--skip-lines", flags->form.skip_lines, "Skip this many lines at the start (default 0)")
      ->type_name("COUNT")
      ->transform(WholeNumber(0, INT64_MAX));
  command
      ->add_option("--ttl", flags->ttl,
                   "Expiry for values that have none, such as 7d (default: the keyspace's TTL)")
      ->type_name("DURATION")
      ->check(NotEmpty());
  command
      ->add_option("--value-field", flags->form.value,
                   "The field that holds the value (default \"value\"). \"*\" stores all non-key fields as "
                   "JSON. Passing --key-field or --key-template changes the default to \"*\"")
      ->type_name("FIELD")
      ->check(NotEmpty());
  command->add_option("--base64", flags->form.base64, "Decode this field from base64; may be repeated")
      ->type_name("FIELD")
      ->allow_extra_args(false)
      ->check(NotEmpty());
  command->add_option("--encoding", flags->encoding, "The file's encoding, as an iconv name (default UTF-8)")
      ->type_name("NAME")
      ->check(NotEmpty());
  command->add_flag("--dry-run", flags->dry_run, "Check the file and show its first rows, but write nothing");
  command->add_option("--rejects", flags->rejects, "Save failed rows here, to correct and import again")
      ->type_name("FILE")
      ->check(NotEmpty());
  command->add_flag("--resume", flags->resume, "Continue an interrupted import");
  Explain(*command,
          "The format is detected from the contents. Existing keys are overwritten. A bad row is reported "
          "with its line number, and the other rows are still written.",
          {{"Preview a CSV file whose column \"id\" is the key",
            "printf 'id,name,city\\n1,Ada,London\\n' > people.csv\n"
            "gyre import people.csv --key-field id --dry-run"},
           {"Import it under keys such as user:1, and save any rows that fail",
            "gyre import people.csv --key-template 'user:{id}' --rejects failed.jsonl"}});
  command->callback([&session, flags] { ImportFile(session, *flags); });
}

}  // namespace gyre::cli
