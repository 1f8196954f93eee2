// Lines as a shell takes them apart.
#pragma once

#include <absl/status/statusor.h>
#include <string>
#include <string_view>
#include <vector>

namespace gyre::cli {

// The words of one command, by the rules of POSIX sh: \ keeps the next character; '...' keeps all; "..."
// keeps all but \ before $ ` " and \, which goes. Before the end of a line \ joins the next one. A # that
// begins a word begins a comment. Neither $ nor ` nor * has a meaning.
class CommandWords {
 public:
  // Takes a line without its end. True: the command goes on in the next one.
  bool Add(std::string_view line);
  // INVALID_ARGUMENT when a quote is not closed, or the command has ; | & or > outside of quotes, or a word
  // that begins with <. sh would take what follows those for something else than a word.
  absl::StatusOr<std::vector<std::string>> Take() &&;
  // Also of a command that Take refuses.
  bool BeginsWith(std::string_view word) const { return !words_.empty() && words_.front() == word; }

 private:
  void Append(char c);

  std::vector<std::string> words_;
  bool in_word_ = false;
  bool joins_ = false;  // the last line ended in a backslash
  char quote_ = '\0';
  char refused_ = '\0';
};

// The same for a command of one line.
absl::StatusOr<std::vector<std::string>> SplitWords(std::string_view line);

}  // namespace gyre::cli
