// Recursive descent over values:
//
//   value = ? | 'string' | [+ | -] number | TRUE | FALSE | NULL | [ value, ... ] | { 'name' : value, ... }
//           | << value, ... >>
#include "client/gateways/dynamodb/statement/literals.h"

#include <algorithm>

#include "client/gateways/dynamodb/expression/condition.h"
#include "client/gateways/dynamodb/item/number.h"

namespace gyre::dynamodb {

bool Literals::IsNext() const {
  constexpr std::string_view kFirst[] = {"?", "+", "-", "[", "{", "<<", "TRUE", "FALSE", "NULL"};
  return tokens_.kind() == Tokens::Kind::kString || tokens_.kind() == Tokens::Kind::kNumber ||
         std::ranges::any_of(kFirst, [&](std::string_view first) { return tokens_.Is(first); });
}

Value Literals::Read(size_t level) {
  const size_t at = tokens_.offset();
  if (level > kLevelsMax)
    throw tokens_.Refusal(at, "lists and maps are nested over 32 levels deep; flatten them");
  if (!IsNext()) throw tokens_.Unexpected("a value, such as 7, 'text' or ?");
  if (tokens_.Accept("?")) {
    if (parameters_used_ == parameters_.size())
      throw tokens_.Refusal(
          at, Join("Parameters has only ", parameters_.size(), " value(s); give one for each ?"));
    return std::move(parameters_[parameters_used_++]);
  }
  if (tokens_.kind() == Tokens::Kind::kString) return {.type = Type::kString, .bytes = tokens_.Take()};
  if (tokens_.Accept("TRUE")) return BoolValue(true);
  if (tokens_.Accept("FALSE")) return BoolValue(false);
  if (tokens_.Accept("NULL")) return {.type = Type::kNull};
  if (tokens_.Accept("[")) return List(level);
  if (tokens_.Accept("{")) return Map(level);
  return tokens_.Is("<<") ? Set() : Number();
}

void Literals::CheckAllParametersUsed() const {
  if (parameters_used_ == parameters_.size()) return;
  throw tokens_.Refusal(tokens_.offset(),
                        Join("Parameters has ", parameters_.size(), " value(s), but the statement uses ",
                             parameters_used_, "; write a ? without quotes for each"));
}

Value Literals::Number() {
  const size_t at = tokens_.offset();
  std::string text = tokens_.Is("-") || tokens_.Is("+") ? tokens_.Take() : "";
  if (tokens_.kind() != Tokens::Kind::kNumber) throw tokens_.Unexpected("digits");
  text += tokens_.Take();
  return {.type = Type::kNumber, .bytes = tokens_.At(at, [&] { return PackNumber(text); })};
}

Value Literals::List(size_t level) {
  Value list = {.type = Type::kList};
  if (tokens_.Accept("]")) return list;
  do list.elements.push_back(Read(level + 1));
  while (tokens_.Accept(","));
  tokens_.Expect("]");
  list.elements.shrink_to_fit();
  return list;
}

Value Literals::Map(size_t level) {
  Value map;
  if (tokens_.Accept("}")) return map;
  do {
    const size_t at = tokens_.offset();
    if (tokens_.kind() != Tokens::Kind::kString) throw tokens_.Unexpected("a name in single quotes");
    const std::string name = tokens_.Take();
    tokens_.At(at, [&] { CheckAttributeName(name); });
    if (map.Find(name) != nullptr)
      throw tokens_.Refusal(at, Join(Quoted(name), " is given twice; leave one out"));
    tokens_.Expect(":");
    map.Set(name, Read(level + 1));
  } while (tokens_.Accept(","));
  tokens_.Expect("}");
  return map;
}

Value Literals::Set() {
  const size_t at = tokens_.offset();
  const auto unfit = [&] {
    return tokens_.Refusal(
        at, "a set needs one or more strings, numbers or binaries, all of one type; use a list");
  };
  tokens_.Expect("<<");
  Value set;
  do {
    // Refused before they are read, because a set adds no level that would bound the recursion.
    if (tokens_.Is("<<") || tokens_.Is("[") || tokens_.Is("{") || tokens_.Is(">>")) throw unfit();
    Value member = Read();
    if (set.names.empty())
      set.type = member.type == Type::kString   ? Type::kStringSet
                 : member.type == Type::kNumber ? Type::kNumberSet
                                                : Type::kBinarySet;
    if (member.type != MemberTypeOf(set.type)) throw unfit();
    set.names.push_back(std::move(member.bytes));
  } while (tokens_.Accept(","));
  tokens_.Expect(">>");
  std::ranges::sort(set.names);
  if (std::ranges::adjacent_find(set.names) != set.names.end())
    throw tokens_.Refusal(at, "this set contains duplicates; give each member once");
  return set;
}

}  // namespace gyre::dynamodb
