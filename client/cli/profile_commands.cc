// Keeps clusters by name.
#include "client/cli/profile_commands.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <filesystem>
#include <memory>

#include "client/base/endpoint.h"
#include "client/cli/base/text.h"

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
  return json;
}

// Reads the file, lets `change` work on it, and writes it. `change` returns what is wrong, or "".
void Change(Session& session, const std::function<std::string(Profiles&)>& change) {
  const std::string path = ProfilesPath();
  if (path.empty()) {
    return session.Fail(kOtherFailure, "FAILED_PRECONDITION",
                        "neither XDG_CONFIG_HOME nor HOME says where profiles are kept");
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
    return "there is a profile \"" + name + "\" already: gyre profile remove " + name + " makes room";
  if (profile.endpoints.empty()) return "--endpoints says where the cluster is: it must be given";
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
  Table rows = {{" ", "NAME", "ENDPOINTS", "KEYSPACE", "TLS"}};
  for (const auto& [name, profile] : profiles->by_name) {
    all.push_back(ProfileJson(*profiles, name, profile));
    rows.push_back({name == profiles->current ? "*" : " ", name, WithCommas(profile.endpoints),
                    profile.keyspace.empty() ? "-" : profile.keyspace, profile.ca.empty() ? "-" : "yes"});
  }
  if (session.json) return session.Print(all);
  session.Print(rows);
}

void Show(Session& session, const std::string& name) {
  const auto profiles = ReadProfiles(ProfilesPath());
  if (!profiles.ok()) return session.FailUsage(std::string(profiles.status().message()));
  const auto found = profiles->by_name.find(name);
  if (found == profiles->by_name.end()) return session.FailUsage(NoProfile(*profiles, name));
  if (session.json) return session.Print(ProfileJson(*profiles, name, found->second));
  Table rows = {{"endpoints", WithCommas(found->second.endpoints)}};
  for (const ProfileText& member : kProfileTexts) {
    if (const std::string& text = found->second.*member.text; !text.empty())
      rows.push_back({member.name, text});
  }
  session.Print(rows);
}

}  // namespace

void AddProfileCommands(CLI::App& app, Session& session, std::function<Profile()> given) {
  CLI::App* profile = app.add_subcommand("profile", "clusters by name, kept in a file of yours");
  profile->require_subcommand(1);
  const auto name = std::make_shared<std::string>();
  const auto add = [&](const char* command, const char* help, std::function<void()> run) {
    CLI::App* const added = profile->add_subcommand(command, help);
    added->add_option("NAME", *name, "of the profile")->required();
    added->callback(std::move(run));
  };
  add("add", "keep --endpoints, --ca, --cert, --key, --keyspace and --timeout of this line as NAME",
      [&session, name, given = std::move(given)] {
        Change(session, [&](Profiles& profiles) { return Add(profiles, *name, given()); });
      });
  add("use", "the cluster of all commands that name neither endpoints nor a profile", [&session, name] {
    Change(session, [&](Profiles& profiles) {
      if (!profiles.by_name.contains(*name)) return NoProfile(profiles, *name);
      profiles.current = *name;
      return std::string();
    });
    for (const char* stronger : {"GYRE_ENDPOINTS", "GYRE_PROFILE"}) {
      const char* const value = std::getenv(stronger);
      if (session.exit_code != kDone || value == nullptr || *value == '\0') continue;
      session.Note(std::string(stronger) + " is set to " + value + " here, and is stronger");
    }
  });
  add("show", "what a profile says", [&session, name] { Show(session, *name); });
  add("remove", "forget a profile; the cluster stays as it is", [&session, name] {
    Change(session, [&](Profiles& profiles) {
      if (profiles.by_name.erase(*name) == 0) return NoProfile(profiles, *name);
      if (profiles.current == *name) profiles.current.clear();
      return std::string();
    });
  });
  profile->add_subcommand("list", "all profiles; * marks the one in use")->callback([&session] {
    ListProfiles(session);
  });
}

}  // namespace gyre::cli
