// An HTTP/1.1 server for many connections. Each of its threads has an event loop, and each connection belongs
// to one of them.
//
// Everything is bounded. A header may have 16 KB and take 10 seconds. A body may have 16 MB. A body or a
// response may take 10 seconds, and one more for each 64 KB that has passed. An idle connection is closed
// after 75 seconds.
#pragma once

#include <absl/status/statusor.h>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "client/gateways/base/message.h"

namespace gyre::gateway {

struct HttpOptions {
  std::string_view name;  // a literal, for the header Server
  std::string host;       // an IP address
  uint16_t port = 0;
  std::string unix_socket = {};                // If set, the server listens at this path instead.
  std::string_view address_flag = "--listen";  // a literal, for errors
  size_t threads = 1;
  size_t connections_max = 0;
  size_t buffer_bytes_max =
      0;  // of all requests that are arriving or unanswered, and all responses that are leaving
  // Takes a request on the thread of its loop, and must not block. It calls the function once, from any
  // thread.
  std::function<void(HttpRequest, std::function<void(HttpResponse)>)> handle;
  // Runs the function that it is given, which calls `handle` for all requests that have arrived at the same
  // time.
  std::function<void(const std::function<void()>&)> around_handling;
  // The answer to a request that there is no memory for.
  HttpResponse no_room;
  // Makes the answer to a request that is malformed or too large. Unset: the reason as plain text.
  std::function<HttpResponse(int status, const std::string& why)> refusal = {};
  // If set, it makes further header lines for each response, from the CRC-32 of the body.
  std::function<std::string(uint32_t checksum)> checksum_headers = {};
};

struct HttpNumbers {
  uint64_t connections = 0;
  uint64_t buffer_bytes = 0;
  uint64_t refused =
      0;  // connections beyond the limit, and requests that were malformed, too large, or found no memory
  uint64_t timed_out = 0;           // connections that were closed in the middle of a request or a response
  uint64_t certificate_expiry = 0;  // seconds since 1970; 0: there is none
};

// Threads: any.
class HttpServer {
 public:
  // Binds the port, but accepts nothing yet.
  static absl::StatusOr<std::unique_ptr<HttpServer>> Bind(HttpOptions options);
  virtual ~HttpServer() = default;

  // Connections that are accepted from now on use HTTPS with this chain and key, in PEM. On an error nothing
  // changes. A certificate that is not valid now replaces no other.
  virtual absl::Status UseCertificate(const std::string& chain, const std::string& key) = 0;
  virtual void Start() = 0;
  // Accepts no more, and waits at most so long for the requests under way to be answered. Then it ends its
  // threads.
  virtual void Stop(std::chrono::seconds patience) = 0;

  // Runs `task` on one of the loops, unless the server stops before.
  virtual void After(std::chrono::microseconds time, std::function<void()> task) = 0;
  virtual HttpNumbers numbers() const = 0;
};

}  // namespace gyre::gateway
