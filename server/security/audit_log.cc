// Sums the records, and formats their lines.
#include "server/security/audit_log.h"

#include <absl/time/time.h>
#include <array>
#include <nlohmann/json.hpp>
#include <spdlog/common.h>
#include <utility>

namespace gyre {
namespace {

constexpr size_t kNameBytesMax = 256;
constexpr size_t kRequestBytesMax = 1024;
constexpr std::array kEventNames = {"change", "call", "denied", "scan", "watch", "write", "delete", "backup"};

std::string LineOf(const AuditRecord& record, uint64_t count) {
  // The first three members are those of every line with log.format = "json".
  nlohmann::ordered_json line = {
      {"time", absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromChrono(spdlog::log_clock::now()),
                                absl::UTCTimeZone())},
      {"level", "info"},
      {"message", "audit"},
      {"event", kEventNames.at(std::to_underlying(record.event))}};
  const auto add = [&](const char* name, const std::string& text) {
    if (!text.empty()) line[name] = text;
  };
  add("caller", record.caller);
  add("address", record.address);
  add("call", record.call);
  add("keyspace", record.keyspace);
  add("request", record.request);
  if (record.details_omitted) line["details_omitted"] = true;
  line["count"] = count;
  // In ASCII, because some readers also end a line at U+0085 and U+2028.
  return line.dump(-1, ' ', /*ensure_ascii=*/true, nlohmann::json::error_handler_t::replace) + "\n";
}

void Shorten(std::string& text, size_t bytes) {
  if (text.size() > bytes) text = text.substr(0, bytes);
}

}  // namespace

void AuditLog::WriteTo(Sink sink) {
  const absl::MutexLock lock(&mutex_);
  sink_ = std::move(sink);
}

void AuditLog::Add(AuditRecord record, uint64_t count) {
  Shorten(record.call, kNameBytesMax);
  Shorten(record.keyspace, kNameBytesMax);
  Shorten(record.request, kRequestBytesMax);
  const bool is_denial = record.event == AuditEvent::kDenied;
  const size_t limit = is_denial ? kDenialsMax : kRecordsMax;
  const absl::MutexLock lock(&mutex_);
  Counts& counts = counts_[record.event];
  if (counts.size() >= limit && !counts.contains(record)) {
    // Otherwise, many invalid changes could hide a real one.
    if (record.event == AuditEvent::kChange) Write(record, count);
    if (count == 0) return;
    record = {.event = record.event,
              .caller = record.caller,
              .keyspace = is_denial ? "" : record.keyspace,
              .details_omitted = true};
  }
  if (counts.size() >= 2 * limit && !counts.contains(record))
    record = {.event = record.event, .details_omitted = true};
  const auto [entry, is_new] = counts.try_emplace(std::move(record), 0);
  entry->second += count;
  if (is_new) Write(entry->first, entry->second);
}

void AuditLog::Flush() {
  const absl::MutexLock lock(&mutex_);
  for (auto& [event, counts] : counts_) {
    std::erase_if(counts, [](const auto& entry) { return entry.second == 0; });
    for (auto& [record, count] : counts) Write(record, count);
  }
}

void AuditLog::Write(const AuditRecord& record, uint64_t& count) {
  if (sink_ && sink_(LineOf(record, count))) count = 0;
}

}  // namespace gyre
