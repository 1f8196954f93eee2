// An HTTP server for pages that are only read, bounded in threads, time and bytes.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

namespace gyre {

struct HttpRequest {
  std::string path;                          // decoded
  std::map<std::string, std::string> query;  // the same
  std::string host;                          // headers; empty: there is none
  std::string origin;
};

struct HttpAnswer {
  int status = 200;
  std::string body;
  std::string type = "text/plain; charset=utf-8";
};

// Answers GET and HEAD from threads of its own until its destruction, which waits for requests under way. Its
// headers tell browsers to keep nothing, and to load nothing from elsewhere.
class HttpListener {
 public:
  // Called from up to 64 threads at a time.
  using Handler = std::function<HttpAnswer(const HttpRequest&)>;
  // Is told, at most once a minute, that a connection could not be accepted. The listener goes on.
  using Warn = std::function<void(const std::string& sentence)>;

  // Port 0: any that is free. UNAVAILABLE, with the system's words, when it cannot be listened on.
  static absl::StatusOr<std::unique_ptr<HttpListener>> Start(const std::string& host, uint16_t port,
                                                             Handler handler, Warn warn);
  virtual ~HttpListener() = default;

  virtual uint16_t port() const = 0;
};

}  // namespace gyre
