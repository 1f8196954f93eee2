// Where the versions of cpp-httplib differ: 0.11 of Debian 12, and 0.18 of Debian 13.
#pragma once

#include <httplib.h>

namespace gyre {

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
