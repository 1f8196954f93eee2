// Reads /proc/self/task.
#include "server/observe/thread_times.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <filesystem>
#include <fstream>
#include <unistd.h>
#include <vector>

namespace gyre {
namespace {

std::string JobOfThread(const std::string& name) {
  if (name == "lane" || name == "commit" || name == "readers" || name == "pages" || name == "courier" ||
      name == "control")
    return name;
  if (name.starts_with("rocksdb")) return "rocksdb";
  for (const char* of_grpc :
       {"grpc", "nexting", "default-exec", "resolver-exec", "event_engine", "timer_manager"}) {
    if (name.starts_with(of_grpc)) return "grpc";
  }
  return "other";
}

}  // namespace

const std::map<std::string, double>& ThreadTimes::Read() {
  constexpr size_t kUserTime = 12;  // proc(5), counted from the end of the name; the system's time follows
  const auto ticks_per_second = static_cast<double>(sysconf(_SC_CLK_TCK));
  std::map<std::string, uint64_t> living;
  std::error_code error;
  for (std::filesystem::directory_iterator task("/proc/self/task", error), end; task != end;
       task.increment(error)) {
    const std::string id = task->path().filename();
    uint64_t& ticks = living[id] = ticks_[id];
    std::string line;
    std::getline(std::ifstream(task->path() / "stat"), line);
    const size_t name = line.find('(') + 1;
    const size_t name_end = line.rfind(')');
    if (name_end == std::string::npos) continue;
    const std::vector<absl::string_view> fields =
        absl::StrSplit(absl::string_view(line).substr(name_end), ' ');
    uint64_t user = 0;
    uint64_t system = 0;
    if (fields.size() <= kUserTime + 1 || !absl::SimpleAtoi(fields[kUserTime], &user) ||
        !absl::SimpleAtoi(fields[kUserTime + 1], &system)) {
      continue;
    }
    if (user + system > ticks) {
      seconds_[JobOfThread(line.substr(name, name_end - name))] +=
          static_cast<double>(user + system - ticks) / ticks_per_second;
    }
    ticks = user + system;
  }
  if (!error) ticks_ = std::move(living);
  return seconds_;
}

}  // namespace gyre
