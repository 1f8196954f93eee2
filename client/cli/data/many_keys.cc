// Many calls at a time, answered in the order of their keys.
#include "client/cli/data/many_keys.h"

#include <absl/strings/str_cat.h>
#include <cassert>
#include <cstdio>
#include <utility>

#include "client/cli/base/question.h"
#include "client/cli/base/text.h"
#include "client/cli/data/bulk_delete.h"
#include "client/cli/data/failures.h"
#include "client/cli/data/in_order.h"

namespace gyre::cli {
namespace {

constexpr size_t kGetsMax = 32;  // each may bring a record of 12 MiB

struct Answer {
  std::string key;
  absl::StatusOr<GetResult> result;
};

void AddFailureOfKey(Failures& failures, const std::string& key, const absl::Status& status, Effect effect) {
  failures.Add(ExitCodeOf(status, effect), CodeName(status.code()),
               "key \"" + key + "\": " + std::string(status.message()));
}

// Calls `start` for each key and then `finish`. After that, it reports any problem with the list.
void ForEach(const Session& session, Failures& failures, KeyList& keys,
             const std::function<void(const std::string& key)>& start, const std::function<void()>& finish) {
  std::string key;
  absl::StatusOr<bool> more = true;
  while ((more = keys.Next(key)).value_or(false)) start(key);
  finish();
  if (const std::string warning = keys.Warning(); !warning.empty()) session.Note(warning);
  if (!more.ok()) failures.End(kUsage, more.status());
}

void SayDeleted(Session& session, uint64_t deleted, uint64_t failed = 0, uint64_t absent = 0) {
  if (!session.json) {
    return session.Print(absl::StrCat("deleted ", deleted,
                                      absent > 0 ? absl::StrCat(", not there ", absent) : "",
                                      failed > 0 ? absl::StrCat(", failed ", failed) : ""));
  }
  Json json = {{"deleted", deleted}, {"failed", failed}};
  if (absent > 0) json["absent"] = absent;
  session.Print(json);
}

void WarnOfNoMatch(const Session& session, const std::string& which) {
  session.Warn("nothing was deleted: keyspace " + session.keyspace + " has no keys " + which);
}

// `find` visits the keys to delete, and `which` describes them. The first error ends the command.
void DeleteIfAgreed(Session& session, const std::string& which, bool sure, const auto& find,
                    DeleteOptions options) {
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  std::string amount = "all keys";
  if (!sure && CanAsk(session)) {
    uint64_t count = 0;
    const absl::Status counted = find(*client, [&](const ScanRow&) { return ++count > 0; });
    if (!counted.ok()) return session.Fail(counted, Effect::kRead);
    if (count == 0) {
      SayDeleted(session, 0);
      return WarnOfNoMatch(session, which);
    }
    amount = absl::StrCat(count, count == 1 ? " key" : " keys");
  }
  if (!ConfirmOrFail(
          session, sure,
          absl::StrCat("This would delete ", amount, " of keyspace \"", session.keyspace, "\" ", which, ".")))
    return;
  uint64_t deleted = 0;
  bool has_match = false;
  absl::Status failure;
  BulkDelete deletes(session, *client, [&](const std::string&, const absl::StatusOr<DeleteResult>& result) {
    if (result.ok()) ++deleted;
    // A linearizable key that was written after the scan stays.
    if (!VersionFound(result.status())) failure.Update(result.status());
  });
  absl::Status status = find(*client, [&](const ScanRow& row) {
    has_match = true;
    options.context = row.context;
    deletes.Add(row.key, options);
    return failure.ok();
  });
  deletes.Finish();
  status.Update(failure);
  if (!status.ok()) return session.Fail(status, Effect::kWrite);
  SayDeleted(session, deleted);
  if (!has_match) WarnOfNoMatch(session, which);
}

}  // namespace

void GetMany(Session& session, KeyList keys, const GetOptions& options,
             const std::function<void(const std::string& key, const GetResult& get)>& print) {
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  Failures failures(session);
  InOrder<Answer> gets(kGetsMax, [&](const Answer& answer) {
    if (answer.result.ok()) return print(answer.key, *answer.result);
    AddFailureOfKey(failures, answer.key, answer.result.status(), Effect::kRead);
  });
  const auto start = [&](const std::string& key) {
    const auto call = gets.Add({key, absl::UnknownError("no answer")});
    client->AsyncGet(key, options, [call](absl::StatusOr<GetResult> result) {
      call->work.result = std::move(result);
      call->done.Notify();
    });
  };
  ForEach(session, failures, keys, start, [&] { gets.LookAtAll(); });
}

void DeleteMany(Session& session, KeyList keys, const DeleteOptions& options) {
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  Failures failures(session);
  uint64_t deleted = 0;
  uint64_t absent = 0;
  keys.RefuseValues();
  const auto count = [&](const std::string& key, const absl::StatusOr<DeleteResult>& result) {
    if (!result.ok()) return AddFailureOfKey(failures, key, result.status(), Effect::kWrite);
    ++(result->was_absent ? absent : deleted);
  };
  BulkDelete deletes(session, *client, count);
  ForEach(
      session, failures, keys, [&](const std::string& key) { deletes.Add(key, options); },
      [&] { deletes.Finish(); });
  SayDeleted(session, deleted, failures.count(), absent);
  if (deleted > 0 || session.exit_code != kDone) return;
  if (absent == 0) return session.Warn("nothing was deleted: the list of keys is empty");
  WarnOfNoMatch(session, "with these names; check the list and -k");
}

void DeletePrefix(Session& session, const std::string& prefix, bool sure, const DeleteOptions& options) {
  assert(!prefix.empty());
  DeleteIfAgreed(
      session, "that begin with \"" + prefix + "\"", sure,
      [&](Client& client, const auto& visit) {
        return client.Scan({.prefix = prefix, .keys_only = true}, visit);
      },
      options);
}

void DeleteRange(Session& session, const RangeOptions& which, bool sure, const DeleteOptions& options) {
  DeleteIfAgreed(
      session, "in that range", sure,
      [&](Client& client, const auto& visit) { return client.Range(which, visit); }, options);
}

}  // namespace gyre::cli
