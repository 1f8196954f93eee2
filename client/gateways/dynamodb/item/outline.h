// Parses a request one part at a time. Tiny values take ten times their text once they are parsed, so a
// transaction keeps its actions as text.
//
// A part is an object in a list that is a member of the request, such as each of TransactItems.
#pragma once

#include <string_view>

#include "client/gateways/dynamodb/item/fields.h"

namespace gyre::dynamodb {

// As ParseJson, but each part is replaced by its position in `body`. It refuses over 1,000 parts.
json::value ParseOutline(std::string_view body);

// The text of one part. Threads: any.
class JsonPart {
 public:
  // `element` is of a list in the outline of `body`, and `body` outlives this. If it is no object, this
  // throws a SerializationException that names `what`.
  JsonPart(std::string_view body, const json::value& element, std::string_view what);

  size_t size() const { return text_.size(); }  // bytes
  // Throws as ParseJson does for the whole body.
  json::value Parse() const;

 private:
  std::string_view body_;
  std::string_view text_;
};

}  // namespace gyre::dynamodb
