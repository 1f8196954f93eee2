// Takes the answers of nodes in, and says what follows from them.
#include "client/console/survey.h"

#include <algorithm>
#include <set>
#include <utility>

#include "ring/replication.h"

namespace gyre {
namespace {

constexpr int64_t kWholeEveryMs = 30'000;

// The ring of the first `count` nodes.
std::optional<Ring> RingOf(const google::protobuf::RepeatedPtrField<v1::Node>& nodes, int count) {
  std::vector<Member> members;
  for (int i = 0; i < std::min(count, nodes.size()); ++i) {
    const v1::Node& node = nodes[i];
    Member& member =
        members.emplace_back(Member{.zone = node.zone(), .weight = node.weight(), .region = node.region()});
    ParseNodeId(node.id(), member.id);
    for (const uint64_t token : node.tokens()) member.tokens.push_back(Token{token});
  }
  absl::StatusOr<Ring> ring = Ring::Build(std::move(members));
  return ring.ok() ? std::optional(*std::move(ring)) : std::nullopt;
}

// Leaves the counters without labels, and those by region.
std::map<std::string, double> TakeCallsByKeyspace(v1::NodeStatsReply& reply) {
  constexpr std::string_view kCalls = "gyre_keyspace_calls_total{keyspace=\"";
  std::map<std::string, double> calls;
  google::protobuf::Map<std::string, double> plain;
  for (const auto& [name, value] : reply.counters()) {
    if (!name.ends_with('}') || name.contains("{peer_region=")) plain[name] = value;
    if (value > 0 && name.starts_with(kCalls)) {
      calls[name.substr(kCalls.size(), name.find('"', kCalls.size()) - kCalls.size())] += value;
    }
  }
  reply.mutable_counters()->swap(plain);
  return calls;
}

// The points of such a node would lie elsewhere in time.
bool ClockIsOff(const NodeReport& report) { return report.stats.lasting_ms().contains("clock_off"); }

}  // namespace

bool Survey::BriefWillDo(int64_t now_ms) const {
  return ring && ring->members().size() > kNodesPerRound && std::abs(now_ms - whole_ms) < kWholeEveryMs;
}

bool Survey::TakeStatus(v1::ClusterStatusReply reply, bool brief, int64_t now_ms) {
  const bool same_layout = reply.topology().layout_digest() == status.topology().layout_digest();
  if (brief && !same_layout) return false;
  if (brief) {
    reply.mutable_shares()->Swap(status.mutable_shares());
    reply.mutable_other_n()->swap(*status.mutable_other_n());
    reply.mutable_other_keyspaces()->Swap(status.mutable_other_keyspaces());
  } else {
    // Members come first, ordered by id, and each has a share.
    if (!same_layout) ring = RingOf(reply.topology().nodes(), reply.shares_size());
    other_ring =
        reply.other_ring().empty() ? std::nullopt : RingOf(reply.other_ring(), reply.other_ring_size());
    reply.clear_other_ring();
    whole_ms = now_ms;
    rows.clear();
  }
  if (reply.topology().active_layouts() <= 1) other_ring.reset();
  std::set<std::string> known;
  for (v1::Node& node : *reply.mutable_topology()->mutable_nodes()) {
    known.insert(node.id());
    for (const v1::KeyspaceRows& held : node.facts().rows()) {
      if (brief || !CountsRowsOf(node)) break;
      v1::KeyspaceRows& all = rows[held.keyspace()];
      all.set_rows(all.rows() + held.rows());
      all.set_bytes(all.bytes() + held.bytes());
    }
    node.clear_tokens();
    node.mutable_facts()->clear_rows();
  }
  std::erase_if(reports, [&](const auto& each) { return !known.contains(each.first); });
  status = std::move(reply);
  status_ms = now_ms;
  error.clear();
  return true;
}

std::vector<v1::Node> Survey::NextToAsk(int64_t now_ms, size_t most) const {
  std::multimap<int64_t, const v1::Node*, std::greater<>> by_wait;
  for (const v1::Node& node : status.topology().nodes()) {
    if (node.state() != v1::Node::UP || node.address().empty()) continue;
    const auto report = reports.find(node.id());
    const int64_t waited = std::abs(now_ms - (report == reports.end() ? 0 : report->second.asked_ms));
    const bool urgent = node.facts().filling() || node.facts().closed() ||
                        !node.facts().refuses_writes().empty() || node.step() == "ack";
    by_wait.emplace(waited * (urgent ? 10 : 1), &node);
  }
  std::vector<v1::Node> next;
  for (const auto& [waited, node] : by_wait) {
    if (next.size() < most) next.push_back(*node);
  }
  return next;
}

void Survey::TakeStats(const std::string& node, v1::NodeStatsReply reply, int64_t now_ms) {
  NodeReport& report = reports[node];
  const double seconds = static_cast<double>(std::max<int64_t>(now_ms - report.answered_ms, 1)) / 1000;
  std::map<std::string, NodeReport::Calls> before = std::exchange(report.calls, {});
  for (const auto& [keyspace, total] : TakeCallsByKeyspace(reply)) {
    const double more = report.answered_ms == 0 ? 0 : std::max(total - before[keyspace].total, 0.0);
    report.calls[keyspace] = {total, more / seconds};
  }
  v1::History told = std::move(*reply.mutable_history());
  reply.clear_history();
  if (reply.hot_keys_size() > kKeysKept)
    reply.mutable_hot_keys()->DeleteSubrange(kKeysKept, reply.hot_keys_size() - kKeysKept);
  report.stats = std::move(reply);
  report.answered_ms = now_ms;
  if (told.at_ms().empty()) return;
  // Its sum shows how many nodes each point of the cluster's history covers.
  v1::History::Series& nodes = *told.add_series();
  nodes.set_name("nodes");
  nodes.mutable_values()->Resize(told.at_ms_size(), 1);
  if (!ClockIsOff(report)) {
    history.Merge(told);
    report.last_ms = *told.at_ms().rbegin();
  }
  report.last.clear();
  for (const v1::History::Series& series : told.series()) {
    if (!series.values().empty()) report.last[series.name()] = *series.values().rbegin();
  }
}

std::vector<bool> Survey::MembersThatAre(bool (*able)(const v1::Node&)) const {
  std::vector<bool> counts;
  for (const v1::Node& node : status.topology().nodes()) counts.push_back(able(node));
  counts.resize(ring->members().size());
  return counts;
}

std::vector<double> Survey::CopiesLeft(const Copies& copies, bool (*able)(const v1::Node&)) const {
  if (!ring) return {};
  const Replication replication(*ring, copies);
  const std::vector<Positions> widths = replication.CopiesLeft(MembersThatAre(able));
  std::vector<double> fractions(widths.size());
  std::ranges::transform(widths, fractions.begin(), FractionOf);
  return fractions;
}

v1::History Survey::HistoryOfAll() const {
  constexpr uint64_t kAwaitedMs =
      600'000;  // a round of the largest cluster; who is further behind tells no more
  std::set<uint64_t> ends;
  for (const v1::Node& node : status.topology().nodes()) {
    const auto found = reports.find(node.id());
    if (node.state() != v1::Node::UP || found == reports.end()) continue;
    const NodeReport& report = found->second;
    if (report.error.empty() && report.last_ms > kAwaitedMs && !ClockIsOff(report))
      ends.insert(report.last_ms);
  }
  return history.Between(0, ends.empty() ? UINT64_MAX : *ends.lower_bound(*ends.rbegin() - kAwaitedMs));
}

}  // namespace gyre
