// The prompt of `gyre shell`: a line that a person types, edits, completes, or takes from those before.
#pragma once

#include <absl/status/statusor.h>
#include <functional>
#include <histedit.h>
#include <optional>
#include <string>
#include <termios.h>
#include <vector>

#include "client/cli/shell/shell_history.h"

namespace gyre::cli {

// There is one at a time, on stdin and stdout. For one thread.
class ShellPrompt {
 public:
  // What may stand as the last of these words.
  using Completer = std::function<std::vector<std::string>(const std::vector<std::string>& words)>;

  ShellPrompt(const std::string& history_path, Completer complete);
  ~ShellPrompt();
  ShellPrompt(const ShellPrompt&) = delete;
  ShellPrompt& operator=(const ShellPrompt&) = delete;

  // The line as it was typed, without its end. OUT_OF_RANGE: Ctrl-D, or the terminal is gone. CANCELLED:
  // Ctrl-C dropped it. INVALID_ARGUMENT, with a sentence: some of it did not arrive. If the line
  // `continues` a command, a tab is an ordinary character, as it is within quotes.
  absl::StatusOr<std::string> Read(const std::string& prompt, bool continues);

 private:
  static ShellPrompt& Of(EditLine* editor);
  // Called by libedit.
  static wchar_t* Prompt(EditLine* editor);
  static int ReadCharacter(EditLine* editor, wchar_t* character);
  static unsigned char Drop(EditLine* editor, int key);
  static unsigned char Suspend(EditLine* editor, int key);
  static unsigned char Complete(EditLine* editor, int key);

  int NextByte();

  ShellHistory history_;
  const Completer complete_;
  EditLine* const editor_;
  std::wstring prompt_;
  std::optional<char> put_back_;  // read, and not yet part of a character
  // Of the line that is being read.
  bool continues_ = false;
  bool dropped_ = false;
  bool unreadable_ = false;  // some bytes were no characters
  bool cut_ = false;         // the terminal has dropped some
  int waited_ = -1;          // bytes that were there before it was read; -1: not known yet
  int bytes_ = 0;
};

}  // namespace gyre::cli
