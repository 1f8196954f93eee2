// put, add, get, touch, delete, locate, inspect.
#include <CLI/CLI.hpp>
#include <memory>

#include "client/cli/base/help.h"
#include "client/cli/base/input.h"
#include "client/cli/base/options.h"
#include "client/cli/base/question.h"
#include "client/cli/base/session.h"
#include "client/cli/base/text.h"
#include "client/cli/data/key_places.h"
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
  bool latest = false;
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
  flags.first_given = command.add_option("KEY", flags.first, "The key")->option_text("KEY");
  command.add_option("--key-base64", flags.key_base64, "A binary key, instead of KEY")
      ->type_name("BASE64")
      ->check(NotEmpty());
}

void AddKeys(CLI::App& command, Flags& flags) {
  // Else the parser takes a key apart that stands in brackets; and then only the least number has it read
  // several.
  constexpr int kMany = 1 << 20;
  flags.first_given = command.add_option("KEY", flags.keys, "One or more keys")
                          ->option_text("KEY...")
                          ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)
                          ->allow_extra_args(false)
                          ->expected(kMany, CLI::detail::expected_max_vector_size);
  command.add_option("--key-base64", flags.key_base64, "A binary key, instead of KEY")
      ->type_name("BASE64")
      ->check(NotEmpty());
  command.add_option("--from", flags.from, "Read the keys from a file, one per line; - is stdin")
      ->type_name("FILE")
      ->check(NotEmpty());
}

void AddReplicas(CLI::App& command, Flags& flags, const std::string& name) {
  command.add_option(name, flags.replicas, name == "-r" ? kReadQuorumHelp : kWriteQuorumHelp)
      ->type_name("COUNT")
      ->check(NotEmpty());
  command.add_flag("--strict", flags.strict, "Count only the key's own replicas, not fallback nodes");
}

CLI::Option* AddIfVersion(CLI::App& command, Flags& flags) {
  return command
      .add_option("--if-version", flags.if_version,
                  "Exit with 4 unless the key has this version (linearizable keyspaces only)")
      ->type_name("VERSION")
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
      throw CLI::ValidationError("KEY", "is given twice: as an argument, and in --key-base64");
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
      throw CLI::ValidationError("--from", "cannot be combined with other keys");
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
  if (value->empty() && !IsFileAtRest(positional == nullptr ? flags.file : "-")) {
    throw CLI::ValidationError("VALUE",
                               "is empty, as after a failed command in a pipe, so nothing was stored. To "
                               "store an empty value, pass '' as the argument");
  }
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

// In a linearizable keyspace, the context that a shell remembers is a condition, which fails for ever once
// the key is gone. The user gave no condition, so the context is dropped and the command can be repeated.
void FailWrite(Session& session, const std::string& key, const Flags& flags, const absl::Status& status) {
  const bool is_remembered = flags.context.empty() && ContextFor(session, key, flags).has_value();
  if (!is_remembered || VersionFound(status) != 0U) return session.Fail(status, Effect::kWrite);
  session.ForgetContext(key);
  session.Fail(ExitCodeOf(status, Effect::kWrite), CodeName(status.code()),
               "key \"" + key +
                   "\" has expired or was deleted since this shell saw it, so nothing was changed. "
                   "Repeat the command to carry it out anyway",
               /*version=*/0);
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
  if (!put.ok()) return FailWrite(session, key, flags, put.status());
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
  if (!get.found()) return session.Fail(kKeyNotFound, "NOT_FOUND", "key \"" + key + "\" not found");
  if (get.values.size() == 1) return session.PrintBytes(get.values[0].bytes);
  if (siblings) {
    for (const Value& value : get.values) session.Print(value.bytes);
    return;
  }
  if (session.terminal) {
    std::string listed = "key \"" + key + "\" has " + std::to_string(get.values.size()) +
                         " siblings, left by concurrent writes:";
    for (const Value& value : get.values) listed += "\n  " + value.bytes;
    return session.Fail(kConflict, "CONFLICT",
                        listed +
                            "\nTo resolve them, put the value that you want with this option:\n  --context " +
                            ToBase64(get.context) + "\nUntil then, a plain get fails");
  }
  std::string message =
      "key \"" + key + "\" has " + std::to_string(get.values.size()) +
      " siblings, left by concurrent writes. To resolve them, put one value with --context " +
      ToBase64(get.context) + "; they are";
  for (const Value& value : get.values) message += "\n  " + value.dot + "  " + value.bytes;
  session.Fail(kConflict, "CONFLICT", message);
}

void PrintJson(Session& session, const std::string& key, const GetResult& get) {
  Json json;
  AddKeyState(json, key, get);
  session.Print(json);
  if (!get.found() && session.exit_code == kDone) session.exit_code = kKeyNotFound;
}

// The context still covers all siblings, so a put with it replaces the hidden ones, too.
GetResult ShownSiblings(GetResult get, const Flags& flags) {
  if (flags.latest && get.found()) get.values.erase(get.values.begin(), get.values.end() - 1);
  return get;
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
      PrintJson(session, key, ShownSiblings(get, flags));
    });
  }
  const std::string key = KeyOf(flags);
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  const auto get = client->Get(key, options);
  if (!get.ok()) return session.Fail(get.status(), Effect::kRead);
  Remember(session, key, get->context);
  if (!session.json) return PrintText(session, key, ShownSiblings(*get, flags), flags.siblings);
  PrintJson(session, key, ShownSiblings(*get, flags));
}

void Touch(Session& session, const Flags& flags) {
  const std::string key = KeyOf(flags);
  const std::chrono::milliseconds ttl = TtlOf(flags.ttl).value_or(std::chrono::milliseconds(0));
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  const auto state = client->Touch(key, ttl);
  if (!state.ok()) return session.Fail(state.status(), Effect::kWrite);
  Remember(session, key, state->context);
  session.json ? PrintJson(session, key, *state) : PrintText(session, key, *state, /*siblings=*/false);
}

// A delete with a context spares the values that the context does not cover, and its reply does not list
// them. Returns 0 if the read fails, because the delete itself has succeeded.
size_t ValuesLeft(Client& client, const std::string& key, const DeleteResult& deleted) {
  if (deleted.version != 0) return 0;  // A linearizable delete fails instead.
  const absl::StatusOr<GetResult> get = client.Get(key, {.context = deleted.context});
  return get.ok() ? get->values.size() : 0;
}

void Delete(Session& session, Flags& flags) {
  DeleteOptions options{.keyspace = {},
                        .w = ReplicasOf("-w", flags.replicas),
                        .strict = flags.strict,
                        .context = {},
                        .timeout = {}};
  std::optional<KeyList> keys = KeysOf(flags);
  if ((keys || !flags.prefix.empty()) && (!flags.context.empty() || flags.if_version))
    throw CLI::ValidationError(flags.if_version ? "--if-version" : "--context",
                               "works only with a single key");
  if (!flags.prefix.empty()) {
    if (keys || !flags.keys.empty() || !flags.key_base64.empty())
      throw CLI::ValidationError("--prefix", "cannot be combined with other keys");
    return DeletePrefix(session, flags.prefix, flags.sure, options);
  }
  if (keys) return DeleteMany(session, *std::move(keys), options);
  const std::string key = KeyOf(flags);
  options.context = ContextFor(session, key, flags);
  options.if_version = flags.if_version;
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  const auto result = client->Delete(key, options);
  if (!result.ok()) return FailWrite(session, key, flags, result.status());
  Remember(session, key, result->context);
  const size_t left = options.context ? ValuesLeft(*client, key, *result) : 0;
  if (left > 0) {
    session.Warn("key \"" + key + "\" still has " + HumanCount(left, "value") +
                 " from a concurrent write; get the key, and delete it again");
  }
  if (!session.json) return;
  Json json;
  AddBytes(json, "key", key);
  json["context"] = ToBase64(result->context);
  if (result->version != 0) json["version"] = result->version;
  if (left > 0) json["values_left"] = left;
  session.Print(json);
}

}  // namespace

void AddKeyCommands(CLI::App& app, Session& session) {
  {
    auto flags = std::make_shared<Flags>();
    CLI::App* put = app.add_subcommand("put", "Write a value to a key");
    AddKey(*put, *flags);
    flags->second_given =
        put->add_option("VALUE", flags->second, "The value; - reads it from stdin")->option_text("VALUE");
    flags->file_given = put->add_option("--file", flags->file, "Read the value from a file")
                            ->type_name("FILE")
                            ->check(NotEmpty());
    flags->value_base64_given =
        put->add_option("--value-base64", flags->value_base64, "A binary value, instead of VALUE")
            ->type_name("BASE64");
    AddReplicas(*put, *flags, "-w");
    put->add_option("--context", flags->context,
                    "Replace only the values covered by this context, from an earlier get or put")
        ->type_name("CONTEXT")
        ->check(NotEmpty());
    put->add_option("--ttl", flags->ttl,
                    "Expire the value after this long, such as 30s or 7d (default: the keyspace's TTL)")
        ->type_name("DURATION")
        ->check(NotEmpty());
    put->add_flag("--keep-expiry", flags->keep_expiry,
                  "Keep the expiry, even if it has passed since the get of --context; --ttl then applies "
                  "only to a new key");
    CLI::Option* const if_version = AddIfVersion(*put, *flags);
    put->add_flag("--if-absent", flags->if_absent,
                  "Exit with 4 if the key exists (linearizable keyspaces only)")
        ->excludes("--context")
        ->excludes(if_version);
    Explain(
        *put,
        "A plain put overwrites the key. To change a value that others may be changing too, read it with "
        "gyre get -o json, and pass its context to --context. If another client writes in the meantime, both "
        "values are then kept as siblings. gyre help get shows how to resolve siblings.\n"
        "\n"
        "--if-absent and --if-version need a linearizable keyspace. In such a keyspace, gyre get -o json "
        "shows the version.",
        {{"Write a key", "gyre put greeting hello"},
         {"Write a value from a pipe, and let it expire in an hour", "date | gyre put last-seen - --ttl 1h"},
         {"Claim a name, in the linearizable keyspace \"locks\"",
          "gyre -k locks put user/ada taken --if-absent"}});
    put->callback([&session, flags] { Put(session, *flags); });
  }
  {
    auto flags = std::make_shared<Flags>();
    CLI::App* add = app.add_subcommand("add", "Add to a counter, and print its new value");
    AddKey(*add, *flags);
    CLI::Option* number =
        add->add_option("NUMBER", flags->delta, "The amount, which may be negative (default 1)")
            ->transform(SignedNumber());
    add->add_option("--by", flags->delta, "Another way to give the amount, for use with --key-base64")
        ->type_name("NUMBER")
        ->transform(SignedNumber())
        ->excludes(number);
    add->add_option("--ttl", flags->ttl, "Expire a new counter after this long (default: the keyspace's TTL)")
        ->type_name("DURATION")
        ->check(NotEmpty());
    add->add_option("--lowest", flags->lowest,
                    "Change nothing and exit with 4 if the result would be below NUMBER")
        ->type_name("NUMBER")
        ->transform(SignedNumber());
    add->add_option("--highest", flags->highest,
                    "Change nothing and exit with 4 if the result would be above NUMBER")
        ->type_name("NUMBER")
        ->transform(SignedNumber());
    Explain(*add, "Counters need a linearizable keyspace. A missing key counts as 0.",
            {{"Create a keyspace for counters, and add 5 to one",
              "gyre keyspace create inventory --conflict linearizable\n"
              "gyre -k inventory add apples 5"},
             {"Subtract 2, but never go below zero", "gyre -k inventory add apples -2 --lowest 0"}});
    add->callback([&session, flags] { Add(session, *flags); });
  }
  {
    auto flags = std::make_shared<Flags>();
    CLI::App* get = app.add_subcommand("get", "Read one or more keys");
    AddKeys(*get, *flags);
    AddReplicas(*get, *flags, "-r");
    get->add_flag("--siblings", flags->siblings, "Print all conflicting values, one per line");
    get->add_flag("--latest", flags->latest, "Print only the latest of a key's siblings")
        ->excludes("--siblings");
    Explain(*get,
            "For one key, get prints the exact bytes of its value. For several, it prints one line of JSON "
            "each. It exits with 3 if a key is missing.\n"
            "\n"
            "When two clients put a key with the same context, Gyre keeps both values as siblings. A plain "
            "get then "
            "exits with 4, and shows them with a context. To resolve them, put the value that you want with "
            "that context. That put replaces exactly the siblings that you read.",
            {{"Read a key", "gyre get greeting"},
             {"List the siblings of a key", "gyre get cart --siblings"},
             {"Read the latest sibling, and ignore the others", "gyre get cart --latest"},
             {"Resolve siblings: read them with their context, then write the merged value",
              "gyre get cart -o json > cart.json\n"
              "jq -r '.values[].value' cart.json\n"
              "gyre put cart \"milk, eggs\" --context \"$(jq -r .context cart.json)\""}});
    get->callback([&session, flags] { Get(session, *flags); });
  }
  {
    auto flags = std::make_shared<Flags>();
    CLI::App* touch = app.add_subcommand("touch", "Renew a key's time to live, and print its value");
    AddKey(*touch, *flags);
    touch->add_option("--ttl", flags->ttl, "Expire the value after this long, such as 30m")
        ->type_name("DURATION")
        ->check(NotEmpty())
        ->required();
    Explain(*touch,
            "It needs a linearizable keyspace. If the key was deleted or has expired, it stays absent, and "
            "touch exits with 3.",
            {{"Extend a session, in the linearizable keyspace \"locks\"",
              "gyre -k locks put session/4711 ada --ttl 1m\n"
              "gyre -k locks touch session/4711 --ttl 30m"}});
    touch->callback([&session, flags] { Touch(session, *flags); });
  }
  {
    auto flags = std::make_shared<Flags>();
    CLI::App* del = app.add_subcommand("delete", "Delete one or more keys");
    AddKeys(*del, *flags);
    del->add_option("--prefix", flags->prefix, "Delete all keys with this prefix, after confirmation")
        ->type_name("PREFIX")
        ->check(NotEmpty());
    AddYes(*del, flags->sure);
    AddReplicas(*del, *flags, "-w");
    del->add_option("--context", flags->context,
                    "Delete only the values covered by this context; last-write-wins ignores it")
        ->type_name("CONTEXT")
        ->check(NotEmpty());
    AddIfVersion(*del, *flags);
    Explain(*del,
            "Deleting a missing key is not an error. --from reads what gyre scan prints with --keys-only or "
            "-o json. --if-version needs a linearizable keyspace.",
            {{"Delete a key", "gyre delete last-seen"},
             {"Delete all keys with a prefix, from a script", "gyre delete --prefix tmp/ --yes"},
             {"Save a list of keys to review, then delete them",
              "gyre scan --prefix old/ --keys-only > keys.txt\n"
              "gyre delete --from keys.txt"}});
    del->callback([&session, flags] { Delete(session, *flags); });
  }
  {
    auto flags = std::make_shared<Flags>();
    CLI::App* locate = app.add_subcommand("locate", "Show which nodes hold a key");
    AddKey(*locate, *flags);
    Explain(*locate,
            "The primary nodes are the replicas of the key. While one of them is down, a fallback node "
            "stores its writes as hints, and delivers them later. The key need not exist.",
            {{"Find the replicas of a key", "gyre locate greeting"}});
    locate->callback([&session, flags] { Locate(session, KeyOf(*flags)); });
  }
  {
    auto flags = std::make_shared<Flags>();
    CLI::App* inspect =
        app.add_subcommand("inspect", "Show a key's size, expiry and replicas, without its value");
    AddKey(*inspect, *flags);
    Explain(*inspect,
            "It asks each replica for its copy, and then reads the key, which may repair a stale copy. With "
            "TLS, only "
            "an administrator sees the copies. It exits with 3 if the key has no value.",
            {{"See whether all replicas have a key", "gyre inspect greeting"}});
    inspect->callback([&session, flags] { Inspect(session, KeyOf(*flags)); });
  }
}

}  // namespace gyre::cli
