// The passphrase of an encrypted repository: from a file, a command or the terminal.
//
// Errors never hold the passphrase or the command.
#pragma once

#include "client/backup/encryption/key_folder.h"
#include "client/cli/base/session.h"

namespace gyre::cli {

struct PassphraseFlags {
  std::string file;
  std::string command;
  bool encrypt = false;  // the repository must be encrypted, even if both are empty
};

// --PREFIXpassphrase-file and --PREFIXpassphrase-command. `flags` outlives `command`.
void AddPassphrase(CLI::App& command, PassphraseFlags& flags, const std::string& prefix = "");

// Asks on the terminal if `flags` name no source, and twice for a new passphrase. INVALID_ARGUMENT if there
// is no terminal, or the text is no passphrase. FAILED_PRECONDITION if the command fails. Warns if a new
// passphrase has a character that cannot be seen.
absl::StatusOr<std::string> ReadPassphrase(const Session& session, const PassphraseFlags& flags, bool is_new,
                                           const std::string& prefix = "");

// By `flags`, or else by the environment. INVALID_ARGUMENT if that is ambiguous. `session` outlives the
// result.
absl::StatusOr<backup::Unlocking> UnlockingOf(const Session& session, PassphraseFlags flags);

// `gyre backups passphrase`. `session` outlives `backups`.
void AddPassphraseCommand(CLI::App& backups, Session& session);

}  // namespace gyre::cli
