// Keeps points by their time, and tells them by their series.
#include "client/console/history.h"

#include <algorithm>
#include <utility>

namespace gyre {

void History::Append(uint64_t at_ms, Point point) {
  points_.erase(points_.lower_bound(at_ms), points_.end());
  points_[at_ms] = std::move(point);
  Trim();
}

void History::Merge(const v1::History& other) {
  for (int i = 0; i < other.at_ms_size(); ++i) {
    Point& point = points_[other.at_ms(i)];
    for (const v1::History::Series& series : other.series()) {
      if (i >= series.values_size() || point.size() == kSeriesMax) continue;
      const float value = series.values(i);
      const auto [known, first] = point.try_emplace(series.name(), value);
      if (first) continue;
      if (series.name().starts_with("least/")) {
        known->second = std::min(known->second, value);
      } else if (series.name().starts_with("most/")) {
        known->second = std::max(known->second, value);
      } else {
        known->second += value;
      }
    }
    Trim();
  }
}

v1::History History::Between(uint64_t after_ms, uint64_t until_ms) const {
  v1::History told;
  std::map<std::string_view, v1::History::Series> by_name;
  for (auto point = points_.upper_bound(after_ms); point != points_.end() && point->first <= until_ms;
       ++point) {
    for (const auto& [name, value] : point->second) {
      auto& values = *by_name[name].mutable_values();
      values.Resize(told.at_ms_size(), 0);
      values.Add(value);
    }
    told.add_at_ms(point->first);
  }
  for (auto& [name, series] : by_name) {
    series.set_name(std::string(name));
    series.mutable_values()->Resize(told.at_ms_size(), 0);
    *told.add_series() = std::move(series);
  }
  return told;
}

void History::Trim() {
  if (points_.size() > kPointsMax) points_.erase(points_.begin());
}

}  // namespace gyre
