// All sources obey the same rules, so a passphrase that was saved in a file can also be typed.
#include "client/cli/backup/passphrase.h"

#include <absl/strings/ascii.h>
#include <absl/strings/strip.h>
#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <termios.h>
#include <unistd.h>

#include "client/cli/base/input.h"
#include "client/cli/base/options.h"
#include "client/cli/base/text.h"
#include "client/common/store/command_output.h"
#include "proto/support/numbers/number_text.h"
#include "proto/support/text/encoding.h"

namespace gyre::cli {
namespace {

constexpr size_t kPassphraseBytesMax = 1024;
constexpr size_t kNewPassphraseBytesMin = 8;  // also keeps out the "null" or "None" of a failed lookup

// Ctrl-C ends the line instead of the process, so that the echo is turned on again first.
absl::StatusOr<std::string> TypedUnseen(const char* prompt) {
  termios usual = {};
  const bool is_terminal = tcgetattr(STDIN_FILENO, &usual) == 0;
  termios unseen = usual;
  unseen.c_lflag = (usual.c_lflag | ICANON) & ~static_cast<tcflag_t>(ECHO | ISIG);
  unseen.c_cc[VEOL] = usual.c_cc[VINTR];
  if (!is_terminal || tcsetattr(STDIN_FILENO, TCSAFLUSH, &unseen) != 0)
    return absl::InvalidArgumentError("this terminal cannot hide a passphrase; give it in a file");
  std::fputs(prompt, stderr);
  std::string line(4 * kPassphraseBytesMax, '\0');
  line.resize(std::max<ssize_t>(0, TEMP_FAILURE_RETRY(read(STDIN_FILENO, line.data(), line.size()))));
  tcsetattr(STDIN_FILENO, TCSAFLUSH, &usual);
  std::fputs("\n", stderr);
  if (line.ends_with(static_cast<char>(usual.c_cc[VINTR]))) std::raise(SIGINT);
  return line;
}

// Editors and shells add a byte order mark, blanks and line ends. Of several lines, the first may be a
// comment, so none is chosen.
absl::StatusOr<std::string> PassphraseIn(const absl::StatusOr<std::string>& given, const std::string& source,
                                         bool is_new) {
  if (!given.ok()) return given.status();
  const auto refuse = [&](const std::string& why) { return absl::InvalidArgumentError(source + " " + why); };
  const absl::StatusOr<std::string> decoded = DecodeText(*given);
  if (!decoded.ok()) return refuse(std::string(decoded.status().message()));
  std::string text(absl::StripAsciiWhitespace(*decoded));
  if (text.empty()) return refuse("is empty");
  if (!IsUtf8(text)) return refuse("is not UTF-8 text; save it as UTF-8");
  if (text.find_first_of("\r\n") != text.npos) return refuse("has several lines; give only the passphrase");
  if (std::ranges::any_of(text, absl::ascii_iscntrl)) return refuse("has a control character; remove it");
  if (text.size() > kPassphraseBytesMax) return refuse("has more than " + ExactBytes(kPassphraseBytesMax));
  if (is_new && text.size() < kNewPassphraseBytesMin) {
    return refuse("has fewer than " + ExactBytes(kNewPassphraseBytesMin) +
                  "; openssl rand -base64 24 makes a good passphrase");
  }
  return text;
}

// For a new passphrase it runs twice. A command that generates one, or prints a time beside it, would lock
// the repository for ever.
absl::StatusOr<std::string> PassphraseOfCommand(const std::string& command, bool is_new) {
  const auto run = [&]() -> absl::StatusOr<std::string> {
    const absl::StatusOr<std::string> output = backup::CommandOutput(command);
    if (output.ok()) return PassphraseIn(output, "the output of the passphrase command", is_new);
    return absl::FailedPreconditionError("the passphrase command " + std::string(output.status().message()));
  };
  absl::StatusOr<std::string> first = run();
  if (!first.ok() || !is_new || run() == first) return first;
  return absl::InvalidArgumentError(
      "the passphrase command did not print the same passphrase twice, so nothing was changed. Save the "
      "passphrase first, and give that file, or a command that looks it up");
}

// Each of these mistakes would otherwise create a plain repository in silence.
absl::Status TakePassphraseVariables(PassphraseFlags& flags) {
  for (const auto& [name, field] : {std::pair("GYRE_PASSPHRASE_FILE", &flags.file),
                                    std::pair("GYRE_PASSPHRASE_COMMAND", &flags.command)}) {
    const char* const value = std::getenv(name);
    if (value == nullptr) continue;
    if (*value == '\0')
      return absl::InvalidArgumentError(std::string(name) + " is empty; give it a value, or unset it");
    *field = value;
  }
  if (!flags.file.empty() && !flags.command.empty())
    return absl::InvalidArgumentError(
        "GYRE_PASSPHRASE_FILE and GYRE_PASSPHRASE_COMMAND are both set; unset one");
  if (flags.file.empty() && flags.command.empty() && std::getenv("GYRE_PASSPHRASE") != nullptr) {
    return absl::InvalidArgumentError(
        "gyre does not read GYRE_PASSPHRASE; unset it, or give --passphrase-command 'printenv "
        "GYRE_PASSPHRASE'");
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> PassphraseOf(const PassphraseFlags& flags, bool is_new,
                                         const std::string& prefix) {
  if (!flags.file.empty())
    return PassphraseIn(ReadInput(flags.file, 4 * kPassphraseBytesMax), "the passphrase file " + flags.file,
                        is_new);
  if (!flags.command.empty()) return PassphraseOfCommand(flags.command, is_new);
  if (isatty(STDIN_FILENO) != 1 || isatty(STDERR_FILENO) != 1) {
    return absl::InvalidArgumentError(
        "an encrypted repository needs a passphrase, and there is no terminal to ask for it; give --" +
        prefix + "passphrase-file or --" + prefix + "passphrase-command");
  }
  const auto ask = [&](const char* prompt) {
    return PassphraseIn(TypedUnseen(prompt), "the passphrase", is_new);
  };
  absl::StatusOr<std::string> typed = ask(is_new ? "New passphrase: " : "Passphrase: ");
  if (typed.ok() && is_new && ask("New passphrase again: ") != typed)
    return absl::InvalidArgumentError("the two passphrases differ; nothing was changed");
  return typed;
}

// The Unicode spaces and format characters that text picks up from web pages and word processors.
bool HasInvisibleCharacter(std::string_view text) {
  constexpr std::pair<std::string_view, std::string_view> kRanges[] = {
      {"\u00a0", "\u00a0"}, {"\u00ad", "\u00ad"}, {"\u2000", "\u200f"}, {"\u2028", "\u2029"},
      {"\u202f", "\u202f"}, {"\u205f", "\u2064"}, {"\u3000", "\u3000"}, {"\ufeff", "\ufeff"}};
  for (; !text.empty(); text.remove_prefix(1)) {
    for (const auto& [first, last] : kRanges) {
      const std::string_view character = text.substr(0, first.size());
      if (first <= character && character <= last) return true;
    }
  }
  return false;
}

}  // namespace

void AddPassphrase(CLI::App& command, PassphraseFlags& flags, const std::string& prefix) {
  const std::string what = prefix.empty() ? "the passphrase for encryption" : "the new passphrase";
  CLI::Option* const file =
      command.add_option("--" + prefix + "passphrase-file", flags.file, "A file with " + what)
          ->type_name("FILE")
          ->check(NotEmpty());
  command
      .add_option("--" + prefix + "passphrase-command", flags.command, "A shell command that prints " + what)
      ->type_name("COMMAND")
      ->check(NotEmpty())
      ->excludes(file);
}

absl::StatusOr<std::string> ReadPassphrase(const Session& session, const PassphraseFlags& flags, bool is_new,
                                           const std::string& prefix) {
  absl::StatusOr<std::string> passphrase = PassphraseOf(flags, is_new, prefix);
  if (is_new && passphrase.ok() && HasInvisibleCharacter(*passphrase)) {
    session.Warn(
        "the passphrase contains a no-break space or another invisible character, which is part of it. If "
        "you "
        "did not mean that, choose a new one with gyre backups passphrase");
  }
  return passphrase;
}

absl::StatusOr<backup::Unlocking> UnlockingOf(const Session& session, PassphraseFlags flags) {
  const auto has_source = [&] { return !flags.file.empty() || !flags.command.empty(); };
  if (!has_source()) {
    if (absl::Status status = TakePassphraseVariables(flags); !status.ok()) return status;
  }
  return backup::Unlocking{
      .required = flags.encrypt || has_source(),
      .passphrase = [&session, flags](bool is_new) { return ReadPassphrase(session, flags, is_new); }};
}

}  // namespace gyre::cli
