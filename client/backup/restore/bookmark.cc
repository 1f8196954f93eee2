// A place on this machine is the newer one, because a restore never goes back to the repository.
#include "client/backup/restore/bookmark.h"

#include <cstdlib>
#include <filesystem>

#include "client/backup/encryption/encrypted_store.h"
#include "client/backup/format/names.h"
#include "client/common/store/directory_store.h"

namespace gyre::backup {
namespace {

std::unique_ptr<ObjectStore> OpenStateFolder(bool create) {
  std::string path;
  if (const char* const home = std::getenv("HOME")) path = std::string(home) + "/.local/state";
  if (const char* const state = std::getenv("XDG_STATE_HOME"); state != nullptr && *state == '/')
    path = state;
  if (path.empty()) return nullptr;
  std::error_code ignored;
  if (create) std::filesystem::create_directories(path, ignored);
  return OpenDirectory(path + "/gyre", create).value_or(nullptr);
}

}  // namespace

absl::StatusOr<std::optional<Place>> Bookmark::Load() {
  if (std::unique_ptr<ObjectStore> here = EncryptedLike(repository_, OpenStateFolder(/*create=*/false))) {
    if (std::optional<Place> place = DecodePlace(here->Read(name_, 0, kPlaceBytesMax).value_or(""))) {
      here_ = std::move(here);
      return place;
    }
  }
  absl::StatusOr<std::string> text = repository_.Read(kRestores + name_, 0, kPlaceBytesMax);
  if (absl::IsNotFound(text.status()))
    text = repository_.Read(name_, 0, kPlaceBytesMax);  // where 0.3 keeps it
  if (absl::IsUnavailable(text.status())) return text.status();
  std::optional<Place> place = DecodePlace(text.value_or(""));
  was_damaged_ = !place && (text.ok() || absl::IsDataLoss(text.status()));
  return place;
}

bool Bookmark::Save(const Place& place) {
  const std::string text = EncodePlace(place);
  if (here_ == nullptr && !repository_refuses_) {
    if (repository_.Replace(kRestores + name_, text).ok()) return true;
    repository_refuses_ = true;
    here_ = EncryptedLike(repository_, OpenStateFolder(/*create=*/true));
  }
  return here_ != nullptr && here_->Replace(name_, text).ok();
}

void Bookmark::Remove() {
  repository_.Remove(name_).IgnoreError();
  repository_.Remove(kRestores + name_).IgnoreError();
  if (here_ != nullptr) here_->Remove(name_).IgnoreError();
}

}  // namespace gyre::backup
