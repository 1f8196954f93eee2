// Boost.JSON escapes long strings several times faster than nlohmann's library, in which the documents are
// made.
#include "client/gateways/http/json_line.h"

#include <array>
#include <boost/json/serializer.hpp>
#ifndef __clang_analyzer__  // Boost.JSON's own code is compiled here, so that the program needs no shared
                            // library.
#include <boost/json/src.hpp>
#endif

#include "proto/support/text/utf8.h"

namespace gyre::http {
namespace {

using Json = nlohmann::ordered_json;

void AppendString(const std::string& text, std::string& line) {
  boost::json::serializer serializer;
  serializer.reset(boost::json::string_view(text));
  std::array<char, 4096> buffer;
  while (!serializer.done()) {
    const boost::json::string_view piece = serializer.read(buffer.data(), buffer.size());
    line.append(piece.data(), piece.size());
  }
}

// NOLINTNEXTLINE(misc-no-recursion): the gateway's documents have at most four levels
void AppendJson(const Json& json, std::string& line) {
  if (const auto* const text = json.get_ptr<const std::string*>(); text != nullptr && IsUtf8(*text))
    return AppendString(*text, line);
  if (!json.is_structured() || json.empty()) {
    line += json.dump(-1, ' ', /*ensure_ascii=*/false, Json::error_handler_t::replace);
    return;
  }
  for (auto each = json.begin(); each != json.end(); ++each) {
    line += each != json.begin() ? ',' : json.is_object() ? '{' : '[';
    if (json.is_object()) {
      AppendString(each.key(), line);
      line += ':';
    }
    AppendJson(*each, line);
  }
  line += json.is_object() ? '}' : ']';
}

}  // namespace

std::string JsonLine(const Json& json) {
  std::string line;
  AppendJson(json, line);
  line += '\n';
  return line;
}

}  // namespace gyre::http
