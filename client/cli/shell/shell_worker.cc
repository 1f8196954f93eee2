// Two processes and a socket between them, over which lists of texts go.
#include "client/cli/shell/shell_worker.h"

#include <cerrno>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <optional>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/base/session.h"

namespace gyre::cli {
namespace {

const char* Keyspace() {
  const char* const keyspace = std::getenv("GYRE_KEYSPACE");
  return keyspace == nullptr ? "" : keyspace;
}

bool SendBytes(int channel, const void* bytes, size_t size) {
  const char* next = static_cast<const char*>(bytes);
  while (size > 0) {
    const ssize_t sent = send(channel, next, size, MSG_NOSIGNAL);
    if (sent < 0 && errno == EINTR) continue;
    if (sent <= 0) return false;
    next += sent;
    size -= static_cast<size_t>(sent);
  }
  return true;
}

bool ReceiveBytes(int channel, void* bytes, size_t size) {
  char* next = static_cast<char*>(bytes);
  while (size > 0) {
    const ssize_t received = recv(channel, next, size, 0);
    if (received < 0 && errno == EINTR) continue;
    if (received <= 0) return false;
    next += received;
    size -= static_cast<size_t>(received);
  }
  return true;
}

bool SendTexts(int channel, const std::vector<std::string>& texts) {
  std::vector<uint64_t> sizes = {texts.size()};
  for (const std::string& text : texts) sizes.push_back(text.size());
  if (!SendBytes(channel, sizes.data(), sizes.size() * sizeof sizes[0])) return false;
  for (const std::string& text : texts) {
    if (!SendBytes(channel, text.data(), text.size())) return false;
  }
  return true;
}

std::optional<std::vector<std::string>> ReceiveTexts(int channel) {
  uint64_t count = 0;
  if (!ReceiveBytes(channel, &count, sizeof count)) return std::nullopt;
  std::vector<uint64_t> sizes(count);
  if (!ReceiveBytes(channel, sizes.data(), count * sizeof sizes[0])) return std::nullopt;
  std::vector<std::string> texts;
  for (const uint64_t size : sizes) {
    texts.emplace_back(size, '\0');
    if (!ReceiveBytes(channel, texts.back().data(), size)) return std::nullopt;
  }
  return texts;
}

}  // namespace

int ShellWorker::Run(const std::vector<std::string>& words) {
  const std::vector<std::string> answer = Ask(Task::kRun, words);
  if (answer.empty()) return End();
  for (size_t i = 1; i + 2 < answer.size(); i += 3) memory_.Set(answer[i], answer[i + 1], answer[i + 2]);
  return std::stoi(answer.front());
}

std::vector<std::string> ShellWorker::Complete(const std::vector<std::string>& words) {
  return Ask(Task::kComplete, words);
}

std::vector<std::string> ShellWorker::Ask(Task task, const std::vector<std::string>& words) {
  // It may have been ended while it had nothing to do, as by an administrator.
  if (process_ > 0 && waitpid(process_, nullptr, WNOHANG) != 0) {
    process_ = 0;
    End();
  }
  if (process_ == 0) Start();
  std::vector<std::string> request = {std::string(1, static_cast<char>(task)), Keyspace()};
  request.insert(request.end(), words.begin(), words.end());
  if (!SendTexts(channel_, request)) return {};
  return ReceiveTexts(channel_).value_or(std::vector<std::string>());
}

void ShellWorker::Start() {
  int ends[2] = {-1, -1};
  std::fflush(nullptr);  // or both would write what waits there
  process_ = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0 ? fork() : -1;
  if (process_ < 0) {
    std::perror("gyre: no process can be started for commands");
    for (const int end : ends) {
      if (end >= 0) close(end);
    }
    process_ = 0;
    return;
  }
  if (process_ == 0) {
    close(ends[0]);
    Serve(ends[1]);
    _exit(0);  // what the shell has to end is not ours
  }
  close(ends[1]);
  channel_ = ends[0];
}

int ShellWorker::End() {
  if (channel_ >= 0) close(channel_);
  channel_ = -1;
  int status = 0;
  if (process_ > 0) {
    while (waitpid(process_, &status, 0) < 0 && errno == EINTR) {
    }
  }
  process_ = 0;
  return WIFSIGNALED(status) ? kSignalled + WTERMSIG(status) : kOtherFailure;
}

void ShellWorker::Serve(int channel) {
  for (const int signal : {SIGTERM, SIGWINCH}) std::signal(signal, SIG_DFL);
  while (const auto request = ReceiveTexts(channel)) {
    for (const int signal : {SIGINT, SIGQUIT}) std::signal(signal, SIG_DFL);
    const std::vector<std::string> answer = Answer(*request);
    for (const int signal : {SIGINT, SIGQUIT}) std::signal(signal, SIG_IGN);
    // The end of what was typed for one command is not that for the next.
    std::clearerr(stdin);
    std::cin.clear();
    if (!SendTexts(channel, answer)) return;
  }
}

std::vector<std::string> ShellWorker::Answer(const std::vector<std::string>& request) {
  setenv("GYRE_KEYSPACE", request[1].c_str(), 1);
  const std::vector<std::string> words(request.begin() + 2, request.end());
  std::vector<std::string> answer;
  if (request[0].front() == static_cast<char>(Task::kComplete)) {
    for (const Candidate& one : CandidatesFor(words, &memory_)) answer.push_back(one.word);
    return answer;
  }
  const uint64_t before = memory_.last();
  answer.push_back(std::to_string(cli::Run(words, &memory_)));
  for (const Memory::Seen& seen : memory_.Since(before)) {
    answer.insert(answer.end(), {seen.keyspace, seen.key, seen.context});
  }
  return answer;
}

}  // namespace gyre::cli
