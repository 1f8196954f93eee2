// RocksDB keeps the entries, in its arena; this is their order.
#include "storage/rocks/rocks_memtable.h"

#include <absl/base/thread_annotations.h>
#include <absl/container/btree_set.h>
#include <absl/synchronization/mutex.h>
#include <algorithm>
#include <atomic>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <iterator>
#include <memory>
#include <new>
#include <rocksdb/slice.h>

#include "storage/format/bytes.h"
#include "storage/format/prefetch.h"

namespace gyre {
namespace {

// An internal key is the key, and eight bytes of sequence number and type. Short keys are filled with zeros.
uint64_t PrefixOf(const rocksdb::Slice& internal_key) {
  uint64_t prefix = 0;
  std::memcpy(&prefix, internal_key.data(), std::min(internal_key.size() - sizeof(uint64_t), sizeof prefix));
  return BigEndian(prefix);
}

struct MemtableEntry {
  explicit MemtableEntry(const char* at) : prefix(PrefixOf(rocksdb::GetLengthPrefixedSlice(at))), bytes(at) {}

  uint64_t prefix;
  const char* bytes;  // internal key and value, each behind its length
};

struct SoughtKey {
  explicit SoughtKey(const rocksdb::Slice& key) : prefix(PrefixOf(key)), internal_key(key) {}

  uint64_t prefix;
  rocksdb::Slice internal_key;
};

struct EntryOrder {
  using is_transparent = void;  // NOLINT(readability-identifier-naming): the standard's name

  bool operator()(const MemtableEntry& a, const MemtableEntry& b) const {
    if (a.prefix != b.prefix) return a.prefix < b.prefix;
    return a.bytes != b.bytes &&
           (*compare)(a.bytes, b.bytes) < 0;  // Abseil asserts that none is below itself
  }
  bool operator()(const MemtableEntry& a, const SoughtKey& b) const {
    return a.prefix != b.prefix ? a.prefix < b.prefix : (*compare)(a.bytes, b.internal_key) < 0;
  }
  bool operator()(const SoughtKey& a, const MemtableEntry& b) const {
    return a.prefix != b.prefix ? a.prefix < b.prefix : (*compare)(b.bytes, a.internal_key) > 0;
  }

  const rocksdb::MemTableRep::KeyComparator* compare;
};

// Entries in order; none ever leaves. Threads: any.
class SortedEntries {
 public:
  using Tree = absl::btree_set<MemtableEntry, EntryOrder>;

  explicit SortedEntries(const rocksdb::MemTableRep::KeyComparator& compare) : tree_(EntryOrder{&compare}) {}

  // False where an equal one is there.
  bool Insert(const char* bytes) {
    assert(!frozen_.load(std::memory_order_relaxed));
    const absl::MutexLock lock(&mutex_);
    const size_t before = tree_.size();
    // Streamed rows come sorted, so most belong right after the previous one, and need no search.
    last_ = tree_.insert(last_, MemtableEntry(bytes));
    size_.store(tree_.size(), std::memory_order_relaxed);
    return tree_.size() > before;
  }
  // After the last Insert. From then on readers take no lock, so that none waits for a flush.
  void Freeze() { frozen_.store(true, std::memory_order_release); }

  auto Read(const auto& read) const ABSL_NO_THREAD_SAFETY_ANALYSIS {
    const absl::MutexLockMaybe lock(frozen_.load(std::memory_order_acquire) ? nullptr : &mutex_);
    return read(tree_);
  }
  size_t size() const { return size_.load(std::memory_order_relaxed); }

 private:
  mutable absl::Mutex mutex_;
  Tree tree_ ABSL_GUARDED_BY(mutex_);
  Tree::iterator last_ ABSL_GUARDED_BY(mutex_) = tree_.end();  // the entry of the last Insert
  std::atomic<size_t> size_ = 0;
  std::atomic<bool> frozen_ = false;
};

// For one thread; entries may be inserted meanwhile.
class MemtableCursor : public rocksdb::MemTableRep::Iterator {
 public:
  explicit MemtableCursor(const SortedEntries& entries) : entries_(entries) {}

  bool Valid() const override { return entry_ != nullptr; }
  const char* key() const override { return entry_; }
  void Next() override {
    MoveTo([&](const Tree& tree) {
      const auto next = std::next(Here(tree));
      // A flush reads all of many memtables by turns: what follows here has time to come.
      if (next != tree.end() && std::next(next) != tree.end()) Prefetch(std::next(next)->bytes, kEntryBytes);
      return next;
    });
  }
  void Prev() override {
    MoveTo([&](const Tree& tree) { return Before(tree, Here(tree)); });
  }
  void Seek(const rocksdb::Slice& internal_key, const char*) override {
    MoveTo([&](const Tree& tree) { return tree.lower_bound(SoughtKey(internal_key)); });
  }
  void SeekForPrev(const rocksdb::Slice& internal_key, const char*) override {
    MoveTo([&](const Tree& tree) { return Before(tree, tree.upper_bound(SoughtKey(internal_key))); });
  }
  void SeekToFirst() override {
    MoveTo([](const Tree& tree) { return tree.begin(); });
  }
  void SeekToLast() override {
    MoveTo([](const Tree& tree) { return Before(tree, tree.end()); });
  }

 private:
  using Tree = SortedEntries::Tree;
  static constexpr size_t kEntryBytes = 192;  // all of a small row

  static Tree::const_iterator Before(const Tree& tree, Tree::const_iterator place) {
    return place == tree.begin() ? tree.end() : std::prev(place);
  }
  // An insertion moves entries from node to node.
  Tree::const_iterator Here(const Tree& tree) const {
    assert(Valid());
    return tree.size() == size_then_ ? place_ : tree.find(MemtableEntry(entry_));
  }
  void MoveTo(const auto& find) {
    entries_.Read([&](const Tree& tree) {
      place_ = find(tree);
      size_then_ = tree.size();
      entry_ = place_ == tree.end() ? nullptr : place_->bytes;
    });
  }

  const SortedEntries& entries_;
  const char* entry_ = nullptr;
  Tree::const_iterator place_;  // of entry_, while the tree has size_then_ entries
  size_t size_then_ = 0;
};

// RocksDB destroys an iterator that it wanted in its arena, and does not delete it; but its headers offer no
// way into that arena. So this one is made by new, and leaves its memory to the thread, which frees it when
// the next is destroyed: by then all destructors have returned.
class SelfFreeingCursor final : public MemtableCursor {
 public:
  using MemtableCursor::MemtableCursor;
  ~SelfFreeingCursor() override {
    thread_local std::unique_ptr<void, Free> spent;
    spent.reset(this);
  }

 private:
  struct Free {
    void operator()(void* memory) const { ::operator delete(memory); }
  };
};

class BTreeMemtable final : public rocksdb::MemTableRep {
 public:
  BTreeMemtable(const KeyComparator& compare, rocksdb::Allocator* allocator)
      : MemTableRep(allocator), entries_(compare) {}

  bool InsertKey(rocksdb::KeyHandle handle) override { return entries_.Insert(static_cast<char*>(handle)); }
  bool InsertKeyConcurrently(rocksdb::KeyHandle handle) override { return InsertKey(handle); }
  void Insert(rocksdb::KeyHandle handle) override { InsertKey(handle); }
  void InsertConcurrently(rocksdb::KeyHandle handle) override { InsertKey(handle); }
  void MarkReadOnly() override { entries_.Freeze(); }
  size_t ApproximateMemoryUsage() override {
    return entries_.size() * sizeof(MemtableEntry) * 3 / 2;  // nodes are about two thirds full
  }

  bool Contains(const char* key) const override {
    return entries_.Read([&](const SortedEntries::Tree& tree) { return tree.contains(MemtableEntry(key)); });
  }
  // The inherited one leaks an iterator. LookupKey is in none of RocksDB's headers: it begins with a pointer
  // to the internal key behind its length, as it did in LevelDB. Every read of a test depends on that.
  void Get(const rocksdb::LookupKey& key, void* state, bool (*visit)(void*, const char*)) override {
    const char* sought = nullptr;
    std::memcpy(static_cast<void*>(&sought), &key, sizeof sought);
    MemtableCursor cursor(entries_);
    cursor.Seek(rocksdb::GetLengthPrefixedSlice(sought), sought);
    while (cursor.Valid() && visit(state, cursor.key())) cursor.Next();
  }
  Iterator* GetIterator(rocksdb::Arena* arena) override {
    return arena == nullptr ? new MemtableCursor(entries_) : new SelfFreeingCursor(entries_);
  }

 private:
  SortedEntries entries_;
};

class BTreeMemtableFactory final : public rocksdb::MemTableRepFactory {
 public:
  const char* Name() const override { return "gyre.BTreeMemtables"; }
  using MemTableRepFactory::CreateMemTableRep;
  rocksdb::MemTableRep* CreateMemTableRep(const rocksdb::MemTableRep::KeyComparator& compare,
                                          rocksdb::Allocator* allocator, const rocksdb::SliceTransform*,
                                          rocksdb::Logger*) override {
    return new BTreeMemtable(compare, allocator);
  }
  bool IsInsertConcurrentlySupported() const override { return true; }
  bool CanHandleDuplicatedKey() const override { return true; }
};

}  // namespace

std::shared_ptr<rocksdb::MemTableRepFactory> BTreeMemtables() {
  return std::make_shared<BTreeMemtableFactory>();
}

}  // namespace gyre
