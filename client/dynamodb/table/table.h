// The description of a table, as the catalog keeps it.
#pragma once

#include <algorithm>
#include <boost/json/object.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/dynamodb/item/keys.h"
#include "client/dynamodb/table/names.h"
#include "client/dynamodb/table/stream.h"

namespace gyre::dynamodb {

// A write must happen within this time of reading the description that it goes by. So who changes a
// description knows when all writes heed it.
inline constexpr uint64_t kWriteWindowMs = 10'000;

using Instant = std::chrono::steady_clock::time_point;  // of this front
using Chance = std::function<uint64_t()>;

// The cluster's time, counted on from a reply by this front's clock.
struct ClusterTime {
  uint64_t ms = 0;
  Instant heard_at = {};

  uint64_t At(Instant now) const {
    return ms + static_cast<uint64_t>((now - heard_at) / std::chrono::milliseconds(1));
  }
};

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
  std::optional<std::string> returns_to = {};  // the cursor of the first page that had an unreadable row
  bool has_returned = false;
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
  std::optional<TableStream> stream;

  // Not stored. This was the newest description at some moment between these two times of the cluster.
  uint64_t read_at_ms = 0;
  ClusterTime replied_at;

  uint64_t write_deadline_ms() const { return read_at_ms + kWriteWindowMs; }
  bool has_local_index() const { return !std::ranges::all_of(indexes, &Index::global); }
  bool has_stream_on() const {
    return state != State::kDeleting && stream && stream->state <= StreamState::kEnabled;
  }
  bool switches_stream() const { return stream && stream->state != StreamState::kEnabled; }
  bool makes_records() const {
    return stream && (stream->state == StreamState::kEnabling || stream->state == StreamState::kEnabled);
  }
  // While any front may make records, no row may vanish without a trace: deletes leave stubs, and the cluster
  // expires no item.
  bool keeps_rows() const { return makes_records() || (stream && stream->state == StreamState::kDisabling); }
  bool needs_routine_walks() const { return !indexes.empty() || (stream && !expiry_attribute.empty()); }
  std::string keyspace() const;
  std::string KeyspaceOf(const Index& index) const;
  // nullptr if there is none.
  const Index* IndexNamed(std::string_view index_name) const;
  Index* IndexNamed(std::string_view index_name);
  bool Projects(const Index& index, std::string_view attribute) const;
  // What `index` shows of an item.
  Item Projected(const Index& index, Item item) const;
  // When the item is to expire, in milliseconds since 1970; 0: never.
  uint64_t EndOf(const Item& item) const;
  // The same, for the cluster.
  uint64_t ExpiryOf(const Item& item) const { return keeps_rows() ? 0 : EndOf(item); }
  // Its time is over, and a walk has to delete it, because the stream needs a record of that.
  bool IsDue(const Item& item) const;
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
