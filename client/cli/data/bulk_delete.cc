// A window of deletes that stands still while its oldest one is refused.
#include "client/cli/data/bulk_delete.h"

#include <absl/strings/str_cat.h>
#include <utility>

#include "client/cli/base/pause.h"
#include "storage/time/steady_now.h"

namespace gyre::cli {

BulkDelete::BulkDelete(const Session& session, Client& client, OnResult on_result)
    : session_(session),
      client_(client),
      on_result_(std::move(on_result)),
      calls_(/*most=*/256, [this](Delete& call) { Complete(call); }) {}

void BulkDelete::Add(const std::string& key, const DeleteOptions& options) {
  session_.ForgetContext(key);
  client_.AsyncDelete(key, options, [call = calls_.Add({key, options})](absl::StatusOr<DeleteResult> result) {
    call->work.result = std::move(result);
    call->done.Notify();
  });
}

void BulkDelete::Finish() {
  calls_.LookAtAll();
  progress_.Clear();
}

void BulkDelete::Complete(Delete& call) {
  const absl::Time deadline = SteadyNow() + kRefusalTimeout;
  // The first refusal may date from before the wait for an earlier key, so no pause follows it.
  for (bool first = true; !timed_out_ && absl::IsResourceExhausted(call.result.status()); first = false) {
    if (SteadyNow() >= next_note_at_) {
      next_note_at_ = SteadyNow() + absl::Seconds(30);
      progress_.Clear();
      session_.Narrate(absl::StrCat("waiting after ", completed_, " keys: ", call.result.status().message()));
    }
    if (!first) Pause(absl::Milliseconds(250));
    call.result = client_.Delete(call.key, call.options);
    timed_out_ = SteadyNow() >= deadline;
  }
  ++completed_;
  if (call.result.ok()) {
    if (completed_ % 1000 == 0) progress_.Show("deleting keys:", completed_, 0);
  } else {
    progress_.Clear();
  }
  on_result_(call.key, call.result);
}

}  // namespace gyre::cli
