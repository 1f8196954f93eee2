// Anti-entropy, when the rows take long to arrive.
#include <gtest/gtest.h>
#include <set>

#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

TEST(SlowRows, AreNotAskedOfASecondPeerMeanwhile) {
  ScriptedCluster cluster;
  std::set<size_t> senders;  // Nothing more arrives from these, as on a link that is full.
  cluster.SetFilter([&](size_t from, size_t to, const Message& message) {
    if (to != 2) return true;
    const bool is_row = std::holds_alternative<peer::StoreRow>(message.body);
    if (is_row && KindOf(message.op) == OpKind::kExchange) senders.insert(from);
    return !is_row && !senders.contains(from);
  });
  cluster.Put(0, {.key = "k", .value = "v"});
  cluster.Run(Seconds(40));
  EXPECT_EQ(senders.size(), 1U);
}

}  // namespace
}  // namespace gyre::cases
