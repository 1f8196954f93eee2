// Which releases work together. No other file compares versions.
//
// Features go by a node's version, and not by facts of their own, because an old node hands on by gossip
// only the facts that it knows. Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace gyre {

// A release as one number, 1000 * major + minor: 1.3.1 has level 1003. 0 stands for an unknown one.
using ReleaseLevel = uint32_t;
inline constexpr ReleaseLevel kOwnLevel = 9;

struct Feature {
  ReleaseLevel since;
  std::string_view needs;   // begins an error
  std::string_view advice;  // ends it
};

namespace feature {

// Only neighbouring releases work together. A node has no link with an older one, and chooses no layout in
// which an older one takes part. The SDK sends it no calls, because it might ignore some of their fields.
inline constexpr Feature kServing = {kOwnLevel - 1, "this release of Gyre needs",
                                     "Upgrade all nodes by one release at a time"};

}  // namespace feature

// 0 unless `version` begins with MAJOR.MINOR, both below 1000.
ReleaseLevel LevelOf(std::string_view version);
// The first version of that level, as "1.3.0".
std::string FirstVersionAt(ReleaseLevel level);

// Whether `version` is known to be too old for the feature. An empty version was never heard, and is not.
bool Predates(const Feature& feature, std::string_view version);

// The text of the error, for a `node` whose `version` predates the feature.
std::string WhyHeldBack(const Feature& feature, const std::string& node, std::string_view version);

}  // namespace gyre
