// Compares versions with the table of features.
#include "ring/features.h"

#include <charconv>

namespace gyre {
namespace {

constexpr ReleaseLevel kLevelsOfAMajor = 1000;

}  // namespace

ReleaseLevel LevelOf(std::string_view version) {
  const char* const end = version.data() + version.size();
  ReleaseLevel major = kLevelsOfAMajor;  // from_chars leaves them so where it finds no number
  ReleaseLevel minor = kLevelsOfAMajor;
  const char* const dot = std::from_chars(version.data(), version.data() + version.size(), major).ptr;
  if (dot != end && *dot == '.') std::from_chars(dot + 1, end, minor);
  return major < kLevelsOfAMajor && minor < kLevelsOfAMajor ? major * kLevelsOfAMajor + minor : 0;
}

std::string FirstVersionAt(ReleaseLevel level) {
  return std::to_string(level / kLevelsOfAMajor) + "." + std::to_string(level % kLevelsOfAMajor) + ".0";
}

bool Predates(const Feature& feature, std::string_view version) {
  const ReleaseLevel level = LevelOf(version);
  return level != 0 && level < feature.since;
}

std::string WhyHeldBack(const Feature& feature, const std::string& node, std::string_view version) {
  return std::string(feature.needs) + " version " + FirstVersionAt(feature.since) + " on every member, but " +
         node + " runs " + std::string(version) + "; nothing was changed. " + std::string(feature.advice);
}

}  // namespace gyre
