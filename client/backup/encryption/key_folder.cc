// Lists the key files, and asks the heads which key is the repository's.
#include "client/backup/encryption/key_folder.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include "client/backup/encryption/sealed.h"
#include "client/backup/format/names.h"
#include "storage/format/sha256.h"

namespace gyre::backup {
namespace {

constexpr size_t kKeyFilesMax = 64;  // each may cost a key derivation
constexpr size_t kKeyFileBytesMax = 4096;

std::array<std::string, 2> NamesOfKeyFile(const std::string& file) {
  const std::string stem = kKeyFolder + Sha256Hex(file).substr(0, 16);
  return {stem + ".key", stem + ".spare"};
}

struct KeyFolder {
  std::map<std::string, std::string> sound;    // contents by name
  std::map<std::string, std::string> damaged;  // reasons by name
  std::set<std::string> unreadable;     // the damaged files that are archived, or that the disk cannot read
  std::vector<std::string> unfinished;  // what interrupted writes have left

  bool empty() const { return sound.empty() && damaged.empty(); }
  bool Has(const std::string& name, const std::string& file) const {
    return sound.contains(name) && sound.at(name) == file;
  }
  // The different key files that hold this key, or all if `id` is empty.
  std::set<std::string> FilesOf(const std::string& id) const {
    std::set<std::string> files;
    for (const auto& [name, file] : sound) {
      if (id.empty() || KeyIdIn(file) == id) files.insert(file);
    }
    return files;
  }
};

// NOT_FOUND: a change of the passphrase has removed a file since the listing.
absl::StatusOr<KeyFolder> ReadKeyFolderOnce(ObjectStore& store) {
  KeyFolder folder;
  std::vector<std::string> names;
  absl::Status status = store.List(kKeyFolder, [&](const ObjectInfo& object) {
    if (object.name.ends_with(".part")) folder.unfinished.push_back(object.name);
    if (object.name.ends_with(".key") || object.name.ends_with(".spare")) names.push_back(object.name);
    return names.size() <= kKeyFilesMax;
  });
  if (!status.ok()) return status;
  if (names.size() > kKeyFilesMax) {
    return absl::FailedPreconditionError(store.location() + "/" + kKeyFolder + " has more than " +
                                         std::to_string(kKeyFilesMax) +
                                         " key files; move some to another place");
  }
  for (const std::string& name : names) {
    absl::StatusOr<std::string> file = store.Read(name, 0, kKeyFileBytesMax);
    if (absl::IsDataLoss(file.status())) folder.unreadable.insert(name);
    if (file.ok()) status = CheckKeyFile(*file);
    if (file.ok() && !status.ok())
      file = absl::Status(status.code(), store.location() + "/" + name + " " + std::string(status.message()));
    if (file.ok()) {
      folder.sound[name] = *std::move(file);
    } else if (absl::IsDataLoss(file.status())) {
      folder.damaged[name] = std::string(file.status().message());
    } else {
      return file.status();
    }
  }
  return folder;
}

absl::StatusOr<KeyFolder> ReadKeyFolder(ObjectStore& store) {
  constexpr int kTries = 4;
  for (int tries = 1;; ++tries) {
    absl::StatusOr<KeyFolder> folder = ReadKeyFolderOnce(store);
    if (!absl::IsNotFound(folder.status()) || tries == kTries) return folder;
  }
}

// Failing storage may garble a write. So a sound copy is overwritten only while the other one is sound, too.
absl::Status WriteKeyFile(ObjectStore& store, const KeyFolder& folder, const std::string& file) {
  std::array<std::string, 2> names = NamesOfKeyFile(file);
  if (folder.Has(names[0], file)) std::swap(names[0], names[1]);
  for (const std::string& name : names) {
    if (absl::Status status = store.Replace(name, file); !status.ok()) return status;
    const absl::StatusOr<std::string> stored = store.Read(name, 0, kKeyFileBytesMax);
    if (!stored.ok()) return stored.status();
    if (*stored != file) {
      return absl::FailedPreconditionError(store.location() + "/" + name +
                                           " differs from what was just written; check the storage");
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> HasObjectsIn(ObjectStore& store, const std::vector<std::string>& folders) {
  bool found = false;
  for (size_t i = 0; i < folders.size() && !found; ++i) {
    absl::Status status = store.List(folders[i], [&](const ObjectInfo& /*object*/) {
      found = true;
      return false;
    });
    if (!status.ok()) return status;
  }
  return found;
}

// The id of the key that the generations use; empty if no head shows one. A head may be damaged or foreign,
// so this reads on until it finds an id that `is_known`.
absl::StatusOr<std::string> KeyIdOfHeads(ObjectStore& store,
                                         absl::FunctionRef<bool(const std::string&)> is_known) {
  std::string unknown;
  for (const char* const folder : {kGenerations, kSpares}) {
    std::set<std::string, std::greater<>> names;
    absl::Status status = store.List(EncryptedName(folder), [&](const ObjectInfo& object) {
      if (GenerationOfName(object.name.substr(kEncryptedPrefix.size()))) names.insert(object.name);
      return true;
    });
    if (!status.ok()) return status;
    for (const std::string& name : names) {
      const absl::StatusOr<std::string> header = store.Read(name, 0, kSealedHeaderBytes);
      if (absl::IsNotFound(header.status()) || absl::IsDataLoss(header.status())) continue;
      if (!header.ok()) return header.status();
      std::string id = KeyIdIn(*header);
      if (id.empty()) continue;
      if (is_known(id)) return id;
      unknown = id;
    }
  }
  return unknown;
}

absl::Status KeyIsLost(const ObjectStore& store, const KeyFolder& folder) {
  std::string why = "its key files are missing";
  if (!folder.sound.empty()) why = "its key files and its generations belong to different repositories";
  if (!folder.damaged.empty()) why = folder.damaged.begin()->second;
  return absl::DataLossError(
      store.location() + " is encrypted, but " + why + ". Put a copy of " + kKeyFolder +
      " back. Without one, these backups cannot be read, and new ones need a new location");
}

std::vector<std::string> WarningsOfKey(const ObjectStore& store, const KeyFolder& folder,
                                       const std::string& file) {
  std::vector<std::string> warnings;
  for (const std::string& name : NamesOfKeyFile(file)) {
    if (folder.Has(name, file)) continue;
    warnings.push_back(
        store.location() + "/" + name +
        " is damaged or missing, so another copy of the key was used. Each backup writes both again");
  }
  if (folder.FilesOf(KeyIdIn(file)).size() > 1) {
    warnings.push_back("another passphrase may also open " + store.location() +
                       ", because a change was interrupted or overlapped another command. Run gyre backups "
                       "passphrase again");
  }
  return warnings;
}

absl::StatusOr<UnlockedKey> OpenKeyFolder(ObjectStore& store, const KeyFolder& folder,
                                          const Unlocking& unlocking) {
  const absl::StatusOr<std::string> id =
      KeyIdOfHeads(store, [&](const std::string& each) { return !folder.FilesOf(each).empty(); });
  if (!id.ok()) return id.status();
  const std::set<std::string> files = folder.FilesOf(*id);
  if (files.empty()) return KeyIsLost(store, folder);
  const absl::StatusOr<std::string> passphrase = unlocking.passphrase(/*is_new=*/false);
  if (!passphrase.ok()) return passphrase.status();
  for (const std::string& file : files) {
    absl::StatusOr<SecretKey> key = OpenKeyFile(file, *passphrase);
    if (key.ok()) return UnlockedKey{*std::move(key), file, WarningsOfKey(store, folder, file)};
    if (!absl::IsPermissionDenied(key.status())) return key.status();
  }
  return absl::PermissionDeniedError("the passphrase is wrong for " + store.location() +
                                     ". If it was changed, even by an interrupted command, give the new one");
}

absl::StatusOr<UnlockedKey> CreateKey(ObjectStore& store, const Unlocking& unlocking) {
  absl::StatusOr<std::string> passphrase = unlocking.passphrase(/*is_new=*/true);
  if (!passphrase.ok()) return passphrase.status();
  const SecretKey key(SecureRandomBytes(SecretKey::kBytes));
  const absl::StatusOr<std::string> file = MakeKeyFile(key, *passphrase, unlocking.cost);
  if (!file.ok()) return file.status();
  // That took a while, and another backup may have come first.
  const absl::StatusOr<KeyFolder> folder = ReadKeyFolder(store);
  if (!folder.ok()) return folder.status();
  if (!folder->empty())
    return OpenKeyFolder(store, *folder, {.passphrase = [&](bool) { return passphrase; }});
  if (absl::Status status = WriteKeyFile(store, *folder, *file); !status.ok()) return status;
  return UnlockedKey{key, *file, {}};
}

}  // namespace

absl::StatusOr<bool> IsEncrypted(ObjectStore& store) {
  return HasObjectsIn(store, {kKeyFolder, EncryptedName(kGenerations), EncryptedName(kPacks)});
}

absl::StatusOr<UnlockedKey> UnlockKey(ObjectStore& store, const Unlocking& unlocking, bool create) {
  if (!unlocking.passphrase) {
    return absl::InvalidArgumentError(store.location() +
                                      " is encrypted; give --passphrase-file or --passphrase-command");
  }
  // A backup stores its key before any data. So data that is seen before an empty key folder proves a loss.
  const absl::StatusOr<bool> has_data =
      HasObjectsIn(store, {EncryptedName(kGenerations), EncryptedName(kPacks)});
  if (!has_data.ok()) return has_data.status();
  const absl::StatusOr<KeyFolder> folder = ReadKeyFolder(store);
  if (!folder.ok()) return folder.status();
  if (*has_data || !folder->empty()) return OpenKeyFolder(store, *folder, unlocking);
  if (create) return CreateKey(store, unlocking);
  return absl::FailedPreconditionError(store.location() + " has no backup yet; run gyre cluster backup");
}

absl::Status RenewKeyFiles(ObjectStore& store, const UnlockedKey& unlocked) {
  const std::string own = unlocked.key.id();
  const absl::StatusOr<std::string> id =
      KeyIdOfHeads(store, [&](const std::string& each) { return each == own; });
  if (!id.ok()) return id.status();
  if (!id->empty() && *id != own) {
    return absl::AbortedError(
        "another backup has created " + store.location() +
        " at the same time, with another key. No generation was added; run the backup again");
  }
  // The passphrase may have been changed since this backup began, so the stored files go before its own.
  const absl::StatusOr<KeyFolder> folder = ReadKeyFolder(store);
  if (!folder.ok()) return folder.status();
  std::set<std::string> files = folder->FilesOf(own);
  if (files.empty()) files.insert(unlocked.file);
  for (const std::string& file : files) {
    // NOT_FOUND: a change has removed it just now, and so has written a successor.
    if (absl::Status status = WriteKeyFile(store, *folder, file); !status.ok() && !absl::IsNotFound(status))
      return status;
  }
  return absl::OkStatus();
}

absl::Status ReplaceKeyFiles(ObjectStore& store, const SecretKey& key, std::string_view passphrase,
                             uint8_t cost) {
  const absl::StatusOr<std::string> successor = MakeKeyFile(key, passphrase, cost);
  if (!successor.ok()) return successor.status();
  // Only files that are older than the successor go. So two changes at once cannot remove each other's.
  const absl::StatusOr<KeyFolder> before = ReadKeyFolder(store);
  if (!before.ok()) return before.status();
  if (absl::Status status = WriteKeyFile(store, *before, *successor); !status.ok()) return status;
  // An unreadable file may be the last copy of another key, unless its name shows that it holds this one.
  std::set<std::string> unknown = before->unreadable;
  for (const std::string& file : before->FilesOf(key.id())) {
    for (const std::string& name : NamesOfKeyFile(file)) unknown.erase(name);
  }
  // A damaged or unfinished copy may still yield the key to the old passphrase.
  std::vector<std::string> outdated = before->unfinished;
  for (const auto& [name, why] : before->damaged) {
    if (!unknown.contains(name)) outdated.push_back(name);
  }
  for (const auto& [name, file] : before->sound) {
    if (KeyIdIn(file) == key.id()) outdated.push_back(name);
  }
  for (const std::string& name : outdated) {
    if (const absl::Status status = store.Remove(name); !status.ok()) {
      return {status.code(), "the new passphrase works, but the old one may still work, too: " +
                                 std::string(status.message())};
    }
  }
  if (unknown.empty()) return absl::OkStatus();
  return absl::DataLossError("the new passphrase works, but an old one may open a key file that stays: " +
                             before->damaged.at(*unknown.begin()) +
                             ". Delete that file if gyre backups check finds all generations sound");
}

}  // namespace gyre::backup
