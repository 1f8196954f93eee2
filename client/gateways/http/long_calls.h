// Watches, and the list of keyspaces. The SDK blocks in both, so each gets a thread of its own.
//
// A watch writes its events straight to the socket. While its reader is slow, the SDK therefore fetches
// nothing, and sends a reset if it has missed changes. No queue lies between the two.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <functional>
#include <list>
#include <stop_token>

#include "client/gateways/base/response_stream.h"
#include "client/gateways/http/request.h"
#include "gyre/admin.h"
#include "gyre/client.h"

namespace gyre::http {

// It must outlive its threads. Threads: any.
class LongCalls {
 public:
  static constexpr size_t kThreadsMax = 1024;  // A node serves no more watches than this.
  static constexpr std::chrono::seconds kHeartbeat{10};

  LongCalls(Client client, const AdminClient& admin) : client_(std::move(client)), admin_(admin) {}

  // For Operation::kWatch and kKeyspaces. Never blocks. Calls `respond` once, from any thread.
  void Start(KeyCall call, gateway::Caller caller, const std::function<void(HttpResponse)>& respond);
  // Call it about once a second. It ends the watches whose readers have left, and sends the heartbeats.
  void Tick();
  // Ends all watches.
  void Stop();
  size_t size() const;

 private:
  struct Running {
    Running(KeyCall its_call, gateway::Caller its_caller);

    const KeyCall call;
    const gateway::Caller caller;
    gateway::ResponseStream stream;
    std::stop_source stop;
  };

  HttpResponse Watch(Running& running) const;
  HttpResponse ListKeyspaces(const KeyCall& call) const;

  const Client client_;
  const AdminClient admin_;
  mutable absl::Mutex mutex_;
  std::list<Running> running_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre::http
