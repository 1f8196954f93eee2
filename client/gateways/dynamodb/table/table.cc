// What follows from a description.
#include "client/gateways/dynamodb/table/table.h"

#include <absl/strings/numbers.h>
#include <algorithm>
#include <random>
#include <utility>

#include "client/gateways/dynamodb/item/error.h"
#include "client/gateways/dynamodb/item/number.h"

namespace gyre::dynamodb {
namespace {

template <typename Description>
Description ParsedOrThrow(absl::StatusOr<Description> parsed, std::string_view what) {
  if (parsed.ok()) return *std::move(parsed);
  throw Error(Error::Kind::kInternal, Join("a row of the keyspace dynamodb cannot be read as a ", what, ": ",
                                           std::string(parsed.status().message())));
}

}  // namespace

Table DecodeTable(std::string_view text) { return {ParsedOrThrow(ParseTable(text), "table")}; }

Stream DecodeStream(std::string_view text) { return ParsedOrThrow(ParseStream(text), "stream"); }

const Index* Table::IndexNamed(std::string_view index_name) const {
  const auto found = std::ranges::find(indexes, index_name, &Index::name);
  return found == indexes.end() ? nullptr : &*found;
}

Index* Table::IndexNamed(std::string_view index_name) {
  return const_cast<Index*>(std::as_const(*this).IndexNamed(index_name));
}

bool Table::Projects(const Index& index, std::string_view attribute) const {
  return index.projects == Index::Projects::kAll || keys.Has(attribute) || index.keys.Has(attribute) ||
         std::ranges::contains(index.included, attribute);
}

Item Table::Projected(const Index& index, Item item) const {
  if (index.projects == Index::Projects::kAll) return item;
  Item projected;
  for (size_t i = 0; i < item.names.size(); ++i) {
    if (Projects(index, item.names[i])) projected.Set(item.names[i], std::move(item.elements[i]));
  }
  return projected;
}

bool Table::IsDue(const Item& item) const {
  const uint64_t end_ms = makes_records() ? EndOf(item) : 0;
  return end_ms != 0 && end_ms <= read_at_ms;
}

uint64_t Table::EndOf(const Item& item) const {
  constexpr double kYearMs = 365 * 24 * 3600e3;
  constexpr double kGraceMs = 120'000;  // nothing goes early, although the application's clock may be slow
  const Value* const value = expiry_attribute.empty() ? nullptr : item.Find(expiry_attribute);
  double seconds = 0;
  if (value == nullptr || value->type != Type::kNumber ||
      !absl::SimpleAtod(NumberText(value->bytes), &seconds))
    return 0;
  const double years_ahead = (seconds * 1000 - static_cast<double>(read_at_ms)) / kYearMs;
  // DynamoDB takes what is over five years old for a mistake. The cluster takes no expiry a hundred years
  // ahead.
  return years_ahead < -5 || years_ahead > 99 ? 0 : static_cast<uint64_t>(seconds * 1000 + kGraceMs);
}

uint64_t RandomWord() {
  thread_local std::mt19937_64 random = [] {
    std::random_device device;
    std::seed_seq seed = {device(), device(), device(), device()};
    return std::mt19937_64(seed);
  }();
  return random();
}

std::string NewId() { return absl::StrCat(absl::Hex(RandomWord(), absl::kZeroPad16)).substr(0, kIdDigits); }

std::string NewUuid() {
  return Join(NewId().substr(0, 8), "-", NewId().substr(0, 4), "-4", NewId().substr(0, 3), "-8",
              NewId().substr(0, 3), "-", NewId());
}

}  // namespace gyre::dynamodb
