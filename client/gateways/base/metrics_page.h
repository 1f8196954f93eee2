// A gateway's answer to GET /metrics, in the text format of Prometheus.
#pragma once

#include <cstdint>
#include <prometheus/metric_family.h>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/gateways/base/server.h"

namespace gyre::gateway {

class MetricsPage {
 public:
  // `prefix` must be a literal. It begins the name of each metric that is added to `families`.
  MetricsPage(std::string_view prefix, std::vector<prometheus::MetricFamily> families)
      : prefix_(prefix), families_(std::move(families)) {}

  // A counter if the name ends in _total, and otherwise a gauge.
  void Add(std::string_view name, const char* help, uint64_t value);
  // The metrics that every gateway has.
  void AddServer(const HttpNumbers& http);
  std::string Text() const;

 private:
  std::string_view prefix_;
  std::vector<prometheus::MetricFamily> families_;
};

}  // namespace gyre::gateway
