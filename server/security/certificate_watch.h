// A node's own certificate, read again when its files change, and told of before it expires.
//
// What does not fit together, or is of another node, is refused; the one before stays in use, and that is
// said in the log and counted.
#pragma once

#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <atomic>
#include <cstdint>
#include <memory>
#include <thread>

#include "proto/support/tls/kept_certificate.h"
#include "ring/token.h"
#include "server/security/expiry_reminder.h"

namespace gyre {

// Threads: thread-safe. Looks about once a second, on a thread of its own.
class CertificateWatch {
 public:
  using Current = KeptCertificate::Current;

  // UNAUTHENTICATED, a sentence, when what the files hold now cannot be used by node `self`.
  static absl::StatusOr<std::unique_ptr<CertificateWatch>> Start(CertificateFiles files, NodeId self);
  ~CertificateWatch();

  // Fails as Start would. If `self` is zero, it does not check whom the certificate names.
  static absl::Status Check(const CertificateFiles& files, NodeId self);

  std::shared_ptr<const Current> current() const;
  // Contents that were refused.
  uint64_t failures() const { return failures_.load(std::memory_order_relaxed); }

 private:
  CertificateWatch(CertificateFiles files, NodeId self);
  void Look();
  void Run();

  const CertificateFiles files_;
  std::atomic<uint64_t> failures_ = 0;
  KeptCertificate kept_;     // of the watching thread, once there is one
  ExpiryReminder reminder_;  // likewise

  mutable absl::Mutex mutex_;
  std::shared_ptr<const Current> current_ ABSL_GUARDED_BY(mutex_);
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace gyre
