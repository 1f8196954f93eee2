// Says in good time, and not too often, that a certificate will expire. No clock: it is told the time.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "proto/support/tls/certificate.h"

namespace gyre {

// For one thread at a time.
class ExpiryReminder {
 public:
  static constexpr int64_t kDayS = 24 * 60 * 60;
  static constexpr int64_t kAheadS = 30 * kDayS;

  // `files` are for the sentences.
  explicit ExpiryReminder(CertificateFiles files) : files_(std::move(files)) {}

  // What is to be logged at Unix time `now_s`: a sentence for the certificate and one for its authority, each
  // from 30 days before its end, once a day and whenever it was replaced by another that ends soon.
  std::vector<std::string> Due(const CertificateFacts& facts, int64_t now_s);

 private:
  const CertificateFiles files_;
  std::pair<int64_t, int64_t> told_of_{};  // ends of the certificate and of the authority
  int64_t tell_after_s_ = 0;
};

}  // namespace gyre
