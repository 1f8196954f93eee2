// What clients may do, by keyspace and verb; what is not said is denied.
//
// A permission is a text "CLIENT KEYSPACE VERB[+VERB...]": who (the NAME of gyre:client:NAME), where, and
// what of read, write, delete, scan and manage (create and drop the keyspace). CLIENT may be `*`, which
// stands for all. KEYSPACE may end with `*`, and then stands for all names that begin with what comes before.
// What several permissions say adds up.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "server/security/principal.h"

namespace gyre {

// Why the CLIENT or KEYSPACE of a text matches nothing: a sentence that quotes it, or nothing.
// REQUIRES: it has at least two words.
std::string WhyNeverMatches(std::string_view text);

enum class Verb : uint8_t { kRead = 1, kWrite = 2, kDelete = 4, kScan = 8, kManage = 16 };

// What one client may do. A value; reading is thread-safe.
class Rights {
 public:
  bool May(Verb verb, std::string_view keyspace) const;
  bool MayUse(std::string_view keyspace) const;  // with any verb

 private:
  friend class Permissions;
  void Add(uint8_t verbs, std::string_view keyspace);
  void Add(const Rights& other);

  std::map<std::string, uint8_t> by_prefix_;
  std::map<std::string, uint8_t, std::less<>> verbs_;  // by keyspace
};

class Permissions {
 public:
  // INVALID_ARGUMENT, a sentence that quotes the text that is none.
  static absl::StatusOr<Permissions> Parse(std::span<const std::string> texts);

  // Lives as long as this.
  const Rights& Of(std::string_view client) const;

 private:
  Rights all_;                                          // of whom no permission names
  std::map<std::string, Rights, std::less<>> clients_;  // with what all may
};

// The permissions and revocations in force, which a reload replaces. Thread-safe.
class CurrentPermissions {
 public:
  void Set(Permissions permissions);
  std::shared_ptr<const Rights> Of(std::string_view client) const;

  // Each text is a principal as ToString writes it.
  void SetRevoked(std::span<const std::string> principals);
  // UNAUTHENTICATED if its certificates are revoked.
  absl::Status CheckNotRevoked(const Principal& principal) const;

 private:
  mutable std::mutex mutex_;
  std::set<std::string> revoked_;
  std::shared_ptr<const Permissions> permissions_ = std::make_shared<const Permissions>();
};

}  // namespace gyre
