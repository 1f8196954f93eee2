// A repository: the directory or bucket that holds the generations of one cluster.
//
// Errors: those of ObjectStore; DATA_LOSS: damaged; UNIMPLEMENTED: a later release has written it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "client/backup/encryption/key_folder.h"
#include "client/backup/format/generation.h"
#include "client/backup/repository/retention.h"
#include "client/common/store/object_store.h"
#include "storage/format/sha256.h"

namespace gyre::backup {

// How far a command is, for people. `total` is an estimate, or 0. One thread calls at a time.
using Progress = std::function<void(const char* doing, uint64_t done, uint64_t total)>;
inline void ShowNothing(const char* /*doing*/, uint64_t /*done*/, uint64_t /*total*/) {}

// `location` is a directory, or s3://BUCKET/PREFIX. With `create` a directory is made if it is missing.
// FAILED_PRECONDITION: it holds other things than backups, or plain ones although encryption is required.
// For an encrypted repository the result is an EncryptedStore, and the errors include those of UnlockKey.
absl::StatusOr<std::unique_ptr<ObjectStore>> OpenRepository(const std::string& location, bool create,
                                                            const Unlocking& unlocking = {});
// The same for the objects of `store`.
absl::StatusOr<std::unique_ptr<ObjectStore>> OpenRepositoryIn(std::unique_ptr<ObjectStore> store, bool create,
                                                              const Unlocking& unlocking);

struct History {
  std::vector<Generation> generations;      // the oldest first
  std::map<uint64_t, std::string> damaged;  // by number: why its head cannot be read
  std::map<uint64_t, absl::Time> written;   // by number, from 1 on: by the storage's clock

  // nullptr: there is none, or it is damaged.
  const Generation* Find(uint64_t number) const;
  bool Has(uint64_t number) const { return Find(number) != nullptr || damaged.contains(number); }
  // The newest that is not from before 0.4; nullptr: there is none.
  const Generation* Latest() const;
  uint64_t highest_number() const { return written.empty() ? 0 : written.rbegin()->first; }
  bool has_retention() const { return Latest() != nullptr && Latest()->has_retention(); }
  Retention retention() const { return Latest() != nullptr ? Latest()->retention : Retention(); }
};
absl::StatusOr<History> ReadHistory(ObjectStore& store);
// One of the two copies. A generation is there as long as either is.
absl::StatusOr<Generation> ReadHead(ObjectStore& store, uint64_t number, const char* folder);
absl::StatusOr<Generation> ReadHeadOrSpare(ObjectStore& store, uint64_t number);
absl::Status NoSuchGeneration(const ObjectStore& store, uint64_t number);
absl::Status NoGenerationYet(const ObjectStore& store);

// Both have the same limit of size, so that nothing is written that cannot be read. An object that is missing
// is DATA_LOSS.
absl::StatusOr<std::string> ReadPart(ObjectStore& store, const std::string& name);
absl::Status WritePart(ObjectStore& store, const std::string& name, std::string_view content);

// "LOCATION/NAME what".
absl::Status DamageOf(const ObjectStore& store, const std::string& name, const std::string& what);

// `sha256`: in hexadecimal digits, where the head has it.
template <typename Part>
absl::StatusOr<Part> ReadPart(ObjectStore& store, const std::string& name,
                              std::optional<Part> (*decode)(std::string_view),
                              const std::string& sha256 = "") {
  const absl::StatusOr<std::string> bytes = ReadPart(store, name);
  if (!bytes.ok()) return bytes.status();
  std::optional<Part> part = decode(*bytes);
  if (part && (sha256.empty() || sha256 == Sha256Hex(*bytes))) return *std::move(part);
  return DamageOf(store, name, "is damaged");
}

// As 2026-05-01T03:00:00Z.
std::string TimeText(uint64_t ms);

}  // namespace gyre::backup
