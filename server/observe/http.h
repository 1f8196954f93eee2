// The HTTP side of a node: the console, /metrics, /livez, /readyz, /servingz.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <functional>
#include <memory>
#include <string>

#include "proto/support/http/listener.h"

namespace gyre {

// The error of /readyz?member=1 and /servingz on a node that is not a member.
inline absl::Status IsNoMember() {
  return absl::UnavailableError("this node is no member: no plan has added it, or one has removed it");
}

// Serves from its own few threads between Start and its destruction, which waits for requests under way.
class HttpServer {
 public:
  // Called from any of the server's threads, several at a time; must return quickly.
  struct Hooks {
    HttpListener::Handler console;         // all other paths; nullptr: it is for nobody
    std::function<std::string()> metrics;  // the body of /metrics; nullptr: 503, as there is no node to show
    std::function<absl::Status()> ready;   // /readyz says 200 when OK, else 503 and the message
    std::function<bool()> is_member = nullptr;        // /readyz?member=1 also needs this; nullptr: it is none
    std::function<absl::Status()> serving = nullptr;  // /servingz, in the same way; nullptr: as `ready`
  };

  // INVALID_ARGUMENT when `address` is no HOST:PORT; UNAVAILABLE when it cannot be listened on.
  // /livez says 200 when `alive` is OK, else 503 and the message. It is called like a hook, but never
  // replaced.
  static absl::StatusOr<std::unique_ptr<HttpServer>> Start(
      const std::string& address, Hooks hooks, std::function<absl::Status()> alive = absl::OkStatus);

  virtual ~HttpServer() = default;

  // Asks these from now on. The ones before are not in use any more when it returns.
  virtual void Ask(Hooks hooks) = 0;
};

}  // namespace gyre
