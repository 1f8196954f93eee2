// Reads the global options from where they stand.
#include "client/cli/globals.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdlib>

#include "client/cli/base/options.h"
#include "client/cli/base/text.h"
#include "client/sdk/base/endpoint.h"
#include "ring/regions.h"

namespace gyre::cli {
namespace {

constexpr std::chrono::hours kTimeoutMax{
    24 * 365};  // what a clock can be moved on by, and more than anybody waits

// Parts with nothing but blanks are left out, as in "a:1, b:2,".
std::vector<std::string> EndpointsOf(const std::string& source, const std::string& text) {
  std::vector<std::string> endpoints;
  for (const std::string& part : SplitList(text)) {
    if (part.find_first_not_of(" \t\r\n") == part.npos) continue;
    absl::StatusOr<std::string> endpoint = ReadEndpoint(part);
    if (!endpoint.ok()) throw CLI::ValidationError(source, std::string(endpoint.status().message()));
    endpoints.push_back(*std::move(endpoint));
  }
  if (endpoints.empty()) throw CLI::ValidationError(source, "must name at least one HOST:PORT");
  return endpoints;
}

std::chrono::milliseconds TimeoutOf(const std::string& text) {
  const auto parsed = ParseDuration(text);
  if (!parsed || parsed->count() == 0 || *parsed > kTimeoutMax)
    throw CLI::ValidationError("--timeout", "must be like 500ms, 5s or 1m");
  return *parsed;
}

}  // namespace

Globals::Globals(CLI::App& app) {
  const auto add = [&app](Global& global, const char* names, const char* value, const char* help) {
    global.option = app.add_option(names, global.value, help)->type_name(value)->check(NotEmpty());
  };
  add(endpoints_, "--endpoints", "HOST:PORT,...", "Nodes to connect to (default 127.0.0.1:7400)");
  add(profile_, "--profile", "NAME", "Use a connection saved by gyre profile add");
  add(region_, "--region", "NAME", "Send requests to this region (default: the first to respond)");
  add(keyspace_, "-k,--keyspace", "NAME", "The keyspace to use (default \"default\")");
  add(output_, "-o,--output", "FORMAT", "Print text or json (default text)");
  app.add_flag("--wide", wide_, "On a terminal, show all columns and whole ids");
  add(timeout_, "--timeout", "DURATION",
      "Timeout per request, such as 500ms or 1m (default 5s; 12h for node verify, cluster digests and "
      "cluster repair --wait)");
  add(ca_, "--ca", "FILE", "Use TLS, and trust these CA certificates (PEM)");
  add(certificate_, "--cert", "FILE", "Your TLS certificate (PEM)");
  add(key_, "--key", "FILE", "The private key for --cert (PEM)");
}

void Globals::ReadEnvironment(Global& global) {
  const char* const value = std::getenv(global.environment);
  global.from_environment = global.option->count() == 0 && value != nullptr && *value != '\0';
  if (global.from_environment) global.value = value;
}

bool Globals::json() {
  // The parser may have failed before it stored the value.
  if (output_.option->count() > 0) return output_.option->results().back() == "json";
  ReadEnvironment(output_);
  return output_.value == "json";
}

Profile Globals::given() const {
  const auto flag = [](const Global& global) { return global.option->count() > 0 ? global.value : ""; };
  return {.endpoints = SplitList(flag(endpoints_)),
          .ca = flag(ca_),
          .cert = flag(certificate_),
          .key = flag(key_),
          .keyspace = flag(keyspace_),
          .timeout = flag(timeout_),
          .region = flag(region_)};
}

void Globals::TakeProfile() {
  ReadEnvironment(profile_);
  const bool has_endpoints = endpoints_.option->count() > 0 || endpoints_.from_environment;
  if (profile_.value.empty() && has_endpoints) return;
  if (const std::string ignored = IgnoredProfilesPath(); !ignored.empty() && !has_endpoints)
    throw CLI::ValidationError("HOME is not set, so the profiles in " + ignored +
                               " would be ignored; set HOME, or give --endpoints");
  const absl::StatusOr<Profiles> profiles = ReadProfiles(ProfilesPath());
  if (!profiles.ok()) throw CLI::ValidationError(std::string(profiles.status().message()));
  const std::string& name = profile_.value.empty() ? profiles->current : profile_.value;
  if (name.empty()) return;
  const auto found = profiles->by_name.find(name);
  if (found == profiles->by_name.end()) throw CLI::ValidationError(NoProfile(*profiles, name));
  Use(found->second, /*over_environment=*/profile_.option->count() > 0);
}

void Globals::Use(const Profile& profile, bool over_environment) {
  const auto taken = [&](const Global& global) {
    return global.option->count() > 0 || (global.from_environment && !over_environment);
  };
  const auto use = [&](Global& global, const std::string& value) {
    if (!taken(global) && !value.empty()) global.value = value;
  };
  std::string endpoints;
  for (const std::string& endpoint : profile.endpoints) endpoints += endpoint + ",";
  use(endpoints_, endpoints);
  use(keyspace_, profile.keyspace);
  use(timeout_, profile.timeout);
  if (!taken(region_)) region_.value = profile.region;
  const bool elsewhere = taken(ca_) || taken(certificate_) || taken(key_);
  const std::pair<Global*, const std::string*> files[] = {
      {&ca_, &profile.ca}, {&certificate_, &profile.cert}, {&key_, &profile.key}};
  for (const auto& [global, file] : files) {
    if (!taken(*global)) global->value = elsewhere ? "" : *file;
  }
}

void Globals::Take(Session& session, bool asks) {
  for (Global* global : All()) ReadEnvironment(*global);
  session.json = output_.value == "json";
  if (!session.json && output_.value != "text")
    throw CLI::ValidationError("--output", "must be text or json");
  if (asks) {
    TakeProfile();
    session.endpoints =
        EndpointsOf(endpoints_.from_environment ? "GYRE_ENDPOINTS" : "--endpoints", endpoints_.value);
  }
  for (const Global* global : {&endpoints_, &region_, &profile_, &ca_, &certificate_, &key_}) {
    if (global->option->count() > 0)
      session.cluster_options += " " + global->option->get_name() + " " + AsShellWord(global->value);
  }
  if (const absl::Status status = CheckRegionName(region_.value); !status.ok() && !region_.value.empty())
    throw CLI::ValidationError("--region", std::string(status.message()));
  session.region = region_.value;
  session.keyspace = keyspace_.value;
  session.has_keyspace_option = keyspace_.option->count() > 0;
  session.wide = wide_;
  if (!timeout_.value.empty()) session.timeout = session.long_timeout = TimeoutOf(timeout_.value);
  if (ca_.value.empty() != certificate_.value.empty() || ca_.value.empty() != key_.value.empty())
    throw CLI::ValidationError("--ca, --cert, --key", "TLS needs all three");
  if (!ca_.value.empty()) session.tls = TlsFiles{ca_.value, certificate_.value, key_.value};
  session.export_globals = [this] {
    for (const Global* global : All()) setenv(global->environment, global->value.c_str(), 1);
    unsetenv(profile_.environment);  // what it said is among them
  };
}

}  // namespace gyre::cli
