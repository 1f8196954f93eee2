// What UpdateItem does to an item.
#pragma once

#include <cstdint>
#include <vector>

#include "client/gateways/dynamodb/expression/condition.h"

namespace gyre::dynamodb {

struct Action {
  enum class Kind : uint8_t { kSet, kRemove, kAdd, kDelete };
  Kind kind = Kind::kSet;
  Path path;
  Operand operand = {};  // none for kRemove; a constant for kAdd and kDelete
};

class Update {
 public:
  Update() = default;
  // Throws a ValidationException if two paths overlap, or if DELETE is given no set.
  explicit Update(std::vector<Action> actions);

  const std::vector<Action>& actions() const { return actions_; }

  // Every operand and every place in a list means what `item` has, whatever the other actions do. Throws a
  // ValidationException if an operand is missing or of the wrong type, if a path has no parent, or if the
  // result breaks the limits of an item.
  Item Apply(const Item& item) const;

  // Whether it makes an item that does not exist. As in DynamoDB, one that only takes away does not.
  bool Creates() const;
  // For ReturnValues: the parts of an item that the actions name.
  Item NamedIn(const Item& item) const;

 private:
  std::vector<Action> actions_;  // ascending by path
};

}  // namespace gyre::dynamodb
