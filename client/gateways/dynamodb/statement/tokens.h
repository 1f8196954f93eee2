// Splits a PartiQL statement into tokens, and words the errors that point at one.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "client/gateways/dynamodb/item/error.h"

namespace gyre::dynamodb {

// A ValidationException. `position` comes from Tokens::PositionOf.
Error InvalidStatement(std::string_view position, std::string_view why);

// A cursor, which stands at one token. All methods that move it throw a ValidationException.
class Tokens {
 public:
  enum class Kind : uint8_t { kEnd, kWord, kQuotedName, kString, kNumber, kSymbol };

  // `text` is UTF-8, and outlives this. Over 8,192 characters are refused before any token is read.
  explicit Tokens(std::string_view text);

  Kind kind() const { return kind_; }
  size_t offset() const { return begin_; }  // in bytes

  // These take a keyword, which matches in any case, or a symbol. Nothing in quotes matches.
  bool Is(std::string_view word) const;
  bool Accept(std::string_view word);
  void Expect(std::string_view word);
  // Whether it stands at a word that a "(" follows.
  bool IsCall() const;

  // Returns the token, without its quotes.
  std::string Take();
  // A word that is no keyword, or a name in double quotes. `wanted` goes into the error.
  std::string TakeName(std::string_view wanted);

  // Such as "line 1, column 8".
  std::string PositionOf(size_t at) const;
  Error Refusal(size_t at, std::string_view why) const { return InvalidStatement(PositionOf(at), why); }
  // Refuses this token. If it begins a part of SQL that DynamoDB lacks, the error says what to do instead.
  Error Unexpected(std::string_view wanted) const;

  // Returns what `check` returns, and gives what it throws the position of the byte `at`.
  template <typename Check>
  auto At(size_t at, const Check& check) const {
    try {
      return check();
    } catch (const Error& error) {
      throw Refusal(at, error.message());
    }
  }

 private:
  std::string_view token() const { return text_.substr(begin_, end_ - begin_); }
  char ByteAt(size_t at) const { return at < text_.size() ? text_[at] : '\0'; }
  size_t AfterBlanks(size_t at) const;
  size_t EndOfQuote() const;
  size_t EndOfNumber() const;
  void Advance();

  const std::string_view text_;
  Kind kind_ = Kind::kEnd;
  size_t begin_ = 0;
  size_t end_ = 0;
};

}  // namespace gyre::dynamodb
