// Collects one HTTP request from the bytes of a connection. Beast does the parsing.
#pragma once

#include <absl/strings/ascii.h>
#include <boost/beast/http/basic_parser.hpp>
#include <string>

#include "client/gateways/base/message.h"

namespace gyre::gateway {

class RequestParser final : public boost::beast::http::basic_parser<true> {
 public:
  static constexpr uint32_t kHeaderBytesMax = 16 << 10;
  static constexpr uint64_t kBodyBytesMax = 16 << 20;

  RequestParser() {
    header_limit(kHeaderBytesMax);
    body_limit(kBodyBytesMax);
    request.headers.reserve(12);
  }

  HttpRequest request;

 private:
  using Text = boost::beast::string_view;
  using Code = boost::beast::error_code;
  static constexpr size_t kHeadersMax = 100;

  void on_request_impl(boost::beast::http::verb, Text method, Text target, int, Code&) override {
    request.method.assign(method.data(), method.size());
    request.target.assign(target.data(), target.size());
  }
  void on_field_impl(boost::beast::http::field, Text name, Text value, Code& error) override {
    if (is_header_done()) return;  // a trailer is not signed, and could pass for a header
    if (request.headers.size() == kHeadersMax) error = boost::beast::http::error::header_limit;
    request.headers.emplace_back(absl::AsciiStrToLower({name.data(), name.size()}),
                                 std::string(value.data(), value.size()));
  }
  // Only newer versions of Beast have this callback, so it cannot be marked `override`.
  void on_trailer_field_impl(boost::beast::http::field, Text, Text, Code&) {}
  size_t on_body_impl(Text bytes, Code&) override {
    request.body.append(bytes.data(), bytes.size());
    return bytes.size();
  }
  size_t on_chunk_body_impl(uint64_t, Text bytes, Code& error) override { return on_body_impl(bytes, error); }
  void on_response_impl(int, Text, int, Code&) override {}
  void on_header_impl(Code&) override {}
  void on_body_init_impl(const boost::optional<uint64_t>&, Code&) override {}
  void on_chunk_header_impl(uint64_t, Text, Code&) override {}
  void on_finish_impl(Code&) override {}
};

}  // namespace gyre::gateway
