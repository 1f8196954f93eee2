// Estimates what statements need from the unparsed body, because parsing takes the memory in question.
#include <absl/strings/match.h>
#include <algorithm>

#include "client/gateways/dynamodb/api/operations.h"

namespace gyre::dynamodb {
namespace {

// False only if no string of the JSON has `word` in any case. `word` is in lower case.
bool MayMention(std::string_view body, std::string_view word) {
  for (; body.size() >= word.size(); body.remove_prefix(1)) {
    if ((body[0] | 0x20) == word[0] && absl::StartsWithIgnoreCase(Piece(body), Piece(word))) return true;
    // An escape that may stand for a letter.
    if (body[0] == '\\' && body >= "\\u004" && body < "\\u008") return true;
  }
  return false;
}

}  // namespace

std::string_view AdmittedAs(std::string_view operation, std::string_view body) {
  if (operation == "ExecuteTransaction") return "TransactWriteItems";
  if (operation == "ExecuteStatement") return MayMention(body, "select") ? "Query" : "UpdateItem";
  if (operation != "BatchExecuteStatement") return operation;
  const bool may_return_items =
      MayMention(body, "select") || MayMention(body, "returning") || MayMention(body, "all_old");
  return may_return_items ? "BatchGetItem" : "BatchWriteItem";
}

size_t LiteralBytesIn(std::string_view body) {
  constexpr size_t kBytesPerLiteral = 256;  // as a value, and as an operand
  constexpr ptrdiff_t kLiteralsOfStatementMax = 4096;
  ptrdiff_t literals = 0;
  bool is_statement = false;
  for (size_t open = body.find('"'); open != body.npos;) {
    size_t close = open + 1;
    while (close < body.size() && body[close] != '"') close += body[close] == '\\' ? 2U : 1U;
    const std::string_view text = body.substr(open + 1, close - open - 1);
    if (is_statement) literals += std::min(std::ranges::count(text, ','), kLiteralsOfStatementMax);
    is_statement = text == "Statement" || text.contains("\\u00");  // an escape may hide that name
    open = body.find('"', close + 1);
  }
  return kBytesPerLiteral * static_cast<size_t>(literals);
}

}  // namespace gyre::dynamodb
