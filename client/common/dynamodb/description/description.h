// The description of a table, as the catalog keeps it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/common/dynamodb/description/names.h"
#include "client/common/dynamodb/description/stream.h"

namespace gyre::dynamodb {

struct Index {
  enum class Projects : uint8_t { kAll, kKeysOnly, kInclude };  // the numbers are stored

  std::string name;
  std::string id;  // random; it ends the name of the keyspace
  bool global = true;
  State state = State::kCreating;
  KeySchema keys;
  Projects projects = Projects::kAll;
  std::vector<std::string> included;
  std::string settings = "{}";  // A JSON object, which is stored and shown but has no effect.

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

struct TableDescription {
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
  std::string settings = "{}";  // See Index::settings.
  std::optional<Walk> walk;
  std::optional<TableStream> stream;

  bool has_local_index() const { return !std::ranges::all_of(indexes, &Index::global); }
  bool has_stream_on() const {
    return state != State::kDeleting && stream && stream->state <= StreamState::kEnabled;
  }
  // Whether the table, one of its indexes or its stream is being deleted.
  bool deletes_something() const {
    return state == State::kDeleting || std::ranges::count(indexes, State::kDeleting, &Index::state) > 0 ||
           (stream && stream->state >= StreamState::kDisabling);
  }
  bool switches_stream() const { return stream && stream->state != StreamState::kEnabled; }
  bool makes_records() const {
    return stream && (stream->state == StreamState::kEnabling || stream->state == StreamState::kEnabled);
  }
  // While any front may make records, no row may vanish without a trace: deletes leave stubs, and the cluster
  // expires no item.
  bool keeps_rows() const { return makes_records() || (stream && stream->state == StreamState::kDisabling); }
  bool needs_routine_walks() const { return !indexes.empty() || (stream && !expiry_attribute.empty()); }
  std::string keyspace() const { return KeyspaceName(name, id); }
  std::string KeyspaceOf(const Index& index) const { return KeyspaceName(name, index.id); }
};

}  // namespace gyre::dynamodb
