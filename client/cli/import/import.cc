// One row after another, as many at a time as there is room for.
#include "client/cli/import/import.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <algorithm>
#include <memory>
#include <utility>

#include "client/cli/base/text.h"
#include "client/cli/import/write_row.h"
#include "storage/time/steady_now.h"

namespace gyre::cli {
namespace {

constexpr size_t kRowsMax = 512;                // under way
constexpr size_t kBytesMax = size_t{32} << 20;  // of them
constexpr uint64_t kHopeless = 2 * kRowsMax;    // rows that were not taken, one after another

size_t BytesOf(const Row& row) {
  size_t bytes = row.text.size() + row.key.size();
  for (const RowValue& value : row.values) bytes += value.bytes.size();
  return bytes;
}

// A row that is wrong, with all that is needed to read it when it is mended.
Json TextJson(const Row& row) {
  Json json;
  AddBytes(json, "text", row.text);
  if (!row.header.empty()) json["header"] = row.header;
  if (!row.form.key.empty()) json["key_field"] = row.form.key;
  if (!row.form.key_template.empty()) json["key_template"] = row.form.key_template;
  if (!row.form.value.empty()) json["value_field"] = row.form.value;
  if (!row.form.base64.empty()) json["base64"] = absl::StrJoin(row.form.base64, ",");
  if (row.form.no_expiry) json["no_expiry"] = true;
  if (row.header.empty()) return json;
  if (row.form.separator != '\0') json["separator"] = std::string(1, row.form.separator);
  if (row.form.quotes) json[*row.form.quotes ? "quotes" : "no_quotes"] = true;
  if (row.form.escapes) json[*row.form.escapes ? "escapes" : "no_escapes"] = true;
  return json;
}

}  // namespace

uint64_t DropExpired(Row& row, uint64_t now_ms) {
  return std::erase_if(row.values, [&](const RowValue& value) {
    return value.expires_at_ms.value_or(0) != 0 && *value.expires_at_ms <= now_ms;
  });
}

struct Import::Work {
  Row row;
  RowOutcome outcome;  // It is read only after the call is done.
};

Import::Import(Session& session, Client client, OutputFile* rejects,
               std::optional<std::chrono::milliseconds> ttl)
    : session_(session),
      client_(std::move(client)),
      rejects_(rejects),
      ttl_(ttl),
      failures_(session),
      calls_(kRowsMax, [this](const std::shared_ptr<Work>& work) { Look(*work); }) {}

// After a failure it rests, so that not every row waits for a cluster that is down.
const absl::StatusOr<ClusterClock>& Import::AskClock() {
  if (!clock_.ok() && SteadyNow() >= ask_clock_at_) {
    clock_ = ClusterClock::Ask(session_.Admin());
    ask_clock_at_ = SteadyNow() + absl::Seconds(1);
  }
  return clock_;
}

void Import::Add(Row row, bool again) {
  const bool expires =
      row.status.ok() && !row.replaces_row && std::ranges::any_of(row.values, [](const RowValue& value) {
        return value.expires_at_ms.value_or(0) != 0;
      });
  const absl::Status judged = expires ? AskClock().status() : absl::OkStatus();
  if (expires && judged.ok()) expired_ += DropExpired(row, clock_->NowMs());
  const auto work = std::make_shared<Work>();
  work->row = std::move(row);
  const size_t bytes = BytesOf(work->row);
  while (calls_.size() > 0 && (bytes_ + bytes > kBytesMax || keys_.contains(work->row.key)))
    calls_.LookAtFirst();
  const std::shared_ptr<Calls::Call> call = calls_.Add(work);
  ++added_;
  bytes_ += bytes;
  if (!work->row.status.ok() || work->row.values.empty()) return call->done.Notify();
  keys_.insert(work->row.key);
  session_.ForgetContext(work->row.key);
  const auto done = [call](RowOutcome outcome) {
    call->work->outcome = std::move(outcome);
    call->done.Notify();
  };
  if (judged.ok()) return WriteRow(client_, work->row, ttl_, again, done);
  // The row is not sent, because an expired value would replace a live one.
  done({.failure = judged, .code = ExitCodeOf(judged, Effect::kRead)});
}

void Import::Look(const Work& work) {
  bytes_ -= BytesOf(work.row);
  if (!work.row.status.ok()) return Failed(work.row, work.row.status, kUsage);
  if (work.row.values.empty()) return;  // they had expired
  keys_.erase(work.row.key);
  const RowOutcome& outcome = work.outcome;
  imported_ += outcome.written;
  unavailable_ = outcome.code == kUnavailable ? unavailable_ + 1 : 0;
  if (outcome.failure.ok()) return;
  if (!missed_ && outcome.code != kUsage) missed_ = Answered(1);
  Failed(work.row, outcome.failure, outcome.code);
}

Import::Settled Import::Answered(uint64_t but) const {
  return {.rows = added_ - calls_.size() - but,
          .rejects_bytes = rejects_ == nullptr ? 0 : rejects_->Flush().value_or(0),
          .unsaved_failures = rejects_ == nullptr ? failures_.count() : 0};
}

void Import::Failed(const Row& row, const absl::Status& status, ExitCode code) {
  const std::string why = code == kUsage ? std::string(status.message())
                                         : status.ToString(absl::StatusToStringMode::kWithNoExtraData);
  if (rejects_ != nullptr) {
    Json json = row.values.empty() ? TextJson(row) : RowJson(row.key, row.values);
    // The file is imported without options, and must not lose what --ttl said.
    if (ttl_ && !json.contains("expires_at"))
      json["expires_at"] =
          AskClock().value_or(ClusterClock::OfThisMachine()).NowMs() + static_cast<uint64_t>(ttl_->count());
    json["line"] = row.line;
    json["error"] = why;
    rejects_->Write(LineOf(json)).IgnoreError();  // Finish tells it
  }
  progress_.Clear();
  failures_.Add(code, "IMPORT", absl::StrCat("line ", row.line, ": ", why));
}

bool Import::hopeless() const { return unavailable_ >= kHopeless; }

void Import::Finish(const absl::Status& ended, const Json& remarks) {
  calls_.LookAtAll();
  progress_.Clear();
  if (failures_.count() > Failures::kShown && rejects_ == nullptr) {
    session_.Narrate(absl::StrCat("the first ", Failures::kShown, " of ", failures_.count(),
                                  " failures are shown; --rejects FILE keeps all, to be imported again"));
  }
  if (session_.json) {
    Json json = {{"imported", imported_}, {"failed", failures_.count()}};
    if (expired_ > 0) json["expired"] = expired_;
    json.update(remarks);
    session_.Print(json);
  } else {
    session_.Print(absl::StrCat("imported ", imported_, ", failed ", failures_.count(),
                                expired_ > 0 ? absl::StrCat(", expired ", expired_) : ""));
  }
  if (ended.ok() && expired_ > 0 && imported_ + failures_.count() == 0)
    session_.Warn("nothing was imported, because all rows have expired; check their expires_at");
}

void Import::ReportEarlyEnd(const absl::Status& ended) {
  if (!ended.ok()) failures_.End(absl::IsInvalidArgument(ended) ? kUsage : kOtherFailure, ended);
}

}  // namespace gyre::cli
