// shoppers NODE CART THREADS CLIENTS ITEMS [keep], for collections_test.py.
//
// Each client connects anew, and adds and removes so many items of its own. With `keep`, it removes only the
// odd ones, and each time adds the item "bag", as all the others do. The first error ends the program.
#include <absl/strings/str_cat.h>
#include <absl/synchronization/mutex.h>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <thread>
#include <vector>

#include "gyre/collections.h"

namespace {

absl::Status Shop(const char* node, const char* cart, int number, int items, bool keep) {
  const auto client = gyre::Client::Connect({.endpoints = {node},
                                             .timeout = std::chrono::seconds(60),
                                             .connect_timeout = std::chrono::seconds(20)});
  if (!client.ok()) return client.status();
  absl::StatusOr<gyre::Sets> carts = gyre::Sets::Open(*client, {.keyspace = "shop"});
  absl::Status status = carts.status();
  for (int i = 0; i < items && status.ok(); ++i) {
    const std::string item = absl::StrCat(number, "-", i);
    status.Update(carts->Add(cart, item));
    if (keep) status.Update(carts->Add(cart, "bag"));
    if (!keep || i % 2 == 1) status.Update(carts->Remove(cart, item));
  }
  return status;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 6) return 2;
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);  // It makes each new client slow.
  std::atomic<int> next = 0;
  std::vector<std::jthread> threads(std::stoul(argv[3]));
  for (std::jthread& thread : threads) {
    thread = std::jthread([&] {
      for (int number = next++; number < std::stoi(argv[4]); number = next++) {
        const absl::Status status = Shop(argv[1], argv[2], number, std::stoi(argv[5]), argc > 6);
        if (status.ok()) continue;
        std::fprintf(stderr, "%s\n", status.ToString().c_str());
        std::_Exit(1);
      }
    });
  }
  return 0;
}
