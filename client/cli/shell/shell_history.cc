// A file in the form of libedit's, which is locked while it changes.
#include "client/cli/shell/shell_history.h"

#include <cstdio>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

namespace gyre::cli {
namespace {

// The file at its end, locked until it is closed; null when it cannot be written.
std::FILE* OpenLocked(const std::string& path) {
  if (path.empty()) return nullptr;
  const int file = open(path.c_str(), O_CREAT | O_RDWR | O_CLOEXEC, 0600);
  if (file < 0) return nullptr;
  std::FILE* const stream = flock(file, LOCK_EX) == 0 ? fdopen(file, "r+") : nullptr;
  if (stream == nullptr) {
    close(file);
    return nullptr;
  }
  std::fseek(stream, 0, SEEK_END);
  return stream;
}

}  // namespace

ShellHistory::ShellHistory(std::string path) : path_(std::move(path)), lines_(history_winit()) {
  HistEventW event;
  history_w(lines_, &event, H_SETSIZE, kLinesMax);
  history_w(lines_, &event, H_SETUNIQUE, 1);
  Load();
}

ShellHistory::~ShellHistory() { history_wend(lines_); }

void ShellHistory::Load() {
  std::FILE* const file = OpenLocked(path_);
  if (file == nullptr) return;
  HistEventW event;
  const int loaded = history_w(lines_, &event, H_LOAD, path_.c_str());
  if (loaded > 2 * kLinesMax && std::fseek(file, 0, SEEK_SET) == 0) {
    history_w(lines_, &event, H_SAVE_FP, file);
    std::fflush(file);
    if (ftruncate(fileno(file), std::ftell(file)) != 0) std::clearerr(file);  // old lines stay at its end
  }
  std::fclose(file);
}

void ShellHistory::Add(const std::wstring& line) {
  if (line.empty() || line.size() > kLineCharactersMax) return;
  HistEventW event;
  if (history_w(lines_, &event, H_ENTER, line.c_str()) == 0) return;  // the same as the one before
  std::FILE* const file = OpenLocked(path_);
  if (file == nullptr) return;
  HistoryW* const one = history_winit();
  history_w(one, &event, H_SETSIZE, 1);
  history_w(one, &event, H_ENTER, line.c_str());
  history_w(one, &event, H_SAVE_FP, file);
  history_wend(one);
  std::fclose(file);
}

}  // namespace gyre::cli
