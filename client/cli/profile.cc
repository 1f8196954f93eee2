// Profiles as TOML.
#include "client/cli/profile.h"

#include <absl/cleanup/cleanup.h>
#include <absl/status/status.h>
#include <absl/time/clock.h>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <pwd.h>
#include <sstream>
#include <sys/file.h>
#include <sys/stat.h>
#include <toml++/toml.h>
#include <unistd.h>

#include "client/sdk/base/endpoint.h"
#include "proto/support/input/toml_text.h"
#include "proto/support/text/encoding.h"
#include "storage/files/replace.h"
#include "storage/time/steady_now.h"

namespace gyre::cli {
namespace {

namespace fs = std::filesystem;

constexpr size_t kFileBytesMax = 1024 * 1024;
constexpr char kProfilesName[] = "/gyre/profiles.toml";
constexpr char kHead[] = "# Written by gyre profile, which keeps no other comments.\n";

// Thrown while the file is read.
struct WrongProfile {
  toml::source_region where;
  std::string what;
};

std::string TextOf(const toml::node& node, const std::string& name) {
  if (!node.is_string() || node.as_string()->get().empty())
    throw WrongProfile{node.source(), name + " must be a quoted string that is not empty"};
  return node.as_string()->get();
}

std::vector<std::string> EndpointsOf(const toml::node& node) {
  std::vector<std::string> endpoints;
  if (!node.is_array() || node.as_array()->empty())
    throw WrongProfile{node.source(), "endpoints is written as [\"HOST:PORT\", ...]"};
  for (const toml::node& one : *node.as_array()) {
    absl::StatusOr<std::string> endpoint = ReadEndpoint(TextOf(one, "an endpoint"));
    if (!endpoint.ok()) throw WrongProfile{one.source(), std::string(endpoint.status().message())};
    endpoints.push_back(*std::move(endpoint));
  }
  return endpoints;
}

Profile ProfileOf(const toml::table& table) {
  Profile profile;
  for (const auto& [key, node] : table) {
    const std::string name(key.str());
    bool known = name == "endpoints";
    if (known) profile.endpoints = EndpointsOf(node);
    for (const ProfileText& member : kProfileTexts) {
      if (name != member.name) continue;
      profile.*member.text = TextOf(node, name);
      known = true;
    }
    if (!known) {
      throw WrongProfile{key.source(), "a profile has no \"" + name +
                                           "\", only endpoints, ca, cert, key, keyspace, timeout and region"};
    }
  }
  if (profile.endpoints.empty()) throw WrongProfile{table.source(), "this profile has no endpoints"};
  if (profile.ca.empty() != profile.cert.empty() || profile.ca.empty() != profile.key.empty())
    throw WrongProfile{table.source(), "TLS needs all three: ca, cert and key"};
  return profile;
}

Profiles ProfilesOf(const toml::table& root) {
  Profiles profiles;
  for (const auto& [key, node] : root) {
    if (key == "current") {
      profiles.current = TextOf(node, "current");
    } else if (key == "profiles" && node.is_table()) {
      for (const auto& [name, profile] : *node.as_table()) {
        if (!profile.is_table()) throw WrongProfile{name.source(), "a profile begins with [profiles.NAME]"};
        profiles.by_name[std::string(name.str())] = ProfileOf(*profile.as_table());
      }
    } else {
      throw WrongProfile{key.source(), "only current and [profiles.NAME] are allowed here"};
    }
  }
  return profiles;
}

absl::Status CannotWrite(const fs::path& path) {
  return absl::PermissionDeniedError("cannot write " + path.string() + ": " + std::strerror(errno));
}

absl::Status WriteProfiles(const fs::path& target, const Profiles& profiles) {
  toml::table by_name;
  for (const auto& [name, profile] : profiles.by_name) {
    toml::table table;
    toml::array endpoints;
    for (const std::string& endpoint : profile.endpoints) endpoints.push_back(endpoint);
    table.insert("endpoints", std::move(endpoints));
    for (const ProfileText& member : kProfileTexts) {
      if (!(profile.*member.text).empty()) table.insert(member.name, profile.*member.text);
    }
    by_name.insert(name, std::move(table));
  }
  toml::table root;
  if (!profiles.current.empty()) root.insert("current", profiles.current);
  root.insert("profiles", std::move(by_name));
  std::ostringstream text;
  text << kHead << root << "\n";

  const std::string beside = target.string() + "." + std::to_string(getpid());
  const Replacing how = {.folder = AT_FDCWD,
                         .name = target,
                         .part = beside,
                         .durable = Durable::kIfPossible,
                         .keep_owner = true};
  if (ReplaceFile(how, text.str(), 0600)) return absl::OkStatus();
  return CannotWrite(target);
}

}  // namespace

std::string ProfilesPath() {
  if (const char* config = std::getenv("XDG_CONFIG_HOME"); config != nullptr && *config == '/')
    return std::string(config) + kProfilesName;
  if (const char* home = std::getenv("HOME"); home != nullptr && *home != '\0')
    return std::string(home) + "/.config" + kProfilesName;
  return "";
}

std::string IgnoredProfilesPath() {
  if (!ProfilesPath().empty()) return "";
  std::vector<char> buffer(size_t{16} << 10);
  passwd account{};
  passwd* found = nullptr;
  if (getpwuid_r(geteuid(), &account, buffer.data(), buffer.size(), &found) != 0 || found == nullptr)
    return "";
  const std::string path = std::string(account.pw_dir) + "/.config" + kProfilesName;
  return access(path.c_str(), F_OK) == 0 ? path : "";
}

absl::StatusOr<Profiles> ReadProfiles(const std::string& path) {
  if (std::error_code error; !fs::exists(path, error)) {
    if (!error) return Profiles{};
    return absl::InvalidArgumentError(path + " cannot be read: " + error.message());
  }
  std::ifstream file(path, std::ios::binary);
  std::string text(kFileBytesMax + 1, '\0');
  file.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (!file.eof()) {
    return absl::InvalidArgumentError(
        path + (file.good() ? " is longer than the 1 MiB that is read" : " cannot be read"));
  }
  text.resize(static_cast<size_t>(file.gcount()));
  absl::StatusOr<std::string> decoded = DecodeText(text);
  if (!decoded.ok()) return absl::InvalidArgumentError(path + " " + std::string(decoded.status().message()));
  text = *std::move(decoded);
  if (NestsTooDeeply(text)) return absl::InvalidArgumentError(path + ": a key has too many dotted parts");
  const auto wrong = [&](const toml::source_region& where, const std::string& what) {
    return absl::InvalidArgumentError(path + ":" + std::to_string(where.begin.line) + ":" +
                                      std::to_string(where.begin.column) + ": " + what);
  };
  try {
    return ProfilesOf(toml::parse(text));
  } catch (const toml::parse_error& error) {
    return wrong(error.source(), WithAdvice(error.description(), text, error.source().begin.line));
  } catch (const WrongProfile& error) {
    return wrong(error.where, error.what);
  }
}

absl::Status ChangeProfiles(const std::string& path, const std::function<absl::Status(Profiles&)>& change) {
  // A link to a file that is kept elsewhere stays one.
  std::error_code no_file;
  const fs::path real = fs::canonical(path, no_file);
  const fs::path target = no_file ? fs::path(path) : real;
  for (const fs::path& folder : {target.parent_path().parent_path(), target.parent_path()}) {
    if (mkdir(folder.c_str(), 0700) != 0 && errno != EEXIST) return CannotWrite(folder);
  }
  // The folder is locked, because the file is replaced.
  const int folder = open(target.parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (folder < 0) return CannotWrite(target.parent_path());
  const absl::Cleanup unlock = [folder] { close(folder); };
  const absl::Time give_up = SteadyNow() + absl::Seconds(10);
  while (flock(folder, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
    if (SteadyNow() > give_up)
      return absl::UnavailableError("another program has been changing " + path +
                                    " for ten seconds; end it, and try again");
    absl::SleepFor(absl::Milliseconds(5));
  }
  absl::StatusOr<Profiles> profiles = ReadProfiles(path);
  if (!profiles.ok()) return profiles.status();
  if (absl::Status status = change(*profiles); !status.ok()) return status;
  return WriteProfiles(target, *profiles);
}

std::string NoProfile(const Profiles& profiles, const std::string& name) {
  std::string names;
  for (const auto& [each, profile] : profiles.by_name) names += (names.empty() ? "" : ", ") + each;
  return "there is no profile \"" + name + "\"" +
         (names.empty() ? std::string("; create one with gyre profile add") : ", only " + names);
}

}  // namespace gyre::cli
