// RocksDB's order of keys, with the first eight bytes as one number.
#include "storage/rocks/rocks_order.h"

#include <cstdint>
#include <cstring>
#include <string>

#include "storage/format/bytes.h"

namespace gyre {
namespace {

using rocksdb::Slice;

uint64_t FirstBytes(const Slice& key) {
  uint64_t bytes = 0;
  std::memcpy(&bytes, key.data(), sizeof bytes);
  return BigEndian(bytes);
}

class Order final : public rocksdb::Comparator {
 public:
  const char* Name() const override { return bytewise_.Name(); }
  int Compare(const Slice& a, const Slice& b) const override {
    if (a.size() >= sizeof(uint64_t) && b.size() >= sizeof(uint64_t)) {
      const uint64_t first_of_a = FirstBytes(a);
      const uint64_t first_of_b = FirstBytes(b);
      if (first_of_a != first_of_b) return first_of_a < first_of_b ? -1 : 1;
    }
    return a.compare(b);
  }
  bool Equal(const Slice& a, const Slice& b) const override { return a == b; }
  void FindShortestSeparator(std::string* start, const Slice& limit) const override {
    bytewise_.FindShortestSeparator(start, limit);
  }
  void FindShortSuccessor(std::string* key) const override { bytewise_.FindShortSuccessor(key); }
  bool IsSameLengthImmediateSuccessor(const Slice& a, const Slice& b) const override {
    return bytewise_.IsSameLengthImmediateSuccessor(a, b);
  }
  bool CanKeysWithDifferentByteContentsBeEqual() const override { return false; }

 private:
  const rocksdb::Comparator& bytewise_ = *rocksdb::BytewiseComparator();
};

}  // namespace

const rocksdb::Comparator* KeyOrder() {
  static const auto* const order = new Order;
  return order;
}

}  // namespace gyre
