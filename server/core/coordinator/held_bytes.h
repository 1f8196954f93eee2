// What one operation holds of a total that is limited.
#pragma once

#include <cstddef>
#include <utility>

namespace gyre {

// Gives back what it took when it dies. The total must outlive it. Not thread-safe.
class HeldBytes {
 public:
  explicit HeldBytes(size_t* total) : total_(total) {}
  HeldBytes(HeldBytes&& other) noexcept : total_(other.total_), bytes_(std::exchange(other.bytes_, 0)) {}
  HeldBytes& operator=(HeldBytes&&) = delete;
  ~HeldBytes() { Clear(); }

  // False, and takes nothing, where the total would be above `max`.
  bool Take(size_t bytes, size_t max) {
    if (*total_ + bytes > max) return false;
    *total_ += bytes;
    bytes_ += bytes;
    return true;
  }
  void Clear() { *total_ -= std::exchange(bytes_, 0); }

 private:
  size_t* total_;
  size_t bytes_ = 0;
};

}  // namespace gyre
