// One line of limits.shares: how many bytes the calls of a client in a keyspace may be charged at a time.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace gyre {

struct ShareRule {
  std::string client;    // The name in a certificate, or "*" for all.
  std::string keyspace;  // A "*" at the end matches any suffix.
  size_t bytes = 0;      // Above 0.

  // `caller` is empty without TLS.
  bool Matches(std::string_view caller, std::string_view name) const {
    if (client != "*" && client != caller) return false;
    if (!keyspace.ends_with('*')) return name == keyspace;
    return name.starts_with(std::string_view(keyspace).substr(0, keyspace.size() - 1));
  }
};

}  // namespace gyre
