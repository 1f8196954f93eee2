// The audit trail: who changed the cluster, who was denied, and who read or wrote data in bulk.
//
// A record is written when it first occurs. Its repetitions are counted, and written as one line at the next
// Flush. A caller can invent any number of keyspaces, so the number of different records is limited. Beyond
// that limit, a record loses its details, but still counts. Each kind of event has its own limit, so that a
// flood of denied calls cannot hide an export.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace gyre {

enum class AuditEvent : uint8_t { kChange, kCall, kDenied, kScan, kWatch, kWrite, kDelete, kBackup };

// It never holds a key or a value. Empty fields are left out of its line.
struct AuditRecord {
  AuditEvent event = AuditEvent::kCall;
  std::string caller;   // "admin alice"; empty without TLS
  std::string address;  // without the port, which differs for each connection
  std::string call;
  std::string keyspace;
  std::string request;
  bool details_omitted = false;

  auto operator<=>(const AuditRecord&) const = default;
};

// Thread-safe.
class AuditLog {
 public:
  // The limits on different records between two flushes. Beyond twice as many, records are only counted.
  static constexpr size_t kDenialsMax = 16;
  static constexpr size_t kRecordsMax = 1024;

  // Takes one line of JSON, with its newline. It must not block. If it returns false, the record is kept for
  // the next Flush.
  using Sink = std::function<bool(std::string_view line)>;
  // Until then, records are only counted.
  void WriteTo(Sink sink);

  void Add(AuditRecord record, uint64_t count = 1);
  // Writes the repetitions, and forgets the records that had none.
  void Flush();

 private:
  using Counts = std::map<AuditRecord, uint64_t>;  // the occurrences that no line has reported yet

  void Write(const AuditRecord& record, uint64_t& count) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  absl::Mutex mutex_;
  Sink sink_ ABSL_GUARDED_BY(mutex_);
  std::map<AuditEvent, Counts> counts_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre
