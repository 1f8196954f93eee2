// Renames each object, and seals it whole.
#include "client/backup/encryption/encrypted_store.h"

#include <algorithm>

#include "client/backup/encryption/sealed.h"
#include "client/backup/format/names.h"

namespace gyre::backup {
namespace {

constexpr uint64_t kSealedObjectBytesMax =
    (uint64_t{1} << 30) + kSealedHeaderBytes + SecretKey::kBoxOverheadBytes;
constexpr char kBrokenSealPayload[] = "gyre/broken-seal";

absl::Status BrokenSealError(const std::string& path) {
  absl::Status error =
      absl::DataLossError(path + " is damaged: it was changed, cut, or swapped with another file");
  error.SetPayload(kBrokenSealPayload, absl::Cord());
  return error;
}

bool PassesUnsealed(const std::string& name) { return name.starts_with(kPacks) || name.starts_with(kLeases); }

}  // namespace

absl::StatusOr<std::string> EncryptedStore::Read(const std::string& name, uint64_t offset,
                                                 uint64_t bytes_max) {
  if (PassesUnsealed(name)) return store_->Read(EncryptedName(name), offset, bytes_max);
  const absl::StatusOr<std::string> sealed = store_->Read(EncryptedName(name), 0, kSealedObjectBytesMax);
  if (!sealed.ok()) return sealed.status();
  std::optional<std::string> content = OpenObject(unlocked_.key, name, *sealed);
  if (!content) return BrokenSealError(location() + "/" + EncryptedName(name));
  content->erase(0, offset);
  content->resize(std::min<uint64_t>(content->size(), bytes_max));
  return *std::move(content);
}

absl::Status EncryptedStore::Create(const std::string& name, std::string_view content) {
  if (PassesUnsealed(name)) return store_->Create(EncryptedName(name), content);
  absl::Status status = GenerationOfName(name) ? RenewKeyFiles(*store_, unlocked_) : absl::OkStatus();
  if (status.ok()) status = store_->Create(EncryptedName(name), SealObject(unlocked_.key, name, content));
  if (!absl::IsAlreadyExists(status)) return status;
  // The real store cannot see that the content is the same, because each box has a new salt.
  const absl::StatusOr<std::string> present = Read(name, 0, content.size() + 1);
  return present.ok() && *present == content ? absl::OkStatus() : status;
}

absl::Status EncryptedStore::Replace(const std::string& name, std::string_view content) {
  if (PassesUnsealed(name)) return store_->Replace(EncryptedName(name), content);
  return store_->Replace(EncryptedName(name), SealObject(unlocked_.key, name, content));
}

absl::Status EncryptedStore::Remove(const std::string& name) { return store_->Remove(EncryptedName(name)); }

// The key files stay hidden, so that no prune can take them for unused.
absl::Status EncryptedStore::List(const std::string& folder,
                                  absl::FunctionRef<bool(const ObjectInfo&)> visit) {
  return store_->List(folder.empty() ? "" : EncryptedName(folder), [&](const ObjectInfo& stored) {
    if (!stored.name.starts_with(kEncryptedPrefix) || stored.name.starts_with(kKeyFolder)) return true;
    ObjectInfo object = stored;
    object.name.erase(0, kEncryptedPrefix.size());
    return visit(object);
  });
}

absl::StatusOr<absl::Time> EncryptedStore::ReadableUntil(const ObjectInfo& object) {
  ObjectInfo stored = object;
  stored.name = EncryptedName(object.name);
  return store_->ReadableUntil(stored);
}

std::vector<std::string> EncryptedStore::warnings() const {
  std::vector<std::string> all = store_->warnings();
  all.insert(all.end(), unlocked_.warnings.begin(), unlocked_.warnings.end());
  return all;
}

bool IsBrokenSeal(const absl::Status& status) { return status.GetPayload(kBrokenSealPayload).has_value(); }

std::unique_ptr<ObjectStore> EncryptedLike(const ObjectStore& repository,
                                           std::unique_ptr<ObjectStore> store) {
  if (store == nullptr || repository.key() == nullptr) return store;
  return std::make_unique<EncryptedStore>(std::move(store), UnlockedKey{*repository.key(), "", {}});
}

std::string HiddenIn(const ObjectStore& repository, const std::string& text) {
  return text.empty() || repository.key() == nullptr ? text : repository.key()->HiddenName(text);
}

}  // namespace gyre::backup
