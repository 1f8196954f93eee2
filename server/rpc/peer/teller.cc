// Tells other nodes about membership.
#include "server/rpc/peer/teller.h"

#include <algorithm>
#include <chrono>
#include <spdlog/spdlog.h>
#include <utility>

#include "server/rpc/base/channel.h"
#include "server/rpc/base/convert_control.h"
#include "server/rpc/base/status.h"

namespace gyre {
namespace {

constexpr std::chrono::seconds kDeadline{2};

}  // namespace

struct Teller::Telling {
  std::string address;
  grpc::Status status;
  grpc::ClientContext context;
  v1::ControlMessage message;
  v1::ControlReceipt receipt;
  std::shared_ptr<v1::Peer::Stub> stub;
};

// gRPC asks for the address of a name less and less often while there is none, and seldom while there is an
// old one. A channel of its own asks at once.
void Teller::ForgetUnreachable(const Telling& telling) {
  const auto known = stubs_.find(telling.address);
  const bool unreachable = telling.status.error_code() == grpc::StatusCode::UNAVAILABLE;
  if (unreachable && known != stubs_.end() && known->second == telling.stub) stubs_.erase(known);
}

// A node of another cluster sends nothing back, so its refusal is all that this one ever hears of it.
void Teller::NoteRefusal(const Telling& telling) {
  if (telling.status.ok()) refused_at_.erase(telling.address);
  if (telling.status.error_code() != grpc::StatusCode::FAILED_PRECONDITION) return;
  const auto now = std::chrono::steady_clock::now();
  if (refused_at_.size() >= kStubsMax) refused_at_.clear();
  refused_at_[telling.address] = now;
  if (now < warn_at_) return;
  warn_at_ = now + std::chrono::minutes(1);
  spdlog::warn(
      "The node at {} refuses this one: {}; check the seeds of both. If one has taken the other's cluster "
      "over, keep both data directories: see docs/operating/recovery.md.",
      telling.address, BoundedMessage(telling.status.error_message()));
}

void Teller::Tell(const std::string& address, const control::Message& message) {
  auto telling = std::make_shared<Telling>();
  telling->address = address;
  std::vector<std::shared_ptr<Telling>> ended;  // die outside the lock
  {
    absl::MutexLock lock(&mutex_);
    if (stopped_ || under_way_ >= kUnderWayMax) return;
    ended.swap(ended_);
    for (const auto& other : ended) {
      ForgetUnreachable(*other);
      NoteRefusal(*other);
    }
    const std::shared_ptr<grpc::ChannelCredentials> credentials = credentials_.ForChannels();
    if (stubs_.size() >= kStubsMax || credentials != used_) stubs_.clear();
    used_ = credentials;
    std::shared_ptr<v1::Peer::Stub>& stub = stubs_[address];
    // Each call has a deadline. A timer for pings would wake a thread each second, for every member.
    if (stub == nullptr) stub = v1::Peer::NewStub(OpenChannel(address, credentials, kRareKeepaliveMs));
    telling->stub = stub;
    ++under_way_;
  }
  FromControl(message, telling->message);
  telling->context.set_deadline(std::chrono::system_clock::now() + kDeadline);
  telling->stub->async()->Tell(
      &telling->context, &telling->message, &telling->receipt,
      [this, telling](const grpc::Status& status) mutable {
        telling->status = status;
        if (telling->context.GetServerTrailingMetadata().contains(kHasClusterTrailer))
          reached_cluster_ = true;
        absl::MutexLock lock(&mutex_);
        ended_.push_back(std::move(telling));
        --under_way_;
      });
}

size_t Teller::CountInOtherClusters(const std::vector<std::string>& addresses) {
  const auto since = std::chrono::steady_clock::now() - std::chrono::minutes(1);
  const absl::MutexLock lock(&mutex_);
  size_t count = 0;
  for (const auto& [address, time] : refused_at_) {
    if (time > since && std::ranges::count(addresses, address) > 0) ++count;
  }
  return count;
}

void Teller::Stop() {
  absl::MutexLock lock(&mutex_);
  stopped_ = true;
  const auto none = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return under_way_ == 0; };
  mutex_.Await(absl::Condition(&none));
  ended_.clear();
}

}  // namespace gyre
