// keyspace create, list, set, drop.
#include <CLI/CLI.hpp>
#include <memory>

#include "client/cli/base/options.h"
#include "client/cli/base/question.h"
#include "client/cli/base/session.h"
#include "client/cli/base/text.h"

namespace gyre::cli {
namespace {

// So that it can be typed again.
std::string ShownSeparator(const std::string& bytes) {
  return ShownKey(bytes) == bytes ? bytes : "base64:" + ToBase64(bytes);
}

struct KeyspaceFlags {
  std::string name;
  uint32_t n = 3;
  std::string r;
  std::string w;
  std::string conflict = "siblings";
  std::string ttl;
  bool strict = false;
  bool sure = false;
  std::string partition_until;
  uint32_t partition_bytes = 0;
};

std::optional<uint64_t> TtlMsOf(const std::string& text) {
  if (text.empty()) return std::nullopt;
  const auto ttl = ParseDuration(text);
  if (!ttl) throw CLI::ValidationError("--ttl", "must be like 30s, 5m, 1h or 7d; 0s: never");
  return static_cast<uint64_t>(ttl->count());
}

Json ReplicasJson(const std::optional<Replicas>& replicas) {
  if (!replicas) return "quorum";
  if (replicas->kind() == Replicas::Kind::kCount) return replicas->count();
  return ToText(*replicas);
}

Json KeyspaceJson(const KeyspaceInfo& keyspace) {
  Json json = {{"id", keyspace.id},
               {"name", keyspace.name},
               {"n", keyspace.n},
               {"r", ReplicasJson(keyspace.r)},
               {"w", ReplicasJson(keyspace.w)},
               {"conflict", keyspace.conflict},
               {"ttl_ms", keyspace.ttl_ms},
               {"strict", keyspace.strict}};
  if (!keyspace.partition_until.empty()) AddBytes(json, "partition_until", keyspace.partition_until);
  if (keyspace.partition_bytes != 0) json["partition_bytes"] = keyspace.partition_bytes;
  return json;
}

std::string KeyspaceText(const KeyspaceInfo& keyspace) {
  return keyspace.name + "  n " + std::to_string(keyspace.n) + "  r " +
         ToText(keyspace.r.value_or(Replicas::Quorum())) + "  w " +
         ToText(keyspace.w.value_or(Replicas::Quorum())) + "  " + keyspace.conflict +
         (keyspace.ttl_ms == 0 ? "" : "  ttl " + std::to_string(keyspace.ttl_ms) + "ms") +
         (keyspace.strict ? "  strict" : "") +
         (keyspace.partition_until.empty()
              ? ""
              : "  partition until " + ShownSeparator(keyspace.partition_until)) +
         (keyspace.partition_bytes == 0 ? ""
                                        : "  partition bytes " + std::to_string(keyspace.partition_bytes));
}

void Told(Session& session, const absl::StatusOr<KeyspaceResult>& result) {
  if (!result.ok()) return session.Fail(result.status(), Effect::kWrite);
  if (!session.json) return session.Print(KeyspaceText(result->keyspace));
  Json json = KeyspaceJson(result->keyspace);
  json["layout"] = result->layout_epoch;
  session.Print(json);
}

void List(Session& session) {
  const auto info = session.Admin().ClusterStatus();
  if (!info.ok()) return session.Fail(info.status(), Effect::kRead);
  Json all = Json::array();
  for (const KeyspaceInfo& keyspace : info->keyspaces) {
    all.push_back(KeyspaceJson(keyspace));
    if (!session.json) session.Print(KeyspaceText(keyspace));
  }
  if (session.json) session.Print(all);
}

}  // namespace

void AddKeyspaceCommands(CLI::App& app, Session& session) {
  CLI::App* keyspace = app.add_subcommand("keyspace", "keyspaces and their replication");
  keyspace->require_subcommand(1);
  const auto flags = std::make_shared<KeyspaceFlags>();
  const auto add_quorums = [&](CLI::App* command) {
    command->add_option("NAME", flags->name, "the keyspace")->required();
    command->add_option("--r", flags->r, "replicas that must answer a read: N, one, quorum, all")
        ->check(NotEmpty());
    command->add_option("--w", flags->w, "replicas that must hold a write")->check(NotEmpty());
    command->add_option("--ttl", flags->ttl, "values expire after: 30s, 5m, 1h, 7d; 0s: never")
        ->check(NotEmpty());
    command->add_flag(
        "--strict,!--sloppy", flags->strict,
        "count primary replicas only, whatever a call says; --sloppy (default): also who stands in "
        "for one that is away");
  };
  CLI::App* create = keyspace->add_subcommand("create", "make a keyspace");
  add_quorums(create);
  create->add_option("--n", flags->n, "replicas of each key (default 3)")
      ->transform(WholeNumber(0, UINT32_MAX));
  create
      ->add_option("--conflict", flags->conflict,
                   "siblings (default), last-write-wins, or linearizable: for conditions, locks and counters")
      ->check(CLI::IsMember({"siblings", "last-write-wins", "linearizable"}));
  CLI::Option* until =
      create
          ->add_option(
              "--partition-until", flags->partition_until,
              "keys that agree up to this separator lie together, in order, for gyre range; never changes")
          ->check(NotEmpty());
  CLI::Option* encoded = create
                             ->add_option("--partition-until-base64", flags->partition_until,
                                          "the separator, for bytes that no argument can hold")
                             ->check(NotEmpty())
                             ->excludes(until);
  create
      ->add_option("--partition-bytes", flags->partition_bytes,
                   "instead: keys that agree in so many first bytes")
      ->transform(WholeNumber(1, 256))
      ->excludes(until, encoded);
  create->callback([&session, flags, encoded] {
    KeyspaceInfo made;
    made.name = flags->name;
    made.n = flags->n;
    made.r = ReplicasOf("--r", flags->r);
    made.w = ReplicasOf("--w", flags->w);
    made.conflict = flags->conflict;
    made.ttl_ms = TtlMsOf(flags->ttl).value_or(0);
    made.strict = flags->strict;
    made.partition_until = encoded->count() > 0
                               ? BytesOfBase64("--partition-until-base64", flags->partition_until)
                               : flags->partition_until;
    made.partition_bytes = flags->partition_bytes;
    Told(session, session.Admin().CreateKeyspace(made));
  });
  CLI::App* set = keyspace->add_subcommand(
      "set",
      "change what a keyspace asks for by default; gyre cluster plan --keyspace-n changes "
      "N");
  add_quorums(set);
  const CLI::Option* const strict = set->get_option("--strict");
  // Not hidden, and refused with the way to do it: data moves, so it is planned first.
  const auto n = std::make_shared<std::string>();
  set->add_option("--n", *n, "replicas of each key: gyre cluster plan --keyspace-n NAME=N")
      ->check(CLI::Validator(
          [](const std::string&) {
            return std::string(
                "is changed by gyre cluster plan --keyspace-n NAME=N and gyre cluster apply, as it moves "
                "data");
          },
          ""));
  set->callback([&session, flags, strict] {
    Told(session, session.Admin().SetKeyspace(
                      {.name = flags->name,
                       .r = ReplicasOf("--r", flags->r),
                       .w = ReplicasOf("--w", flags->w),
                       .ttl_ms = TtlMsOf(flags->ttl),
                       .strict = strict->count() > 0 ? std::optional(flags->strict) : std::nullopt}));
  });
  CLI::App* drop = keyspace->add_subcommand("drop", "drop a keyspace and what is in it; asks on a terminal");
  drop->add_option("NAME", flags->name, "the keyspace")->required();
  drop->add_flag("--yes", flags->sure, "do not ask");
  drop->callback([&session, flags] {
    // Scripts have no terminal, and go on as ever.
    if (!flags->sure && SomebodyCanBeAsked() &&
        !Agrees("Drop keyspace \"" + flags->name + "\" and all keys in it?"))
      return session.Fail(kOtherFailure, "CANCELLED", "nothing was dropped");
    const auto dropped = session.Admin().DropKeyspace(flags->name);
    if (!dropped.ok()) return session.Fail(dropped.status(), Effect::kWrite);
    if (session.json) session.Print(Json{{"name", flags->name}, {"layout", dropped->layout_epoch}});
  });
  keyspace->add_subcommand("list", "all keyspaces")->callback([&session] { List(session); });
}

}  // namespace gyre::cli
