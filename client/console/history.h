// The last hour as time series: of one node, or of several taken together.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "proto/admin.pb.h"

namespace gyre {

// A value; bounded, whatever it is told. Times are milliseconds since 1970.
class History {
 public:
  static constexpr uint64_t kStepMs = 10'000;
  static constexpr size_t kPointsMax = 360;
  static constexpr size_t kSeriesMax = 256;
  using Point = std::map<std::string, float>;  // by the name of the series; one that is missing is 0

  // The newest point. Those that claim to be later go: the clock was set back.
  void Append(uint64_t at_ms, Point point);
  // Takes in what another node tells. Values add up; of "least/…" the least counts, of "most/…" the most.
  void Merge(const v1::History& other);

  // The points in (after_ms, until_ms].
  v1::History Between(uint64_t after_ms, uint64_t until_ms = UINT64_MAX) const;

 private:
  void Trim();

  std::map<uint64_t, Point> points_;
};

}  // namespace gyre
