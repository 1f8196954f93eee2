// The two halves of a scrub: sums and files.
#include "server/datadir/scrub.h"

#include <algorithm>
#include <utility>

#include "server/core/base/headroom.h"
#include "storage/rocks/rocks_scrub.h"

namespace gyre {
namespace {

constexpr uint64_t kScrubRowsPerStep = 1000;  // commits wait for some milliseconds

}  // namespace

Scrub::Scrub(const ScrubbedStore& store, const ScrubPlace& from)
    : store_(store), place_(from), verifier_(from.keyspace, from.leaf) {}

absl::Status Scrub::Run(Pace pace) {
  if (place_.last_file == 0) {
    if (absl::Status status = Recount(pace, /*one_leaf=*/false); !status.ok()) return status;
  }
  return ReadFiles(pace);
}

absl::Status Scrub::RecountLeaf(Pace pace) {
  if (verifier_.needs_listing()) verifier_.OnKeyspacesListed(absl::OkStatus());  // One leaf needs no listing.
  return Recount(pace, /*one_leaf=*/true);
}

// This may use the caches: a block that passes its checksum on the disk is the same as its cached copy.
absl::Status Scrub::Recount(Pace pace, bool one_leaf) {
  const ScrubPlace first = place_;
  absl::Status status;
  bool more = true;
  while (more && status.ok() && (!one_leaf || place_ == first)) {
    ReadAhead();
    status = pace(kCostOfSeek * kRowCostMin);
    if (!status.ok()) break;
    // A corrected sum makes anti-entropy fetch lost rows, but also spread deleted ones that are back. A
    // rebuild heals both, so it goes first if it can.
    const auto wrong_sums =
        store_.damage.obstacle().empty() ? Verifier::WrongSums::kOnlyCount : Verifier::WrongSums::kReplace;
    const uint64_t differences = found().differences;
    status = store_.disk.Run(
        [&](Store& store) { more = store.VerifySome(verifier_, kScrubRowsPerStep, wrong_sums); });
    if (found().differences > differences) ReportDifference(wrong_sums);
    if (first_error().ok() || one_leaf) place_ = {verifier_.keyspace(), verifier_.leaf()};
    status.Update(pace(verifier_.TakeCost() * kRowCostMin));
  }
  if (more) store_.disk.Run([&](Store& store) { store.AbandonVerifying(verifier_); }).IgnoreError();
  return first_error().ok() ? status : first_error();
}

// Into the page cache, so that this thread waits for the disk, and not the commit thread.
void Scrub::ReadAhead() {
  if (verifier_.ahead().begin.empty()) return;
  uint64_t cost = 0;
  const auto count = [&](std::string_view, std::string_view record) {
    cost += CostOfRow(record);
    return cost < 2 * kScrubRowsPerStep;  // a step tries to end its leaf
  };
  store_.engine.Scan(Table::kRows, verifier_.ahead(), count).IgnoreError();  // the step meets it again
}

// No checksum tells which file is wrong, so a survey would be in vain.
void Scrub::ReportDifference(Verifier::WrongSums wrong_sums) {
  if (wrong_sums == Verifier::WrongSums::kOnlyCount) store_.damage.LeftWrongSums();
  store_.damage.Surveyed({.must_copy = true});
  store_.damage.Met(absl::DataLossError(
      "the store in " + store_.directory + " is damaged: rows of the keyspace with the id " +
      std::to_string(verifier_.keyspace()) +
      " do not match their Merkle hashes, and have to be compared with other replicas"));
}

// Later files are left to the next scrub, or this one might never end. A file that goes meanwhile was read
// by a compaction.
absl::Status Scrub::ReadFiles(Pace pace) {
  absl::StatusOr<std::vector<Engine::File>> files = store_.engine.ListFiles();
  if (!files.ok() || files->empty()) return files.status();
  if (place_.last_file == 0) place_.last_file = files->back().number;
  for (;;) {
    const auto next = std::ranges::lower_bound(*files, place_.file, {}, &Engine::File::number);
    if (next == files->end() || next->number > place_.last_file) return absl::OkStatus();
    const uint64_t number = next->number;
    const ScrubbedFile read = ScrubFile(store_.directory, *next, pace);
    if (absl::IsDataLoss(read.status)) {
      if (absl::Status there = store_.engine.CheckPlace(); !there.ok()) return there;
      files = store_.engine.ListFiles();
      if (!files.ok()) return files.status();
      if (!std::ranges::binary_search(*files, number, {}, &Engine::File::number)) continue;
      if (read.bars_rebuild) store_.damage.BarRebuild();
      store_.damage.Met(read.status);
    }
    if (!read.status.ok()) return read.status;
    place_.file = number + 1;
  }
}

}  // namespace gyre
