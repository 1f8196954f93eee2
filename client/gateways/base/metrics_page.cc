// The metrics of the HTTP server, of the log and of the SDK.
#include "client/gateways/base/metrics_page.h"

#include <prometheus/text_serializer.h>

#include "client/gateways/base/avoided_nodes.h"
#include "client/gateways/base/strings.h"
#include "proto/support/queued_log.h"

namespace gyre::gateway {

void MetricsPage::Add(std::string_view name, const char* help, uint64_t value) {
  const auto type =
      name.ends_with("_total") ? prometheus::MetricType::Counter : prometheus::MetricType::Gauge;
  const auto number = static_cast<double>(value);
  families_.push_back({Join(prefix_, name), help, type, {{.counter = {number}, .gauge = {number}}}});
}

void MetricsPage::AddServer(const HttpNumbers& http) {
  Add("connections", "Connections that are open.", http.connections);
  Add("buffer_bytes",
      "Bytes of memory held by requests that are arriving or waiting, and by replies that are being sent.",
      http.buffer_bytes);
  Add("http_refusals_total",
      "Connections refused at the --connections limit, failed TLS handshakes, and requests refused as "
      "malformed, as too large or for lack of memory.",
      http.refused);
  Add("http_timeouts_total", "Connections that were closed because their client was too slow.",
      http.timed_out);
  Add("log_lines_dropped_total", "Lines of the log that were dropped, because stderr did not take them.",
      QueuedLog::Get()->dropped());
  prometheus::MetricFamily avoided = {Join(prefix_, "node_avoided"),
                                      "1 for each node whose calls go to other nodes, with the reason.",
                                      prometheus::MetricType::Gauge,
                                      {}};
  for (const auto& [node, reason] : AvoidedNodes::Get()->Reasons())
    avoided.metric.push_back({.label = {{"node", node}, {"reason", reason}}, .gauge = {1}});
  families_.push_back(std::move(avoided));
}

std::string MetricsPage::Text() const { return prometheus::TextSerializer().Serialize(families_); }

}  // namespace gyre::gateway
