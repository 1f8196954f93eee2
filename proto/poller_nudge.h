// Keeps one of gRPC's polling threads awake.
//
// In gRPC 1.51, a poller that has had no event for a second sleeps for 100 ms. While all of them sleep,
// nobody reads the sockets, so a call after a quiet second would take that long. A nudge is an event that
// sends nothing: a channel without credentials fails every call at once, and reports that on a poller.
#pragma once

#include <absl/synchronization/notification.h>
#include <chrono>
#include <functional>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <memory>
#include <optional>
#include <utility>

namespace gyre {

// Threads: one at a time. The destructor waits for a nudge that is under way, so it must not run on a poller
// before that has ended.
class PollerNudge {
 public:
  static constexpr std::chrono::milliseconds kEvery{500};

  ~PollerNudge() {
    if (last_ != nullptr) last_->ended.WaitForNotification();
  }

  // Never waits. Calls `done` once: on a poller, or at once if the last nudge is still under way.
  void Nudge(std::function<void()> done = [] {}) {
    if (last_ != nullptr && !last_->ended.WaitForNotificationWithTimeout(absl::ZeroDuration())) return done();
    if (!stub_) stub_.emplace(grpc::CreateChannel("nudge", nullptr));
    last_ = std::make_unique<FailingCall>();
    stub_->UnaryCall(&last_->context, "/gyre/Nudge", {}, &last_->request, &last_->reply,
                     [&ended = last_->ended, done = std::move(done)](const grpc::Status&) {
                       ended.Notify();
                       done();
                     });
  }

 private:
  struct FailingCall {
    grpc::ClientContext context;
    grpc::Slice nothing;
    grpc::ByteBuffer request{&nothing, 1};
    grpc::ByteBuffer reply;
    absl::Notification ended;
  };

  std::optional<grpc::GenericStub> stub_;  // made late, so that a short-lived program does not pay for it
  std::unique_ptr<FailingCall> last_;
};

}  // namespace gyre
