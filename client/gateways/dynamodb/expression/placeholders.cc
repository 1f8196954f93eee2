// Reads placeholders, and notes which are used.
#include "client/gateways/dynamodb/expression/placeholders.h"

#include "client/gateways/dynamodb/item/error.h"
#include "client/gateways/dynamodb/item/value_json.h"

namespace gyre::dynamodb {
namespace {

constexpr std::string_view kNamesParameter = "ExpressionAttributeNames";
constexpr std::string_view kValuesParameter = "ExpressionAttributeValues";
constexpr size_t kSubstitutedBytesMax = 2 << 20;
constexpr size_t kPlaceholdersMax = 4096;  // more than the expressions of one request can use

const json::object& DefinedIn(Fields& request, std::string_view parameter) {
  static const json::object kNone;
  const json::value* const given = request.Find(parameter);
  if (given == nullptr) return kNone;
  const json::object& definitions = AsMap(*given, parameter);
  if (definitions.empty()) throw Invalid(parameter, " is empty; leave it out");
  if (definitions.size() > kPlaceholdersMax)
    throw Invalid(parameter, " has more entries than expressions can use");
  return definitions;
}

auto& Use(auto& definitions, std::string_view placeholder, std::string_view parameter) {
  const auto found = definitions.find(placeholder);
  if (found == definitions.end()) throw Invalid(Quoted(placeholder), " is not defined in ", parameter);
  found->second.used = true;
  return found->second.meaning;
}

void CheckUsed(const auto& definitions, std::string_view parameter) {
  for (const auto& [placeholder, defined] : definitions) {
    if (!defined.used)
      throw Invalid(parameter, " has the unused entry ", Quoted(placeholder), "; leave it out");
  }
}

void CheckSubstituted(size_t bytes) {
  if (bytes > kSubstitutedBytesMax)
    throw Invalid("the names and values of the expressions have over 2 MB together");
}

}  // namespace

Placeholders::Placeholders(Fields& request) {
  for (const json::key_value_pair& name : DefinedIn(request, kNamesParameter)) {
    const std::string_view meaning = AsText(name.value(), kNamesParameter);
    CheckAttributeName(meaning);
    names_[name.key()].meaning = meaning;
  }
  size_t bytes = 0;
  for (const json::key_value_pair& constant : DefinedIn(request, kValuesParameter)) {
    const auto& value = constants_[constant.key()].meaning =
        std::make_shared<const Value>(ValueFromJson(constant.value()));
    CheckSubstituted(bytes += SizeOf(*value));
  }
}

const std::string& Placeholders::Name(std::string_view placeholder) {
  const std::string& name = Use(names_, placeholder, kNamesParameter);
  CheckSubstituted(name_bytes_used_ += name.size());  // each use is a copy
  return name;
}

const std::shared_ptr<const Value>& Placeholders::Constant(std::string_view placeholder) {
  return Use(constants_, placeholder, kValuesParameter);
}

size_t Placeholders::bytes() const {
  size_t bytes = name_bytes_used_;
  for (const auto& [name, constant] : constants_) bytes += SizeOf(*constant.meaning);
  return bytes;
}

void Placeholders::CheckAllUsed() const {
  CheckUsed(names_, kNamesParameter);
  CheckUsed(constants_, kValuesParameter);
}

}  // namespace gyre::dynamodb
