// Sets and maps that many clients can change at once. docs/using/collections.md introduces them.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "gyre/client.h"
#include "gyre/export.h"

namespace gyre {
inline namespace sdk_v1 {

/// Options for all calls of a Sets or a Maps. An unset field takes its value from the client's Options, or
/// else from the keyspace.
struct CollectionOptions {
  std::string keyspace = {};  ///< it must keep siblings, and have `--partition-until /`
  std::optional<Replicas> r = {};
  std::optional<Replicas> w = {};
  bool strict = false;  ///< count only primary replicas, not fallback nodes
  /// Each member or field expires this long after its last write: one second to a hundred years.
  std::optional<std::chrono::milliseconds> ttl = {};
  /// Applies to each get, put, delete and page separately.
  std::optional<std::chrono::milliseconds> timeout = {};
};

/// The maps of one keyspace. The field `city` of the map `ada` is the key `ada/city`, so writes of different
/// fields never conflict. After concurrent puts of one field, the latest by the nodes' clocks counts. Nothing
/// is atomic across fields.
///
///     absl::StatusOr<gyre::Maps> maps = gyre::Maps::Open(client, {.keyspace = "shop"});
///     absl::Status put = maps->Put("ada", "city", "Paris");
///
/// **Limits.** A map's name must not contain `/`. A field may be any bytes. Together they have at most 4,095
/// bytes. A map is one partition, and has a partition's limits.
///
/// **Errors** are those of Client. A map that was never written is empty, which is no error.
///
/// **Threads.** Any thread may call any method. All of them block, so they fail within a callback.
///
/// **Ownership.** It holds a copy of the client, and may be copied.
class GYRE_EXPORT Maps {
 public:
  /// Asks a node whether the keyspace suits maps. Fails with INVALID_ARGUMENT if it does not, or if it does
  /// not exist. The message then has the command that creates a suitable one.
  static absl::StatusOr<Maps> Open(Client client, CollectionOptions options = {});

  /// Sets a field, with one put.
  absl::Status Put(std::string_view map, std::string_view field, std::string value);
  /// Reads a field; nullopt if it is absent.
  absl::StatusOr<std::optional<std::string>> Get(std::string_view map, std::string_view field);
  /// Reads a field, and deletes the values that it has read. So a concurrent Put survives. An absent field is
  /// no error. A delete whose outcome is unknown is sent again, at most twice.
  absl::Status Remove(std::string_view map, std::string_view field);
  /// Reads the whole map into memory, as Client::Range does. It misses writes that only fallback nodes hold.
  absl::StatusOr<std::map<std::string, std::string>> Fields(std::string_view map);
  /// Adds up the values that Fields would return; 0 for an empty map. Fails with FAILED_PRECONDITION if one
  /// is not a signed 64-bit integer in decimal, and with OUT_OF_RANGE if the total is not.
  absl::StatusOr<int64_t> Sum(std::string_view map);
  /// Removes the fields that Fields would return. A concurrent Put survives. After any error some fields may
  /// be gone, and it may be called again.
  absl::Status Clear(std::string_view map);

 private:
  friend class Sets;
  Maps(Client client, CollectionOptions options) : client_(std::move(client)), options_(std::move(options)) {}

  Client client_;
  CollectionOptions options_;
};

/// The sets of one keyspace. A removed member stays removed, whatever happens to the others. If one client
/// adds a member while another removes it, the add wins, unless the remove has seen an overlapping add.
///
///     absl::StatusOr<gyre::Sets> carts = gyre::Sets::Open(client, {.keyspace = "shop"});
///     absl::Status added = carts->Add("cart7", "milk");
///
/// A set is a map whose values are empty. Limits, errors, threads and ownership are those of Maps.
class GYRE_EXPORT Sets {
 public:
  /// Checks the keyspace, as Maps::Open does.
  static absl::StatusOr<Sets> Open(Client client, CollectionOptions options = {});

  /// Adds a member, with one put. Adding it again restarts its time to live.
  absl::Status Add(std::string_view set, std::string_view member);
  /// Removes a member, as Maps::Remove does.
  absl::Status Remove(std::string_view set, std::string_view member);
  /// Looks for a member, with one get.
  absl::StatusOr<bool> Contains(std::string_view set, std::string_view member);
  /// Reads the whole set into memory, as Maps::Fields does.
  absl::StatusOr<std::set<std::string>> Members(std::string_view set);
  /// Removes all members, as Maps::Clear does.
  absl::Status Clear(std::string_view set);

 private:
  explicit Sets(Maps maps) : maps_(std::move(maps)) {}

  Maps maps_;
};

}  // namespace sdk_v1
}  // namespace gyre
