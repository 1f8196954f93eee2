// A reading of the hybrid logical clock: the counter of a dot, a stable cut, a watermark or a ballot.
//
// It has 48 bits of milliseconds since 1970, and 16 of sequence. It is no integer, so that it cannot be mixed
// up with wall-clock milliseconds, epochs or tokens.
#pragma once

#include <compare>
#include <cstdint>

namespace gyre {

class Timestamp {
 public:
  // Zero is below the timestamp of every write.
  constexpr Timestamp() = default;
  // `bits` as they are stored and sent. For a time of day, use FromMillis.
  constexpr explicit Timestamp(uint64_t bits) : bits_(bits) {}
  // The first timestamp of that millisecond since 1970.
  static constexpr Timestamp FromMillis(uint64_t millis) { return Timestamp(millis << kSequenceBits); }

  constexpr uint64_t bits() const { return bits_; }
  constexpr uint64_t millis() const { return bits_ >> kSequenceBits; }
  constexpr bool is_zero() const { return bits_ == 0; }

  constexpr Timestamp Next() const { return Timestamp(bits_ + 1); }
  constexpr Timestamp Previous() const { return Timestamp(bits_ - 1); }
  constexpr Timestamp PlusMillis(uint64_t millis) const {
    return Timestamp(bits_ + (millis << kSequenceBits));
  }

  auto operator<=>(const Timestamp&) const = default;

 private:
  static constexpr int kSequenceBits = 16;

  uint64_t bits_ = 0;
};

// Larger ones are refused wherever bytes are read, so that one above any known timestamp always exists.
inline constexpr Timestamp kTimestampMax{(uint64_t{1} << 63) - 1};
// Above every valid one. A search for a minimum starts from it.
inline constexpr Timestamp kTimestampInfinite{UINT64_MAX};

}  // namespace gyre
