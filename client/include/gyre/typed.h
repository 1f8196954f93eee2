// Keys whose values are of one type: gets, puts and updates without bytes and without siblings.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gyre/client.h"
#include "gyre/resolvers.h"

namespace gyre {
inline namespace sdk_v1 {

/// What TypedClient::Get found.
template <typename T>
struct TypedResult {
  std::optional<T> value = {};  ///< unset: not found
  std::string context = {};     ///< for a put that replaces what was read
  uint64_t version = 0;         ///< set only in a linearizable keyspace
};

/// A Client for values of type T.
///
///     const auto merge = [](Cart all, Cart more) { return all.merge(more), all; };
///     gyre::TypedClient<Cart> carts(client, codec, merge);
///     absl::StatusOr<gyre::TypedResult<Cart>> cart = carts.Get("cart:7");
///
/// Errors are those of Client, and those of the codec. Threads: as Client, so the codec and `merge` may run
/// on several at once. Ownership: it keeps a copy of the client.
template <typename T>
class TypedClient {
 public:
  /// Makes one value of two siblings. They come in no particular order, so the result should not depend on
  /// it.
  using Merge = std::function<T(T, T)>;
  /// Given the value (nullopt: not found), returns the new one (nullopt: delete the key). An error ends the
  /// update with it, and nothing is written. In a linearizable keyspace it may be called several times.
  using Change = std::function<absl::StatusOr<std::optional<T>>(std::optional<T>)>;

  /// Without `merge`, a key that has siblings gives FAILED_PRECONDITION. Linearizable and last-write-wins
  /// keyspaces never have any.
  TypedClient(Client client, Codec<T> codec, Merge merge = {})
      : client_(std::move(client)), codec_(std::move(codec)), merge_(std::move(merge)) {}

  /// Decodes all siblings, and merges them. It writes nothing, so they stay until the next write.
  absl::StatusOr<TypedResult<T>> Get(std::string key, const GetOptions& options = {}) {
    return Decode(client_.Get(std::move(key), options));
  }
  /// As Client::Put.
  absl::StatusOr<PutResult> Put(std::string key, const T& value, const PutOptions& options = {}) {
    return client_.Put(std::move(key), codec_.encode(value), options);
  }
  /// As Client::Update; `change` is given the merged value.
  absl::Status Update(std::string key, const Change& change, const UpdateOptions& options = {}) {
    const auto resolve =
        [&](const std::vector<std::string>& siblings) -> absl::StatusOr<std::optional<std::string>> {
      absl::StatusOr<std::optional<T>> value = Merged(siblings);
      if (!value.ok()) return value.status();
      const absl::StatusOr<std::optional<T>> changed = change(*std::move(value));
      if (!changed.ok()) return changed.status();
      if (!*changed) return std::nullopt;
      return codec_.encode(**changed);
    };
    return client_.Update(std::move(key), resolve, options);
  }

  /// Decodes and merges a result from another source, such as Client::GetMany or ValueFound.
  absl::StatusOr<TypedResult<T>> Decode(absl::StatusOr<GetResult> found) const {
    if (!found.ok()) return found.status();
    std::vector<std::string> siblings;
    for (Value& sibling : found->values) siblings.push_back(std::move(sibling.bytes));
    absl::StatusOr<std::optional<T>> value = Merged(siblings);
    if (!value.ok()) return value.status();
    return TypedResult<T>{*std::move(value), std::move(found->context), found->version()};
  }

 private:
  absl::StatusOr<std::optional<T>> Merged(const std::vector<std::string>& siblings) const {
    if (siblings.size() > 1 && !merge_) {
      return absl::FailedPreconditionError("the key has " + std::to_string(siblings.size()) +
                                           " siblings; give the TypedClient a function that merges them");
    }
    std::optional<T> all;
    for (const std::string& bytes : siblings) {
      absl::StatusOr<T> one = codec_.decode(bytes);
      if (!one.ok()) return one.status();
      T merged = all ? merge_(std::move(*all), *std::move(one)) : *std::move(one);
      all.emplace(std::move(merged));
    }
    return absl::StatusOr<std::optional<T>>(absl::in_place, std::move(all));
  }

  Client client_;
  Codec<T> codec_;
  Merge merge_;
};

}  // namespace sdk_v1
}  // namespace gyre
