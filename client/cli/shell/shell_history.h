// The lines that were typed at the prompt of `gyre shell`, for the next one.
#pragma once

#include <histedit.h>
#include <string>

namespace gyre::cli {

// Each line is in the file as soon as it was typed, whatever ends the shell, and shells of one person add to
// it side by side. It is only for its owner: it holds keys and values.
//
// For one thread.
class ShellHistory {
 public:
  static constexpr int kLinesMax = 1000;                 // that are kept; the file may have twice as many
  static constexpr size_t kLineCharactersMax = 1 << 16;  // of a longer one nothing is kept

  // Without a path, and where its file cannot be used, lines are kept as long as this lives.
  explicit ShellHistory(std::string path);
  ~ShellHistory();
  ShellHistory(const ShellHistory&) = delete;
  ShellHistory& operator=(const ShellHistory&) = delete;

  void Add(const std::wstring& line);
  // For el_wset(EL_HIST), while this lives.
  HistoryW* lines() { return lines_; }

 private:
  void Load();

  const std::string path_;
  HistoryW* const lines_;
};

}  // namespace gyre::cli
