// The flags that both gateways have, and the parsing of a gateway's command line.
#pragma once

#include <absl/status/status.h>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "gyre/client.h"

namespace CLI {  // NOLINT(readability-identifier-naming): the library's
class App;
}

namespace gyre::gateway {

struct ListenAddress {
  std::string host = "127.0.0.1";
  uint16_t port = 0;

  // Takes IP:PORT as `host` and `port`. Returns false for anything else.
  bool SetListen(const std::string& text);
  bool listens_on_loopback() const { return host.starts_with("127.") || host == "::1"; }
};

struct CommonFlags : ListenAddress {
  std::vector<std::string> endpoints = {"127.0.0.1:7400"};
  std::string region;
  TlsFiles cluster_tls;
  uint32_t threads = 0;  // 0: by the number of cores
  uint32_t connections = 10'000;
  uint32_t memory_mib = 512;
  bool help = false;
  bool version = false;

  size_t event_loops() const;
  Options client_options() const;
};

// Help lists the flags in the order in which they were added. Whatever a flag sets must outlive the table.
class FlagTable {
 public:
  FlagTable(const char* program, const char* description, CommonFlags& flags);
  ~FlagTable();

  // `set` returns false if the text is not a `value`.
  void AddText(const char* name, const char* value, const char* help,
               const std::function<bool(const std::string&)>& set);
  void AddFile(const char* name, std::string& path, const char* help);
  void AddNumber(const char* name, uint32_t& value, uint32_t least, uint32_t most, const char* help);
  void AddSwitch(const char* name, bool& value, const char* help);
  void AddClusterFlags();   // --endpoints, --region and those for TLS
  void AddResourceFlags();  // --threads, --connections and --memory-mib
  void AddHelpFlags();      // --version and --help

  // INVALID_ARGUMENT names the flag, and says what it takes.
  absl::Status Parse(std::span<const std::string> arguments);
  std::string Usage() const;

 private:
  const std::unique_ptr<CLI::App> app_;
  CommonFlags& flags_;
};

}  // namespace gyre::gateway
