// Opens a repository, and reads the heads of its generations.
#include "client/backup/repository/repository.h"

#include <absl/strings/ascii.h>
#include <algorithm>

#include "client/backup/encryption/encrypted_store.h"
#include "client/backup/format/names.h"
#include "client/backup/format/old_manifest.h"
#include "client/common/s3/s3_store.h"
#include "client/common/store/directory_store.h"
#include "client/common/store/side_by_side.h"

namespace gyre::backup {
namespace {

constexpr uint64_t kPartBytesMax = uint64_t{1} << 30;  // the list of the packs of a petabyte fits

bool IsOfBackup(const std::string& name) {
  return GenerationOfName(name) || ManifestOfName(name) || PackOfName(name) || ManifestOfLease(name) ||
         IsOldChunkName(name) || name == kOldManifest || name == kOldMarks ||
         name.starts_with(std::string(kRestores) + "restore-");
}

struct LocationSurvey {
  bool has_plain_backups = false;
  std::string stranger;  // without those: the name of any object
};

absl::StatusOr<LocationSurvey> SurveyLocation(ObjectStore& store) {
  constexpr int kLooksMax = 100;
  std::string stranger;
  for (const char* const folder : {kGenerations, kPacks, kOldChunks, ""}) {
    bool ours = false;
    int looks = 0;
    absl::Status status = store.List(folder, [&](const ObjectInfo& object) {
      ours = IsOfBackup(object.name);
      if (!object.name.empty() && !object.name.ends_with('/')) stranger = object.name;
      return !ours && ++looks < kLooksMax;
    });
    if (!status.ok()) return status;
    if (ours) return LocationSurvey{.has_plain_backups = true};
  }
  return LocationSurvey{.stranger = stranger};
}

}  // namespace

absl::StatusOr<std::unique_ptr<ObjectStore>> OpenRepository(const std::string& location, bool create,
                                                            const Unlocking& unlocking) {
  const bool is_url = location.starts_with("s3:") || location.find("://") < location.find('/');
  const size_t colon = location.find(':');
  const auto is_digit = [&](size_t at) { return at < location.size() && absl::ascii_isdigit(location[at]); };
  // As in night-03:00. A port has more digits, or is above 59.
  const bool is_time = is_digit(colon - 2) && is_digit(colon - 1) && is_digit(colon + 1) &&
                       is_digit(colon + 2) && !is_digit(colon + 3) && location[colon + 1] < '6';
  const bool names_host = colon < location.find('/') && !is_time;
  if (!is_url && (location == "-" || names_host)) {
    return absl::InvalidArgumentError(
        "a repository cannot be a stream, or be on another host; give a directory of this machine, or "
        "s3://BUCKET/PREFIX. For a directory of that name, write ./" +
        location);
  }
  absl::StatusOr<std::unique_ptr<ObjectStore>> store =
      is_url ? OpenS3(location) : OpenDirectory(location, create);
  if (!store.ok()) return store;
  return OpenRepositoryIn(*std::move(store), create, unlocking);
}

absl::StatusOr<std::unique_ptr<ObjectStore>> OpenRepositoryIn(std::unique_ptr<ObjectStore> store, bool create,
                                                              const Unlocking& unlocking) {
  const absl::StatusOr<LocationSurvey> found = SurveyLocation(*store);
  if (!found.ok()) return found.status();
  const absl::StatusOr<bool> encrypted = IsEncrypted(*store);
  if (!encrypted.ok()) return encrypted.status();
  if (!*encrypted) {
    // A mistyped location must not be filled with packs, nor be pruned.
    if (!found->stranger.empty()) {
      return absl::FailedPreconditionError(store->location() +
                                           " holds files that are not part of a backup (" + found->stranger +
                                           "); choose a location that has backups, or is empty or new");
    }
    if (!unlocking.required) return store;
    // Also for a restore: whoever can write to the storage can put plain backups in place of encrypted ones.
    if (found->has_plain_backups) {
      return absl::FailedPreconditionError(store->location() +
                                           " is not encrypted. For encrypted backups, name a new location. "
                                           "To use it as it is, give no passphrase by option or by variable");
    }
  }
  absl::StatusOr<UnlockedKey> unlocked = UnlockKey(*store, unlocking, create);
  if (found->has_plain_backups) {
    const std::string mixed = store->location() +
                              " also holds plain backups. To use those, move all that does not begin with "
                              "encrypted- to another location";
    if (!unlocked.ok())
      return absl::Status(unlocked.status().code(), std::string(unlocked.status().message()) + ". " + mixed);
    unlocked->warnings.push_back(mixed);
  }
  if (!unlocked.ok()) return unlocked.status();
  return std::make_unique<EncryptedStore>(std::move(store), *std::move(unlocked));
}

const Generation* History::Find(uint64_t number) const {
  const auto found = std::ranges::find(generations, number, &Generation::number);
  return found == generations.end() ? nullptr : &*found;
}

const Generation* History::Latest() const {
  const auto found = std::ranges::max_element(generations, {}, &Generation::number);
  return found == generations.end() || found->is_old() ? nullptr : &*found;
}

absl::StatusOr<Generation> ReadHead(ObjectStore& store, uint64_t number, const char* folder) {
  const std::string name = GenerationName(number, folder);
  const absl::StatusOr<std::string> text = store.Read(name, 0, kPartBytesMax);
  if (!text.ok()) return text.status();
  absl::StatusOr<Generation> head = DecodeGeneration(*text);
  if (head.ok())
    return head->number == number ? head : DamageOf(store, name, "belongs to another generation");
  return absl::Status(head.status().code(),
                      store.location() + "/" + name + " " + std::string(head.status().message()));
}

absl::StatusOr<Generation> ReadHeadOrSpare(ObjectStore& store, uint64_t number) {
  if (number == 0) return ReadOldHead(store);
  absl::StatusOr<Generation> head = ReadHead(store, number, kGenerations);
  if (!absl::IsNotFound(head.status()) && !absl::IsDataLoss(head.status())) return head;
  absl::StatusOr<Generation> spare = ReadHead(store, number, kSpares);
  return absl::IsNotFound(spare.status()) ? head : spare;
}

absl::StatusOr<History> ReadHistory(ObjectStore& store) {
  History history;
  const auto note = [&](const ObjectInfo& object) {
    if (const auto number = GenerationOfName(object.name)) history.written.emplace(*number, object.written);
    return true;
  };
  absl::Status status = store.List(kGenerations, note);
  if (status.ok()) status = store.List(kSpares, note);
  if (!status.ok()) return status;
  std::vector<uint64_t> numbers = {0};
  for (const auto& [number, time] : history.written) numbers.push_back(number);
  std::vector<absl::StatusOr<Generation>> heads(numbers.size());
  status = SideBySide(numbers.size(), [&](size_t i) {
    const absl::Status& read = (heads[i] = ReadHeadOrSpare(store, numbers[i])).status();
    return absl::IsNotFound(read) || absl::IsDataLoss(read) ? absl::OkStatus() : read;
  });
  if (!status.ok()) return status;
  std::vector<Generation>& all = history.generations;
  for (size_t i = 0; i < heads.size(); ++i) {
    if (absl::IsDataLoss(heads[i].status()))
      history.damaged[numbers[i]] = std::string(heads[i].status().message());
    if (heads[i].ok()) all.push_back(*std::move(heads[i]));
  }
  // After a downgrade, 0.3 may have replaced its backup by a newer one.
  for (size_t i = 1; i < all.size() && all[i - 1].is_old() && all[i - 1].made_at_ms > all[i].made_at_ms; ++i)
    std::swap(all[i - 1], all[i]);
  return history;
}

absl::Status NoSuchGeneration(const ObjectStore& store, uint64_t number) {
  return absl::InvalidArgumentError(store.location() + " has no generation " + std::to_string(number) +
                                    "; gyre backups list shows those that it has");
}

absl::Status NoGenerationYet(const ObjectStore& store) {
  return absl::FailedPreconditionError(
      store.location() +
      " has no complete backup; let gyre cluster backup finish, or choose another location");
}

absl::StatusOr<std::string> ReadPart(ObjectStore& store, const std::string& name) {
  absl::StatusOr<std::string> bytes = store.Read(name, 0, kPartBytesMax);
  if (absl::IsNotFound(bytes.status())) return DamageOf(store, name, "is missing");
  return bytes;
}

absl::Status WritePart(ObjectStore& store, const std::string& name, std::string_view content) {
  if (content.size() <= kPartBytesMax) return store.Create(name, content);
  return absl::ResourceExhaustedError("the backup is too large for its format: " + name +
                                      " would exceed 1 GiB. No generation was added");
}

absl::Status DamageOf(const ObjectStore& store, const std::string& name, const std::string& what) {
  return absl::DataLossError(store.location() + "/" + (store.key() != nullptr ? EncryptedName(name) : name) +
                             " " + what);
}

std::string TimeText(uint64_t ms) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMillis(static_cast<int64_t>(ms)),
                          absl::UTCTimeZone());
}

}  // namespace gyre::backup
