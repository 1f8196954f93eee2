// The B-tree answers as RocksDB's own skip list does, also while it grows under its readers.
#include "storage/rocks/rocks_memtable.h"

#include <atomic>
#include <gtest/gtest.h>
#include <memory>
#include <optional>
#include <random>
#include <rocksdb/db.h>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "storage/rocks/rocks_versions.h"
#include "tests/storage/rocks/rocks_world.h"

namespace gyre {
namespace {

// A database whose memtables are closed after 64 KiB, and flushed by fours.
class MemtableRig {
 public:
  explicit MemtableRig(std::shared_ptr<rocksdb::MemTableRepFactory> memtables) {
    rocksdb::Options options;
    options.create_if_missing = true;
    options.memtable_factory = std::move(memtables);
    options.write_buffer_size = 64 << 10;
    options.min_write_buffer_number_to_merge = 4;
    options.max_write_buffer_number = 8;
    EXPECT_TRUE(OpenDatabase(options, directory_.path(), db_).ok());
  }

  rocksdb::DB& db() { return *db_; }
  std::unique_ptr<rocksdb::Iterator> Iterate() {
    return std::unique_ptr<rocksdb::Iterator>(db_->NewIterator({}));
  }

 private:
  TemporaryDirectory directory_;
  std::unique_ptr<rocksdb::DB> db_;
};

// Shorter and longer than the eight bytes that the tree holds, often alike in those, and with zeros at the
// end.
std::string MemtableKey(std::mt19937& random) {
  std::string key = random() % 2 == 0 ? "" : std::string("\x80\0\0\0\0\0\0", 7);
  for (size_t left = random() % 7; left > 0; --left) key += "\x00\x01\x80\xff"[random() % 4];
  return key;
}

// Does one thing by chance, and says what it saw.
std::string PlayOnMemtable(std::mt19937& random, MemtableRig& rig, std::unique_ptr<rocksdb::Iterator>& at) {
  const std::string key = MemtableKey(random);
  const auto dice = random() % 100;
  if (dice < 40) return rig.db().Put({}, key, std::to_string(random())).ToString();
  if (dice < 45) return rig.db().Delete({}, key).ToString();
  if (dice < 60) {
    std::string value;
    const rocksdb::Status status = rig.db().Get({}, key, &value);
    return status.ToString() + value;
  }
  if (dice < 61) at = rig.Iterate();
  if (dice < 62) {
    at->SeekToFirst();
  } else if (dice < 63) {
    at->SeekToLast();
  } else if (dice < 66 || !at->Valid()) {
    at->Seek(key);
  } else if (dice < 69) {
    at->SeekForPrev(key);
  } else if (dice < 85) {
    at->Next();
  } else {
    at->Prev();
  }
  return at->Valid() ? at->key().ToString(/*hex=*/true) + "=" + at->value().ToString()
                     : at->status().ToString();
}

TEST(BTreeMemtable, AnswersAsTheSkipListDoes) {
  for (unsigned seed = 1; seed <= 4; ++seed) {
    MemtableRig tree(BTreeMemtables());
    MemtableRig list(std::make_shared<rocksdb::SkipListFactory>());
    std::unique_ptr<rocksdb::Iterator> in_tree = tree.Iterate();
    std::unique_ptr<rocksdb::Iterator> in_list = list.Iterate();
    std::mt19937 for_tree(seed);
    std::mt19937 for_list(seed);
    for (int step = 0; step < 40'000; ++step) {
      ASSERT_EQ(PlayOnMemtable(for_tree, tree, in_tree), PlayOnMemtable(for_list, list, in_list))
          << "seed " << seed << ", step " << step;
    }
  }
}

// RocksDB 7.8 and 9.10 make do with Seek and Prev, so no database gets there.
TEST(BTreeMemtable, SeeksTheLastEntryThatIsNotAbove) {
  struct ByBytes final : rocksdb::MemTableRep::KeyComparator {
    int operator()(const char* a, const char* b) const override { return (*this)(a, decode_key(b)); }
    int operator()(const char* a, const rocksdb::Slice& b) const override { return decode_key(a).compare(b); }
  } const order;
  const std::unique_ptr<rocksdb::MemTableRep> memtable(
      BTreeMemtables()->CreateMemTableRep(order, nullptr, nullptr, nullptr));
  const auto internal = [](const std::string& key) { return key + std::string(8, '\0'); };
  std::vector<std::string> entries = {"b", "long key b", "long key d"};
  for (std::string& entry : entries) {
    entry = static_cast<char>(internal(entry).size()) + internal(entry);
    ASSERT_TRUE(memtable->InsertKey(entry.data()));
  }
  std::string again = entries[1];
  EXPECT_FALSE(memtable->InsertKey(again.data()));

  const std::unique_ptr<rocksdb::MemTableRep::Iterator> at(memtable->GetIterator());
  const auto found = [&](const std::string& key) -> const void* {
    at->SeekForPrev(internal(key), nullptr);
    return at->Valid() ? at->key() : nullptr;
  };
  EXPECT_EQ(found("a"), nullptr);
  EXPECT_EQ(found("b"), entries[0].data());
  EXPECT_EQ(found("long key a"), entries[0].data());
  EXPECT_EQ(found("long key b"), entries[1].data());
  EXPECT_EQ(found("long key c"), entries[1].data());
  EXPECT_EQ(found("z"), entries[2].data());
}

// Each writer counts its keys up, so a snapshot holds some first ones of each, and none that is missing
// between.
TEST(BTreeMemtable, ScansBesideTwoWritersMissNothing) {
  constexpr int kKeys = 20'000;
  const auto key_of = [](char writer, int number) { return writer + std::to_string(1'000'000 + number); };
  MemtableRig rig(BTreeMemtables());
  std::atomic<int> writing = 2;
  const auto write = [&](char writer) {
    for (int number = 0; number < kKeys; ++number)
      EXPECT_TRUE(rig.db().Put({}, key_of(writer, number), "").ok());
    --writing;
  };
  const std::jthread first(write, 'a');
  const std::jthread second(write, 'b');
  std::vector<int> found;
  for (bool last = false; !last;) {
    last = writing == 0;
    found = {0, 0};
    const std::unique_ptr<rocksdb::Iterator> at = rig.Iterate();
    for (at->SeekToFirst(); at->Valid(); at->Next()) {
      const char writer = at->key()[0];
      ASSERT_EQ(at->key().ToString(), key_of(writer, found.at(writer - 'a')++));
    }
  }
  EXPECT_EQ(found, (std::vector{kKeys, kKeys}));
}

}  // namespace
}  // namespace gyre
