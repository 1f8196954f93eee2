// Compares what the files hold with what is in use.
#include "proto/support/tls/kept_certificate.h"

#include <utility>

namespace gyre {

// Contents are compared rather than times of files, which may stand still between two changes.
KeptCertificate::Found KeptCertificate::Look() {
  absl::StatusOr<CertificatePem> found = ReadCertificate(files_);
  const bool in_use = found.ok() && current_ != nullptr && *found == current_->pem;
  if (!in_use) {
    absl::StatusOr<CertificateFacts> facts = found.ok() ? check_(*found) : found.status();
    refusal_ = facts.status();
    if (!facts.ok()) {
      if (refused_ && *refused_ == found) return Found::kNothingNew;
      refused_ = std::move(found);
      return Found::kRefused;
    }
    const uint64_t number = current_ == nullptr ? 1 : current_->number + 1;
    current_ = std::make_shared<const Current>(Current{number, *std::move(found), *std::move(facts)});
  }
  refusal_ = absl::OkStatus();
  refused_.reset();
  return in_use ? Found::kNothingNew : Found::kTaken;
}

}  // namespace gyre
