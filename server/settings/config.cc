// Reads gyred's settings: files, then the environment over them, then flags over both.
#include "server/settings/config.h"

#include <algorithm>
#include <cstring>
#include <fstream>
#include <map>
#include <optional>
#include <regex.h>
#include <sstream>
#include <toml++/toml.h>

#include "proto/support/input/host_port.h"
#include "proto/support/input/toml_text.h"
#include "proto/support/text/encoding.h"
#include "server/security/permissions.h"
#include "server/settings/settings.h"
#include "server/settings/share_rules.h"

namespace gyre {
namespace {

// What a setting was given as, and where.
struct Given {
  std::string text;
  std::string where;                         // "default", "gyred.toml:7", "environment GYRE_…", "flag --…"
  std::vector<std::string> item_where = {};  // of each text of a list, where that is known
};
constexpr char kByDefault[] = "default";                  // as Given::where
using GivenSettings = std::map<std::string_view, Given>;  // by the names in the table

absl::Status Wrong(const std::string& where, const std::string& what) {
  return absl::InvalidArgumentError(where + ": " + what);
}

absl::Status Give(GivenSettings& given, const Setting& setting, std::string text, std::string where) {
  if (const auto value = ParseSetting(setting, text); !value.ok()) {
    return Wrong(where, std::string(value.status().message()));
  }
  given[setting.name] = {std::move(text), std::move(where)};
  return absl::OkStatus();
}

GivenSettings Defaults() {
  GivenSettings given;
  for (const Setting& setting : Settings()) given[setting.name] = {std::string(setting.initial), kByDefault};
  return given;
}

// The text of one value of a file, or nullopt when its type is not what `kind` is written as.
std::optional<std::string> TextOf(SettingKind kind, const toml::node& node) {
  const bool number = kind == SettingKind::kNumber || kind == SettingKind::kMillis ||
                      kind == SettingKind::kBytes || kind == SettingKind::kMemory;
  const bool text = kind != SettingKind::kNumber && kind != SettingKind::kAddresses &&
                    kind != SettingKind::kTexts && kind != SettingKind::kSwitch;
  if (kind == SettingKind::kSwitch && node.is_boolean()) return node.as_boolean()->get() ? "true" : "false";
  if (number && node.is_integer()) return std::to_string(node.as_integer()->get());
  if (text && node.is_string()) return node.as_string()->get();
  if ((kind != SettingKind::kAddresses && kind != SettingKind::kTexts) || !node.is_array())
    return std::nullopt;
  std::string list;
  for (const toml::node& element : *node.as_array()) {
    if (!element.is_string()) return std::nullopt;
    std::string one = element.as_string()->get();
    if (kind == SettingKind::kTexts) {
      const std::vector<std::string> texts = TidyTexts(one);
      if (texts.empty()) continue;
      if (texts.size() == 1) one = texts[0];
    }
    if (one.empty() || one.contains(',')) return std::nullopt;  // it would be none, or two
    list += (list.empty() ? "" : ",") + one;
  }
  return list;
}

// Where each text of a list stands that TextOf took.
std::vector<std::string> ItemsOf(const std::string& file, const toml::node& node) {
  std::vector<std::string> where;
  if (!node.is_array()) return where;
  for (const toml::node& element : *node.as_array()) {
    where.insert(where.end(), TidyTexts(element.as_string()->get()).size(),
                 file + ":" + std::to_string(element.source().begin.line));
  }
  return where;
}

std::string_view WrittenAs(SettingKind kind) {
  switch (kind) {
    case SettingKind::kNumber:
      return "a number without quotes";
    case SettingKind::kMillis:
      return "a number, or a quoted duration such as \"1h30m\"";
    case SettingKind::kBytes:
      return "a number, or a quoted one with KiB, MiB or GiB";
    case SettingKind::kMemory:
      return "a number, or a quoted one with KiB, MiB, GiB or %";
    case SettingKind::kAddresses:
    case SettingKind::kTexts:
      return "a list of quoted texts, none of them empty or with a comma";
    case SettingKind::kSwitch:
      return "true or false without quotes";
    default:
      return "a quoted text";
  }
}

absl::Status ReadSection(const std::string& file, std::string_view section, const toml::table& table,
                         GivenSettings& given) {
  for (const auto& [key, node] : table) {
    const std::string name = std::string(section) + "." + std::string(key.str());
    const std::string where = file + ":" + std::to_string(key.source().begin.line);
    const Setting* const setting = FindSetting(name);
    if (setting == nullptr) return Wrong(where, "there is no setting " + name + DidYouMean(name));
    std::optional<std::string> text = TextOf(setting->kind, node);
    if (!text) return Wrong(where, name + " must be written as " + std::string(WrittenAs(setting->kind)));
    if (auto status = Give(given, *setting, *std::move(text), where); !status.ok()) return status;
    if (setting->kind == SettingKind::kTexts) given[setting->name].item_where = ItemsOf(file, node);
  }
  return absl::OkStatus();
}

absl::Status ReadFile(const std::string& file, GivenSettings& given) {
  constexpr size_t kFileBytesMax = 1024 * 1024;
  std::ifstream in(file, std::ios::binary);
  std::string content(kFileBytesMax + 1, '\0');
  if (!in) return Wrong(file, std::string("the configuration cannot be opened: ") + std::strerror(errno));
  in.read(content.data(), static_cast<std::streamsize>(content.size()));
  if (in.bad()) return Wrong(file, std::string("the configuration cannot be read: ") + std::strerror(errno));
  content.resize(static_cast<size_t>(in.gcount()));
  if (content.size() > kFileBytesMax) return Wrong(file, "the configuration is longer than 1 MiB");

  absl::StatusOr<std::string> decoded = DecodeText(content);
  if (!decoded.ok()) return Wrong(file, "the configuration " + std::string(decoded.status().message()));
  content = *std::move(decoded);
  if (NestsTooDeeply(content)) return Wrong(file, "a key has more dotted parts than any setting");
  toml::table root;
  try {
    root = toml::parse(content);
  } catch (const toml::parse_error& error) {
    const size_t line = error.source().begin.line;
    return Wrong(file + ":" + std::to_string(line), WithAdvice(error.description(), content, line));
  }
  for (const auto& [key, node] : root) {
    const std::string where = file + ":" + std::to_string(key.source().begin.line);
    const std::string name(key.str());
    if (!node.is_table())
      return Wrong(where, "there is no setting " + name + "; settings belong in a [section]");
    if (node.as_table()->empty() && !IsSection(name))
      return Wrong(where, "there is no section [" + name + "]");
    if (auto status = ReadSection(file, name, *node.as_table(), given); !status.ok()) return status;
  }
  return absl::OkStatus();
}

// Variables that start with GYRE_ and are not ours: those of the command line `gyre`, and those that
// Kubernetes puts beside a service called gyre or gyre-….
bool BelongsToOthers(const std::string& variable) {
  constexpr size_t kNameBytesMax = 256;  // bounds the time that the expression takes
  if (variable.size() > kNameBytesMax) return false;
  regex_t others;  // std::regex takes seconds to compile
  if (regcomp(&others,
              "^GYRE_(ENDPOINTS|PROFILE|REGION|KEYSPACE|OUTPUT|TIMEOUT|CA|CERT|KEY|LOCK_TOKEN)$|"
              "^GYRE_PASSPHRASE(_FILE|_COMMAND)?$|"
              "^GYRE_(.*_)?(SERVICE_HOST|SERVICE_PORT(_.*)?|PORT|PORT_[0-9]+_(TCP|UDP)(_.*)?)$",
              REG_EXTENDED | REG_NOSUB) != 0)
    return false;
  const bool matches = regexec(&others, variable.c_str(), 0, nullptr, 0) == 0;
  regfree(&others);
  return matches;
}

absl::Status ReadEnvironment(std::span<const std::string> environment, GivenSettings& given) {
  for (const std::string& entry : environment) {
    const std::string variable = entry.substr(0, entry.find('='));
    if (!variable.starts_with("GYRE_") || variable.size() == entry.size()) continue;
    const Setting* setting = nullptr;
    for (const Setting& candidate : Settings()) {
      if (EnvironmentName(candidate.name) == variable) setting = &candidate;
    }
    const std::string where = "environment " + variable;
    if (setting != nullptr) {
      if (auto status = Give(given, *setting, entry.substr(variable.size() + 1), where); !status.ok())
        return status;
    } else if (!BelongsToOthers(variable)) {
      return Wrong(where, "there is no such setting; `gyred --help` lists all");
    }
  }
  return absl::OkStatus();
}

// A command line, taken apart.
struct Flags {
  bool accept_damage = false;
  std::vector<std::string> files;
  std::vector<std::pair<std::string, std::string>> settings;
  std::string print;  // the flag among --help, --version, --print-…, or nothing
};

absl::StatusOr<Flags> ReadFlags(std::span<const std::string> arguments) {
  Flags flags;
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string argument = arguments[i] == "-h" ? "--help" : arguments[i];
    if (argument == "--help" || argument == "--version" || argument == "--print-config" ||
        argument == "--print-identity" || argument == "--check-config") {
      if (flags.print != "--help") flags.print = argument;
      continue;
    }
    if (argument == "--accept-damage") {
      flags.accept_damage = true;
      continue;
    }
    if (!argument.starts_with("--")) {
      return absl::InvalidArgumentError("argument " + argument +
                                        ": gyred takes flags only; try `gyred --help`");
    }
    const size_t equals = argument.find('=');
    const std::string name = argument.substr(2, equals == std::string::npos ? equals : equals - 2);
    if (name != "config" && FindSetting(name) == nullptr) {
      return Wrong("flag --" + name, "there is no setting " + name + DidYouMean(name));
    }
    // An empty variable in `--node.zone $ZONE --check-config` must not make the next flag the value.
    if (equals == std::string::npos && (i + 1 == arguments.size() || arguments[i + 1].starts_with("--"))) {
      return Wrong("flag --" + name, "it needs a value: --" + name + "=VALUE");
    }
    const std::string value = equals == std::string::npos ? arguments[++i] : argument.substr(equals + 1);
    if (name == "config") {
      flags.files.push_back(value);
    } else {
      flags.settings.emplace_back(name, value);
    }
  }
  return flags;
}

bool IsWildcard(std::string_view address) {
  const auto parts = ParseHostPort(address);
  return parts.ok() && (parts->host == "0.0.0.0" || parts->host == "::" || parts->host == "0");
}

// An address that others are told: by default the one listened on, which must then be one they can reach.
absl::Status Advertise(GivenSettings& given, std::string_view advertised, std::string_view listened) {
  Given& told = given[advertised];
  const Given& own = given[listened];
  if (told.text.empty()) told = {own.text, "as " + std::string(listened)};
  if (!IsWildcard(told.text)) return absl::OkStatus();
  return Wrong(told.where == "as " + std::string(listened) ? own.where : told.where,
               std::string(advertised) + " must be set to an address that others reach, because " +
                   told.text + " is not one");
}

bool IsLoopback(std::string_view address) {
  const auto parts = ParseHostPort(address);
  return parts.ok() &&
         (parts->host.starts_with("127.") || parts->host == "::1" || parts->host == "localhost");
}

// Where the text of that place in a list stands.
const std::string& WhereItem(const Given& list, size_t place) {
  return place < list.item_where.size() ? list.item_where[place] : list.where;
}

// What is allowed, and yet does nothing.
std::vector<std::string> WarningsOf(const GivenSettings& given, const Config& config) {
  std::vector<std::string> warnings;
  const std::vector<std::string>& permissions = config.security.permissions;
  const auto warn = [&](size_t place, const std::string& what) {
    warnings.push_back(WhereItem(given.at("security.permissions"), place) +
                       ": security.permissions: " + what);
  };
  for (size_t i = 0; i < permissions.size(); ++i) {
    if (const std::string why = WhyNeverMatches(permissions[i]); !why.empty()) warn(i, why);
  }
  const std::vector<ShareRule> shares = ShareRulesOf(config);
  for (size_t i = 0; i < shares.size(); ++i) {
    if (const std::string why = WhyShareNeverApplies(config, shares, i); !why.empty())
      warnings.push_back(WhereItem(given.at("limits.shares"), i) + ": limits.shares: " + why);
  }
  return warnings;
}

// TLS is whole or off; and off only where nobody else is, or where an operator says that this is meant.
absl::Status CheckSecurity(const GivenSettings& given, const Config& config) {
  constexpr std::string_view kFiles[] = {"security.ca", "security.certificate", "security.key"};
  for (const std::string_view set : kFiles) {
    for (const std::string_view unset : kFiles) {
      if (given.at(set).text.empty() || !given.at(unset).text.empty()) continue;
      return Wrong(given.at(set).where, std::string(set) + " is set and " + std::string(unset) +
                                            " is not: TLS needs security.ca, security.certificate and "
                                            "security.key");
    }
  }
  for (size_t i = 0; i < config.security.permissions.size(); ++i) {
    const auto parsed = Permissions::Parse({&config.security.permissions[i], 1});
    if (parsed.ok()) continue;
    return Wrong(WhereItem(given.at("security.permissions"), i),
                 "security.permissions: " + std::string(parsed.status().message()));
  }
  for (size_t i = 0; i < config.security.revoked.size(); ++i) {
    const std::string& text = config.security.revoked[i];
    const std::string where = WhereItem(given.at("security.revoked"), i);
    if (!ParsePrincipal(text)) {
      return Wrong(where, "security.revoked: \"" + text +
                              "\" names no certificate: write client, admin, backup or node, one space, and "
                              "the name, as in \"admin alice\"");
    }
    if (!config.security.on())
      return Wrong(where, "security.revoked has no effect without TLS: turn TLS on, or remove the setting");
  }
  if (!config.security.permissions.empty() && !config.security.on()) {
    return Wrong(
        WhereItem(given.at("security.permissions"), 0),
        "security.permissions have no effect without TLS, so whoever reaches this node could do "
        "everything: set security.ca, security.certificate and security.key, or remove the permissions");
  }
  if (config.security.on() || config.security.allow_insecure) return absl::OkStatus();
  for (const std::string_view listener : {"listen.client", "listen.peer"}) {
    if (IsLoopback(given.at(listener).text)) continue;
    return Wrong(
        given.at(listener).where,
        std::string(listener) + " is " + given.at(listener).text +
            ", which other machines reach, and without TLS all of them may read and write everything: "
            "set security.ca, security.certificate and security.key, or security.allow_insecure = true");
  }
  return absl::OkStatus();
}

// The rules that hold between settings.
absl::Status CheckTogether(GivenSettings& given, const Config& config) {
  if (auto status = Advertise(given, "listen.advertise_client", "listen.client"); !status.ok()) return status;
  if (auto status = Advertise(given, "listen.advertise_peer", "listen.peer"); !status.ok()) return status;
  if (auto status = CheckSecurity(given, config); !status.ok()) return status;
  for (size_t i = 0; i < config.limits.shares.size(); ++i) {
    if (const auto rule = ParseShareRule(config.limits.shares[i]); !rule.ok())
      return Wrong(WhereItem(given.at("limits.shares"), i),
                   "limits.shares: " + std::string(rule.status().message()));
  }
  constexpr std::string_view kListeners[][2] = {
      {"listen.client", "listen.peer"}, {"listen.client", "listen.http"}, {"listen.peer", "listen.http"}};
  for (const auto& [a, b] : kListeners) {
    if (given[a].text != given[b].text) continue;
    return Wrong(given[b].where,
                 std::string(b) + " must differ from " + std::string(a) + ": both are " + given[a].text);
  }
  if (config.node.reset_after_removal && (config.cluster.bootstrap_expect <= 1 || config.cluster.auto_join)) {
    return Wrong(given["node.reset_after_removal"].where,
                 "node.reset_after_removal needs a cluster.bootstrap_expect above 1, and no "
                 "cluster.auto_join: a removed node would form its own cluster, or join again");
  }
  constexpr size_t kRoom = 64 * 1024;  // for versions and framing beside one value
  if (config.limits.record_bytes < config.limits.value_bytes + kRoom) {
    return Wrong(given["limits.record_bytes"].where,
                 "limits.record_bytes must be at least limits.value_bytes and 64KiB more: it is " +
                     std::to_string(config.limits.record_bytes) + ", the value " +
                     std::to_string(config.limits.value_bytes) + " (" + given["limits.value_bytes"].where +
                     ")");
  }
  return absl::OkStatus();
}

// Only the texts count, and not where they stand. So printed settings mean what the original ones meant.
void StoreAll(const GivenSettings& given, Config& config) {
  for (const Setting& setting : Settings()) {
    const std::string& text = given.at(setting.name).text;
    if (!IsUnset(setting, text)) setting.store(config, *ParseSetting(setting, text));
  }
}

// A configuration file with every setting, each line saying where its value came from.
std::string PrintConfig(const GivenSettings& given) {
  constexpr size_t kCommentColumn = 44;
  std::string text;
  std::string_view section;
  for (const Setting& setting : Settings()) {
    if (SectionOf(setting) != section) {
      text += (section.empty() ? "[" : "\n[") + std::string(SectionOf(setting)) + "]\n";
      section = SectionOf(setting);
    }
    const Given& value = given.at(setting.name);
    const std::string name(setting.name.substr(section.size() + 1));
    std::string line =
        IsUnset(setting, value.text) ? "# " + name + " is unset" : name + " = " + ToToml(setting, value.text);
    line.resize(std::max(line.size() + 1, kCommentColumn), ' ');
    text += line + "# " + value.where + "\n";
  }
  return text;
}

// help_test.py runs the examples.
constexpr char kGyredHelp[] = R"(usage: gyred [--config FILE]... [--SECTION.NAME=VALUE]...

Run one node of a Gyre cluster. SIGTERM shuts it down cleanly, and SIGHUP reloads its settings.

Without settings, gyred forms a cluster of one node, serves clients at 127.0.0.1:7400, and keeps its
data in ./gyre-data. For a new cluster of three, start each node with cluster.bootstrap_expect=3,
and with the peer addresses of the others in cluster.seeds.

To add a node later, start it with an empty data directory and cluster.seeds. It holds no data until
a plan adds it, or replaces a dead node with it: see gyre help cluster plan. It waits for as
long as no seed answers.

On several machines, set listen.client and listen.peer to addresses that the others can reach. That
needs TLS (security.ca, security.certificate and security.key), or security.allow_insecure=true.

Options:
  --config FILE     Read settings from a TOML file; later files override earlier ones
  --print-config    Print the effective settings, and where each came from
  --check-config    Check the settings and the TLS files; exit with 2 if they are invalid
  --print-identity  Print this node's id, which its certificate must name; create it if needed
  --accept-damage   Rebuild a store that fails to open, dropping its unreadable rows, and exit
  --version         Print the version
  -h, --help        Show this help

Examples:
  # Start a cluster of one node
  gyred --node.name=node-1 --node.data_dir=data-1

  # Start a second node. On the same machine, it needs different ports
  gyred --node.name=node-2 --node.data_dir=data-2 \
    --cluster.seeds=127.0.0.1:7401 \
    --listen.client=127.0.0.1:7410 --listen.peer=127.0.0.1:7411 --listen.http=127.0.0.1:7412

  # Once gyre cluster status lists it, make it a member
  gyre cluster plan --add node-2 --out plan.json
  gyre cluster apply plan.json --wait

Settings:
  Give a setting under its [section] in a file, as the variable GYRE_SECTION_NAME, or as the flag
  --section.name=VALUE, with commas in a list. Flags override variables, which override files.
)";

std::string Help() {
  std::string text = kGyredHelp;
  for (const Setting& setting : Settings()) {
    text += "\n  " + std::string(setting.name) + "\n      " + std::string(setting.help) + "\n      " +
            Expected(setting) + "; default " +
            (IsUnset(setting, setting.initial) ? "unset" : ToToml(setting, setting.initial)) + "\n";
  }
  return text;
}

}  // namespace

absl::StatusOr<Invocation> ReadConfig(std::span<const std::string> arguments,
                                      std::span<const std::string> environment) {
  const auto flags = ReadFlags(arguments);
  if (!flags.ok()) return flags.status();
  Invocation invocation;
  invocation.action = flags->print.empty() ? Invocation::Action::kServe : Invocation::Action::kPrint;
  if (flags->print == "--help") invocation.text = Help();
  if (flags->print == "--version") invocation.text = "gyred " + std::string(kGyredVersion) + "\n";
  if (!invocation.text.empty()) return invocation;

  GivenSettings given = Defaults();
  for (const std::string& file : flags->files) {
    if (auto status = ReadFile(file, given); !status.ok()) return status;
  }
  if (auto status = ReadEnvironment(environment, given); !status.ok()) return status;
  for (const auto& [name, value] : flags->settings) {
    if (auto status = Give(given, *FindSetting(name), value, "flag --" + name); !status.ok()) return status;
  }
  StoreAll(given, invocation.config);
  if (flags->print == "--print-identity") {
    // It is asked before there are certificates, without which the settings do not fit together yet.
    invocation.action = Invocation::Action::kPrintIdentity;
    return invocation;
  }
  // Before the advertised addresses are derived, so that a saved copy still derives them.
  if (flags->print == "--print-config") invocation.text = PrintConfig(given);
  if (auto status = CheckTogether(given, invocation.config); !status.ok()) return status;
  StoreAll(given, invocation.config);  // again: what is advertised is settled now
  if (flags->accept_damage && flags->print.empty()) invocation.action = Invocation::Action::kAcceptDamage;
  invocation.warnings = WarningsOf(given, invocation.config);
  for (const auto& [name, value] : given) invocation.texts.emplace(name, value.text);
  invocation.files = flags->files;
  if (flags->print == "--check-config") invocation.action = Invocation::Action::kCheck;
  return invocation;
}

}  // namespace gyre
