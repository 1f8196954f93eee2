// Recycles the memory of large objects that are created and destroyed by the thousand. The allocator's thread
// cache holds too few blocks of that size.
#pragma once

#include <cassert>
#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

namespace gyre {

// Makes objects of classes whose only base is `Base`, which has a virtual destructor. The pool must outlive
// them. Not thread-safe.
template <typename Base>
class Pool {
 public:
  struct GiveBack {
    void operator()(Base* object) const {
      std::destroy_at(object);
      if (pool->free_.size() == kFreeMax) return ::operator delete(object);
      pool->free_.push_back(object);
    }
    Pool* pool;
  };
  using Pointer = std::unique_ptr<Base, GiveBack>;

  // `block_bytes` is the size of the largest class.
  explicit Pool(size_t block_bytes) : block_bytes_(block_bytes) {}
  Pool(const Pool&) = delete;
  Pool& operator=(const Pool&) = delete;
  ~Pool() {
    for (void* const block : free_) ::operator delete(block);
  }

  template <typename Derived, typename... Arguments>
  Pointer Make(Arguments&&... arguments) {
    static_assert(alignof(Derived) <= alignof(std::max_align_t));
    assert(sizeof(Derived) <= block_bytes_);
    if (free_.empty()) free_.push_back(::operator new(block_bytes_));
    void* const block = free_.back();
    free_.pop_back();
    Base* const object = new (block) Derived(std::forward<Arguments>(arguments)...);
    assert(object == block);
    return Pointer(object, {this});
  }

 private:
  static constexpr size_t kFreeMax = 2048;
  const size_t block_bytes_;
  std::vector<void*> free_;
};

}  // namespace gyre
