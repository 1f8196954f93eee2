// The weather: how often what goes wrong in one simulation.
#pragma once

#include <string_view>

#include "tests/sim/world/random.h"

namespace gyre::sim {

struct Weather {
  // Chances, each time.
  double loss = 0;
  double doubled = 0;
  double slow = 0;  // a batch of messages that takes up to `slow_max`
  double reply_lost = 0;
  double commit_fails = 0;
  double read_fails = 0;
  double crash_at_answer =
      0;  // right after a call was answered, when some of what it did is not durable everywhere
  // Mean times between; 0: never.
  Duration crash = {};
  Duration partition = {};
  Duration pause = {};
  Duration clock_jump = {};
  Duration disk_full = {};
  Duration region_cut = {};
  Duration slow_link = {};      // between two regions
  Duration layout_change = {};  // of the members
  bool disk_lost = false;       // of one node, once
  bool rot = false;             // the same
  bool far_node = false;        // The links to one node have a delay and a rate.
  // Lasting losses, of several nodes at once (cluster_losses.cc).
  bool deaths = false;
  bool stores_lost = false;
  bool older_copies = false;
  bool lasting() const { return deaths || stores_lost || older_copies; }

  Duration slow_max = Millis(800);
  Duration commit_max = Millis(8);
  Duration slow_commit_max = Millis(300);  // of some disks
  Duration slow_read_max = Seconds(3);     // of one read in a hundred
  int64_t clock_jump_ms_max = 200;

  // Each kind is absent in about half of all simulations, so that each also meets the others' absence.
  static Weather Draw(Random& random) {
    Weather w;
    const auto maybe = [&](double& chance, double most) {
      if (random.Chance(0.5)) chance = most * static_cast<double>(random.Below(1000) + 1) / 1000;
    };
    const auto every = [&](Duration& mean, Duration least) {
      if (random.Chance(0.5)) mean = random.Between(least, least * 6);
    };
    maybe(w.loss, 0.15);
    maybe(w.doubled, 0.1);
    maybe(w.slow, 0.1);
    maybe(w.reply_lost, 0.05);
    maybe(w.commit_fails, 0.05);
    maybe(w.read_fails, 0.02);
    maybe(w.crash_at_answer, 0.02);
    every(w.crash, Seconds(1));
    every(w.partition, Seconds(1));
    every(w.pause, Seconds(1));
    every(w.clock_jump, Seconds(1));
    every(w.disk_full, Seconds(2));
    every(w.layout_change, Seconds(1));
    w.disk_lost = random.Chance(0.9);
    w.rot = random.Chance(0.7);
    if (random.Chance(0.3)) w.commit_max = Millis(200);
    if (random.Chance(0.2)) w.clock_jump_ms_max = 20'000;
    return w;
  }
};

// What can be taken out of a simulation, by name: the rest draws the same, until it comes to differ by that.
struct FaultKind {
  std::string_view name;
  void (*end)(Weather&);
};
inline constexpr FaultKind kFaultKinds[] = {
    {"loss", [](Weather& w) { w.loss = 0; }},
    {"doubled", [](Weather& w) { w.doubled = 0; }},
    {"slow", [](Weather& w) { w.slow = 0; }},
    {"reply_lost", [](Weather& w) { w.reply_lost = 0; }},
    {"commit_fails", [](Weather& w) { w.commit_fails = 0; }},
    {"read_fails", [](Weather& w) { w.read_fails = 0; }},
    {"crash_at_answer", [](Weather& w) { w.crash_at_answer = 0; }},
    {"crash", [](Weather& w) { w.crash = {}; }},
    {"partition", [](Weather& w) { w.partition = {}; }},
    {"pause", [](Weather& w) { w.pause = {}; }},
    {"clock_jump", [](Weather& w) { w.clock_jump = {}; }},
    {"disk_full", [](Weather& w) { w.disk_full = {}; }},
    {"layout_change", [](Weather& w) { w.layout_change = {}; }},
    {"disk_lost", [](Weather& w) { w.disk_lost = false; }},
    {"rot", [](Weather& w) { w.rot = false; }},
    {"far_node", [](Weather& w) { w.far_node = false; }},
    {"region_cut", [](Weather& w) { w.region_cut = {}; }},
    {"slow_link", [](Weather& w) { w.slow_link = {}; }},
    {"deaths", [](Weather& w) { w.deaths = false; }},
    {"stores_lost", [](Weather& w) { w.stores_lost = false; }},
    {"older_copies", [](Weather& w) { w.older_copies = false; }},
    {"slow_disks",
     [](Weather& w) { w.commit_max = w.slow_commit_max = w.slow_read_max = Weather().commit_max; }},
};

}  // namespace gyre::sim
