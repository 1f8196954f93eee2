// Whose a store's files are, where this process may not use them.
#include "storage/rocks/rocks_owner.h"

#include <filesystem>
#include <optional>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

namespace gyre {
namespace {

std::string NameOf(uid_t user) {
  char text[1024];
  passwd entry{};
  passwd* found = nullptr;
  if (getpwuid_r(user, &entry, text, sizeof text, &found) == 0 && found != nullptr) return found->pw_name;
  return "user " + std::to_string(user);
}

// nullopt: it is ours, or cannot be asked.
std::optional<std::string> IfForeign(const std::string& path) {
  struct stat file{};
  if (stat(path.c_str(), &file) != 0 || file.st_uid == geteuid()) return std::nullopt;
  return path + " belongs to " + NameOf(file.st_uid) + ", and this process runs as " + NameOf(geteuid());
}

}  // namespace

std::string DescribeForeignFile(const std::string& directory) {
  if (const auto foreign = IfForeign(directory)) return *foreign;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    if (const auto foreign = IfForeign(entry->path().string())) return *foreign;
  }
  return "";
}

}  // namespace gyre
