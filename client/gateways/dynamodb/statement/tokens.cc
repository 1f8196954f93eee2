// Finds the end of each token, and knows what to advise for the SQL that DynamoDB's dialect lacks.
#include "client/gateways/dynamodb/statement/tokens.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <algorithm>
#include <utility>

#include "proto/support/text/utf8.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kStatementCharactersMax = 8192;
constexpr size_t kCharacterBytesMax = 4;

// Only the words that would make a statement ambiguous, or an error misleading.
constexpr std::string_view kKeywords[] = {"AND", "BETWEEN", "CASE",    "DISTINCT", "FALSE", "FROM",
                                          "IN",  "IS",      "MISSING", "NOT",      "NULL",  "OR",
                                          "SET", "SELECT",  "TRUE",    "WHERE"};
constexpr std::string_view kLongSymbols[] = {"<>", "!=", "<=", ">=", "<<", ">>", "||"};

// Tokens with a space on either side, and the advice for them.
constexpr std::pair<std::string_view, std::string_view> kAdviceOnTokens[] = {
    {" LIMIT OFFSET FETCH ", "use the request's parameters Limit and NextToken"},
    {" JOIN INNER LEFT RIGHT CROSS UNION INTERSECT EXCEPT SELECT ",
     "joins and subqueries are not supported, so send one statement for each table"},
    {" GROUP HAVING DISTINCT CASE * / % || ", "compute that in the application"},
    {" LIKE ", "use begins_with or contains"},
    {" AS ", "aliases are not supported, so leave it out"},
    {" MISSING ", "write IS MISSING in a condition, and REMOVE in an update"},
    {" ON UPSERT REPLACE MERGE ", "use PutItem to write an item whether or not it exists"},
    {" CREATE ALTER DROP TRUNCATE SHOW DESCRIBE ", "manage tables by operations such as CreateTable"},
    {" BEGIN START COMMIT ROLLBACK ", "send the statements together by ExecuteTransaction"},
    {" ? ", "a parameter can only stand for one value"},
    {" : @ ", "write ? for each parameter"},
    {" ` ", "put a name in double quotes, and give a binary value as a parameter"},
    {" - # ", "put a name with that character in double quotes"}};

bool IsDecimalDigit(char c) { return c >= '0' && c <= '9'; }
bool IsPartOfWord(char c) {
  return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_' || c == '$';
}

}  // namespace

Error InvalidStatement(std::string_view position, std::string_view why) {
  return Invalid("Invalid statement at ", position, ": ", why);
}

Tokens::Tokens(std::string_view text) : text_(text) {
  if (text.size() > kCharacterBytesMax * kStatementCharactersMax ||
      CountCharacters(text) > kStatementCharactersMax)
    throw Invalid("the statement has over ", kStatementCharactersMax,
                  " characters; give long values as parameters");
  Advance();
}

bool Tokens::Is(std::string_view word) const { return absl::EqualsIgnoreCase(Piece(token()), Piece(word)); }

bool Tokens::Accept(std::string_view word) {
  if (!Is(word)) return false;
  Advance();
  return true;
}

void Tokens::Expect(std::string_view word) {
  if (!Accept(word)) throw Unexpected(word);
}

bool Tokens::IsCall() const { return kind_ == Kind::kWord && ByteAt(AfterBlanks(end_)) == '('; }

std::string Tokens::Take() {
  std::string content;
  if (kind_ == Kind::kString || kind_ == Kind::kQuotedName) {
    for (size_t at = begin_ + 1; at + 1 < end_; at += text_[at] == text_[begin_] ? 2U : 1U)
      content += text_[at];
  } else {
    content = token();
  }
  Advance();
  return content;
}

std::string Tokens::TakeName(std::string_view wanted) {
  if (Is("\"\"")) throw Refusal(begin_, "a name cannot be empty; write '' for an empty string");
  if (kind_ == Kind::kString ||
      std::ranges::any_of(kKeywords, [&](std::string_view word) { return Is(word); }))
    throw Invalid(Unexpected(wanted).message(), ". If it is a name, put it in double quotes");
  if (kind_ != Kind::kWord && kind_ != Kind::kQuotedName) throw Unexpected(wanted);
  return Take();
}

std::string Tokens::PositionOf(size_t at) const {
  const std::string_view before = text_.substr(0, at);
  const size_t newline = before.rfind('\n');
  return Join("line ", 1 + std::ranges::count(before, '\n'), ", column ",
              1 + CountCharacters(before.substr(newline == before.npos ? 0 : newline + 1)));
}

Error Tokens::Unexpected(std::string_view wanted) const {
  const std::string found = kind_ == Kind::kEnd      ? "the end"
                            : kind_ == Kind::kString ? "a string"
                                                     : Quoted(token());
  const std::string spaced = Join(" ", absl::AsciiStrToUpper(Piece(token())), " ");
  std::string_view advice = "see docs/using/partiql.md";
  for (const auto& [words, instead] : kAdviceOnTokens) {
    if (words.contains(spaced)) advice = instead;
  }
  return Refusal(begin_, Join("expected ", wanted, ", but found ", found, "; ", advice));
}

size_t Tokens::AfterBlanks(size_t at) const {
  while (true) {
    at = std::min(text_.find_first_not_of(" \t\r\n\f\v", at), text_.size());
    if (text_.substr(at).starts_with("--")) {
      at = text_.find_first_of("\r\n", at);
    } else if (text_.substr(at).starts_with("/*")) {
      const size_t close = text_.find("*/", at + 2);
      if (close == text_.npos) throw Refusal(at, "this comment never ends; close it by */");
      at = close + 2;
    } else {
      return at;
    }
  }
}

size_t Tokens::EndOfQuote() const {
  const char quote = text_[begin_];
  for (size_t at = text_.find(quote, begin_ + 1); at != text_.npos; at = text_.find(quote, at + 2)) {
    if (ByteAt(at + 1) != quote) return at + 1;
  }
  throw Refusal(begin_, "this quote is never closed; write a quote within quotes twice, as in 'it''s'");
}

// Letters that follow are included, so that 0x1F is refused as a whole.
size_t Tokens::EndOfNumber() const {
  size_t end = begin_ + 1;
  const auto is_sign_of_exponent = [&] {
    return (ByteAt(end) == '+' || ByteAt(end) == '-') && (text_[end - 1] == 'e' || text_[end - 1] == 'E');
  };
  while (IsPartOfWord(ByteAt(end)) || ByteAt(end) == '.' || is_sign_of_exponent()) ++end;
  return end;
}

void Tokens::Advance() {
  end_ = begin_ = AfterBlanks(end_);
  const char first = ByteAt(begin_);
  if (begin_ == text_.size()) {
    kind_ = Kind::kEnd;
  } else if (first == '\'' || first == '"') {
    kind_ = first == '"' ? Kind::kQuotedName : Kind::kString;
    end_ = EndOfQuote();
  } else if (IsDecimalDigit(first) || (first == '.' && IsDecimalDigit(ByteAt(begin_ + 1)))) {
    kind_ = Kind::kNumber;
    end_ = EndOfNumber();
  } else if (IsPartOfWord(first)) {
    kind_ = Kind::kWord;
    while (IsPartOfWord(ByteAt(end_))) ++end_;
  } else {
    kind_ = Kind::kSymbol;
    end_ += std::ranges::count(kLongSymbols, text_.substr(begin_, 2)) == 0 ? 1U : 2U;
    end_ = std::max(
        end_, begin_ + Utf8SequenceBytes(text_.substr(begin_)));  // an error quotes it, and must stay UTF-8
  }
}

}  // namespace gyre::dynamodb
