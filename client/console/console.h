// The console: a page, and the JSON that it reads, made of calls that only read.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <functional>
#include <grpcpp/security/credentials.h>
#include <memory>
#include <string>
#include <vector>

#include "proto/support/http/listener.h"

namespace gyre {

// Asks the cluster only while somebody looks, and as much for many browsers as for one. Threads: any.
class Console {
 public:
  struct Pass {
    std::shared_ptr<grpc::ChannelCredentials> credentials = grpc::InsecureChannelCredentials();
    int64_t expires_s = 0;  // Unix time at which its certificate ends; 0: it has none
  };
  struct Options {
    std::vector<std::string> endpoints;  // HOST:PORT, not empty; where none answers, the members are tried
    // Asked before every round, so that a renewed certificate is used.
    std::function<Pass()> pass = [] { return Pass(); };
    std::vector<std::string> flags;  // that `gyre` needs beside --endpoints, for the commands that are shown
    // If not empty, all paths begin with /TOKEN/, and only a browser that asks for loopback is served. If
    // empty, anybody may look, so keys are shown only by their positions on the ring.
    std::string token;
    bool only_endpoints =
        false;                   // no other member is asked for the status, since it may be in another region
    std::string served_by = {};  // the id of the node that serves the page, if one does
  };

  static std::unique_ptr<Console> Make(Options options);
  virtual ~Console() = default;

  // Takes up to about two seconds.
  virtual HttpAnswer Serve(const HttpRequest& request) = 0;
  // Nobody waits for news any more.
  virtual void Stop() = 0;
};

}  // namespace gyre
