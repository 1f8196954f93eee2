// Where the versions of cpp-httplib differ: 0.11 of Debian 12, 0.18 of Debian 13, and 0.43 of conda-forge.
#pragma once

#include <httplib.h>

namespace gyre {

// Declares the methods that only some versions of httplib::Stream have, so none can be marked `override`.
class AnyVersionStream : public httplib::Stream {
 public:
  // NOLINTBEGIN(modernize-use-override)
  virtual bool wait_readable() const = 0;
  virtual bool wait_writable() const = 0;
  virtual bool is_writable() const { return wait_writable(); }
  virtual time_t duration() const { return 0; }  // only httplib's client asks
  // NOLINTEND(modernize-use-override)
};

class StreamServer : public httplib::Server {
 protected:
  // Reads one request and answers it.
  template <typename Stream>
  bool ServeOne(Stream& stream) {
    bool closed = false;
    if constexpr (requires { this->process_request(stream, true, closed, nullptr); }) {
      return process_request(stream, /*close_connection=*/true, closed, nullptr);
    } else {  // 0.18 is told the addresses of both ends, for which nobody asks here
      return process_request(stream, "", 0, "", 0, /*close_connection=*/true, closed, nullptr);
    }
  }
};

}  // namespace gyre
