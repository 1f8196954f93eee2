// A log on stderr for which no thread waits. Whoever collects it may stop reading, or its disk may stall.
#pragma once

#include <atomic>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <csignal>
#include <memory>
#include <mutex>
#include <poll.h>
#include <pthread.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/sink.h>
#include <string>
#include <string_view>
#include <thread>
#include <unistd.h>
#include <utility>

namespace gyre {

// Lines are formatted by their own threads, and written by one other. While kWaitingBytesMax wait, further
// lines are dropped, and a later line says how many. Thread-safe.
class QueuedLog final : public spdlog::sinks::sink {
 public:
  static constexpr size_t kWaitingBytesMax = 1 << 20;

  // The process has one. It is never destroyed, because its thread may be stuck in a write.
  static const std::shared_ptr<QueuedLog>& Get() {
    static const auto* const log = new std::shared_ptr<QueuedLog>(new QueuedLog);
    return *log;
  }

  void log(const spdlog::details::log_msg& entry) override {
    const std::lock_guard lock(mutex_);
    if (waiting_.size() < kWaitingBytesMax) return Append(entry);
    ++dropped_;
  }
  // Waits until all is written, but at most a second.
  void flush() override {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, std::chrono::seconds(1), [this] { return waiting_.empty() && !writing_; });
  }
  void set_pattern(const std::string& pattern) override {
    set_formatter(std::make_unique<spdlog::pattern_formatter>(pattern));
  }
  void set_formatter(std::unique_ptr<spdlog::formatter> formatter) override {
    const std::lock_guard lock(mutex_);
    formatter_ = std::move(formatter);
  }

  // Adds `line` as it is, whatever the log's level. Returns false if `waiting_bytes_max` wait already.
  bool TryWrite(std::string_view line, size_t waiting_bytes_max = kWaitingBytesMax) {
    const std::lock_guard lock(mutex_);
    if (waiting_.size() >= waiting_bytes_max) return false;
    waiting_ += line;
    changed_.notify_all();
    return true;
  }

  // For a process that is about to exit: adds `text` as it is, and flushes.
  void LastWords(std::string_view text) {
    {
      const std::lock_guard lock(mutex_);
      waiting_ += text;
      changed_.notify_all();
    }
    flush();
  }
  uint64_t dropped() const { return dropped_; }  // lines, since the start

 private:
  // The thread must take no signal that the program waits for.
  QueuedLog() {
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    std::thread([this] { Loop(); }).detach();
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
  }

  void Append(const spdlog::details::log_msg& entry) {
    spdlog::memory_buf_t line;
    formatter_->format(entry, line);
    waiting_.append(line.data(), line.size());
    changed_.notify_all();
  }

  [[noreturn]] void Loop() {
    pthread_setname_np(pthread_self(), "log");
    std::unique_lock lock(mutex_);
    for (uint64_t told = 0;;) {
      changed_.wait(lock, [this] { return !waiting_.empty(); });
      if (const uint64_t before = std::exchange(told, dropped()); before != told)
        Append({"", spdlog::level::warn,
                std::to_string(told - before) + " log lines were dropped, because stderr was blocked"});
      const std::string lines = std::exchange(waiting_, {});
      writing_ = true;
      lock.unlock();
      Write(lines);
      lock.lock();
      writing_ = false;
      changed_.notify_all();
    }
  }

  // Line by line, so that processes that share a pipe do not cut into each other's lines.
  void Write(std::string_view lines) {
    while (!lines.empty()) {
      const size_t line = std::min(lines.find('\n'), lines.size() - 1) + 1;
      const ssize_t written = write(STDERR_FILENO, lines.data(), line);
      if (written < 0 && (errno == EAGAIN || errno == EINTR)) {
        pollfd room = {.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
        poll(&room, 1, -1);
        continue;
      }
      if (written <= 0) ++dropped_;
      lines.remove_prefix(written <= 0 ? line : static_cast<size_t>(written));
    }
  }

  std::atomic<uint64_t> dropped_ = 0;
  std::mutex mutex_;  // guards what follows
  std::condition_variable changed_;
  std::unique_ptr<spdlog::formatter> formatter_ = std::make_unique<spdlog::pattern_formatter>();
  std::string waiting_;
  bool writing_ = false;
};

}  // namespace gyre
