// Conditional puts, and histories in EDN: one map a line, with values as pairs of key and value.
#include "client/cli/bench/register_load.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_cat.h>
#include <utility>

namespace gyre::cli {
namespace {

// An absent key is 0. Knossos takes a read of nil for one whose value is unknown, and accepts it in any
// state.
std::string EdnOf(uint64_t number) { return std::to_string(number); }

}  // namespace

RegisterLoad::RegisterLoad(Client client, uint64_t keys, OutputFile* history)
    : client_(std::move(client)), history_(history), seen_(keys) {}

void RegisterLoad::Replace(uint64_t index, std::string key, std::string value, Done done) {
  client_.AsyncPut(std::move(key), std::move(value), {.if_version = LastSeen(index).version},
                   [this, index, done = std::move(done)](const absl::StatusOr<PutResult>& put) {
                     if (const auto version = put.ok() ? put->version : VersionFound(put.status()))
                       Saw(index, {*version});
                     done(put.status());
                   });
}

void RegisterLoad::AnyCall(uint64_t index, std::string key, Dice& dice, Done done) {
  const uint64_t kind = dice.Bits() % 3;
  if (kind == 0) {
    const uint64_t process = Invoke("read", index, "nil");
    return client_.AsyncGet(
        std::move(key), {}, [=, this, done = std::move(done)](const absl::StatusOr<GetResult>& get) {
          Seen seen = {get.ok() ? get->version() : 0};
          // What somebody else wrote shows as a number that no call of this history has.
          if (seen.version != 0 && !absl::SimpleAtoi(get->values.front().bytes, &seen.number))
            seen.number = INT64_MAX;
          if (get.ok()) Saw(index, seen);
          const absl::Status status =
              OutcomeUnknown(get.status()) ? absl::UnavailableError(get.status().message()) : get.status();
          Complete(process, status, "read", index, get.ok() ? EdnOf(seen.number) : "nil");
          done(status);
        });
  }
  const bool compares = kind == 1;
  const Seen before = LastSeen(index);
  const uint64_t number = ++last_number_;
  const char* const function = compares ? "cas" : "write";
  const std::string value =
      compares ? absl::StrCat("[", EdnOf(before.number), " ", number, "]") : EdnOf(number);
  const uint64_t process = Invoke(function, index, value);
  client_.AsyncPut(
      std::move(key), EdnOf(number),
      {.expires_at_ms = 0, .if_version = compares ? std::optional(before.version) : std::nullopt},
      [=, this, done = std::move(done)](const absl::StatusOr<PutResult>& put) {
        if (put.ok()) Saw(index, {put->version, number});
        Complete(process, put.status(), function, index, value);
        done(put.status());
      });
}

void RegisterLoad::Add(uint64_t index, std::string key, Done done) {
  const uint64_t process = Invoke("add", index, "1");
  client_.AsyncAdd(std::move(key), 1, {},
                   [=, this, done = std::move(done)](const absl::StatusOr<PutResult>& added) {
                     Complete(process, added.status(), "add", index, "1");
                     done(added.status());
                   });
}

RegisterLoad::Seen RegisterLoad::LastSeen(uint64_t index) {
  const std::lock_guard lock(mutex_);
  return seen_[index];
}

void RegisterLoad::Saw(uint64_t index, Seen seen) {
  const std::lock_guard lock(mutex_);
  if (seen.version == 0 || seen.version > seen_[index].version) seen_[index] = seen;
}

uint64_t RegisterLoad::Invoke(const char* function, uint64_t index, const std::string& value) {
  const std::lock_guard lock(mutex_);
  if (idle_processes_.empty()) idle_processes_.push_back(processes_++);
  const uint64_t process = idle_processes_.back();
  idle_processes_.pop_back();
  Note(process, "invoke", function, index, value);
  return process;
}

// A process whose call may still take effect makes no other.
void RegisterLoad::Complete(uint64_t process, const absl::Status& status, const char* function,
                            uint64_t index, const std::string& value) {
  const std::lock_guard lock(mutex_);
  Note(process, status.ok() ? "ok" : OutcomeUnknown(status) ? "info" : "fail", function, index, value);
  if (!OutcomeUnknown(status)) idle_processes_.push_back(process);
}

void RegisterLoad::Note(uint64_t process, const char* type, const char* function, uint64_t index,
                        const std::string& value) {
  if (history_ == nullptr) return;
  const std::chrono::nanoseconds time = std::chrono::steady_clock::now() - start_;
  const std::string line =
      absl::StrCat("{:index ", lines_++, ", :time ", time.count(), ", :process ", process, ", :type :", type,
                   ", :f :", function, ", :value [", index, " ", value, "]}\n");
  history_->Write(line).IgnoreError();  // Finish tells it
}

}  // namespace gyre::cli
