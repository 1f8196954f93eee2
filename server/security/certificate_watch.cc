// Looks at a node's certificate once a second, and takes a new one when it is right.
#include "server/security/certificate_watch.h"

#include <absl/time/clock.h>
#include <absl/time/time.h>
#include <spdlog/spdlog.h>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/security/principal.h"

namespace gyre {
namespace {

constexpr absl::Duration kLookEvery = absl::Seconds(1);

absl::StatusOr<CertificateFacts> CheckOfNode(const CertificateFiles& files, NodeId self,
                                             const CertificatePem& pem) {
  const auto facts = CheckCertificate(files, pem, CertificateUse::kServerAndClient);
  if (!facts.ok()) return facts.status();
  const std::vector<std::string_view> uris(facts->uris.begin(), facts->uris.end());
  const absl::StatusOr<Principal> names = PrincipalOf(uris);
  if (!names.ok()) {
    return absl::UnauthenticatedError(files.certificate + ": " + std::string(names.status().message()));
  }
  if (names->role != Role::kNode || names->node != self) {
    return absl::UnauthenticatedError("the certificate " + files.certificate + " belongs to " +
                                      ToString(*names) + ", and this is node " + ToString(self) +
                                      ": issue one for gyre:node:" + ToString(self));
  }
  return facts;
}

}  // namespace

CertificateWatch::CertificateWatch(CertificateFiles files, NodeId self)
    : files_(std::move(files)),
      kept_(files_, [this, self](const CertificatePem& pem) { return CheckOfNode(files_, self, pem); }),
      reminder_(files_) {}

absl::StatusOr<std::unique_ptr<CertificateWatch>> CertificateWatch::Start(CertificateFiles files,
                                                                          NodeId self) {
  std::unique_ptr<CertificateWatch> watch(new CertificateWatch(std::move(files), self));
  if (watch->kept_.Look() != KeptCertificate::Found::kTaken) return watch->kept_.refusal();
  {
    absl::MutexLock lock(&watch->mutex_);
    watch->current_ = watch->kept_.current();
  }
  watch->thread_ = std::thread([self = watch.get()] { self->Run(); });
  return watch;
}

absl::Status CertificateWatch::Check(const CertificateFiles& files, NodeId self) {
  const absl::StatusOr<CertificatePem> pem = ReadCertificate(files);
  if (!pem.ok()) return pem.status();
  if (!self) return CheckCertificate(files, *pem, CertificateUse::kServerAndClient).status();
  return CheckOfNode(files, self, *pem).status();
}

CertificateWatch::~CertificateWatch() {
  {
    absl::MutexLock lock(&mutex_);
    ended_ = true;
  }
  if (thread_.joinable()) thread_.join();
}

std::shared_ptr<const CertificateWatch::Current> CertificateWatch::current() const {
  absl::MutexLock lock(&mutex_);
  return current_;
}

void CertificateWatch::Run() {
  for (;;) {
    for (const std::string& sentence :
         reminder_.Due(kept_.current()->facts, absl::ToUnixSeconds(absl::Now()))) {
      spdlog::warn("{}", sentence);
    }
    {
      absl::MutexLock lock(&mutex_);
      if (mutex_.AwaitWithTimeout(absl::Condition(&ended_), kLookEvery)) return;
    }
    Look();
  }
}

void CertificateWatch::Look() {
  const KeptCertificate::Found found = kept_.Look();
  if (found == KeptCertificate::Found::kRefused) {
    failures_.fetch_add(1, std::memory_order_relaxed);
    spdlog::error("{}; the previous certificate stays in use", std::string(kept_.refusal().message()));
  }
  if (found != KeptCertificate::Found::kTaken) return;
  spdlog::info("the certificate {} was replaced, and is in use", files_.certificate);
  absl::MutexLock lock(&mutex_);
  current_ = kept_.current();
}

}  // namespace gyre
