// Passing over what cannot be read of a table: where behind it is readable again.
#include "storage/rescue/damage.h"

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <iterator>

#include "storage/format/row_key.h"

namespace gyre {
namespace {

// So many bytes of keys a pass of the search tells apart; the first pass, of a hint, up to its row's token.
constexpr size_t kDigits = 24;

// Halfway between two numbers of as many bytes, rounded down.
std::string Middle(const std::string& low, const std::string& high) {
  std::string middle(low.size(), '\0');
  unsigned carry = 0;
  for (size_t i = low.size(); i-- > 0;) {
    const unsigned sum = static_cast<uint8_t>(low[i]) + static_cast<uint8_t>(high[i]) + carry;
    middle[i] = static_cast<char>(sum & 0xff);
    carry = sum >> 8;
  }
  for (size_t i = 0; i < low.size(); ++i) {  // halve it: `carry` is the bit above
    const unsigned digit = carry << 8 | static_cast<uint8_t>(middle[i]);
    middle[i] = static_cast<char>(digit >> 1);
    carry = digit & 1;
  }
  return middle;
}

// Brings `bad` and `good`, which have as many bytes, next to each other. Where the middle cannot be read
// either, that may be another damaged place, so a few places before it are tried too.
void CloseIn(BeginsReadable begins_readable, std::string& bad, std::string& good) {
  const auto readable = [&](const std::string& from) { return from > bad && begins_readable(from); };
  for (std::string middle = Middle(bad, good); middle > bad; middle = Middle(bad, good)) {
    const std::string quarter = Middle(bad, middle);
    const std::string three_quarters = Middle(quarter, middle);
    const std::string places[] = {Middle(bad, quarter), quarter, Middle(quarter, three_quarters),
                                  three_quarters, Middle(three_quarters, middle)};
    if (readable(middle)) {
      good = middle;
    } else if (const auto* place = std::ranges::find_if(places, readable); place != std::end(places)) {
      good = *place;
    } else {
      bad = middle;
    }
  }
}

}  // namespace

// Keys of a partition agree in many bytes: it goes on with the next ones for as long as they make a
// difference.
std::string BehindDamage(const KeyRange& range, BeginsReadable begins_readable) {
  assert(!range.end.empty());
  const auto alike =
      static_cast<size_t>(std::ranges::mismatch(range.begin, range.end).in1 - range.begin.begin());
  std::string bad;
  std::string behind = range.end;
  for (size_t digits = alike - alike % kDigits + kDigits; digits <= kHintKeyBytesMax + kDigits;
       digits += kDigits) {
    const bool first = bad.empty();
    bad = std::max(bad, range.begin);
    bad.resize(digits, '\0');
    std::string good = behind;
    good.resize(digits, '\0');
    const std::string before = good;
    CloseIn(begins_readable, bad, good);
    if (good == before && !first) break;
    if (good != before) behind = good;
    // No key lies between these two, however many bytes are looked at.
    std::string next = bad + '\0';
    if (next > range.begin && next < behind && begins_readable(next)) return next;
  }
  return behind;
}

std::string BehindDamage(Engine& engine, Table table, const KeyRange& range) {
  return BehindDamage(range, [&](const std::string& from) {
    return !absl::IsDataLoss(engine.Scan(table, {from, range.end}, [](auto, auto) { return false; }));
  });
}

}  // namespace gyre
