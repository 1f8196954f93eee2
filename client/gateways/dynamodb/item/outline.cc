// Finds the parts by their brackets, and leaves all other syntax to ParseJson.
#include "client/gateways/dynamodb/item/outline.h"

#include <string>

#include "client/gateways/dynamodb/item/error.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kJsonPartsMax = 1000;

json::value ParseExcerpt(std::string_view excerpt, std::string_view body) {
  try {
    return ParseJson(excerpt);
  } catch (const Error&) {
    ParseJson(body);  // Its error has the position in what the client has sent.
    throw;
  }
}

size_t ClosingQuoteOf(std::string_view body, size_t open) {
  size_t at = open + 1;
  while (at < body.size() && body[at] != '"') at += body[at] == '\\' ? 2U : 1U;
  return at;
}

}  // namespace

json::value ParseOutline(std::string_view body) {
  std::string outline;
  size_t copied = 0;
  size_t parts = 0;
  size_t part_begin = 0;
  bool is_in_list = false;
  ptrdiff_t depth = 0;
  for (size_t at = 0; at < body.size(); ++at) {
    const char c = body[at];
    if (c == '"') at = ClosingQuoteOf(body, at);
    if (c == '{' || c == '[') {
      if (depth == 1) is_in_list = c == '[';
      if (depth == 2) part_begin = at;
      ++depth;
    }
    if (c == '}' || c == ']') --depth;
    if (c != '}' || depth != 2 || !is_in_list) continue;
    if (++parts > kJsonPartsMax)
      throw Invalid("the request has over ", kJsonPartsMax, " actions; split it into several");
    outline += body.substr(copied, part_begin - copied);
    copied = at + 1;
    outline += Join(R"({"at":)", part_begin, R"(,"size":)", copied - part_begin, "}");
  }
  return ParseExcerpt(outline += body.substr(copied), body);
}

JsonPart::JsonPart(std::string_view body, const json::value& element, std::string_view what) : body_(body) {
  const json::object& position = AsMap(element, what);
  text_ = body.substr(position.at("at").to_number<size_t>(), position.at("size").to_number<size_t>());
}

json::value JsonPart::Parse() const { return ParseExcerpt(text_, body_); }

}  // namespace gyre::dynamodb
