// Seeds to whichever thread is free.
#include "tests/sim/campaign.h"

#include <atomic>
#include <thread>
#include <vector>

namespace gyre::sim {

Batch Run(const Campaign& campaign, unsigned threads) {
  std::atomic<uint64_t> next = campaign.first;
  std::atomic<bool> stop = false;
  std::vector<Batch> batches(threads);
  {
    std::vector<std::jthread> workers;
    for (Batch& batch : batches) {
      workers.emplace_back([&] {
        while (!stop && std::chrono::steady_clock::now() < campaign.end) {
          const uint64_t seed = next.fetch_add(1);
          if (seed > campaign.last) break;
          batch.Run({.seed = seed,
                     .nodes = campaign.nodes,
                     .kind = campaign.kind,
                     .losses = campaign.losses,
                     .watchers = campaign.watchers,
                     .sets = campaign.sets,
                     .regions = campaign.regions},
                    seed % 75 == 0);
          if (campaign.fail_fast && !batch.failed.empty()) stop = true;
        }
      });
    }
  }
  Batch all;
  for (const Batch& batch : batches) all.Add(batch);
  return all;
}

}  // namespace gyre::sim
