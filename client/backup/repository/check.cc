// Walks each generation, and reads the chunks that no earlier one has shown to be sound.
#include "client/backup/repository/check.h"

#include "client/backup/format/names.h"
#include "client/backup/repository/chunks.h"
#include "client/backup/repository/manifest.h"
#include "client/backup/repository/scratch.h"

namespace gyre::backup {
namespace {

class Checker {
 public:
  Checker(ObjectStore& store, const StoredPacks& packs, const CheckOptions& options, CheckResult& result)
      : store_(store), packs_(packs), options_(options), result_(result) {}

  absl::Status CheckGeneration(Generation generation) {
    generation.KeepOnly(options_.keyspaces);
    std::vector<DamagedRange>& ranges = result_.generations[generation.number];
    const OnDamage note = [&](const absl::Status& why, const Stretch& rows) {
      NoteDamage(generation, why, rows, ranges);
      return absl::OkStatus();
    };
    const absl::StatusOr<Manifest> manifest = Manifest::Open(store_, generation, note, options_.progress);
    if (!manifest.ok()) return Passing(note, manifest.status(), {});
    if (absl::Status status = CheckChunks(*manifest, note); !status.ok() || generation.is_old())
      return status;
    // No key depends on one of these alone. A command that was killed may have left only one head.
    for (const absl::Status& status :
         {ReadPart(store_, PackListName(generation.manifest), DecodePackList, generation.parts.back())
              .status(),
          ReadTrimList(store_, generation, &TrimLists::packs).status(),
          ReadTrimList(store_, generation, &TrimLists::pages).status(),
          ReadHead(store_, generation.number, kGenerations).status(),
          ReadHead(store_, generation.number, kSpares).status()}) {
      if (status.ok() || absl::IsNotFound(status)) continue;
      if (!absl::IsDataLoss(status)) return status;
      ranges.push_back({.why = std::string(status.message())});
    }
    return absl::OkStatus();
  }

 private:
  static std::string KeyOf(const ChunkRef& chunk) {
    return ToHex(chunk.pack) + ToHex(chunk.offset) + chunk.sha256;
  }

  absl::Status CheckChunks(const Manifest& manifest, const OnDamage& note) {
    ChunkVerifier verifier(store_, [&](const ChunkRef& chunk, const absl::Status& found) {
      result_.read_bytes += chunk.bytes;
      return found.ok() ? sound_.Put(KeyOf(chunk), "") : note(found, chunk.stretch());
    });
    const std::string doing = "checking generation " + std::to_string(manifest.generation.number);
    uint64_t bytes = 0;
    const absl::StatusOr<ChunkTotals> totals = WalkChunks(manifest, note, [&](const ChunkRef& chunk) {
      options_.progress(doing.c_str(), bytes += chunk.bytes, manifest.generation.bytes);
      if (manifest.generation.is_old()) {  // it was read when the manifest was opened
        result_.read_bytes += chunk.bytes;
        return absl::OkStatus();
      }
      // Only a read shows whether an archived pack has been restored.
      if (const absl::Status there = CheckIsStored(store_, packs_, chunk);
          !there.ok() || (options_.quick && !packs_.at(chunk.pack).archived))
        return Passing(note, there, chunk.stretch());
      const absl::StatusOr<std::optional<std::string>> known = sound_.Get(KeyOf(chunk));
      return !known.ok() || *known ? known.status() : verifier.Add(chunk);
    });
    if (!totals.ok()) return totals.status();
    result_.chunks += totals->chunks;
    return verifier.Flush();
  }

  ObjectStore& store_;
  const StoredPacks& packs_;
  const CheckOptions& options_;
  CheckResult& result_;
  ScratchMap sound_;
};

}  // namespace

absl::StatusOr<CheckResult> Check(ObjectStore& store, const CheckOptions& options) {
  absl::StatusOr<History> history = ReadHistory(store);
  if (!history.ok()) return history.status();
  if (options.generation && !history->Has(*options.generation))
    return NoSuchGeneration(store, *options.generation);
  const auto is_wanted = [&](uint64_t number) { return options.generation.value_or(number) == number; };
  CheckResult result;
  for (const auto& [number, why] : history->damaged) {
    if (is_wanted(number)) result.generations[number] = {{.keyspace = "*", .last = UINT64_MAX, .why = why}};
  }
  const absl::StatusOr<StoredPacks> packs = ListPacks(store);
  if (!packs.ok()) return packs.status();
  Checker checker(store, *packs, options, result);
  absl::Status status;
  for (const Generation& generation : history->generations) {
    if (status.ok() && is_wanted(generation.number)) status = checker.CheckGeneration(generation);
  }
  if (!status.ok()) return status;
  const History before = *std::exchange(history, ReadHistory(store));
  if (!history.ok()) return history.status();
  // If a prune has trimmed a generation meanwhile, the packs that it has removed are no damage.
  for (const Generation& generation : history->generations) {
    const Generation* const then = before.Find(generation.number);
    if (then == nullptr || then->trimmed == generation.trimmed) continue;
    if (result.generations.erase(generation.number) > 0) status.Update(checker.CheckGeneration(generation));
  }
  if (!status.ok()) return status;
  std::erase_if(result.generations, [&](const auto& each) { return !history->Has(each.first); });
  if (result.generations.empty()) return NoGenerationYet(store);
  return result;
}

absl::Status CheckOne(ObjectStore& store, const CheckOptions& options) {
  const absl::StatusOr<CheckResult> checked = Check(store, options);
  if (!checked.ok()) return checked.status();
  for (const DamagedRange& range : checked->generations.at(*options.generation)) {
    if (!range.keyspace.empty()) return absl::DataLossError(range.why);
  }
  return absl::OkStatus();
}

}  // namespace gyre::backup
