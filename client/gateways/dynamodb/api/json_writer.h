// Writes the JSON object of a reply. It saves building a tree, which matters for replies with many items.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "client/gateways/dynamodb/item/value_json.h"

namespace gyre::dynamodb {

class JsonWriter {
 public:
  // Begins a member. Its value is to be appended to the string that this returns.
  std::string& Member(std::string_view name) {
    out_ += out_.empty() ? '{' : ',';
    AppendJsonString(name, out_);
    return out_ += ':';
  }
  // `elements`: JSON values with commas between them.
  void List(std::string_view name, std::string_view elements) {
    Member(name).append("[").append(elements).append("]");
  }

  bool empty() const { return out_.empty(); }
  std::string Finish() { return std::move(out_ += out_.empty() ? "{}" : "}"); }

 private:
  std::string out_;
};

// Returns `elements`, ready for one more to be appended.
inline std::string& NextElement(std::string& elements) {
  return elements.empty() ? elements : elements += ',';
}

}  // namespace gyre::dynamodb
