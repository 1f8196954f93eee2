// An ObjectStore that keeps its objects encrypted in another one, under EncryptedName.
//
// Two kinds of objects pass unchanged. Packs are read in part, so their writer seals each chunk with key().
// Leases hold nothing of the cluster, and must be readable beside a first backup that has another key.
//
// Read gives DATA_LOSS for an object that was changed, cut or renamed. List shows the stored sizes.
#pragma once

#include <memory>

#include "client/backup/encryption/key_folder.h"

namespace gyre::backup {

class EncryptedStore final : public ObjectStore {
 public:
  EncryptedStore(std::unique_ptr<ObjectStore> store, UnlockedKey unlocked)
      : store_(std::move(store)), unlocked_(std::move(unlocked)) {}

  std::string location() const override { return store_->location(); }
  absl::StatusOr<std::string> Read(const std::string& name, uint64_t offset, uint64_t bytes_max) override;
  // Calls RenewKeyFiles before it writes a head, and has its errors.
  absl::Status Create(const std::string& name, std::string_view content) override;
  absl::Status Replace(const std::string& name, std::string_view content) override;
  absl::Status Remove(const std::string& name) override;
  absl::Status List(const std::string& folder, absl::FunctionRef<bool(const ObjectInfo&)> visit) override;
  absl::StatusOr<absl::Time> Now() override { return store_->Now(); }
  absl::StatusOr<absl::Time> ReadableUntil(const ObjectInfo& object) override;
  std::vector<std::string> warnings() const override;
  const SecretKey* key() const override { return &unlocked_.key; }

  // As ReplaceKeyFiles.
  absl::Status ChangePassphrase(std::string_view passphrase, uint8_t cost = SecretKey::kCost) {
    return ReplaceKeyFiles(*store_, unlocked_.key, passphrase, cost);
  }

 private:
  const std::unique_ptr<ObjectStore> store_;
  const UnlockedKey unlocked_;
};

// Whether Read has failed because of the object's bytes. Unlike a DATA_LOSS of the storage, that lasts.
bool IsBrokenSeal(const absl::Status& status);

// For what a command keeps outside of `repository`: `store`, encrypted with the repository's key if that has
// one. nullptr stays nullptr.
std::unique_ptr<ObjectStore> EncryptedLike(const ObjectStore& repository, std::unique_ptr<ObjectStore> store);

// For a part of an object's name that depends on keyspace names or keys. It stays as it is in a plain
// repository, or if it is empty.
std::string HiddenIn(const ObjectStore& repository, const std::string& text);

}  // namespace gyre::backup
