// A semaphore carries the request from the handler to the thread.
#include "client/cli/lock/signal_stop.h"

#include <cerrno>
#include <semaphore.h>
#include <unistd.h>

namespace gyre::cli {
namespace {

sem_t stops_by_signal;

}  // namespace

SignalStop::SignalStop() {
  sem_init(&stops_by_signal, /*pshared=*/0, /*value=*/0);
  thread_ = std::jthread([this] {
    TEMP_FAILURE_RETRY(sem_wait(&stops_by_signal));
    source_.request_stop();
  });
}

void SignalStop::Request() { sem_post(&stops_by_signal); }

}  // namespace gyre::cli
