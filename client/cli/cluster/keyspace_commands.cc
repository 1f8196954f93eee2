// keyspace create, list, set, drop.
#include <CLI/CLI.hpp>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <algorithm>
#include <memory>

#include "client/cli/base/help.h"
#include "client/cli/base/options.h"
#include "client/cli/base/question.h"
#include "client/cli/base/session.h"
#include "client/cli/base/text.h"
#include "client/common/dynamodb/description/names.h"
#include "client/sdk/admin/cluster_ring.h"

namespace gyre::cli {
namespace {

using notation::KeyspaceJson;
using notation::KindOfQuorums;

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
  bool strict = true;
  bool sure = false;
  bool if_not_exists = false;
  std::string partition_until;
  uint32_t partition_bytes = 0;
  std::string copies;
  std::string quorums;
};

// "3", or "east=3,west=3"
std::string CopiesOrN(const KeyspaceInfo& keyspace) {
  return keyspace.copies.empty() ? std::to_string(keyspace.n) : CopiesText(RingCopiesOf(keyspace.copies));
}

std::optional<uint64_t> TtlMsOf(const std::string& text) {
  if (text.empty()) return std::nullopt;
  const auto ttl = ParseDuration(text);
  if (!ttl) throw CLI::ValidationError("--ttl", "must be like 30s, 5m, 1h or 7d; 0s: never");
  if (ttl->count() > 0 && *ttl < std::chrono::seconds(1)) {
    throw CLI::ValidationError(
        "--ttl",
        text + " is less than a second, so values would expire almost at once; the unit for minutes is m");
  }
  return static_cast<uint64_t>(ttl->count());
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
                                        : "  partition bytes " + std::to_string(keyspace.partition_bytes)) +
         (keyspace.copies.empty()
              ? ""
              : "  copies " + CopiesOrN(keyspace) + "  quorums " + KindOfQuorums(keyspace));
}

Table KeyspacesTable(const std::vector<KeyspaceInfo>& keyspaces) {
  const bool has_regions = !keyspaces.empty() && !keyspaces.front().copies.empty();
  Table table = {{{"KEYSPACE"},
                  {"ID", Shown::kIfWide},
                  {has_regions ? "COPIES" : "N"},
                  {"R"},
                  {"W"},
                  {"QUORUM"},
                  {"CONFLICTS"},
                  {"TTL"},
                  {"PARTITION"}}};
  for (const KeyspaceInfo& each : keyspaces) {
    std::string partition = "-";
    if (!each.partition_until.empty()) partition = "until " + ShownSeparator(each.partition_until);
    if (each.partition_bytes != 0) partition = HumanCount(each.partition_bytes, "byte");
    table.rows.push_back(
        {each.name, CountCell(each.id), has_regions ? Cell(CopiesOrN(each)) : CountCell(each.n),
         ToText(each.r.value_or(Replicas::Quorum())), ToText(each.w.value_or(Replicas::Quorum())),
         (has_regions ? KindOfQuorums(each) + " " : "") +
             (each.strict || each.conflict == "linearizable" ? "strict" : "sloppy"),
         each.conflict, NumberCell(each.ttl_ms == 0 ? "-" : HumanDuration(each.ttl_ms)), partition});
  }
  return table;
}

void Told(Session& session, const absl::StatusOr<KeyspaceResult>& result) {
  if (!result.ok()) return session.Fail(result.status(), Effect::kWrite);
  if (!session.json && session.terminal) return session.PrintTable(KeyspacesTable({result->keyspace}));
  if (!session.json) return session.Print(KeyspaceText(result->keyspace));
  Json json = KeyspaceJson(result->keyspace);
  json["layout"] = result->layout_epoch;
  session.Print(json);
}

// On a single node, the default N needs no warning: nobody expects a second copy there.
void WarnOfTooFewNodes(Session& session, const KeyspaceInfo& keyspace, bool n_is_given) {
  const auto info = session.ClusterStatus();
  if (!info.ok()) return;
  const auto members = std::ranges::count_if(info->nodes, [](const auto& node) { return node.member; });
  if (keyspace.n <= members || (members == 1 && !n_is_given)) return;
  session.Warn(absl::StrCat("N is ", keyspace.n, ", but each key has only ", members,
                            members == 1 ? " replica" : " replicas", " until you add nodes"));
}

// Call it after a keyspace was made sloppy.
void WarnOfComingConversion(Session& session) {
  const auto cluster = session.ClusterStatus();
  if (!cluster.ok() || cluster->sloppy_is_chosen) return;
  session.Warn(
      "if a release before 0.8 has formed this cluster, all keyspaces become strict once all members run "
      "0.9. Set --sloppy again after that upgrade");
}

// For create --if-not-exists. Prints the keyspace as it is, and warns of each changeable setting that differs
// from `wanted`.
void TellExisting(Session& session, KeyspaceInfo wanted) {
  const auto keyspaces = session.Admin().Keyspaces();
  if (!keyspaces.ok()) return session.Fail(keyspaces.status(), Effect::kRead);
  const auto found = std::ranges::find(*keyspaces, wanted.name, &KeyspaceInfo::name);
  if (found == keyspaces->end()) {
    return session.Fail(kOtherFailure, "ABORTED",
                        "keyspace " + wanted.name + " is being created or dropped; run the command again");
  }
  // --n counts the copies of the only region, and --copies overrides it.
  if (!wanted.copies.empty()) wanted.n = wanted.copies.front().n;
  if (wanted.copies.empty() && found->copies.size() == 1)
    wanted.copies = {{found->copies.front().region, wanted.n}};
  wanted.id = found->id;
  if (found->conflict == "linearizable") wanted.strict = found->strict;  // It has no effect there.
  const Json has = KeyspaceJson(*found);
  const Json wants = KeyspaceJson(wanted);
  Json fields = has;
  fields.update(wants);
  std::vector<std::string> differences;
  for (const auto& field : fields.items()) {
    const std::string actual = has.value(field.key(), Json("none")).dump();
    const std::string asked = wants.value(field.key(), Json("none")).dump();
    if (actual != asked) differences.push_back(absl::StrCat(field.key(), " is ", actual, ", not ", asked));
  }
  const std::string other =
      absl::StrCat("keyspace ", wanted.name,
                   " exists with other settings, and was not changed: ", absl::StrJoin(differences, "; "));
  if (found->conflict != wanted.conflict || found->partition_until != wanted.partition_until ||
      found->partition_bytes != wanted.partition_bytes) {
    return session.FailHere(absl::AlreadyExistsError(
        other + ". Its conflict rule and partitioning cannot change, so choose another name"));
  }
  if (!differences.empty()) session.Warn(other);
  // Only an operator may ask for the layout.
  const uint64_t epoch = session.json ? session.ClusterStatus().value_or(ClusterInfo()).layout_epoch : 0;
  Told(session, KeyspaceResult{.keyspace = *found, .layout_epoch = epoch});
}

void List(Session& session) {
  const auto keyspaces = session.Admin().Keyspaces();
  if (!keyspaces.ok()) return session.Fail(keyspaces.status(), Effect::kRead);
  if (!session.json && session.terminal) return session.PrintTable(KeyspacesTable(*keyspaces));
  Json all = Json::array();
  for (const KeyspaceInfo& keyspace : *keyspaces) {
    all.push_back(KeyspaceJson(keyspace));
    if (!session.json) session.Print(KeyspaceText(keyspace));
  }
  if (session.json) session.Print(all);
}

// `creates`: an option that is left out takes its default. Otherwise it changes nothing.
void AddKeyspaceRules(CLI::App& command, KeyspaceFlags& flags, bool creates) {
  const auto add = [&](const char* name, std::string& value, const char* type, const std::string& help,
                       const char* initial) {
    command.add_option(name, value, creates ? help + " (default " + initial + ")" : help)
        ->type_name(type)
        ->check(NotEmpty());
  };
  command.add_option("NAME", flags.name, "The keyspace's name")->required();
  add("--r", flags.r, "REPLICAS", "Replicas that must answer a read: a number, one, quorum or all", "quorum");
  add("--w", flags.w, "REPLICAS", "Replicas that must acknowledge a write; same values as --r", "quorum");
  add("--ttl", flags.ttl, "DURATION", "Expire values after this long, such as 7d; 0s means never", "0s");
  command.add_flag("--strict,!--sloppy", flags.strict,
                   std::string("Count only a key's own replicas, or fallback nodes too") +
                       (creates ? " (default --strict)" : ""));
}

void AddKeyspaceCreate(CLI::App& keyspace, Session& session) {
  const auto flags = std::make_shared<KeyspaceFlags>();
  CLI::App* create = keyspace.add_subcommand("create", "Create a keyspace");
  AddKeyspaceRules(*create, *flags, /*creates=*/true);
  create->add_option("--n", flags->n, "The replication factor (default 3)")
      ->type_name("COUNT")
      ->transform(WholeNumber(0, UINT32_MAX));
  create->add_option("--copies", flags->copies, "Replicas in each region, home first, as in east=3,west=3")
      ->type_name("COPIES")
      ->check(NotEmpty())
      ->excludes("--n");
  create
      ->add_option("--quorums", flags->quorums,
                   "Count replicas in all regions (global, the default), or in the client's region (local)")
      ->type_name("KIND")
      ->check(CLI::IsMember({"global", "local"}));
  create
      ->add_option(
          "--conflict", flags->conflict,
          "How to resolve concurrent writes: siblings, last-write-wins or linearizable (default siblings)")
      ->type_name("MODE")
      ->check(CLI::IsMember({"siblings", "last-write-wins", "linearizable"}));
  CLI::Option* until = create
                           ->add_option("--partition-until", flags->partition_until,
                                        "Partition keys by their prefix, up to this separator")
                           ->type_name("TEXT")
                           ->check(NotEmpty());
  CLI::Option* encoded = create
                             ->add_option("--partition-until-base64", flags->partition_until,
                                          "The separator in base64, if it is binary")
                             ->type_name("BASE64")
                             ->check(NotEmpty())
                             ->excludes(until);
  create->add_option("--partition-bytes", flags->partition_bytes, "Partition keys by this many leading bytes")
      ->type_name("COUNT")
      ->transform(WholeNumber(1, 256))
      ->excludes(until, encoded);
  create->add_flag("--if-not-exists", flags->if_not_exists,
                   "Succeed if the keyspace exists with the same conflict rule and partitioning");
  Explain(
      *create,
      "When two clients write one key at the same time, --conflict decides:\n"
      "  siblings         Both values are kept, if the puts pass contexts. A reader merges them.\n"
      "  last-write-wins  The later value is kept.\n"
      "  linearizable     The replicas agree on an order. Conditions, locks and counters need this.\n\n"
      "The keys of a partition are stored together and in order, so that gyre range can read them. You "
      "cannot change --conflict or the partitioning later.",
      {{"Keep sessions for a day", "gyre keyspace create sessions --conflict linearizable --ttl 1d"},
       {"Keep the keys alice/1, alice/2, ... together", "gyre keyspace create inbox --partition-until /"}});
  create->callback([&session, flags, create, encoded] {
    KeyspaceInfo made;
    made.name = flags->name;
    made.n = flags->n;
    if (!flags->copies.empty()) {
      const auto copies = ParseCopies(flags->copies);
      if (!copies.ok()) throw CLI::ValidationError("--copies", std::string(copies.status().message()));
      made.copies = SdkCopiesOf(*copies);
    }
    made.local_quorums = flags->quorums == "local";
    made.r = ReplicasOf("--r", flags->r);
    made.w = ReplicasOf("--w", flags->w);
    made.conflict = flags->conflict;
    made.ttl_ms = TtlMsOf(flags->ttl).value_or(0);
    made.strict = flags->strict;
    made.partition_until = encoded->count() > 0
                               ? BytesOfBase64("--partition-until-base64", flags->partition_until)
                               : flags->partition_until;
    made.partition_bytes = flags->partition_bytes;
    const absl::StatusOr<KeyspaceResult> created = session.Admin().CreateKeyspace(made);
    if (flags->if_not_exists && absl::IsAlreadyExists(created.status())) return TellExisting(session, made);
    if (created.ok()) {
      session.ForgetContextsIn(made.name);
      WarnOfTooFewNodes(session, created->keyspace, /*n_is_given=*/create->count("--n") > 0);
      if (!flags->strict) WarnOfComingConversion(session);
    }
    Told(session, created);
  });
}

void AddKeyspaceSet(CLI::App& keyspace, Session& session) {
  const auto flags = std::make_shared<KeyspaceFlags>();
  CLI::App* set = keyspace.add_subcommand("set", "Change a keyspace's quorums or time to live");
  AddKeyspaceRules(*set, *flags, /*creates=*/false);
  Explain(*set,
          "Settings that you omit are unchanged. For replication across regions and local quorums, see gyre "
          "cluster plan.",
          {{"Let one replica answer reads",
            "gyre keyspace create thumbnails\n"
            "gyre keyspace set thumbnails --r one"}});
  const CLI::Option* const strict = set->get_option("--strict");
  // Not hidden, and refused with the way to do it: data moves, so it is planned first.
  const auto n = std::make_shared<std::string>();
  set->add_option("--n", *n, "Not supported here: use gyre cluster plan --keyspace-n NAME=N")
      ->type_name("COUNT")
      ->check(CLI::Validator(
          [](const std::string&) {
            return std::string(
                "is changed by gyre cluster plan --keyspace-n NAME=N and gyre cluster apply, as it moves "
                "data");
          },
          ""));
  set->callback([&session, flags, strict] {
    if (flags->r.empty() && flags->w.empty() && flags->ttl.empty() && strict->count() == 0)
      throw CLI::RequiredError("at least one of --r, --w, --ttl, --strict, --sloppy");
    Told(session, session.Admin().SetKeyspace(
                      {.name = flags->name,
                       .r = ReplicasOf("--r", flags->r),
                       .w = ReplicasOf("--w", flags->w),
                       .ttl_ms = TtlMsOf(flags->ttl),
                       .strict = strict->count() > 0 ? std::optional(flags->strict) : std::nullopt}));
    if (!flags->strict) WarnOfComingConversion(session);
  });
}

// A further sentence, with a space before it; empty for an ordinary keyspace.
std::string HarmToGateway(const std::string& name) {
  const std::string used = " The DynamoDB gateway uses it for ";
  if (name == dynamodb::kCatalogKeyspace)
    return used + "the descriptions of all tables. Without it, they work only after a restore.";
  if (name == dynamodb::kStreamsKeyspace) {
    return used +
           "all streams. Without it, tables with a stream refuse writes until you stop the gateways, and run "
           "gyre-dynamodb --mend-indexes --new-streams.";
  }
  if (!name.starts_with(std::string(dynamodb::kCatalogKeyspace) + ".")) return "";
  return used +
         "a table or an index. Without it, that table fails. To remove a table or an index, use DeleteTable "
         "or "
         "UpdateTable instead.";
}

void AddKeyspaceDrop(CLI::App& keyspace, Session& session) {
  const auto flags = std::make_shared<KeyspaceFlags>();
  CLI::App* drop = keyspace.add_subcommand("drop", "Delete a keyspace and all its keys");
  drop->add_option("NAME", flags->name, "The keyspace to delete")->required();
  AddYes(*drop, flags->sure);
  Explain(*drop, "This cannot be undone. The command asks for confirmation.",
          {{"Drop a keyspace", "gyre keyspace create scratch\ngyre keyspace drop scratch --yes"}});
  drop->callback([&session, flags] {
    if (!ConfirmOrFail(session, flags->sure,
                       "This would drop keyspace \"" + flags->name + "\" and all keys in it." +
                           HarmToGateway(flags->name)))
      return;
    const auto dropped = session.Admin().DropKeyspace(flags->name);
    if (!dropped.ok()) return session.Fail(dropped.status(), Effect::kWrite);
    session.ForgetContextsIn(flags->name);
    if (session.json) session.Print(Json{{"name", flags->name}, {"layout", dropped->layout_epoch}});
  });
}

}  // namespace

void AddKeyspaceCommands(CLI::App& app, Session& session) {
  CLI::App* keyspace = app.add_subcommand("keyspace", "Create, list, change and drop keyspaces");
  keyspace->require_subcommand(1);
  Explain(*keyspace,
          "A keyspace is a set of keys with its own replication settings. Other commands use the keyspace "
          "\"default\", unless you give -k NAME.",
          {});
  AddKeyspaceCreate(*keyspace, session);
  AddKeyspaceSet(*keyspace, session);
  AddKeyspaceDrop(*keyspace, session);
  CLI::App* list = keyspace->add_subcommand("list", "List the keyspaces and their settings");
  Explain(*list,
          "Each key has N replicas (the replication factor). A read waits for R of them, and a write for W.",
          {{"List all keyspaces", "gyre keyspace list"}});
  list->callback([&session] { List(session); });
}

}  // namespace gyre::cli
