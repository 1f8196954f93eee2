// The options that every command has: where the cluster is, how to prove who asks, how to answer.
#pragma once

#include <array>
#include <string>

#include "client/cli/base/session.h"
#include "client/cli/profile.h"

namespace CLI {
class Option;
}

namespace gyre::cli {

// Each is what a flag says; else the profile that --profile names; else the environment; else the profile of
// GYRE_PROFILE, or of `gyre profile use`; else a default. But what belongs together stays together:
// - The three files of TLS come from one profile, or from flags and environment.
// - With --profile, GYRE_REGION, GYRE_CA, GYRE_CERT and GYRE_KEY are not read, whatever the profile says.
// - The profile of `gyre profile use` is not read where a flag or the environment names endpoints: those may
// be
//   of another cluster.
class Globals {
 public:
  // Adds them to `app`, which reads no flags after this is gone.
  explicit Globals(CLI::App& app);
  Globals(const Globals&) = delete;
  Globals& operator=(const Globals&) = delete;

  // Fills `session` once all flags are read. Throws what becomes exit code 2. `asks`: whether the command
  // asks a cluster; others run whatever is said of one.
  void Take(Session& session, bool asks);
  // What is known of it before.
  bool json();
  // What the flags of this command line say of a cluster.
  Profile given() const;

 private:
  struct Global {
    const char* environment;
    std::string value;
    CLI::Option* option = nullptr;
    bool from_environment = false;
  };

  static void ReadEnvironment(Global& global);
  void TakeProfile();
  void Use(const Profile& profile, bool over_environment);
  std::array<Global*, 8> All() {
    return {&endpoints_, &region_, &keyspace_, &output_, &timeout_, &ca_, &certificate_, &key_};
  }

  Global profile_{"GYRE_PROFILE", ""};
  Global endpoints_{"GYRE_ENDPOINTS", "127.0.0.1:7400"};
  Global region_{"GYRE_REGION", ""};
  Global keyspace_{"GYRE_KEYSPACE", "default"};
  Global output_{"GYRE_OUTPUT", "text"};
  Global timeout_{"GYRE_TIMEOUT", ""};  // empty: the defaults in Session
  Global ca_{"GYRE_CA", ""};
  Global certificate_{"GYRE_CERT", ""};
  Global key_{"GYRE_KEY", ""};
  bool wide_ = false;
};

}  // namespace gyre::cli
