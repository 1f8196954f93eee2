// What the holder of one access key may do.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace gyre::dynamodb {

enum class Verb : uint8_t { kRead = 1, kWrite = 2, kDelete = 4, kScan = 8, kManage = 16, kAny = 31 };

struct Grant {
  std::string tables;  // a name, or the beginning of names and a *
  uint8_t verbs = 0;
};

struct Grants {
  std::vector<Grant> all;

  static Grants Everything() { return {{{"*", static_cast<uint8_t>(Verb::kAny)}}}; }
  // kAny: whether it may do anything at all with the table.
  bool Allow(Verb verb, std::string_view table) const;
  // Throws an AccessDeniedException unless it may. `why` goes into the message.
  void Check(Verb verb, std::string_view table, std::string_view why = {}) const;
};

// From "read+write"; 0 if a word is no verb.
uint8_t ParseVerbs(std::string_view text);

}  // namespace gyre::dynamodb
