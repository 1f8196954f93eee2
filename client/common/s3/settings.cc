// Finds and checks the settings. Errors do not repeat a wrong value, which may be a misplaced key.
#include "client/common/s3/settings.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <absl/synchronization/mutex.h>
#include <absl/time/clock.h>
#include <algorithm>
#include <cstdlib>
#include <nlohmann/json.hpp>

#include "client/common/s3/address.h"
#include "client/common/s3/ignored.h"
#include "client/common/s3/ini.h"
#include "client/common/s3/rules.h"
#include "client/common/store/command_output.h"

namespace gyre::backup::s3 {
namespace {

struct Profile {
  std::string name;
  IniSection values;            // of both files
  Keys keys;                    // all from one file
  bool lacks_services = false;  // It names a services section that does not exist.
};

std::string FirstGiven(std::initializer_list<std::string> values) {
  for (const std::string& value : values) {
    if (!value.empty()) return value;
  }
  return "";
}

std::string ExpandHome(const std::string& path, const Environment& environment) {
  return path.starts_with("~/") ? environment("HOME") + path.substr(1) : path;
}

Keys KeysIn(IniSection section, const std::string& file) {
  return {.id = section["aws_access_key_id"],
          .secret = section["aws_secret_access_key"],
          .token = section["aws_session_token"],
          .file = file};
}

absl::StatusOr<Profile> LoadProfile(const Environment& environment) {
  const std::string credentials_path =
      ExpandHome(FirstGiven({environment("AWS_SHARED_CREDENTIALS_FILE"), "~/.aws/credentials"}), environment);
  const std::string config_path =
      ExpandHome(FirstGiven({environment("AWS_CONFIG_FILE"), "~/.aws/config"}), environment);
  auto credentials = ReadIni(credentials_path);
  if (!credentials.ok()) return credentials.status();
  auto config = ReadIni(config_path);
  if (!config.ok()) return config.status();

  const char* const variable = environment("AWS_PROFILE").empty() ? "AWS_DEFAULT_PROFILE" : "AWS_PROFILE";
  const std::string name = FirstGiven({environment(variable), "default"});
  const std::string heading = config->contains("profile " + name) ? "profile " + name : name;
  if (name != "default" && !credentials->contains(name) && !config->contains(heading)) {
    return absl::FailedPreconditionError("the profile " + name + " is neither in " + credentials_path +
                                         " nor in " + config_path + "; add it, or correct " + variable);
  }
  IniSection values = (*credentials)[name];
  Keys keys = KeysIn(values, credentials_path);
  if (const Keys others = KeysIn((*config)[heading], config_path); keys.id.empty() && !others.id.empty())
    keys = others;
  values.merge((*config)[heading]);
  const bool lacks_services =
      !values["services"].empty() && !config->contains("services " + values["services"]);
  values["endpoint_url"] = FirstGiven({(*config)["services " + values["services"]]["s3.endpoint_url"],
                                       values["s3.endpoint_url"], values["endpoint_url"]});
  return Profile{.name = name, .values = values, .keys = keys, .lacks_services = lacks_services};
}

struct ExpiringKeys {
  Keys keys;
  absl::Time expiry = absl::InfinitePast();
};

absl::StatusOr<ExpiringKeys> KeysOfProcess(const std::string& command, const std::string& profile) {
  const std::string process = "the credential_process of the profile " + profile;
  const absl::StatusOr<std::string> output = CommandOutput(command);
  if (!output.ok()) {
    return absl::PermissionDeniedError(process + " " + std::string(output.status().message()) +
                                       "; run it by hand to see why");
  }
  nlohmann::json fields = nlohmann::json::parse(*output, nullptr, /*allow_exceptions=*/false);
  if (!fields.is_object()) fields = nlohmann::json::object();
  const auto text = [&](const char* name) {
    return fields[name].is_string() ? fields[name].get<std::string>() : "";
  };
  Keys keys = {.id = text("AccessKeyId"),
               .secret = text("SecretAccessKey"),
               .token = text("SessionToken"),
               .file = process};
  // Keys without a readable expiry are used until the service refuses them.
  absl::Time expiry;
  if (!absl::ParseTime(absl::RFC3339_full, text("Expiration"), &expiry, nullptr))
    expiry = absl::InfiniteFuture();
  if (fields["Version"] == 1 && !keys.id.empty() && !keys.secret.empty()) return ExpiringKeys{keys, expiry};
  return absl::PermissionDeniedError(
      process + " must print a JSON object with \"Version\": 1, AccessKeyId and SecretAccessKey");
}

// An import opens a store for each location, and the command may ask for a one-time password at each run.
class ProcessKeyCache {
 public:
  absl::StatusOr<Keys> Get(const std::string& command, const std::string& profile, const Keys& refused) {
    const absl::MutexLock lock(&mutex_);
    ExpiringKeys& cached = cached_[{profile, command}];
    if (absl::Now() < cached.expiry && cached.keys != refused) return cached.keys;
    const absl::StatusOr<ExpiringKeys> fresh = KeysOfProcess(command, profile);
    cached = fresh.value_or(ExpiringKeys());
    if (!fresh.ok()) return fresh.status();
    return cached.keys;
  }

 private:
  absl::Mutex mutex_;
  std::map<std::pair<std::string, std::string>, ExpiringKeys> cached_ ABSL_GUARDED_BY(mutex_);
};

absl::StatusOr<Keys> FindKeys(const Environment& environment, const Profile& profile, const Keys& refused) {
  static auto* const cache = new ProcessKeyCache;
  Keys keys = {.id = environment("AWS_ACCESS_KEY_ID"),
               .secret = environment("AWS_SECRET_ACCESS_KEY"),
               .token = environment("AWS_SESSION_TOKEN"),
               .file = ""};
  if (keys.id.empty() != keys.secret.empty()) {
    return absl::PermissionDeniedError(
        "only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set; set both");
  }
  if (!keys.id.empty()) return keys;
  if (!profile.keys.id.empty() && !profile.keys.secret.empty()) return profile.keys;
  if (const auto command = profile.values.find("credential_process"); command != profile.values.end())
    return cache->Get(command->second, profile.name, refused);
  if (const std::string source = UnsupportedKeySource(environment, profile.values); !source.empty()) {
    return absl::PermissionDeniedError("the profile " + profile.name + " gets its keys by " + source +
                                       ", which is not supported; " + kExportKeys);
  }
  return absl::PermissionDeniedError(
      "there are no keys, and gyre asks no metadata service; set AWS_ACCESS_KEY_ID and "
      "AWS_SECRET_ACCESS_KEY, or put both below [" +
      profile.name + "] in " + profile.keys.file);
}

bool IsEndpoint(const std::string& url) {
  return (url.starts_with("http://") || url.starts_with("https://")) &&
         url.find_first_of("@?#") == url.npos && std::ranges::all_of(url, absl::ascii_isgraph);
}

absl::Status CheckSettings(const Settings& settings) {
  if (std::ranges::any_of(settings.keys.id + settings.keys.secret + settings.keys.token,
                          absl::ascii_iscntrl)) {
    return absl::PermissionDeniedError(
        "a key or the session token holds a line break or another control character; copy it again");
  }
  if (!IsRegion(settings.region)) {
    return absl::FailedPreconditionError("the region is malformed; set AWS_REGION to a name like eu-west-1");
  }
  if (!settings.endpoint.empty() && !IsEndpoint(settings.endpoint)) {
    return absl::FailedPreconditionError(
        "the endpoint is malformed; write AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL or endpoint_url as "
        "https://HOST[:PORT], without keys or a query");
  }
  return absl::OkStatus();
}

// `name` is in the profile, usually below "s3 =", or in the variable S3_NAME.
std::string S3Setting(const std::string& name, const Environment& environment, IniSection& values) {
  return FirstGiven(
      {environment(("S3_" + absl::AsciiStrToUpper(name)).c_str()), values["s3." + name], values[name]});
}

absl::Status SetAddressing(const std::string& style, Settings& settings) {
  if (style.empty() || style == "auto") return absl::OkStatus();
  if (style != "path" && style != "virtual")
    return absl::FailedPreconditionError(
        "S3_ADDRESSING_STYLE or addressing_style must be auto, path or virtual");
  settings.addressing = style == "path" ? Addressing::kPath : Addressing::kVirtual;
  if (style == "path" || settings.endpoint.empty()) return absl::OkStatus();
  const std::string host = settings.endpoint.substr(settings.endpoint.find("//") + 2);
  if (host.starts_with('[') || host.find_first_not_of("0123456789.:") == host.find('/')) {
    settings.addressing = Addressing::kPath;
    settings.warnings.emplace_back(
        "gyre ignores the addressing style virtual, because the endpoint is an IP address; use its host "
        "name, or the style path");
  }
  return absl::OkStatus();
}

absl::Status SetPutHeaders(const Environment& environment, IniSection& values, Settings& settings) {
  const std::string storage_class = S3Setting("storage_class", environment, values);
  const std::string key = S3Setting("sse_kms_key_id", environment, values);
  const std::string sse = FirstGiven({S3Setting("sse", environment, values), key.empty() ? "" : "aws:kms"});
  if (!std::ranges::all_of(storage_class + key, absl::ascii_isgraph)) {
    return absl::FailedPreconditionError(
        "the storage class or the id of the KMS key holds a space or a special character; copy it again");
  }
  if (IsArchiveClass(storage_class)) {
    return absl::FailedPreconditionError(
        "a backup reads what it has written, so S3_STORAGE_CLASS or storage_class cannot be an archive; use "
        "a class like STANDARD_IA or GLACIER_IR");
  }
  if (!sse.empty() && sse != "aws:kms" && sse != "aws:kms:dsse" && (sse != "AES256" || !key.empty())) {
    return absl::FailedPreconditionError(
        "S3_SSE or sse must be aws:kms or aws:kms:dsse, or AES256 if there is no KMS key");
  }
  settings.put_headers = {{"x-amz-storage-class", storage_class},
                          {"x-amz-server-side-encryption", sse},
                          {"x-amz-server-side-encryption-aws-kms-key-id", key}};
  std::erase_if(settings.put_headers, [](const auto& header) { return header.second.empty(); });
  return absl::OkStatus();
}

}  // namespace

std::string ProcessEnvironment(const char* name) {
  const char* const value = std::getenv(name);
  // A value that was taken from a file often has that file's line end.
  return value == nullptr ? "" : std::string(absl::StripAsciiWhitespace(value));
}

absl::StatusOr<Settings> LoadSettings(const Environment& environment, const Keys& refused) {
  auto profile = LoadProfile(environment);
  if (!profile.ok()) return profile.status();
  const auto keys = FindKeys(environment, *profile, refused);
  if (!keys.ok()) return keys.status();
  IniSection& values = profile->values;

  Settings settings;
  settings.keys = *keys;
  settings.region = FirstGiven(
      {environment("AWS_REGION"), environment("AWS_DEFAULT_REGION"), values["region"], "us-east-1"});
  settings.endpoint = FirstGiven(
      {environment("AWS_ENDPOINT_URL_S3"), environment("AWS_ENDPOINT_URL"), values["endpoint_url"]});
  // A lone "/" must not become the empty endpoint, which is Amazon's.
  while (settings.endpoint.size() > 1 && settings.endpoint.ends_with('/')) settings.endpoint.pop_back();
  settings.ca_bundle =
      ExpandHome(FirstGiven({environment("AWS_CA_BUNDLE"), values["ca_bundle"]}), environment);

  if (const std::string text = FirstGiven({environment("AWS_MAX_ATTEMPTS"), values["max_attempts"]});
      !text.empty()) {
    if (!absl::SimpleAtoi(text, &settings.attempts_max.emplace()) || settings.attempts_max < 1) {
      return absl::FailedPreconditionError(
          "AWS_MAX_ATTEMPTS or max_attempts must be a whole number, at least 1");
    }
  }
  // Its name does not begin with GYRE_, because gyred refuses to start with such a variable that it does not
  // know.
  if (const std::string text = environment("S3_STALL_SECONDS"); !text.empty()) {
    int seconds = 0;
    if (!absl::SimpleAtoi(text, &seconds) || seconds < 1 || seconds > 3600) {
      return absl::FailedPreconditionError("S3_STALL_SECONDS must be a whole number from 1 to 3600");
    }
    settings.stall = absl::Seconds(seconds);
  }
  settings.warnings = IgnoredSettings(environment, values, settings);
  if (profile->lacks_services) {
    settings.warnings.push_back("gyre ignores services in the profile " + profile->name +
                                ", because the config file has no such section; check its spelling");
  }
  if (*keys == profile->keys && values.contains("credential_process")) {
    settings.warnings.push_back("gyre ignores credential_process, and uses the keys in " + keys->file +
                                "; remove one of the two");
  }
  absl::Status status = CheckSettings(settings);
  if (status.ok()) status = SetAddressing(S3Setting("addressing_style", environment, values), settings);
  if (status.ok()) status = SetPutHeaders(environment, values, settings);
  if (!status.ok()) return status;
  return settings;
}

}  // namespace gyre::backup::s3
