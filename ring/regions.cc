// Checks, reads and prints regions and their copies.
#include "ring/regions.h"

#include <algorithm>
#include <charconv>

#include "ring/rules.h"

namespace gyre {

absl::Status CheckRegionName(std::string_view name) {
  const auto is_letter = [](char c) { return c >= 'a' && c <= 'z'; };
  const auto is_allowed = [&](char c) {
    return is_letter(c) || (c >= '0' && c <= '9') || c == '-' || c == '_';
  };
  if (!name.empty() && name.size() <= kRegionNameBytesMax && is_letter(name.front()) &&
      std::ranges::all_of(name, is_allowed))
    return absl::OkStatus();
  const std::string shown =
      name.size() > kRegionNameBytesMax ? "so long a text" : "'" + std::string(name) + "'";
  return absl::InvalidArgumentError(shown + " cannot name a region; use 1 to " +
                                    std::to_string(kRegionNameBytesMax) +
                                    " lower-case letters, digits, '-' or '_', and begin with a letter");
}

absl::Status CheckCopies(std::span<const RegionCopies> copies, int least) {
  if (copies.size() > kRegionsMax)
    return absl::InvalidArgumentError("at most " + std::to_string(kRegionsMax) + " regions are possible");
  int all = 0;
  for (const auto& [region, n] : copies) {
    if (absl::Status status = CheckRegionName(region); !status.ok()) return status;
    if (std::ranges::count(copies, region, &RegionCopies::region) > 1)
      return absl::InvalidArgumentError("region '" + region + "' is named twice; name it once");
    if (n < least || n > rules::kReplicasMax) {
      return absl::InvalidArgumentError("region '" + region + "' cannot have " + std::to_string(n) +
                                        " copies; choose " + std::to_string(least) + " to " +
                                        std::to_string(rules::kReplicasMax));
    }
    all += n;
  }
  if (all <= kCopiesInAllMax) return absl::OkStatus();
  return absl::InvalidArgumentError(CopiesText(copies) + " makes " + std::to_string(all) +
                                    " copies; at most " + std::to_string(kCopiesInAllMax) + " are possible");
}

absl::StatusOr<std::vector<RegionCopies>> ParseCopies(std::string_view text, int least) {
  std::vector<RegionCopies> copies;
  for (size_t begin = 0; begin <= text.size();) {
    const std::string item(text.substr(begin, text.find(',', begin) - begin));
    begin += item.size() + 1;
    RegionCopies each = {.region = item.substr(0, item.find('='))};
    const char* const end = item.data() + item.size();
    const auto read =
        std::from_chars(item.data() + std::min(each.region.size() + 1, item.size()), end, each.n);
    if (read.ec != std::errc() || read.ptr != end)
      return absl::InvalidArgumentError("'" + item + "' is not REGION=N; write copies as in east=3,west=3");
    copies.push_back(std::move(each));
  }
  if (absl::Status status = CheckCopies(copies, least); !status.ok()) return status;
  return copies;
}

std::string CopiesText(std::span<const RegionCopies> copies) {
  std::string text;
  for (const auto& [region, n] : copies) text += (text.empty() ? "" : ",") + region + "=" + std::to_string(n);
  return text;
}

Copies::Copies(size_t n, std::vector<RegionCopies> regions, bool local_quorums)
    : n_(n), regions_(std::move(regions)), local_quorums_(local_quorums) {
  if (regions_.empty()) return;
  n_ = static_cast<size_t>(regions_.front().n);
  if (regions_.size() == 1 && regions_.front().region == kDefaultRegion) regions_.clear();
}

}  // namespace gyre
