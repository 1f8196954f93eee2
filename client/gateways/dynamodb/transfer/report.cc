// Wraps lines, and estimates the time that is left.
#include "client/gateways/dynamodb/transfer/report.h"

#include <absl/strings/ascii.h>
#include <absl/time/time.h>
#include <algorithm>
#include <unistd.h>
#include <utility>

#include "client/gateways/dynamodb/item/error.h"

namespace gyre::dynamodb {

void Say(std::FILE* to, std::string line) {
  constexpr size_t kColumns = 100;
  std::ranges::replace_if(line, absl::ascii_iscntrl, ' ');
  for (size_t start = 0; line.size() - start > kColumns && isatty(fileno(to)) != 0;) {
    size_t space = line.rfind(' ', start + kColumns);
    if (space == line.npos || space < start) space = line.find(' ', start);
    if (space == line.npos) break;
    line[space] = '\n';
    start = space + 1;
  }
  std::fputs((line + "\n").c_str(), to);
  std::fflush(to);
}

Progress::Progress(std::string doing, uint64_t done, uint64_t total)
    : doing_(std::move(doing)), done_before_(done), total_(total) {
  Say(stderr, Reached(0));
}

void Progress::Add(uint64_t items) {
  const absl::MutexLock lock(&mutex_);
  added_ += items;
  if (Clock::now() - shown_ < std::chrono::seconds(5)) return;
  shown_ = Clock::now();
  const uint64_t rate =
      1000 * added_ / static_cast<uint64_t>((shown_ - begun_) / std::chrono::milliseconds(1));
  std::string line = Join(Reached(added_), ", ", rate, " a second");
  if (const uint64_t done = done_before_ + added_; rate > 0 && done < total_)
    line += Join(", ", absl::FormatDuration(absl::Seconds(1 + (total_ - done) / rate)), " left");
  Say(stderr, std::move(line));
}

std::string Progress::Reached(uint64_t added) const {
  return Join(doing_, ": ", done_before_ + added, total_ == 0 ? "" : Join(" of ", total_), " items");
}

}  // namespace gyre::dynamodb
