// The answers of a made-up cluster. It is healthy until a test changes them.
#pragma once

#include <map>
#include <string>

#include "client/console/health.h"

namespace gyre {

// Nodes are numbered from 1. Each has one token, and they are evenly spread in that order.
struct MadeUpCluster {
  static constexpr int64_t kNowMs = 1'800'000'000'000;

  explicit MadeUpCluster(int members) {
    topology().set_cluster_id(0xc1);
    topology().set_layout_epoch(1);
    topology().set_layout_digest("digest");
    topology().set_active_layouts(1);
    topology().set_answered_by(Id(1));
    status.mutable_stable_cut()->set_lag_ms(4000);
    AddKeyspace("default", 3);
    for (int i = 0; i < members; ++i) {
      AddNode().set_member(true);
      node(i + 1).add_tokens(UINT64_MAX / static_cast<uint64_t>(members) * static_cast<uint64_t>(i));
      status.add_shares()->set_owned(1.0 / members);
    }
  }

  static uint64_t RawId(int number) { return (0xa0000000 + static_cast<uint64_t>(number)) << 32; }
  static std::string Id(int number) { return ToString(NodeId{RawId(number)}); }
  v1::Topology& topology() { return *status.mutable_topology(); }
  v1::Node& node(int number) { return *topology().mutable_nodes(number - 1); }
  v1::NodeFacts& facts(int number) { return *node(number).mutable_facts(); }

  v1::Node& AddNode() {
    v1::Node& added = *topology().add_nodes();
    const int number = topology().nodes_size();
    added.set_id(Id(number));
    added.set_name("db-" + std::to_string(number));
    added.set_address(added.name() + ":7400");
    added.set_weight(1);
    added.set_state_ms(86'400'000);
    facts(number).set_layout_epoch(1);
    facts(number).set_version("0.9.0");
    facts(number).set_keys(1200);
    facts(number).set_keys_exact(true);
    facts(number).set_occupied_bytes(48 << 10);
    reports[added.id()].answered_ms = kNowMs;
    Lasts(number, "undisturbed", added.state_ms());
    return added;
  }
  v1::Keyspace& AddKeyspace(const std::string& name, uint32_t n) {
    v1::Keyspace& keyspace = *topology().add_keyspaces();
    keyspace.set_name(name);
    keyspace.set_n(n);
    return keyspace;
  }
  void Kill(int number) {
    node(number).set_state(v1::Node::DOWN);
    node(number).set_state_ms(12'000);
  }
  void Lasts(int number, const std::string& condition, uint64_t ms) {
    (*reports[Id(number)].stats.mutable_lasting_ms())[condition] = ms;
  }
  void SetMetric(int number, const std::string& name, double value) {
    (*reports[Id(number)].stats.mutable_counters())[name] = value;
  }
  void Advise(const std::string& kind, int number, const std::string& command) {
    v1::Advice& advice = *status.add_advice();
    advice.set_kind(kind);
    advice.add_nodes(Id(number));
    advice.set_problem("The advice.");
    advice.set_command(command + " " + Id(number));
  }
  void HoldCutBack(int number, const std::string& why, v1::CutBlocker::Kind kind = v1::CutBlocker::ROUTINE) {
    v1::CutBlocker& blocker = *status.mutable_stable_cut()->add_blocked_by();
    blocker.set_node(Id(number));
    blocker.set_why(why);
    blocker.set_kind(kind);
  }
  // The last member is being added, and has a quarter of its keys.
  v1::MovesReply& Rebalance() {
    const int last = topology().nodes_size();
    topology().set_active_layouts(2);
    for (int i = 1; i < last; ++i) *status.add_other_ring() = node(i);
    v1::MovesReply& moves = reports[Id(last)].moves.emplace();
    v1::Move& move = *moves.add_moves();
    move.set_keys_done(300);
    move.set_keys_total(1200);
    move.set_eta_seconds(300);
    return moves;
  }

  health::Health Judge() const {
    Survey survey;
    survey.TakeStatus(status, /*brief=*/false, kNowMs);
    survey.endpoint = endpoint;
    survey.reports = reports;
    return health::HealthOf(survey, kNowMs);
  }

  std::string endpoint = "db-1:7400";
  v1::ClusterStatusReply status;
  std::map<std::string, NodeReport> reports;
};

}  // namespace gyre
