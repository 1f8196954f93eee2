// Memory for large objects that come and go by the thousand: more than the allocator keeps at hand of one
// size.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

namespace gyre {

// For one thread. It outlives what it makes.
template <typename T>
class Pool {
 public:
  struct GiveBack {
    void operator()(T* object) const {
      std::destroy_at(object);
      if (pool->free_.size() == kFreeMax) return std::allocator<T>().deallocate(object, 1);
      pool->free_.push_back(object);
    }
    Pool* pool;
  };
  using Pointer = std::unique_ptr<T, GiveBack>;

  Pool() = default;
  Pool(const Pool&) = delete;
  Pool& operator=(const Pool&) = delete;
  ~Pool() {
    for (T* const memory : free_) std::allocator<T>().deallocate(memory, 1);
  }

  template <typename... Arguments>
  Pointer Make(Arguments&&... arguments) {
    if (free_.empty()) free_.push_back(std::allocator<T>().allocate(1));
    T* const object = std::construct_at(free_.back(), std::forward<Arguments>(arguments)...);
    free_.pop_back();
    return Pointer(object, {this});
  }

 private:
  static constexpr size_t kFreeMax = 2048;
  std::vector<T*> free_;
};

}  // namespace gyre
