// Puts rows, many at a time, and keeps account of what became of them.
#pragma once

#include <absl/container/flat_hash_set.h>
#include <absl/time/time.h>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "client/cli/base/output_file.h"
#include "client/cli/base/progress.h"
#include "client/cli/base/session.h"
#include "client/cli/data/failures.h"
#include "client/cli/data/in_order.h"
#include "client/cli/import/rows.h"
#include "client/sdk/admin/cluster_clock.h"

namespace gyre::cli {

// Removes the values that have expired by `now_ms`, and returns how many there were.
uint64_t DropExpired(Row& row, uint64_t now_ms);

// For one thread. Bounded in calls and in bytes.
//
// Rows of one key are written one after another, so that the last one stays.
class Import {
 public:
  // `rejects` may be null; else it gets every row that was not written, with the reason, as JSON lines that
  // can be imported again. `ttl` is for values that say nothing of their expiry.
  Import(Session& session, Client client, OutputFile* rejects, std::optional<std::chrono::milliseconds> ttl);

  // Writes a row, or counts it as failed when it is wrong. `again`: an import before this may have written
  // it; then it is there once, all the same. Waits while too much is under way.
  void Add(Row row, bool again);
  // What who goes on may leave out: the first rows, up to one that the cluster did not take though it was
  // right.
  struct Settled {
    uint64_t rows = 0;              // of those added
    uint64_t rejects_bytes = 0;     // of the file of rejects, when it had these
    uint64_t unsaved_failures = 0;  // those of them that failed, if there is no such file
  };
  Settled settled() const { return missed_.value_or(Answered(0)); }
  // Whether there is such a row.
  bool missed() const { return missed_.has_value(); }
  // Of the file of rejects: when it cannot be written, an import had better end.
  absl::Status CheckRejects() const {
    return rejects_ == nullptr ? absl::OkStatus() : rejects_->Flush().status();
  }
  // Whether the cluster took nothing for so long that more is of no use.
  bool hopeless() const;
  void Show(uint64_t done, uint64_t total) { progress_.Show("importing", done, total); }
  // Waits for all answers, and prints the result. `ended` is what ended the import early, if anything did.
  void Finish(const absl::Status& ended, const Json& remarks);
  // Prints that error, if it is one.
  void ReportEarlyEnd(const absl::Status& ended);

 private:
  struct Work;
  using Calls = InOrder<std::shared_ptr<Work>>;

  const absl::StatusOr<ClusterClock>& AskClock();
  void Look(const Work& work);
  Settled Answered(uint64_t but) const;  // but for the last so many answers
  void Failed(const Row& row, const absl::Status& status, ExitCode code);

  Session& session_;
  Client client_;
  OutputFile* const rejects_;
  const std::optional<std::chrono::milliseconds> ttl_;
  absl::StatusOr<ClusterClock> clock_;  // an error until the cluster has told its time
  absl::Time ask_clock_at_ = absl::InfinitePast();
  ProgressLine progress_;
  uint64_t added_ = 0;
  uint64_t imported_ = 0;
  uint64_t expired_ = 0;
  Failures failures_;
  std::optional<Settled> missed_;
  uint64_t unavailable_ = 0;               // rows, one after another
  size_t bytes_ = 0;                       // under way
  absl::flat_hash_set<std::string> keys_;  // under way
  Calls calls_;
};

}  // namespace gyre::cli
