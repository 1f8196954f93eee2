// gyred's settings: what they are, and how they are read from files, environment and command line.
//
// Precedence: flag > environment > file > default. A setting is named `section.name`; in a file it stands in
// its [section], in the environment it is GYRE_SECTION_NAME, as a flag --section.name=VALUE. The table in
// settings_table.cc is the one list of them: parsing, --help and --print-config all come from it.
#pragma once

#include <absl/status/statusor.h>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/engine.h"

namespace gyre {

// What --version prints and what a node tells its peers; the version in CMakeLists.txt.
inline constexpr std::string_view kGyredVersion = "0.9.0";

enum class LogLevel : uint8_t { kDebug, kInfo, kWarning, kError };
enum class LogFormat : uint8_t { kText, kJson };

// All settings, checked. Addresses are HOST:PORT, an IPv6 host in brackets. Defaults and limits:
// settings_table.cc.
struct Config {
  struct Node {
    std::string data_dir;
    std::string name;  // as set, or else made from the name of the host
    std::string region;
    std::string zone;
    uint32_t weight = 0;
    std::string machine;  // empty: the kernel's boot id names it
    int per_machine = 1;
    bool reset_after_removal = false;
    int final_exit_code = 3;
    bool operator==(const Node&) const = default;
  } node;
  struct Listen {
    std::string client;
    std::string peer;
    std::string http;
    std::string advertise_client;  // where others reach listen.client; never a wildcard
    std::string advertise_peer;
    bool reflection = false;
    bool operator==(const Listen&) const = default;
  } listen;
  struct Cluster {
    std::vector<std::string> seeds;  // peer addresses
    int bootstrap_expect = 0;        // 0: unset
    bool auto_join = false;
    bool ignore_take_over = false;
    bool operator==(const Cluster&) const = default;
  } cluster;
  struct Storage {
    Durability durability = Durability::kDisk;
    bool blob_files = false;
    std::chrono::milliseconds scrub_interval{0};  // 0: no regular scrubs
    uint64_t memory_bytes = 0;                    // one of these two is 0
    double memory_share = 0;                      // of what the machine or the control group allows
    bool operator==(const Storage&) const = default;
  } storage;
  struct Limits {
    size_t value_bytes = 0;
    size_t siblings = 0;
    size_t record_bytes = 0;  // at least a value and 64 KiB
    uint64_t partition_rows = 0;
    uint64_t partition_bytes = 0;
    size_t requests_in_flight = 0;
    size_t call_bytes = 0;
    std::vector<std::string> shares;  // as ParseShareRule takes them
    uint64_t hint_bytes = 0;          // one of these two is 0
    double hint_share = 0;            // of the disk
    size_t watch_bytes = 0;
    uint64_t disk_reserve_bytes = 0;
    size_t connections = 0;    // of each port
    size_t network_bytes = 0;  // of each port; 0: unset
    std::chrono::milliseconds clock_drift{0};
    std::chrono::milliseconds thread_stall{0};
    bool operator==(const Limits&) const = default;
  } limits;
  struct Security {
    std::string ca;  // files; all three, or none
    std::string certificate;
    std::string key;
    std::vector<std::string> permissions;
    std::vector<std::string> revoked;
    bool allow_insecure = false;
    bool on() const { return !ca.empty(); }
    bool operator==(const Security&) const = default;
  } security;
  struct Log {
    LogLevel level = LogLevel::kInfo;
    LogFormat format = LogFormat::kText;
    std::chrono::milliseconds slow_request{0};  // 0: none is told
    bool operator==(const Log&) const = default;
  } log;
  bool operator==(const Config&) const = default;
};

// What one command line asks for.
struct Invocation {
  enum class Action : uint8_t { kServe, kPrint, kCheck, kPrintIdentity, kAcceptDamage };
  Action action = Action::kServe;
  Config config;     // for all but kPrint
  std::string text;  // for kPrint: goes to stdout as it is, then exit 0
  // Sentences about what is allowed and has no effect, each with where it stands: for the log, or stderr.
  std::vector<std::string> warnings;
  std::map<std::string, std::string> texts;  // for kServe: each setting as it was given, by name
  std::vector<std::string> files;            // of --config
};

// Reads a command line (without the program's name) and an environment of NAME=VALUE. Reads the files of
// --config (given several times, the later file wins, setting by setting) and opens nothing else. Errors are
// INVALID_ARGUMENT, a sentence that names the setting and where it stands (for a file, FILE:LINE).
absl::StatusOr<Invocation> ReadConfig(std::span<const std::string> arguments,
                                      std::span<const std::string> environment);

}  // namespace gyre
