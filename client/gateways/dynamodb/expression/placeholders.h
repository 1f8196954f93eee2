// ExpressionAttributeNames and ExpressionAttributeValues: what #name and :value stand for.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "client/gateways/dynamodb/item/fields.h"
#include "client/gateways/dynamodb/item/value.h"

namespace gyre::dynamodb {

// All methods throw a ValidationException.
class Placeholders {
 public:
  // Reads both parameters of `request`.
  explicit Placeholders(Fields& request);

  const std::string& Name(std::string_view placeholder);
  const std::shared_ptr<const Value>& Constant(std::string_view placeholder);
  // Call it once all expressions of the request are parsed.
  void CheckAllUsed() const;
  // Of all values, and of the names as often as they were used.
  size_t bytes() const;

 private:
  template <typename T>
  struct Defined {
    T meaning;
    bool used = false;
  };
  std::map<std::string, Defined<std::string>, std::less<>> names_;
  std::map<std::string, Defined<std::shared_ptr<const Value>>, std::less<>> constants_;
  size_t name_bytes_used_ = 0;
};

}  // namespace gyre::dynamodb
