// An HTTP request that has arrived whole, and its response.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/gateways/base/caller.h"
#include "client/gateways/base/reply_text.h"

namespace gyre::gateway {

struct HttpRequest {
  std::string method;
  std::string target;
  std::vector<std::pair<std::string, std::string>>
      headers;  // names in lower case, in the order of their arrival
  std::string body;
  Caller caller = {};

  // The first value of that name; empty if there is none.
  std::string_view Header(std::string_view name) const {
    for (const auto& [each, value] : headers) {
      if (each == name) return value;
    }
    return {};
  }
};

struct HttpResponse {
  int status = 200;
  ReplyText body;
  std::string_view content_type = "text/plain";  // a literal
  bool may_be_dropped = false;                   // for lack of memory; the client is then told to ask again
  std::string headers = {};                      // further lines, each with its CRLF
  bool was_streamed =
      false;  // A ResponseStream has sent the response, so the server only closes the connection.
};

}  // namespace gyre::gateway
