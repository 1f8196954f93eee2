// Keeps clusters by name.
#include "client/cli/profile_commands.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <filesystem>
#include <memory>

#include "client/cli/base/help.h"
#include "client/cli/base/text.h"
#include "client/sdk/base/endpoint.h"

namespace gyre::cli {
namespace {

// Of a name that stands alone on a command line, and in completions.
bool IsName(const std::string& name) {
  constexpr size_t kNameBytesMax = 64;
  const auto plain = [](unsigned char c) { return std::isalnum(c) != 0 || c == '.' || c == '_' || c == '-'; };
  return !name.empty() && name.size() <= kNameBytesMax && !name.starts_with('-') &&
         std::ranges::all_of(name, plain);
}

std::string WithCommas(const std::vector<std::string>& words) {
  std::string text;
  for (const std::string& word : words) text += (text.empty() ? "" : ",") + word;
  return text;
}

Json ProfileJson(const Profiles& profiles, const std::string& name, const Profile& profile) {
  Json json = {{"name", name}, {"current", name == profiles.current}, {"endpoints", profile.endpoints}};
  for (const ProfileText& member : kProfileTexts) {
    const std::string& text = profile.*member.text;
    json[member.name] = text.empty() ? Json(nullptr) : Json(text);
  }
  if (profile.region.empty()) json.erase("region");
  return json;
}

// Reads the file, lets `change` work on it, and writes it. `change` returns what is wrong, or "".
void Change(Session& session, const std::function<std::string(Profiles&)>& change) {
  const std::string path = ProfilesPath();
  if (path.empty()) {
    return session.Fail(kOtherFailure, "FAILED_PRECONDITION",
                        "there is no directory for profiles: set XDG_CONFIG_HOME or HOME");
  }
  const absl::Status changed = ChangeProfiles(path, [&](Profiles& profiles) {
    const std::string wrong = change(profiles);
    return wrong.empty() ? absl::OkStatus() : absl::InvalidArgumentError(wrong);
  });
  if (!changed.ok()) session.FailHere(changed);
}

std::string Add(Profiles& profiles, const std::string& name, Profile profile) {
  if (!IsName(name)) return "a profile's name is up to 64 letters, digits and . _ -, not \"" + name + "\"";
  if (profiles.by_name.contains(name))
    return "profile \"" + name + "\" already exists; to replace it, first run gyre profile remove " + name;
  if (profile.endpoints.empty()) return "--endpoints is required";
  for (std::string& endpoint : profile.endpoints) {
    absl::StatusOr<std::string> read = ReadEndpoint(endpoint);
    if (!read.ok()) return "--endpoints: " + std::string(read.status().message());
    endpoint = *std::move(read);
  }
  if (profile.ca.empty() != profile.cert.empty() || profile.ca.empty() != profile.key.empty())
    return "--ca, --cert, --key: TLS needs all three";
  for (std::string* file : {&profile.ca, &profile.cert, &profile.key}) {
    if (!file->empty()) *file = std::filesystem::absolute(*file).lexically_normal();
  }
  profiles.by_name[name] = std::move(profile);
  return "";
}

void ListProfiles(Session& session) {
  const auto profiles = ReadProfiles(ProfilesPath());
  if (!profiles.ok()) return session.FailUsage(std::string(profiles.status().message()));
  Json all = Json::array();
  Table table = {{{" "}, {"NAME"}, {"ENDPOINTS"}, {"KEYSPACE"}, {"TLS"}}};
  for (const auto& [name, profile] : profiles->by_name) {
    all.push_back(ProfileJson(*profiles, name, profile));
    table.rows.push_back({name == profiles->current ? "*" : " ", name, WithCommas(profile.endpoints),
                          OrDash(profile.keyspace), profile.ca.empty() ? "-" : "yes"});
  }
  if (session.json) return session.Print(all);
  if (session.terminal && all.empty())
    return session.Narrate("there are no profiles yet; gyre profile add saves one");
  session.PrintTable(std::move(table));
}

void Show(Session& session, const std::string& name) {
  const auto profiles = ReadProfiles(ProfilesPath());
  if (!profiles.ok()) return session.FailUsage(std::string(profiles.status().message()));
  const auto found = profiles->by_name.find(name);
  if (found == profiles->by_name.end()) return session.FailUsage(NoProfile(*profiles, name));
  if (session.json) return session.Print(ProfileJson(*profiles, name, found->second));
  Table table = {{}, {{"endpoints", WithCommas(found->second.endpoints)}}};
  for (const ProfileText& member : kProfileTexts) {
    if (const std::string& text = found->second.*member.text; !text.empty())
      table.rows.push_back({member.name, text});
  }
  session.PrintTable(std::move(table));
}

}  // namespace

void AddProfileCommands(CLI::App& app, Session& session, std::function<Profile()> given) {
  CLI::App* profile = app.add_subcommand("profile", "Save connection settings under a name");
  profile->require_subcommand(1);
  const auto name = std::make_shared<std::string>();
  const auto add = [&](const char* command, const char* help, std::function<void()> run) {
    CLI::App* const added = profile->add_subcommand(command, help);
    added->add_option("NAME", *name, "The profile's name")->required();
    return added->callback(std::move(run));
  };
  CLI::App* const save =
      add("add", "Save the connection options of this command line as a profile",
          [&session, name, given = std::move(given)] {
            Change(session, [&](Profiles& profiles) { return Add(profiles, *name, given()); });
          });
  CLI::App* const use = add("use", "Make a profile the default", [&session, name] {
    Change(session, [&](Profiles& profiles) {
      if (!profiles.by_name.contains(*name)) return NoProfile(profiles, *name);
      profiles.current = *name;
      return std::string();
    });
    for (const char* stronger : {"GYRE_ENDPOINTS", "GYRE_PROFILE"}) {
      const char* const value = std::getenv(stronger);
      if (session.exit_code != kDone || value == nullptr || *value == '\0') continue;
      session.Note(std::string(stronger) + " is set to " + value + ", which overrides this profile");
    }
  });
  CLI::App* const show = add("show", "Show a profile's settings", [&session, name] { Show(session, *name); });
  CLI::App* const remove = add("remove", "Remove a profile", [&session, name] {
    Change(session, [&](Profiles& profiles) {
      if (profiles.by_name.erase(*name) == 0) return NoProfile(profiles, *name);
      if (profiles.current == *name) profiles.current.clear();
      return std::string();
    });
  });
  CLI::App* const list = profile->add_subcommand("list", "List the profiles");
  list->callback([&session] { ListProfiles(session); });
  Explain(*profile,
          "Profiles are kept in ~/.config/gyre/profiles.toml. Select one for a single command with --profile "
          "NAME, or for all with gyre profile use.",
          {});
  Explain(*save,
          "It saves --endpoints, which is required, and --ca, --cert, --key, --keyspace and --timeout.",
          {{"Save a cluster under the name \"local\"",
            "gyre profile add local --endpoints 127.0.0.1:7400,127.0.0.1:7410"}});
  Explain(*use, "The default applies unless --endpoints, --profile or one of their variables is set.",
          {{"Use \"local\" from now on", "gyre profile use local"}});
  Explain(*show, "", {{"See where \"local\" points", "gyre profile show local"}});
  Explain(*remove, "The cluster is not affected.", {{"Remove \"local\"", "gyre profile remove local"}});
  Explain(*list, "A star marks the default.", {{"List the profiles", "gyre profile list"}});
}

}  // namespace gyre::cli
