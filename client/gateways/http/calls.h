// Runs the calls of HTTP clients on the SDK. Writes pass through gateway/write_order.h first.
#pragma once

#include <chrono>
#include <functional>

#include "client/gateways/base/write_order.h"
#include "client/gateways/http/request.h"
#include "gyre/client.h"

namespace gyre::http {

// What the calls share. It must outlive them. Threads: any.
struct CallEnv {
  Client client;
  std::chrono::milliseconds default_timeout;
  std::function<std::chrono::steady_clock::time_point()> now;
  gateway::WriteOrder::After after;

  gateway::WriteOrder order{now, after};
};

// For a list, or a call about one key. Never blocks. Calls `respond` once, from any thread, at most a second
// after the call's timeout.
void StartCall(CallEnv& env, KeyCall call, HttpRequest request, std::function<void(HttpResponse)> respond);
// Takes into account that an earlier copy of the request may be in doubt.
HttpResponse ResponseToUnstarted(CallEnv& env, const KeyCall& call, const HttpRequest& request,
                                 const absl::Status& why);

}  // namespace gyre::http
