// The description of a table, as the catalog keeps it.
#pragma once

#include <algorithm>
#include <boost/json/object.hpp>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/dynamodb/item/keys.h"
#include "client/dynamodb/table/names.h"

namespace gyre::dynamodb {

// A write must happen within this time of reading the description that it goes by. So who changes a
// description knows when all writes heed it.
inline constexpr uint64_t kWriteWindowMs = 10'000;

struct Index {
  enum class Projects : uint8_t { kAll, kKeysOnly, kInclude };  // the numbers are stored

  std::string name;
  std::string id;  // random; it ends the name of the keyspace
  bool global = true;
  State state = State::kCreating;
  KeySchema keys;
  Projects projects = Projects::kAll;
  std::vector<std::string> included;
  boost::json::object settings;  // of throughput: stored and shown, and without effect

  bool is_kept() const { return state == State::kFilling || state == State::kActive; }
};

// A pass over all items and then all index entries of a table, which mends them (jobs.h). Times are the
// cluster's.
struct Walk {
  std::string id;             // changes when it has to begin anew
  bool urgent = true;         // the table was changed; otherwise it is the hourly one
  uint64_t start_ms = 0;      // 0: not known until a front has seen the change
  std::string index_id = {};  // whose entries it is at; empty: at the items
  std::string cursor = {};
  std::string holder = {};  // the front that works on it, until `lease_ms`
  uint64_t lease_ms = 0;
};

struct Table {
  std::string name;
  std::string id;  // a UUID; its last group ends the name of the keyspace
  uint64_t created_ms = 0;
  uint32_t replicas = 3;  // of its keyspaces
  State state = State::kCreating;
  KeySchema keys;
  std::vector<Index> indexes;
  std::string expiry_attribute;   // empty: nothing expires
  bool expiry_is_ending = false;  // it was switched off, and the walk has yet to reach all items
  bool deletion_protection = false;
  std::map<std::string, std::string> tags;
  boost::json::object settings;  // as of an index
  std::optional<Walk> walk;

  // Not stored. This was the newest description at some moment between these two times of the cluster.
  uint64_t read_at_ms = 0;
  uint64_t replied_at_ms = 0;

  uint64_t write_deadline_ms() const { return read_at_ms + kWriteWindowMs; }
  bool has_local_index() const { return !std::ranges::all_of(indexes, &Index::global); }
  std::string keyspace() const;
  std::string KeyspaceOf(const Index& index) const;
  // nullptr if there is none.
  const Index* IndexNamed(std::string_view index_name) const;
  Index* IndexNamed(std::string_view index_name);
  bool Projects(const Index& index, std::string_view attribute) const;
  // What `index` shows of an item.
  Item Projected(const Index& index, Item item) const;
  // When the item's row is to expire, in milliseconds since 1970; 0: never.
  uint64_t ExpiryOf(const Item& item) const;
};
using TableRef = std::shared_ptr<const Table>;

uint64_t RandomWord();
// 12 hexadecimal digits.
std::string NewId();
std::string NewUuid();

std::string EncodeTable(const Table& table);
// Throws an InternalServerError for what EncodeTable did not write.
Table DecodeTable(std::string_view text);

}  // namespace gyre::dynamodb
