// Keys, region and endpoint, from the variables and files that the AWS command line reads.
#pragma once

#include <absl/status/statusor.h>
#include <absl/time/time.h>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/common/s3/address.h"

namespace gyre::backup::s3 {

struct Keys {
  std::string id;
  std::string secret;
  std::string token;  // empty unless the keys are temporary
  std::string file;   // the file or command that can renew them, for messages; empty for the environment

  std::string origin() const { return file.empty() ? "the AWS_ variables" : file; }
  bool operator==(const Keys&) const = default;
};

struct Settings {
  Keys keys;
  std::string region;
  std::string endpoint;   // without '/' at its end; empty for Amazon's
  std::string ca_bundle;  // empty for the system's authorities
  std::optional<int> attempts_max;
  std::optional<absl::Duration> stall;
  Addressing addressing = Addressing::kAuto;
  std::map<std::string, std::string> put_headers;  // for the storage class and server-side encryption
  std::vector<std::string> warnings;               // about ignored settings
};

// The value of a variable, which is empty if it is not set.
using Environment = std::function<std::string(const char* name)>;
std::string ProcessEnvironment(const char* name);

// A variable is stronger than the credentials file, which is stronger than the config file. Without other
// keys it runs the profile's credential_process, for up to two minutes. It asks no metadata service.
// The process remembers that command's keys until they expire, or are passed as `refused`. Threads: any.
// PERMISSION_DENIED if there are no usable keys, FAILED_PRECONDITION if anything else is wrong.
absl::StatusOr<Settings> LoadSettings(const Environment& environment, const Keys& refused = {});

}  // namespace gyre::backup::s3
