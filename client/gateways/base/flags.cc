// The shared flags, over CLI11.
#include "client/gateways/base/flags.h"

#include <CLI/CLI.hpp>
#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <thread>

#include "client/gateways/base/avoided_nodes.h"
#include "client/gateways/base/strings.h"

namespace gyre::gateway {

bool ListenAddress::SetListen(const std::string& text) {
  const size_t colon = text.rfind(':');
  uint32_t number = 0;
  if (colon == std::string::npos || !absl::SimpleAtoi(text.substr(colon + 1), &number) || number == 0 ||
      number > UINT16_MAX)
    return false;
  port = static_cast<uint16_t>(number);
  const bool is_v6 = text.starts_with('[') && text[colon - 1] == ']';
  host = is_v6 ? text.substr(1, colon - 2) : text.substr(0, colon);
  if (host == "localhost") host = "127.0.0.1";
  std::array<char, sizeof(in6_addr)> address;
  return inet_pton(is_v6 ? AF_INET6 : AF_INET, host.c_str(), address.data()) == 1;
}

size_t CommonFlags::event_loops() const {
  return threads != 0 ? threads : std::clamp(std::thread::hardware_concurrency() / 2, 1u, 4u);
}

Options CommonFlags::client_options() const {
  return {.endpoints = endpoints,
          .tls = cluster_tls.ca.empty() ? std::nullopt : std::optional(cluster_tls),
          .observer = AvoidedNodes::Get(),
          .region = region};
}

FlagTable::FlagTable(const char* program, const char* description, CommonFlags& flags)
    : app_(std::make_unique<CLI::App>(description, program)), flags_(flags) {
  app_->set_help_flag();
  app_->option_defaults()->take_last()->disable_flag_override();
}

FlagTable::~FlagTable() = default;

void FlagTable::AddText(const char* name, const char* value, const char* help,
                        const std::function<bool(const std::string&)>& set) {
  const auto take = [=](const std::string& given) {
    if (!set(given))
      throw CLI::ValidationError(Join(name, " takes ", value, ", and not ", Quoted(given), ". ", help));
  };
  app_->add_option_function<std::string>(name, take, help)->type_name(value);
}

void FlagTable::AddFile(const char* name, std::string& path, const char* help) {
  AddText(name, "FILE", help, [&path](const std::string& given) { return !(path = given).empty(); });
}

void FlagTable::AddNumber(const char* name, uint32_t& value, uint32_t least, uint32_t most,
                          const char* help) {
  AddText(name, "N", help, [=, &value](const std::string& given) {
    return absl::SimpleAtoi(given, &value) && least <= value && value <= most;
  });
}

void FlagTable::AddSwitch(const char* name, bool& value, const char* help) {
  app_->add_flag(name, value, help);
}

void FlagTable::AddClusterFlags() {
  AddText("--endpoints", "HOST:PORT,...", "Nodes to connect to. Default: 127.0.0.1:7400.",
          [this](const std::string& given) {
            flags_.endpoints = absl::StrSplit(given, ',', absl::SkipEmpty());
            return !flags_.endpoints.empty();
          });
  AddText("--region", "NAME", "The Gyre region to send requests to. Default: the first to respond.",
          [this](const std::string& given) { return !(flags_.region = given).empty(); });
  AddFile("--ca", flags_.cluster_tls.ca, "The CA certificate of a cluster that uses TLS.");
  AddFile("--cert", flags_.cluster_tls.certificate, "The gateway's client certificate for that cluster.");
  AddFile("--key", flags_.cluster_tls.key, "The private key for --cert.");
}

void FlagTable::AddResourceFlags() {
  AddNumber("--threads", flags_.threads, 1, 64,
            "Event loops, 1 to 64. Default: half of the cores, and at most 4.");
  AddNumber("--connections", flags_.connections, 1, 1'000'000,
            "Maximum open connections, 1 to 1000000. Default: 10000.");
  AddNumber("--memory-mib", flags_.memory_mib, 128, 1'000'000,
            "Memory for requests and replies, 128 to 1000000. Default: 512.");
}

void FlagTable::AddHelpFlags() {
  AddSwitch("--version", flags_.version, "Print the version.");
  AddSwitch("-h,--help", flags_.help, "Show this help.");
}

absl::Status FlagTable::Parse(std::span<const std::string> arguments) {
  const auto invalid = [&](std::string_view why) {
    return absl::InvalidArgumentError(Join(why, " (", app_->get_name(), " --help lists the flags)"));
  };
  // The parser would take the next word as the value, or turn a switch on. No value may be empty.
  for (const std::string& argument : arguments) {
    if (argument.starts_with("--") && argument.find('=') == argument.size() - 1)
      return invalid(argument + " has an empty value");
  }
  try {
    app_->parse(std::vector(arguments.rbegin(), arguments.rend()));  // it takes them from the back
  } catch (const CLI::ParseError& error) {
    return invalid(error.what());
  }
  const TlsFiles& tls = flags_.cluster_tls;
  if (!flags_.help && (tls.ca.empty() != tls.certificate.empty() || tls.ca.empty() != tls.key.empty()))
    return absl::InvalidArgumentError("--ca, --cert and --key must be given together");
  return absl::OkStatus();
}

std::string FlagTable::Usage() const { return app_->help(); }

}  // namespace gyre::gateway
