// Evaluates the actions of an update, and carries them out.
#include "client/gateways/dynamodb/expression/update.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "client/gateways/dynamodb/item/error.h"
#include "client/gateways/dynamodb/item/number.h"
#include "client/gateways/dynamodb/item/phrases.h"

namespace gyre::dynamodb {
namespace {

Error WrongOperand(std::string_view of, const Value& value) {
  return Invalid(of, " cannot take an operand of type ", NameOf(value.type));
}

// Checked along the way, because a short expression can name a large value hundreds of times.
void CheckNewBytes(size_t bytes) {
  if (bytes > kItemSizeMax)
    throw Invalid(phrases::kItemTooLarge, ": the update would take it over the limit of ", kItemSizeMax,
                  " bytes (400 KB)");
}

Value Concatenated(Value first, const Value& second) {
  if (first.type != Type::kList || second.type != Type::kList)
    throw WrongOperand("list_append", first.type != Type::kList ? first : second);
  first.elements.insert(first.elements.end(), second.elements.begin(), second.elements.end());
  return first;
}

// `copied` counts the bytes of all that the update has evaluated so far.
Value Evaluate(const Operand& operand, const Item& item, size_t& copied) {
  using enum Operand::Kind;
  if (operand.kind == kConstant || operand.kind == kPath) {
    const Value* const value =
        operand.kind == kConstant ? operand.constant.get() : Follow(item, operand.path);
    if (value == nullptr)
      throw Invalid("the update reads ", ToString(operand.path),
                    ", an attribute that does not exist in the item");
    CheckNewBytes((copied += SizeOf(*value)) / 2);  // the operands of a sum are larger than their result
    return *value;
  }
  const std::vector<Operand>& arguments = operand.arguments;
  if (operand.kind == kIfNotExists)
    return Evaluate(arguments[Follow(item, arguments[0].path) != nullptr ? 0 : 1], item, copied);
  Value left = Evaluate(arguments[0], item, copied);
  const Value right = Evaluate(arguments[1], item, copied);
  if (operand.kind == kListAppend) return Concatenated(std::move(left), right);
  if (left.type != Type::kNumber || right.type != Type::kNumber)
    throw WrongOperand(operand.kind == kPlus ? "+" : "-", left.type != Type::kNumber ? left : right);
  left.bytes =
      operand.kind == kPlus ? AddNumbers(left.bytes, right.bytes) : SubtractNumbers(left.bytes, right.bytes);
  return left;
}

// What is to stand at the action's path; nothing if it is to go.
std::optional<Value> ResultOf(const Action& action, const Item& item, size_t& copied) {
  using enum Action::Kind;
  if (action.kind == kRemove) return std::nullopt;
  const Value* const old = Follow(item, action.path);
  if (action.kind == kSet || (action.kind == kAdd && old == nullptr))
    return Evaluate(action.operand, item, copied);
  if (old == nullptr) return std::nullopt;
  const Value& given = *action.operand.constant;
  if (old->type != given.type) {
    throw Invalid(action.kind == kAdd ? "ADD" : "DELETE", " has a type mismatch: ", ToString(action.path),
                  " is of type ", NameOf(old->type), ", and the operand of type ", NameOf(given.type));
  }
  if (action.kind == kAdd) CheckNewBytes((copied += SizeOf(given)) / 2);
  if (old->type == Type::kList) return Concatenated(*old, given);
  Value result = {.type = old->type};
  if (old->type == Type::kNumber) {
    result.bytes = AddNumbers(old->bytes, given.bytes);
  } else if (action.kind == kAdd) {
    std::ranges::set_union(old->names, given.names, std::back_inserter(result.names));
  } else {
    std::ranges::set_difference(old->names, given.names, std::back_inserter(result.names));
    if (result.names.empty()) return std::nullopt;
  }
  return result;
}

const Value& ParentOf(const Item& item, const Path& path) {
  const Value* parent = &item;
  for (size_t depth = 0; parent != nullptr && depth + 1 < path.size(); ++depth)
    parent = Follow(*parent, path[depth]);
  const bool by_name = std::holds_alternative<std::string>(path.back());
  if (parent == nullptr || parent->type != (by_name ? Type::kMap : Type::kList))
    throw Invalid(phrases::kPathHasNoParent);
  return *parent;
}

Value& ParentIn(Item& item, const Path& path) { return const_cast<Value&>(ParentOf(item, path)); }

void Store(Item& item, const Path& path, Value value) {
  Value& parent = ParentIn(item, path);
  if (const auto* const name = std::get_if<std::string>(&path.back()))
    return parent.Set(*name, std::move(value));
  const uint32_t place = std::get<uint32_t>(path.back());
  (place < parent.elements.size() ? parent.elements[place] : parent.elements.emplace_back()) =
      std::move(value);
}

void Remove(Item& item, const Path& path) {
  Value& parent = ParentIn(item, path);
  if (const auto* const name = std::get_if<std::string>(&path.back())) return parent.Erase(*name);
  parent.elements.erase(parent.elements.begin() + std::get<uint32_t>(path.back()));
}

Projection PathsOf(const std::vector<Action>& actions) {
  std::vector<Path> paths;
  paths.reserve(actions.size());
  for (const Action& action : actions) paths.push_back(action.path);
  return Projection(std::move(paths));
}

}  // namespace

Update::Update(std::vector<Action> actions) : actions_(std::move(actions)) {
  if (actions_.size() > 1) PathsOf(actions_);
  std::sort(actions_.begin(), actions_.end(),
            [](const Action& left, const Action& right) { return left.path < right.path; });
  for (const Action& action : actions_) {
    if (action.kind == Action::Kind::kDelete && !IsSet(action.operand.constant->type))
      throw WrongOperand("DELETE", *action.operand.constant);
  }
}

Item Update::Apply(const Item& item) const {
  Item updated = item;
  std::vector<const Path*> removed;
  size_t copied = 0;
  for (const Action& action : actions_) {
    ParentOf(item, action.path);
    if (std::optional<Value> result = ResultOf(action, item, copied)) {
      Store(updated, action.path, *std::move(result));
    } else if (Follow(item, action.path) != nullptr) {
      removed.push_back(&action.path);
    }
  }
  // From the back, so that no removal shifts the place of another.
  std::for_each(removed.rbegin(), removed.rend(), [&](const Path* path) { Remove(updated, *path); });
  CheckItem(updated);
  return updated;
}

bool Update::Creates() const {
  return actions_.empty() || std::ranges::any_of(actions_, [](const Action& action) {
           return action.kind == Action::Kind::kSet || action.kind == Action::Kind::kAdd;
         });
}

Item Update::NamedIn(const Item& item) const { return PathsOf(actions_).Of(item); }

}  // namespace gyre::dynamodb
