// put, add, get, delete, locate.
#include <CLI/CLI.hpp>
#include <memory>

#include "client/cli/base/input.h"
#include "client/cli/base/options.h"
#include "client/cli/base/session.h"
#include "client/cli/base/text.h"
#include "client/cli/data/many_keys.h"

namespace gyre::cli {
namespace {

constexpr size_t kValueBytesMax = 16 << 20;  // no message of a client is longer

// The texts of the flags of one command.
struct Flags {
  std::vector<std::string> keys;  // of get and delete, which take several
  std::string from;
  std::string prefix;
  bool sure = false;
  std::string first;  // positionals; which is which depends on --key-base64
  std::string second;
  CLI::Option* first_given = nullptr;
  CLI::Option* second_given = nullptr;
  std::string key_base64;
  std::string value_base64;
  std::string file;
  std::string replicas;
  std::string context;
  std::string ttl;
  bool strict = false;
  bool siblings = false;
  bool if_absent = false;
  bool keep_expiry = false;
  std::optional<uint64_t> if_version;
  int64_t delta = 1;
  std::optional<int64_t> lowest;
  std::optional<int64_t> highest;
  CLI::Option* value_base64_given = nullptr;
  CLI::Option* file_given = nullptr;
};

void AddKey(CLI::App& command, Flags& flags) {
  flags.first_given = command.add_option("KEY", flags.first, "the key");
  command.add_option("--key-base64", flags.key_base64, "the key, for bytes that no argument can hold")
      ->check(NotEmpty());
}

void AddKeys(CLI::App& command, Flags& flags) {
  // Else the parser takes a key apart that stands in brackets; and then only the least number has it read
  // several.
  constexpr int kMany = 1 << 20;
  flags.first_given = command.add_option("KEY", flags.keys, "the key, or several")
                          ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)
                          ->allow_extra_args(false)
                          ->expected(kMany, CLI::detail::expected_max_vector_size);
  command.add_option("--key-base64", flags.key_base64, "the key, for bytes that no argument can hold")
      ->check(NotEmpty());
  command
      .add_option("--from", flags.from,
                  "all keys of this file, one a line, or as scan -o json lists them; - is stdin")
      ->check(NotEmpty());
}

void AddReplicas(CLI::App& command, Flags& flags, const std::string& name) {
  command.add_option(name, flags.replicas, "N, one, quorum or all")->check(NotEmpty());
  command.add_flag("--strict", flags.strict, "count primary replicas only");
}

CLI::Option* AddIfVersion(CLI::App& command, Flags& flags) {
  return command
      .add_option("--if-version", flags.if_version,
                  "only if the key has this version, as get -o json shows it; else exit 4")
      ->transform(WholeNumber(0, INT64_MAX))
      ->excludes("--context");
}

// Each throws what becomes exit code 2.
std::optional<std::string> Base64(const std::string& flag, const std::string& text) {
  if (text.empty()) return std::nullopt;
  return BytesOfBase64(flag, text);
}

std::string KeyOf(const Flags& flags) {
  if (const auto key = Base64("--key-base64", flags.key_base64)) {
    if (flags.first_given->count() > 0 && flags.second_given == nullptr) {
      throw CLI::ValidationError("KEY", "is given twice, as it is in --key-base64 too");
    }
    return *key;
  }
  if (flags.first_given->count() == 0) throw CLI::RequiredError("KEY");
  return flags.first;
}

// Several keys, or those of a file. Nothing: it is one, of which KeyOf knows.
std::optional<KeyList> KeysOf(Flags& flags) {
  if (!flags.from.empty()) {
    if (!flags.keys.empty() || !flags.key_base64.empty())
      throw CLI::ValidationError("--from", "and a key beside it: give one of them");
    absl::StatusOr<KeyList> keys = KeyList::Of(flags.from);
    if (!keys.ok()) throw CLI::ValidationError("--from", std::string(keys.status().message()));
    return *std::move(keys);
  }
  if (flags.keys.size() == 1) flags.first = flags.keys.front();
  if (flags.keys.size() < 2) return std::nullopt;
  return KeyList(flags.keys);
}

std::string ValueOf(const Flags& flags) {
  const bool key_elsewhere = !flags.key_base64.empty();
  const std::string* positional = nullptr;
  if (key_elsewhere && flags.second_given->count() > 0) throw CLI::ValidationError("VALUE", "is given twice");
  if (key_elsewhere && flags.first_given->count() > 0) positional = &flags.first;
  if (!key_elsewhere && flags.second_given->count() > 0) positional = &flags.second;
  const size_t sources =
      (positional != nullptr ? 1 : 0) + flags.file_given->count() + flags.value_base64_given->count();
  if (sources != 1)
    throw CLI::ValidationError("VALUE", "must be given once: VALUE, -, --file or --value-base64");
  if (flags.value_base64_given->count() > 0) return Base64("--value-base64", flags.value_base64).value_or("");
  if (positional != nullptr && *positional != "-") return *positional;
  absl::StatusOr<std::string> value = ReadInput(positional == nullptr ? flags.file : "-", kValueBytesMax);
  if (!value.ok()) throw CLI::ValidationError("VALUE", std::string(value.status().message()));
  return *std::move(value);
}

// Of the flag; else, in a shell, what was last seen of the key there.
std::optional<std::string> ContextFor(const Session& session, const std::string& key, const Flags& flags) {
  if (!flags.context.empty()) return Base64("--context", flags.context);
  if (flags.if_absent || flags.if_version) return std::nullopt;
  return session.memory == nullptr ? std::nullopt : session.memory->ContextOf(session.keyspace, key);
}

void Remember(Session& session, const std::string& key, const std::string& context) {
  if (session.memory != nullptr) session.memory->Saw(session.keyspace, key, context);
}

void AddExpiry(Json& json, const PutResult& put) {
  if (put.expires_at_ms.value_or(0) != 0) json["expires_at"] = *put.expires_at_ms;
}

void Put(Session& session, const Flags& flags) {
  const std::string key = KeyOf(flags);
  const PutOptions options{.keyspace = {},
                           .w = ReplicasOf("-w", flags.replicas),
                           .strict = flags.strict,
                           .context = ContextFor(session, key, flags),
                           .ttl = TtlOf(flags.ttl),
                           .timeout = {},
                           .if_absent = flags.if_absent,
                           .if_version = flags.if_version,
                           .keep_expiry = flags.keep_expiry};
  std::string value = ValueOf(flags);
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  const auto put = client->Put(key, std::move(value), options);
  if (!put.ok()) return session.Fail(put.status(), Effect::kWrite);
  Remember(session, key, put->context);
  if (!session.json) return;
  Json json;
  AddBytes(json, "key", key);
  json["context"] = ToBase64(put->context);
  json["acks"] = put->acks;
  json["fallbacks"] = put->fallbacks;
  if (put->version != 0) json["version"] = put->version;
  AddExpiry(json, *put);
  session.Print(json);
}

void Add(Session& session, const Flags& flags) {
  const std::string key = KeyOf(flags);
  const gyre::AddOptions options{.ttl = TtlOf(flags.ttl), .lowest = flags.lowest, .highest = flags.highest};
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  const auto added = client->Add(key, flags.delta, options);
  if (!added.ok()) return session.Fail(added.status(), Effect::kWrite);
  Remember(session, key, added->context);
  if (!session.json) return session.Print(std::to_string(added->sum));
  Json json;
  AddBytes(json, "key", key);
  json["value"] = added->sum;
  json["version"] = added->version;
  AddExpiry(json, *added);
  session.Print(json);
}

void PrintText(Session& session, const std::string& key, const GetResult& get, bool siblings) {
  if (!get.found()) return session.Fail(kKeyNotFound, "NOT_FOUND", "key \"" + key + "\" is not there");
  if (get.values.size() == 1) return session.PrintBytes(get.values[0].bytes);
  if (siblings) {
    for (const Value& value : get.values) session.Print(value.bytes);
    return;
  }
  std::string message = "key \"" + key + "\" has " + std::to_string(get.values.size()) +
                        " siblings: put one value with --context " + ToBase64(get.context) + "; they are";
  for (const Value& value : get.values) message += "\n  " + value.dot + "  " + value.bytes;
  session.Fail(kConflict, "CONFLICT", message);
}

void PrintJson(Session& session, const std::string& key, const GetResult& get) {
  Json json;
  AddKeyState(json, key, get);
  session.Print(json);
  if (!get.found() && session.exit_code == kDone) session.exit_code = kKeyNotFound;
}

void Get(Session& session, Flags& flags) {
  const GetOptions options{.keyspace = {},
                           .r = ReplicasOf("-r", flags.replicas),
                           .strict = flags.strict,
                           .context = {},
                           .timeout = {}};
  if (std::optional<KeyList> keys = KeysOf(flags)) {
    return GetMany(session, *std::move(keys), options, [&](const std::string& key, const GetResult& get) {
      Remember(session, key, get.context);
      PrintJson(session, key, get);
    });
  }
  const std::string key = KeyOf(flags);
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  const auto get = client->Get(key, options);
  if (!get.ok()) return session.Fail(get.status(), Effect::kRead);
  Remember(session, key, get->context);
  if (!session.json) return PrintText(session, key, *get, flags.siblings);
  PrintJson(session, key, *get);
}

void Delete(Session& session, Flags& flags) {
  DeleteOptions options{.keyspace = {},
                        .w = ReplicasOf("-w", flags.replicas),
                        .strict = flags.strict,
                        .context = {},
                        .timeout = {}};
  std::optional<KeyList> keys = KeysOf(flags);
  if ((keys || !flags.prefix.empty()) && (!flags.context.empty() || flags.if_version))
    throw CLI::ValidationError(flags.if_version ? "--if-version" : "--context", "is of one key");
  if (!flags.prefix.empty()) {
    if (keys || !flags.keys.empty() || !flags.key_base64.empty())
      throw CLI::ValidationError("--prefix", "and a key beside it: give one of them");
    return DeletePrefix(session, flags.prefix, flags.sure, options);
  }
  if (keys) return DeleteMany(session, *std::move(keys), options);
  const std::string key = KeyOf(flags);
  options.context = ContextFor(session, key, flags);
  options.if_version = flags.if_version;
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  const auto result = client->Delete(key, options);
  if (!result.ok()) return session.Fail(result.status(), Effect::kWrite);
  Remember(session, key, result->context);
  if (!session.json) return;
  Json json;
  AddBytes(json, "key", key);
  json["context"] = ToBase64(result->context);
  if (result->version != 0) json["version"] = result->version;
  session.Print(json);
}

Json NodesJson(const std::vector<NodeStatus>& nodes) {
  Json json = Json::array();
  for (const NodeStatus& node : nodes) {
    json.push_back(
        {{"node", node.id}, {"address", node.address}, {"zone", node.zone}, {"state", node.state}});
  }
  return json;
}

void Locate(Session& session, const Flags& flags) {
  const std::string key = KeyOf(flags);
  const auto location = session.Admin().Locate(session.keyspace, key);
  if (!location.ok()) return session.Fail(location.status(), Effect::kRead);
  if (session.json) {
    Json json;
    AddBytes(json, "key", key);
    if (!location->partition.empty()) AddBytes(json, "partition", location->partition);
    json["token"] = ToHex(location->token);
    json["layout"] = location->layout_epoch;
    json["preference_list"] = NodesJson(location->primaries);
    json["fallbacks"] = NodesJson(location->fallbacks);
    return session.Print(json);
  }
  session.Print("token " + ToHex(location->token) + "  layout " + std::to_string(location->layout_epoch) +
                (location->partition.empty() ? "" : "  partition " + ShownKey(location->partition)));
  const auto print = [&](const char* role, const std::vector<NodeStatus>& nodes) {
    for (const NodeStatus& node : nodes) {
      session.Print(std::string(role) + "  " + node.id + "  " + node.address + "  " + node.state +
                    (node.zone.empty() ? "" : "  zone " + node.zone));
    }
  };
  print("primary ", location->primaries);
  print("fallback", location->fallbacks);
}

}  // namespace

void AddKeyCommands(CLI::App& app, Session& session) {
  {
    auto flags = std::make_shared<Flags>();
    CLI::App* put =
        app.add_subcommand("put", "write a key: put KEY VALUE, put KEY - (stdin), put KEY --file F");
    AddKey(*put, *flags);
    flags->second_given = put->add_option("VALUE", flags->second, "the value; - reads it from stdin");
    flags->file_given =
        put->add_option("--file", flags->file, "read the value from this file")->check(NotEmpty());
    flags->value_base64_given = put->add_option("--value-base64", flags->value_base64, "the value");
    AddReplicas(*put, *flags, "-w");
    put->add_option("--context", flags->context,
                    "of an earlier get or put of this key: replaces what that saw")
        ->check(NotEmpty());
    put->add_option("--ttl", flags->ttl, "expires after: 30s, 5m, 1h, 7d")->check(NotEmpty());
    put->add_flag("--keep-expiry", flags->keep_expiry,
                  "expires when the value that is there does; --ttl is then for a new key");
    CLI::Option* const if_version = AddIfVersion(*put, *flags);
    put->add_flag("--if-absent", flags->if_absent, "only if the key is not there; else exit 4")
        ->excludes("--context")
        ->excludes(if_version);
    put->callback([&session, flags] { Put(session, *flags); });
  }
  {
    auto flags = std::make_shared<Flags>();
    CLI::App* add = app.add_subcommand(
        "add", "add to a counter in a linearizable keyspace, and print the sum: add KEY 5");
    AddKey(*add, *flags);
    CLI::Option* number =
        add->add_option("NUMBER", flags->delta, "may be negative (default 1)")->transform(SignedNumber());
    add->add_option("--by", flags->delta, "NUMBER, beside --key-base64")
        ->transform(SignedNumber())
        ->excludes(number);
    add->add_option("--ttl", flags->ttl, "a counter that this makes expires after: 30s, 5m, 1h, 7d")
        ->check(NotEmpty());
    add->add_option("--lowest", flags->lowest, "if the sum would be below this, change nothing and exit 4")
        ->transform(SignedNumber());
    add->add_option("--highest", flags->highest, "the same, if it would be above this")
        ->transform(SignedNumber());
    add->callback([&session, flags] { Add(session, *flags); });
  }
  {
    auto flags = std::make_shared<Flags>();
    CLI::App* get =
        app.add_subcommand("get", "read a key: prints its exact bytes; of several keys a JSON line each");
    AddKeys(*get, *flags);
    AddReplicas(*get, *flags, "-r");
    get->add_flag("--siblings", flags->siblings, "print all siblings, one a line");
    get->callback([&session, flags] { Get(session, *flags); });
  }
  {
    auto flags = std::make_shared<Flags>();
    CLI::App* del = app.add_subcommand("delete", "delete keys; they need not be there");
    AddKeys(*del, *flags);
    del->add_option("--prefix", flags->prefix, "all keys that begin with this; says how many, and asks")
        ->check(NotEmpty());
    del->add_flag("--yes", flags->sure, "do not ask");
    AddReplicas(*del, *flags, "-w");
    del->add_option("--context", flags->context, "of an earlier get or put: deletes only what that saw")
        ->check(NotEmpty());
    AddIfVersion(*del, *flags);
    del->callback([&session, flags] { Delete(session, *flags); });
  }
  {
    auto flags = std::make_shared<Flags>();
    CLI::App* locate = app.add_subcommand("locate", "show which nodes hold a key");
    AddKey(*locate, *flags);
    locate->callback([&session, flags] { Locate(session, *flags); });
  }
}

}  // namespace gyre::cli
