// The calls that block or return a future, each over its asynchronous form; and Flush.
#include <algorithm>
#include <future>
#include <memory>
#include <utility>

#include "client/sdk/base/callbacks.h"
#include "client/sdk/calls/handle.h"
#include "client/sdk/calls/internal_write.h"
#include "gyre/client.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

using std::chrono::milliseconds;

// Calls `start` with a callback that fulfils the future.
template <typename Result, typename Start>
std::future<Result> FutureOf(const Start& start) {
  const auto promise = std::make_shared<std::promise<Result>>();
  std::future<Result> future = promise->get_future();
  start([promise](Result result) { promise->set_value(std::move(result)); });
  return future;
}

}  // namespace

absl::StatusOr<PutResult> Client::Add(std::string key, int64_t delta, const AddOptions& options) {
  return Await<absl::StatusOr<PutResult>>(
      [&](auto done) { AsyncAdd(std::move(key), delta, options, std::move(done)); });
}

absl::StatusOr<GetResult> Client::Touch(std::string key, std::chrono::milliseconds ttl,
                                        const TouchOptions& options) {
  return Await<absl::StatusOr<GetResult>>(
      [&](auto done) { AsyncTouch(std::move(key), ttl, options, std::move(done)); });
}

absl::StatusOr<PutResult> Client::Put(std::string key, std::string value, const PutOptions& options) {
  return InternalWrite().Run(*this, std::move(key), std::move(value), options);
}

absl::StatusOr<PutResult> InternalWrite::Run(Client& client, std::string key, std::string value,
                                             const PutOptions& options) const {
  return Await<absl::StatusOr<PutResult>>(
      [&](auto done) { Start(client, std::move(key), std::move(value), options, std::move(done)); });
}

absl::StatusOr<GetResult> Client::Get(std::string key, const GetOptions& options) {
  return Await<absl::StatusOr<GetResult>>(
      [&](auto done) { AsyncGet(std::move(key), options, std::move(done)); });
}

absl::StatusOr<DeleteResult> Client::Delete(std::string key, const DeleteOptions& options) {
  return Await<absl::StatusOr<DeleteResult>>(
      [&](auto done) { AsyncDelete(std::move(key), options, std::move(done)); });
}

std::future<absl::StatusOr<PutResult>> Client::StartPut(std::string key, std::string value,
                                                        const PutOptions& options) {
  return FutureOf<absl::StatusOr<PutResult>>(
      [&](auto done) { AsyncPut(std::move(key), std::move(value), options, std::move(done)); });
}

std::future<absl::StatusOr<GetResult>> Client::StartGet(std::string key, const GetOptions& options) {
  return FutureOf<absl::StatusOr<GetResult>>(
      [&](auto done) { AsyncGet(std::move(key), options, std::move(done)); });
}

std::future<absl::StatusOr<DeleteResult>> Client::StartDelete(std::string key, const DeleteOptions& options) {
  return FutureOf<absl::StatusOr<DeleteResult>>(
      [&](auto done) { AsyncDelete(std::move(key), options, std::move(done)); });
}

std::future<absl::StatusOr<PutResult>> Client::StartAdd(std::string key, int64_t delta,
                                                        const AddOptions& options) {
  return FutureOf<absl::StatusOr<PutResult>>(
      [&](auto done) { AsyncAdd(std::move(key), delta, options, std::move(done)); });
}

std::future<absl::Status> Client::StartUpdate(std::string key, Resolver resolve,
                                              const UpdateOptions& options) {
  return FutureOf<absl::Status>(
      [&](auto done) { AsyncUpdate(std::move(key), std::move(resolve), options, std::move(done)); });
}

absl::Status Client::Flush(std::chrono::steady_clock::time_point deadline) {
  if (absl::Status status = InItsProcess(handle_->forks); !status.ok()) return status;
  if (absl::Status status = MayBlock(); !status.ok()) return status;
  return handle_->tracker->Flush(deadline);
}

absl::Status Client::Flush(milliseconds timeout) {
  constexpr milliseconds kLongest = std::chrono::years(1);  // the sum must not overflow
  return Flush(std::chrono::steady_clock::now() + std::clamp(timeout, milliseconds(0), kLongest));
}

}  // namespace sdk_v1
}  // namespace gyre
