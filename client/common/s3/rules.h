// A bucket's lifecycle rules, and when they make an object unreadable. Pure functions.
#pragma once

#include <absl/time/time.h>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/common/store/object_store.h"

namespace gyre::backup::s3 {

// Whether objects of this storage class must be restored before they can be read. ARCHIVE and COLD do not
// count, because some services read those at once.
bool IsArchiveClass(const std::string& storage_class);

// Removes or archives the matching objects at the age `after`, or from `date` on.
struct Rule {
  std::string prefix;
  uint64_t bytes_min = 0;
  uint64_t bytes_below = UINT64_MAX;
  absl::Duration after = absl::InfiniteDuration();
  absl::Time date = absl::InfiniteFuture();
};

// The enabled rules in an answer to GetBucketLifecycleConfiguration; none if `xml` is anything else. Rules
// for tagged objects are left out, because Gyre sets no tags.
std::vector<Rule> ParseRules(const std::string& xml);

// `object` is named by its whole key. The infinite future if no rule matches it.
absl::Time EndByRules(std::span<const Rule> rules, const ObjectInfo& object);

// The date in the header x-amz-expiration. The infinite future if it has none.
absl::Time EndByHeader(const std::string& expiration);

std::optional<absl::Time> ParseHttpDate(const std::string& text);

}  // namespace gyre::backup::s3
