// What the options of several commands must be.
#pragma once

#include <CLI/CLI.hpp>
#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/cli/base/node_name.h"
#include "client/cli/base/text.h"
#include "client/sdk/base/endpoint.h"

namespace gyre::cli {

inline constexpr char kReadQuorumHelp[] =
    "Replicas that must answer: a number, one, quorum or all (default: the keyspace's R)";
inline constexpr char kWriteQuorumHelp[] =
    "Replicas that must acknowledge: a number, one, quorum or all (default: the keyspace's W)";

// For options whose empty text would look like one that was not given: a script's unset variable must not
// quietly mean the default.
inline CLI::Validator NotEmpty() {
  return CLI::Validator(
      [](const std::string& text) { return text.empty() ? std::string("must not be empty") : std::string(); },
      "");
}

namespace internal {
template <typename Number>
CLI::Validator Within(const char* what, Number least, Number most) {
  return CLI::Validator(
      [=](std::string& text) {
        Number number = 0;
        const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
        if (error != std::errc() || end != text.data() + text.size() ||
            !(number >= least && number <= most)) {
          return std::string("must be ") + what + " from " + CLI::detail::to_string(least) + " to " +
                 CLI::detail::to_string(most) + ", not \"" + text + "\"";
        }
        if constexpr (std::is_integral_v<Number>) text = std::to_string(number);  // 010 is 10, not 8
        return std::string();
      },
      "");
}
}  // namespace internal

// For Option::transform, and for every option that is a number: the parser's own checks take -1 and what has
// more than 64 bits for the largest number there is, and "nan" for any.
inline CLI::Validator WholeNumber(uint64_t least, uint64_t most) {
  return internal::Within("a whole number", least, most);
}
inline CLI::Validator SignedNumber() {
  return internal::Within<int64_t>("a whole number", INT64_MIN, INT64_MAX);
}
inline CLI::Validator Decimal(double least, double most) { return internal::Within("a number", least, most); }

// For Option::transform: a node by its id or address; an address is one that a node can have.
inline CLI::Validator NodeName() {
  return CLI::Validator(
      [](std::string& text) {
        if (text.empty()) return std::string("must not be empty");
        if (!IsAddress(text)) return std::string();
        absl::StatusOr<std::string> address = ReadEndpoint(text);
        if (!address.ok()) return std::string(address.status().message());
        text = *std::move(address);
        return std::string();
      },
      "");
}

// Throws what becomes exit code 2.
inline std::string BytesOfBase64(const std::string& flag, const std::string& text) {
  std::optional<std::string> bytes = FromBase64(text);
  if (!bytes) throw CLI::ValidationError(flag, "is not base64");
  return *std::move(bytes);
}

// Nothing when the text is empty. Throws what becomes exit code 2.
inline std::optional<std::chrono::milliseconds> TtlOf(const std::string& text) {
  if (text.empty()) return std::nullopt;
  const auto ttl = ParseDuration(text);
  if (!ttl) throw CLI::ValidationError("--ttl", "must be like 30s, 5m, 1h or 7d");
  return ttl;
}

// The same.
inline std::optional<Replicas> ReplicasOf(const std::string& flag, const std::string& text) {
  if (text.empty()) return std::nullopt;
  const std::optional<Replicas> replicas = ParseReplicas(text);
  if (!replicas)
    throw CLI::ValidationError(flag, "must be a number, one, quorum or all, not \"" + text + "\"");
  return replicas;
}

// The options and arguments that `command` declares itself. Newer versions of CLI11 also report the global
// options for every command, and older ones do not. `App` is CLI::App, const or not.
template <typename App>
auto OwnOptions(App& command) {
  auto options = command.get_options();
  if (command.get_parent() == nullptr) return options;
  for (const CLI::Option* inherited : command.get_parent()->get_options()) std::erase(options, inherited);
  return options;
}

// `name` has its dashes, as in "--ttl".
inline bool HasOwnOption(const CLI::App& command, const std::string& name) {
  return std::ranges::any_of(OwnOptions(command),
                             [&name](const CLI::Option* option) { return option->check_name(name); });
}

}  // namespace gyre::cli
