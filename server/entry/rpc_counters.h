// What the services count; read by metrics. Any thread may add and read.
#pragma once

#include <absl/status/status.h>
#include <atomic>
#include <cstdint>
#include <utility>

#include "server/entry/hot_keys.h"
#include "server/entry/large_keys.h"
#include "server/lane/cluster_state.h"
#include "server/security/audit_log.h"

namespace gyre {

struct RpcCounters {
  std::atomic<uint64_t> session_calls = 0;
  std::atomic<uint64_t> unary_calls = 0;
  std::atomic<uint64_t> calls_failed = 0;  // see NoteAnswer
  std::atomic<uint64_t> sessions_open = 0;
  std::atomic<uint64_t> peer_frames_received = 0;
  std::atomic<uint64_t> peer_messages_received = 0;
  std::atomic<uint64_t> peer_messages_sent = 0;
  std::atomic<uint64_t> peer_messages_dropped = 0;  // the link was down or its queue full
  std::atomic<uint64_t> peer_messages_refused = 0;  // garbled, of a foreign cluster or a stranger
  std::atomic<uint64_t> links_broken = 0;
  std::atomic<uint64_t> connections_refused = 0;  // at the limit
  std::atomic<uint64_t> calls_denied = 0;  // because of the certificate or the permissions of who made them
  AuditLog audit;
  RecentHotKeys hot_keys;
  LargeKeys large_keys;
  HotKeys hot_partitions;  // calls of none count for the one without a name

  // An unmet condition or bound is the refusal that its caller has asked for, and no failure.
  void NoteAnswer(absl::StatusCode code) {
    if (code != absl::StatusCode::kOk && code != absl::StatusCode::kAborted)
      calls_failed.fetch_add(1, std::memory_order_relaxed);
  }
  void NoteDenied(AuditRecord record, uint64_t calls = 1) {
    calls_denied.fetch_add(calls, std::memory_order_relaxed);
    record.event = AuditEvent::kDenied;
    audit.Add(std::move(record), calls);
  }
  // Of a call that is on its way to the lane.
  void NoteKeys(const Call& call, const ClusterState& state, Instant now);
};

}  // namespace gyre
