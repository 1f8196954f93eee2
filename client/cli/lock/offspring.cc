// Walks down the tree of processes.
#include "client/cli/lock/offspring.h"

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <poll.h>
#include <sstream>
#include <string>
#include <unistd.h>

namespace gyre::cli {
namespace {

struct Process {
  pid_t id = 0;
  pid_t session = 0;
};

// By their parents.
std::map<pid_t, std::vector<Process>> LivingProcesses() {
  std::map<pid_t, std::vector<Process>> children;
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc", error), end; entry != end; entry.increment(error)) {
    Process process = {static_cast<pid_t>(std::strtol(entry->path().filename().c_str(), nullptr, 10))};
    std::string stat;  // ID (NAME) STATE PARENT GROUP SESSION ...
    if (process.id == 0 || !std::getline(std::ifstream(entry->path() / "stat"), stat, '\0')) continue;
    char state = 0;
    pid_t parent = 0;
    pid_t group = 0;
    std::istringstream(stat.substr(stat.rfind(')') + 1)) >> state >> parent >> group >> process.session;
    // A process also shows as a zombie when only its first thread has ended. Each thread adds a link to two.
    std::error_code gone;
    if (state != 'Z' || (std::filesystem::hard_link_count(entry->path() / "task", gone) > 3 && !gone))
      children[parent].push_back(process);
  }
  return children;
}

}  // namespace

std::vector<pid_t> Offspring::Living() const {
  std::map<pid_t, std::vector<Process>> children = LivingProcesses();
  std::vector<pid_t> living;
  for (const Process& child : children[reaper]) {
    if ((with_daemons || sessions.contains(child.session)) && std::ranges::count(strangers, child.id) == 0)
      living.push_back(child.id);
  }
  for (size_t i = 0; i < living.size(); ++i) {
    for (const Process& child : children[living[i]]) living.push_back(child.id);
    children.erase(living[i]);  // /proc is no snapshot, and a reused id could make a cycle
  }
  return living;
}

std::vector<pid_t> Offspring::Claim() {
  std::vector<pid_t> living = Living();
  for (const pid_t each : living) sessions.insert(getsid(each));
  return living;
}

// Again and again, because a process may fork between the look and the signal.
void Offspring::Kill() {
  constexpr int kRoundsMax = 200;
  constexpr int kPauseMs = 5;
  for (int round = 0; round < kRoundsMax; ++round, poll(nullptr, 0, kPauseMs)) {
    if (std::ranges::count_if(Claim(), [](pid_t each) { return kill(each, SIGKILL) == 0; }) == 0) return;
  }
}

}  // namespace gyre::cli
