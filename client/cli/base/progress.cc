// Draws how far a command is.
#include "client/cli/base/progress.h"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <string_view>
#include <unistd.h>
#include <utility>

#include "client/cli/base/text.h"

namespace gyre::cli {
namespace {

constexpr uint64_t kBarCharacters = 30;
constexpr std::chrono::milliseconds kBetween{100};
constexpr char kErase[] = "\r\x1b[K";  // to the end of the line

}  // namespace

bool ObeysCodes(int file) {
  const char* const terminal = std::getenv("TERM");
  return isatty(file) == 1 && terminal != nullptr && *terminal != '\0' &&
         std::string_view(terminal) != "dumb";
}

ProgressLine::ProgressLine() : terminal_(ObeysCodes(STDERR_FILENO)) {}

void ProgressLine::Show(const std::string& doing, uint64_t done, uint64_t total) {
  const auto now = std::chrono::steady_clock::now();
  if (!terminal_ || (now < next_at_ && doing == doing_)) return;
  next_at_ = now + kBetween;
  if (std::exchange(doing_, doing) != doing || done < first_.done) first_ = {now, done};
  drawn_ = true;
  const std::string left = TimeLeftText(now - first_.at, done - first_.done, total - std::min(done, total));
  std::fprintf(stderr, "%s%s%s", kErase, ProgressText(doing, done, total).c_str(), left.c_str());
}

void ProgressLine::Clear() {
  if (std::exchange(drawn_, false)) std::fputs(kErase, stderr);
}

std::string ProgressText(const std::string& doing, uint64_t done, uint64_t total) {
  if (total == 0) return doing + " " + std::to_string(done);
  const uint64_t part = std::min(done, total);
  const uint64_t full = part * kBarCharacters / total;
  std::string bar(full, '=');
  if (full < kBarCharacters) bar += '>';
  bar.resize(kBarCharacters, ' ');
  return "[" + bar + "] " + std::to_string(part * 100 / total) + "%  " + doing;
}

std::string EstimateText(double seconds) {
  return seconds > 0 ? HumanDuration(1000 * static_cast<uint64_t>(std::ceil(seconds))) : "0s";
}

std::string TimeLeftText(std::chrono::duration<double> spent, uint64_t done, uint64_t left) {
  if (spent < std::chrono::seconds(1) || done == 0 || left == 0) return "";
  return ", " + EstimateText(spent.count() * static_cast<double>(left) / static_cast<double>(done)) + " left";
}

}  // namespace gyre::cli
