// Clusters by name: the file of the user's configuration folder in which `gyre profile` keeps them.
//
//   current = "prod"
//   [profiles.prod]
//   endpoints = ["db1.example:7400"]
//   ca = "/home/ann/certs/ca.pem"      # with cert and key; these, keyspace, timeout and region may be
//   missing
#pragma once

#include <absl/status/statusor.h>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace gyre::cli {

// What a command line would say by the flags of these names. Empty: nothing.
struct Profile {
  std::vector<std::string> endpoints;
  std::string ca;
  std::string cert;
  std::string key;
  std::string keyspace;
  std::string timeout;
  std::string region;
};

// All but the endpoints, by the names of their flags.
struct ProfileText {
  const char* name;
  std::string Profile::* text;
};
inline constexpr ProfileText kProfileTexts[] = {
    {"ca", &Profile::ca},           {"cert", &Profile::cert},
    {"key", &Profile::key},         {"keyspace", &Profile::keyspace},
    {"timeout", &Profile::timeout}, {"region", &Profile::region}};

struct Profiles {
  std::string current;  // the one that is used where no other is named; may be empty, or gone
  std::map<std::string, Profile> by_name;
};

// $XDG_CONFIG_HOME/gyre/profiles.toml, else below ~/.config; "" when the environment says neither.
std::string ProfilesPath();

// The profiles file in the account's home directory, if it exists and ProfilesPath is ""; otherwise "".
std::string IgnoredProfilesPath();

// None when there is no file. INVALID_ARGUMENT says FILE:LINE:COLUMN and what is wrong there.
absl::StatusOr<Profiles> ReadProfiles(const std::string& path);

// Reads the file, lets `change` work on it, and replaces it as a whole. Other programs that change it wait
// meanwhile; UNAVAILABLE when this one has waited ten seconds. Makes the folder; both are for their owner
// only. Other errors: those of ReadProfiles and of `change`, and PERMISSION_DENIED when it cannot be written.
absl::Status ChangeProfiles(const std::string& path, const std::function<absl::Status(Profiles&)>& change);

// A sentence: there is no such profile, but those.
std::string NoProfile(const Profiles& profiles, const std::string& name);

}  // namespace gyre::cli
