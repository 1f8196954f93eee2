// A cluster of Memberships whose nodes die for good, and the operator's commands for that.
#pragma once

#include <gtest/gtest.h>
#include <initializer_list>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "ring/features.h"
#include "tests/server/core/membership/moving_cluster.h"

namespace gyre {

using NodeIds = std::vector<NodeId>;

inline NodeIds NodesOf(std::initializer_list<int> nodes) {
  NodeIds ids;
  for (const int i : nodes) ids.push_back(IdOf(i));
  return ids;
}

template <typename Body>
bool Is(const control::Message& message) {
  return std::holds_alternative<Body>(message.body);
}

struct Losing : Moving {
  explicit Losing(int strangers = 1, int members = 3) : Moving(strangers, members) {
    for (int i = 0; i < size(); ++i) Runs(i, FirstVersionAt(kOwnLevel));
  }
  void Runs(int i, const std::string& version) {
    (*this)[i].SetFacts({.version = version});
    Run(Seconds(1));
  }
  void Restart(int i) {
    if (up(i)) Crash(i);
    Start(i);
    (*this)[i].SetFacts({.version = FirstVersionAt(kOwnLevel)});
  }
  // And the others have noticed.
  void Die(std::initializer_list<int> nodes) {
    for (const int i : nodes) Crash(i);
    Run(Seconds(4));
  }
  absl::Status Command(int i, LayoutChange::What what) {
    const uint64_t ticket = Change(i, Seconds(10), std::move(what));
    EXPECT_TRUE(RunUntil(Seconds(11), [&] { return AnswerTo(ticket) != nullptr; }));
    return *AnswerTo(ticket);
  }
  absl::Status GiveUp(int i, std::initializer_list<int> nodes) {
    return Command(i, LayoutChange::GiveUp{NodesOf(nodes)});
  }
  absl::Status TakeOver(int i, std::initializer_list<int> kept) {
    return Command(i, LayoutChange::TakeOver{NodesOf(kept)});
  }
  bool TakesKeyspace(int i) {
    return Apply(i, LayoutChange::Create{{.name = "k" + std::to_string(++keyspaces), .r = {}, .w = {}}}).ok();
  }
  bool Settles() {
    return RunUntil(Seconds(30), [&] {
      return Agreed() && AllOver() &&
             AtAll([](const Membership& m) { return IsFinished(m.view()->layout) && !m.Abstains(); });
    });
  }
  int keyspaces = 100;
};

}  // namespace gyre
