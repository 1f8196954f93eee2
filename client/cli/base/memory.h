// What `gyre shell` keeps between its commands: the keys that it saw, the causal context of each, and its
// connections.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/base/clients.h"

namespace gyre::cli {

// Bounded: of too many keys the one that was used longest ago is forgotten. For one thread.
class Memory {
 public:
  static constexpr size_t kKeysMax = 10000;
  struct Seen {
    std::string keyspace;
    std::string key;
    std::string context;
    uint64_t number = 0;  // counts up with each change
  };

  // An empty context only says that the key is there.
  void Saw(const std::string& keyspace, const std::string& key, const std::string& context);
  // Like Saw, but an empty context replaces the remembered one.
  void Set(const std::string& keyspace, const std::string& key, const std::string& context);
  // The keys stay known, and Since reports the change. An empty `keyspace` in the second means all.
  void ForgetContext(const std::string& keyspace, const std::string& key);
  void ForgetContextsIn(const std::string& keyspace);
  // Of the last read or write of the key, if there was one.
  std::optional<std::string> ContextOf(const std::string& keyspace, const std::string& key) const;
  // Of all keyspaces, the last used first.
  std::vector<std::string> keys() const;
  // What was seen after the number that `last` gave, the first seen first.
  std::vector<Seen> Since(uint64_t number) const;
  uint64_t last() const { return last_; }

  Clients clients;
  uint64_t line = 0;  // of the script, whose command runs now; 0: a person types them

 private:
  std::list<Seen> seen_;  // the last used first
  std::map<std::pair<std::string, std::string>, std::list<Seen>::iterator> places_;
  uint64_t last_ = 0;
};

}  // namespace gyre::cli
