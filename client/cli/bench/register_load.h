// The calls of a benchmark in a linearizable keyspace, and their history for Jepsen's checkers.
#pragma once

#include <absl/status/status.h>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "client/cli/base/output_file.h"
#include "client/cli/bench/workload.h"
#include "gyre/client.h"

namespace gyre::cli {

// Threads: any. It outlives its calls.
class RegisterLoad {
 public:
  static constexpr uint64_t kKeysMax = 10'000'000;  // the last that was seen of each is kept
  using Done = std::function<void(const absl::Status& status)>;

  // `history` may be null, and outlives this.
  RegisterLoad(Client client, uint64_t keys, OutputFile* history);

  // A put if the key has the version that was last seen of it. `index`: of `key`, below `keys`.
  void Replace(uint64_t index, std::string key, std::string value, Done done);
  // A read, a write or a compare-and-set of a number that no other call writes: two lines of the history.
  void AnyCall(uint64_t index, std::string key, Dice& dice, Done done);
  // Of 1; two lines, too.
  void Add(uint64_t index, std::string key, Done done);

 private:
  struct Seen {
    uint64_t version = 0;
    uint64_t number = 0;  // 0: absent
  };
  Seen LastSeen(uint64_t index);
  void Saw(uint64_t index, Seen seen);
  uint64_t Invoke(const char* function, uint64_t index, const std::string& value);  // returns its process
  void Complete(uint64_t process, const absl::Status& status, const char* function, uint64_t index,
                const std::string& value);
  void Note(uint64_t process, const char* type, const char* function, uint64_t index,
            const std::string& value);

  Client client_;
  OutputFile* const history_;
  const std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
  std::atomic<uint64_t> last_number_ = 0;
  std::mutex mutex_;  // guards what follows, and the history
  std::vector<Seen> seen_;
  std::vector<uint64_t> idle_processes_;
  uint64_t processes_ = 0;
  uint64_t lines_ = 0;
};

}  // namespace gyre::cli
