// backups passphrase: replaces the key files of an encrypted repository.
#include <CLI/CLI.hpp>
#include <absl/time/clock.h>
#include <memory>

#include "client/backup/encryption/encrypted_store.h"
#include "client/backup/repository/lease.h"
#include "client/cli/backup/common.h"
#include "client/cli/base/help.h"

namespace gyre::cli {
namespace {

struct PassphraseChange {
  std::string location;
  PassphraseFlags from = {.encrypt = true};
  PassphraseFlags to;
};

void ChangePassphrase(Session& session, const PassphraseChange& change) {
  const std::unique_ptr<backup::ObjectStore> store =
      OpenOrFail(session, change.location, change.from, /*create=*/false);
  if (store == nullptr) return;
  const absl::StatusOr<std::string> passphrase = ReadPassphrase(session, change.to, /*is_new=*/true, "new-");
  if (!passphrase.ok()) return session.FailHere(passphrase.status());
  const absl::Status status = dynamic_cast<backup::EncryptedStore&>(*store).ChangePassphrase(*passphrase);
  if (!status.ok()) return session.Fail(status, Effect::kWrite);
  // A backup that is renewing the key files at this moment writes the old one again.
  std::vector<std::string> warnings;
  const auto running = backup::LeasedManifests(*store, absl::Now(), backup::DeadLeases::kIgnore);
  if (!running.ok() || !running->empty()) {
    session.Note(
        warnings.emplace_back("a backup may be running, and may bring the old passphrase back. When it has "
                              "ended, gyre backups list warns if it did"));
  }
  if (session.json) return session.Print(Json{{"changed", true}, {"warnings", warnings}});
  session.Print("changed the passphrase of " + change.location);
}

}  // namespace

void AddPassphraseCommand(CLI::App& backups, Session& session) {
  const auto change = std::make_shared<PassphraseChange>();
  CLI::App& command =
      *backups.add_subcommand("passphrase", "Change the passphrase of an encrypted repository");
  AddLocation(command, change->location, change->from);
  AddPassphrase(command, change->to, "new-");
  Explain(command,
          "Without options, it asks for both passphrases. The new passphrase unlocks all generations, and no "
          "data is rewritten. The encryption key does not change, so if the old passphrase has leaked, "
          "create a new repository.",
          {{"Take an encrypted backup, and change its passphrase",
            "(umask 077; set -C; openssl rand -base64 24 > old.txt)\n"
            "gyre cluster backup ./vault --passphrase-file old.txt\n"
            "(umask 077; set -C; openssl rand -base64 24 > new.txt)\n"
            "gyre backups passphrase ./vault --passphrase-file old.txt --new-passphrase-file new.txt"}});
  command.callback([&session, change] { ChangePassphrase(session, *change); });
}

}  // namespace gyre::cli
