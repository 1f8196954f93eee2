// The certificate that stays in use while its files are replaced.
//
// New contents are taken only when all of them are right together: a key that does not belong to the
// certificate (one file of two is written), one that is cut off, or expired, or of another authority is
// refused, and the one before stays.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "proto/support/tls/certificate.h"

namespace gyre {

// Not thread-safe; what `current` returned is, and stays as it is.
class KeptCertificate {
 public:
  struct Current {
    uint64_t number = 0;  // 1 of the first that was taken, and so on
    CertificatePem pem;
    CertificateFacts facts;
  };
  // Says whether contents may be used: CheckCertificate, and whatever else their user asks of them.
  using Check = std::function<absl::StatusOr<CertificateFacts>(const CertificatePem&)>;
  enum class Found : uint8_t { kNothingNew, kTaken, kRefused };

  KeptCertificate(CertificateFiles files, Check check) : files_(std::move(files)), check_(std::move(check)) {}

  // Reads the files. Contents that are refused are told as kRefused once, and checked again each time: they
  // may only have been early.
  Found Look();

  // What is in use; nullptr while nothing was ever right.
  const std::shared_ptr<const Current>& current() const { return current_; }
  // Why what the files hold is not in use; OK when it is.
  const absl::Status& refusal() const { return refusal_; }

 private:
  const CertificateFiles files_;
  const Check check_;
  std::shared_ptr<const Current> current_;
  std::optional<absl::StatusOr<CertificatePem>> refused_;  // last
  absl::Status refusal_;
};

}  // namespace gyre
