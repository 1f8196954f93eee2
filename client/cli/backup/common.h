// What the commands for backups share: options, and how results are shown.
#pragma once

#include <optional>

#include "client/backup/cluster_access.h"
#include "client/backup/prune/prune.h"
#include "client/backup/repository/damage.h"
#include "client/cli/backup/passphrase.h"
#include "client/cli/base/progress.h"
#include "client/cli/base/session.h"

namespace gyre::cli {

backup::ClusterAccess AccessOf(const Session& session);
// `line` outlives the result.
backup::Progress ShowOn(ProgressLine& line);
// nullptr after it has told the session why not.
std::unique_ptr<backup::ObjectStore> OpenOrFail(Session& session, const std::string& location,
                                                const PassphraseFlags& passphrase, bool create);

// Their targets outlive `command`.
void AddLocation(CLI::App& command, std::string& location, PassphraseFlags& passphrase);
void AddDuration(CLI::App& command, const std::string& flag, std::optional<uint64_t>& ms,
                 const std::string& help);

// The last millisecond of the second, minute or day that `text` names, since 1970. UTC unless it has an
// offset.
std::optional<uint64_t> ParseMoment(std::string text);

Json DamageJson(const std::vector<backup::DamagedRange>& ranges);
std::vector<std::string> DamageSentences(const std::vector<backup::DamagedRange>& ranges);

Json PruneJson(const backup::PruneResult& result);
// Nothing if it has done nothing.
void PrintPruned(const Session& session, const backup::PruneResult& result, bool dry_run);
// With either kind of output.
void WarnOfPruned(const Session& session, const backup::PruneResult& result);

// "generation 4", "generations 4, 5".
std::string GenerationsText(const std::vector<uint64_t>& numbers);

}  // namespace gyre::cli
