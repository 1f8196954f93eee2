// Runs the calls of HTTP clients on the SDK, so that an abandoned write cannot undo a later one.
//
// Suppose that an application puts `milk`, gives up after 500 ms, and then puts `tea`. A simple proxy would
// still be retrying `milk`, which could then replace `tea`. So a put or delete takes these steps:
//
//   1. It waits until the earlier puts and deletes of its key have ended (write_order.h).
//   2. It is dropped if its client has closed the connection. After a pause of the gateway, the requests of
//      several connections are read in any order, and only this shows which of them are old.
//   3. It is sent with a deadline that the nodes enforce. In ordinary keyspaces the SDK sets that, as the
//      timestamp limit. In linearizable ones it is `not_after_ms`.
//   4. If its outcome is unknown, a hung node may still hold it. It then keeps the key's turn until that
//      deadline has passed on every node.
//
// An add takes steps 1 and 2, and gives up the turn when it is sent, because adds commute.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>

#include "client/http/keyspace_kinds.h"
#include "client/http/request.h"
#include "client/http/write_order.h"
#include "gyre/client.h"

namespace gyre::http {

// What the calls share. It must outlive them. Threads: any.
struct CallEnv {
  Client client;
  std::chrono::milliseconds default_timeout;
  std::function<std::chrono::steady_clock::time_point()> now;
  // Both run a task later, never within the call. Only tasks of `run_blocking` may block.
  std::function<void(std::chrono::microseconds, std::function<void()>)> after;
  std::function<void(std::function<void()>)> run_blocking;

  WriteOrder order = {};
  KeyspaceKinds kinds = {};
  std::atomic<uint64_t> abandoned_writes = 0;  // Those that step 2 has dropped.
};

// Never blocks. Calls `respond` once, from any thread, at most a second after the call's timeout. A listing
// may take its timeout a second time, to read the keys whose replicas disagree.
void StartCall(CallEnv& env, KeyCall call, HttpRequest request, std::function<void(HttpResponse)> respond);

}  // namespace gyre::http
