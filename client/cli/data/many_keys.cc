// Many calls at a time, answered in the order of their keys.
#include "client/cli/data/many_keys.h"

#include <absl/strings/str_cat.h>
#include <cstdio>
#include <utility>

#include "client/cli/base/question.h"
#include "client/cli/base/text.h"
#include "client/cli/data/failures.h"
#include "client/cli/data/in_order.h"

namespace gyre::cli {
namespace {

constexpr size_t kGetsMax = 32;  // each may bring a record of 12 MiB
constexpr size_t kDeletesMax = 256;

template <typename Result>
struct Answer {
  std::string key;
  absl::StatusOr<Result> result;
};

// Calls `start` for each key, and `look` for each answer.
template <typename Result>
void ForEach(const Session& session, Failures& failures, KeyList& keys, size_t most, Effect effect,
             const std::function<void(const std::string& key, Client::Callback<Result> done)>& start,
             const std::function<void(const std::string& key, const Result& result)>& look) {
  using Calls = InOrder<Answer<Result>>;
  Calls calls(most, [&](const Answer<Result>& answer) {
    const absl::Status& status = answer.result.status();
    if (status.ok()) return look(answer.key, *answer.result);
    failures.Add(ExitCodeOf(status, effect), CodeName(status.code()),
                 "key \"" + answer.key + "\": " + std::string(status.message()));
  });
  std::string key;
  absl::StatusOr<bool> more = true;
  while ((more = keys.Next(key)).value_or(false)) {
    const std::shared_ptr<typename Calls::Call> call = calls.Add({key, absl::UnknownError("no answer")});
    start(key, [call](absl::StatusOr<Result> result) {
      call->work.result = std::move(result);
      call->done.Notify();
    });
  }
  calls.LookAtAll();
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

// `find` visits the keys that `erase` deletes, and `which` says in words.
void DeleteIfAgreed(Session& session, const std::string& which, bool sure, const auto& find,
                    const auto& erase) {
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  if (!sure) {
    if (!SomebodyCanBeAsked()) {
      return session.FailUsage("there is no terminal to ask for confirmation; add --yes to delete all keys " +
                               which);
    }
    uint64_t count = 0;
    const absl::Status counted = find(*client, [&](const ScanRow&) { return ++count > 0; });
    if (!counted.ok()) return session.Fail(counted, Effect::kRead);
    if (count == 0) return SayDeleted(session, 0);
    if (!Agrees(absl::StrCat("Delete ", count, count == 1 ? " key" : " keys", " of keyspace \"",
                             session.keyspace, "\" ", which, "?")))
      return session.Fail(kOtherFailure, "CANCELLED", "nothing was deleted");
  }
  const absl::StatusOr<uint64_t> deleted = erase(*client);
  if (!deleted.ok()) return session.Fail(deleted.status(), Effect::kWrite);
  SayDeleted(session, *deleted);
}

}  // namespace

void GetMany(Session& session, KeyList keys, const GetOptions& options,
             const std::function<void(const std::string& key, const GetResult& get)>& print) {
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  Failures failures(session);
  ForEach<GetResult>(
      session, failures, keys, kGetsMax, Effect::kRead,
      [&](const std::string& key, Client::Callback<GetResult> done) {
        client->AsyncGet(key, options, std::move(done));
      },
      print);
}

void DeleteMany(Session& session, KeyList keys, const DeleteOptions& options) {
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  Failures failures(session);
  uint64_t deleted = 0;
  uint64_t absent = 0;
  keys.RefuseValues();
  ForEach<DeleteResult>(
      session, failures, keys, kDeletesMax, Effect::kWrite,
      [&](const std::string& key, Client::Callback<DeleteResult> done) {
        client->AsyncDelete(key, options, std::move(done));
      },
      [&](const std::string& /*key*/, const DeleteResult& result) {
        ++(result.was_absent ? absent : deleted);
      });
  SayDeleted(session, deleted, failures.count(), absent);
}

void DeletePrefix(Session& session, const std::string& prefix, bool sure, const DeleteOptions& options) {
  DeleteIfAgreed(
      session, "that begin with \"" + prefix + "\"", sure,
      [&](Client& client, const auto& visit) {
        return client.Scan({.prefix = prefix, .keys_only = true}, visit);
      },
      [&](Client& client) { return client.DeletePrefix(prefix, options); });
}

void DeleteRange(Session& session, const RangeOptions& which, bool sure, const DeleteOptions& options) {
  DeleteIfAgreed(
      session, "in that range", sure,
      [&](Client& client, const auto& visit) { return client.Range(which, visit); },
      [&](Client& client) { return client.DeleteRange(which, options); });
}

}  // namespace gyre::cli
