// Most settings have two spellings: `role_arn` in a profile is AWS_ROLE_ARN in the environment.
#include "client/common/s3/ignored.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <algorithm>

namespace gyre::backup::s3 {
namespace {

// Below "s3 =": those that Gyre follows, and those that change nothing that an operator relies on.
constexpr std::string_view kQuietS3Settings[] = {"addressing_style",
                                                 "endpoint_url",
                                                 "sse",
                                                 "sse_kms_key_id",
                                                 "storage_class",
                                                 "io_chunksize",
                                                 "max_concurrent_requests",
                                                 "max_queue_size",
                                                 "multipart_chunksize",
                                                 "multipart_threshold",
                                                 "payload_signing_enabled",
                                                 "preferred_transfer_client"};

bool AsksForSomething(const std::string& value) {
  return !value.empty() && !absl::EqualsIgnoreCase(value, "false") && value != "s3v4";
}

// Empty if the setting is in neither place.
std::string SpellingInUse(const std::string& name, const Environment& environment,
                          const IniSection& profile) {
  std::string variable = "AWS_" + absl::AsciiStrToUpper(name);
  if (const std::string value = environment(variable.c_str()); !value.empty())
    return AsksForSomething(value) ? variable : "";
  return profile.contains(name) && AsksForSomething(profile.at(name)) ? name : "";
}

}  // namespace

std::string UnsupportedKeySource(const Environment& environment, const IniSection& profile) {
  for (const char* const name :
       {"role_arn", "web_identity_token_file", "sso_session", "sso_start_url", "login_session",
        "credential_source", "container_credentials_relative_uri", "container_credentials_full_uri"}) {
    if (std::string found = SpellingInUse(name, environment, profile); !found.empty()) return found;
  }
  return "";
}

std::vector<std::string> IgnoredSettings(const Environment& environment, const IniSection& profile,
                                         const Settings& settings) {
  std::vector<std::string> warnings;
  // Temporary keys are probably those of that role, exported as the warning advises.
  if (const std::string source = UnsupportedKeySource(environment, profile);
      !source.empty() &&
      (settings.keys.token.empty() || (!settings.keys.file.empty() && profile.contains(source)))) {
    warnings.push_back("gyre ignores " + source + ", and uses the keys in " + settings.keys.origin() + "; " +
                       kExportKeys);
  }
  for (const char* const name : {"use_fips_endpoint", "use_dualstack_endpoint", "endpoint", "s3_endpoint"}) {
    const std::string found = SpellingInUse(name, environment, profile);
    if (found.empty() || !settings.endpoint.empty()) continue;
    warnings.push_back(
        "gyre ignores " + found +
        ", and uses the usual endpoint of Amazon S3; set AWS_ENDPOINT_URL to the one you want");
  }
  if (const std::string found = SpellingInUse("ignore_configured_endpoint_urls", environment, profile);
      !found.empty() && !settings.endpoint.empty()) {
    warnings.push_back("gyre ignores " + found + ", and uses the configured endpoint; remove one of the two");
  }
  for (const auto& [name, value] : profile) {
    if (name.starts_with("s3.") && AsksForSomething(value) &&
        std::ranges::count(kQuietS3Settings, name.substr(3)) == 0) {
      warnings.push_back("gyre ignores " + name + "; check its spelling, or use a profile without it");
    }
  }
  return warnings;
}

}  // namespace gyre::backup::s3
