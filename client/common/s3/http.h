// One signed HTTP request and its reply, over connections that are kept open.
#pragma once

#include <absl/synchronization/mutex.h>
#include <absl/time/time.h>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/s3/settings.h"
#include "client/common/s3/signature.h"

namespace gyre::backup::s3 {

enum class Method : uint8_t { kGet, kPut, kDelete };

struct Request {
  Method method = Method::kGet;
  std::string target;  // as PathAndQuery gives it
  Headers headers = {};
  std::string_view body = {};
  size_t reply_bytes_max = 16 << 20;  // a page of a listing takes at most 4 MiB
  bool may_be_denied = false;         // a denial is expected, and no reason to renew the keys
};

// Why there is no whole reply.
enum class Breakdown : uint8_t { kNone, kNetwork, kCertificate, kBadUrl, kTooLong };

struct Reply {
  int status = 0;  // 0 if the service has said nothing
  std::string body = {};
  std::string content_range = {};
  std::string bucket_region = {};
  std::string date = {};
  std::string expiration = {};
  Breakdown breakdown = Breakdown::kNone;
  std::string reason = {};  // for the breakdown; never text of the service

  bool ok() const { return breakdown == Breakdown::kNone && status / 100 == 2; }
};

// Threads: any. It keeps as many connections as there have been calls at once.
class Http {
 public:
  // Gives up when no byte has moved for `stall`. Follows no redirect, which would hand the token to others.
  Reply Send(const std::string& bucket_url, const Request& request, const Settings& settings,
             absl::Duration stall);

 private:
  using Handle = std::unique_ptr<void, void (*)(void*)>;  // of libcurl; it owns a connection

  Handle TakeHandle();

  absl::Mutex mutex_;
  std::vector<Handle> idle_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre::backup::s3
