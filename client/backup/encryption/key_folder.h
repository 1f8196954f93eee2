// The key files of a repository. Without them no generation can be read, so each is stored twice.
//
// A key file is named by its hash. So no write replaces another key, even on storage without conditional
// writes. Two first backups at once may store two keys; the first head then decides which one counts.
//
// `store` is always the real store, not the EncryptedStore around it. Errors: also those of the store.
#pragma once

#include <functional>
#include <vector>

#include "client/backup/encryption/secret_key.h"
#include "client/common/store/object_store.h"

namespace gyre::backup {

// How a command gets the key.
struct Unlocking {
  // The operator expects encryption. So a new repository is encrypted, and a plain one is refused.
  bool required = false;
  // Is called at most once. `is_new`: the repository is about to be created. Unset: there is no passphrase.
  std::function<absl::StatusOr<std::string>(bool is_new)> passphrase;
  uint8_t cost = SecretKey::kCost;  // for a new key file
};

struct UnlockedKey {
  SecretKey key;
  std::string file;  // the content of the key file that held it
  std::vector<std::string> warnings;
};

// True also if the key files are lost.
absl::StatusOr<bool> IsEncrypted(ObjectStore& store);

// With `create`, a store without keys and encrypted data gets a new key. Otherwise nothing is written.
// PERMISSION_DENIED: the passphrase is wrong. DATA_LOSS: the key files are damaged or missing.
absl::StatusOr<UnlockedKey> UnlockKey(ObjectStore& store, const Unlocking& unlocking, bool create);

// Writes the key files again, so that a lifecycle rule takes them no sooner than any existing pack.
// ABORTED: the repository's generations have another key.
absl::Status RenewKeyFiles(ObjectStore& store, const UnlockedKey& unlocked);

// Makes `passphrase` the only one. After a kill or an error, the old or the new one works, or both.
absl::Status ReplaceKeyFiles(ObjectStore& store, const SecretKey& key, std::string_view passphrase,
                             uint8_t cost);

}  // namespace gyre::backup
