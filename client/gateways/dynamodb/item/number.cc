// Between the text, the digits and the packed form of a number.
#include "client/gateways/dynamodb/item/number.h"

#include <algorithm>
#include <array>
#include <cstdint>

#include "client/gateways/dynamodb/item/error.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kDigitsMax = 38;
constexpr int kExponentMin = -130;
constexpr int kExponentMax = 125;
constexpr char kNegative = 1;
constexpr char kZero = 2;
constexpr char kPositive = 3;
constexpr char kEndOfNegative = '\xff';

struct Decimal {
  bool negative = false;
  std::string digits;    // none for zero
  int64_t exponent = 0;  // of the first digit
};

std::string Pack(Decimal number) {
  std::string& digits = number.digits;
  const size_t zeros = digits.find_first_not_of('0');
  if (zeros == std::string::npos) return {kZero};
  digits.erase(digits.find_last_not_of('0') + 1).erase(0, zeros);
  number.exponent -= static_cast<int64_t>(zeros);
  if (number.exponent > kExponentMax)
    throw Invalid("a number would overflow: its magnitude must be below 1e126");
  if (number.exponent < kExponentMin)
    throw Invalid("a number would underflow: its magnitude must be 0, or at least 1e-130");
  if (digits.size() > kDigitsMax)
    throw Invalid("a number has ", digits.size(),
                  " significant digits; the limit is 38, and nothing is rounded");

  if (digits.size() % 2 != 0) digits += '0';
  const int invert = number.negative ? 0xff : 0;
  std::string packed = {number.negative ? kNegative : kPositive,
                        static_cast<char>((number.exponent - kExponentMin) ^ invert)};
  for (size_t i = 0; i < digits.size(); i += 2)
    packed += static_cast<char>(((digits[i] - '0') * 10 + digits[i + 1] - '0' + 1) ^ invert);
  if (number.negative) packed += kEndOfNegative;
  return packed;
}

std::string_view PairsOf(std::string_view packed) {
  return packed.substr(2, packed.size() - (packed[0] == kNegative ? 3 : 2));
}

int PairIn(char byte, bool negative) { return (static_cast<uint8_t>(byte) ^ (negative ? 0xff : 0)) - 1; }

Decimal Unpack(std::string_view packed) {
  if (packed[0] == kZero) return {};
  Decimal number = {.negative = packed[0] == kNegative};
  number.exponent = (static_cast<uint8_t>(packed[1]) ^ (number.negative ? 0xff : 0)) + kExponentMin;
  for (const char byte : PairsOf(packed)) {
    number.digits += static_cast<char>('0' + PairIn(byte, number.negative) / 10);
    number.digits += static_cast<char>('0' + PairIn(byte, number.negative) % 10);
  }
  if (number.digits.back() == '0') number.digits.pop_back();
  return number;
}

// Each of these takes what it has read off `text`.
bool TakeMinus(std::string_view& text) {
  const bool minus = text.starts_with('-');
  if (minus || text.starts_with('+')) text.remove_prefix(1);
  return minus;
}

std::string_view TakeDigits(std::string_view& text) {
  const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789"));
  text.remove_prefix(digits.size());
  return digits;
}

// As on paper: both are written out over the same places, and the smaller is added to the larger or taken
// from it.
std::string Sum(const Decimal& left, const Decimal& right) {
  const auto end = [](const Decimal& number) {
    return number.exponent - static_cast<int64_t>(number.digits.size());
  };
  const int64_t highest = std::max(left.exponent, right.exponent) + 1;
  const auto places = static_cast<size_t>(highest - std::min(end(left), end(right)));
  const auto written_out = [&](const Decimal& number) {
    return std::string(places, '0')
        .replace(static_cast<size_t>(highest - number.exponent), number.digits.size(), number.digits);
  };
  Decimal sum = {left.negative, written_out(left), highest};
  std::string smaller = written_out(right);
  if (sum.digits < smaller) {
    sum.digits.swap(smaller);
    sum.negative = right.negative;
  }
  const int sign = left.negative == right.negative ? 1 : -1;
  int carry = 0;
  for (size_t place = places; place-- > 0;) {
    const int digit = sum.digits[place] - '0' + sign * (smaller[place] - '0') + carry;
    carry = digit < 0 ? -1 : digit / 10;
    sum.digits[place] = static_cast<char>('0' + digit - 10 * carry);
  }
  return Pack(std::move(sum));
}

}  // namespace

std::string PackNumber(std::string_view text) {
  constexpr int64_t kFarOutOfRange = int64_t{1} << 40;  // no request has so many zeros to make up for it
  std::string_view rest = text;
  Decimal number = {.negative = TakeMinus(rest), .digits = std::string(TakeDigits(rest))};
  number.exponent = static_cast<int64_t>(number.digits.size()) - 1;
  if (rest.starts_with('.')) {
    rest.remove_prefix(1);
    number.digits += TakeDigits(rest);
  }
  bool complete = !number.digits.empty();
  if (rest.starts_with('e') || rest.starts_with('E')) {
    rest.remove_prefix(1);
    const bool minus = TakeMinus(rest);
    const std::string_view digits = TakeDigits(rest);
    int64_t exponent = 0;
    for (const char digit : digits) exponent = std::min(exponent * 10 + digit - '0', kFarOutOfRange);
    number.exponent += minus ? -exponent : exponent;
    complete = complete && !digits.empty();
  }
  if (!complete || !rest.empty())
    throw Invalid(Quoted(text), " is not numeric; write a decimal such as -12.5 or 3e10");
  return Pack(std::move(number));
}

bool IsPackedNumber(std::string_view bytes) {
  if (bytes.size() < 3) return bytes.size() == 1 && bytes[0] == kZero;
  const bool negative = bytes[0] == kNegative;
  if (negative ? bytes.back() != kEndOfNegative : bytes[0] != kPositive) return false;
  const std::string_view pairs = PairsOf(bytes);
  const auto is_pair = [&](char byte) { return PairIn(byte, negative) >= 0 && PairIn(byte, negative) < 100; };
  return !pairs.empty() && pairs.size() <= kDigitsMax / 2 && std::ranges::all_of(pairs, is_pair) &&
         PairIn(pairs.front(), negative) >= 10 && PairIn(pairs.back(), negative) != 0;
}

std::string NumberText(std::string_view packed) {
  auto [negative, text, exponent] = Unpack(packed);
  if (text.empty()) return "0";
  if (exponent < 0) {
    text.insert(0, "0." + std::string(static_cast<size_t>(-exponent - 1), '0'));
  } else if (const auto whole = static_cast<size_t>(exponent + 1); whole < text.size()) {
    text.insert(whole, ".");
  } else {
    text.resize(whole, '0');
  }
  return negative ? "-" + text : text;
}

std::string AddNumbers(std::string_view left, std::string_view right) {
  return Sum(Unpack(left), Unpack(right));
}

std::string SubtractNumbers(std::string_view left, std::string_view right) {
  Decimal negated = Unpack(right);
  negated.negative = !negated.negative;
  return Sum(Unpack(left), negated);
}

// A byte for each two digits, one for the exponent, and one for a minus sign.
size_t NumberSize(std::string_view packed) { return std::max<size_t>(packed.size() - 1, 1); }

}  // namespace gyre::dynamodb
