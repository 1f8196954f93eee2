// Deletes many keys, and waits while the nodes have no room for more tombstones.
#pragma once

#include <absl/time/time.h>
#include <cstdint>
#include <functional>
#include <string>

#include "client/cli/base/progress.h"
#include "client/cli/base/session.h"
#include "client/cli/data/in_order.h"

namespace gyre::cli {

// Only a delete that fails with RESOURCE_EXHAUSTED is repeated, because it has changed nothing. Once a key
// has been refused for kRefusalTimeout, it fails, and later keys are not repeated. For one thread.
class BulkDelete {
 public:
  static constexpr absl::Duration kRefusalTimeout = absl::Minutes(10);
  using OnResult = std::function<void(const std::string& key, const absl::StatusOr<DeleteResult>& result)>;

  // `session` and `client` must outlive this. Add and Finish call `on_result`, in the order of the keys.
  BulkDelete(const Session& session, Client& client, OnResult on_result);

  // Blocks while too many deletes are in flight.
  void Add(const std::string& key, const DeleteOptions& options);
  // Waits for all results, and removes the progress line.
  void Finish();

 private:
  struct Delete {
    std::string key;
    DeleteOptions options;
    absl::StatusOr<DeleteResult> result = absl::UnknownError("no answer");
  };

  void Complete(Delete& call);

  const Session& session_;
  Client& client_;
  const OnResult on_result_;
  ProgressLine progress_;
  uint64_t completed_ = 0;
  bool timed_out_ = false;
  absl::Time next_note_at_ = absl::InfinitePast();
  InOrder<Delete> calls_;
};

}  // namespace gyre::cli
