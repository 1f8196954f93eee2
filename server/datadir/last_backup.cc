// The file LAST_BACKUP.
#include "server/datadir/last_backup.h"

#include <fcntl.h>
#include <fstream>

#include "server/datadir/files.h"
#include "storage/files/replace.h"
#include "storage/format/bytes.h"

namespace gyre {
namespace {

std::string EncodeLastBackup(uint64_t made_at_ms) {
  constexpr uint8_t kFormat = 1;
  ByteWriter out(0);
  out.Byte(kFormat);
  out.Fixed64(made_at_ms);
  return out.Finish();
}

}  // namespace

LastBackup::LastBackup(const std::string& store_dir) : path_(store_dir + "/LAST_BACKUP") {
  std::string bytes = EncodeLastBackup(0);
  std::ifstream(path_, std::ios::binary).read(bytes.data(), std::ssize(bytes));
  const uint64_t made_at_ms = ByteReader(std::string_view(bytes).substr(1)).Fixed64();
  if (bytes == EncodeLastBackup(made_at_ms)) made_at_ms_ = made_at_ms;
}

absl::Status LastBackup::Note(uint64_t made_at_ms) {
  made_at_ms_ = made_at_ms;
  if (ReplaceFile({AT_FDCWD, path_, path_ + ".new"}, EncodeLastBackup(made_at_ms), 0644))
    return absl::OkStatus();
  return SystemError("cannot write " + path_);
}

}  // namespace gyre
