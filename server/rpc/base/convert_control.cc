// Between the membership messages on the wire and their values.
#include "server/rpc/base/convert_control.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace gyre {
namespace {

// A hello has the first format, so that even a node that is too old to serve (ring/features.h) hears that
// this one lives. All else has the format of 0.3, which older nodes refuse instead of misreading it.
constexpr uint32_t kControlFormat = 1;
constexpr uint32_t kControlFormat3 = 3;

absl::Status RefusedControl(const char* why) {
  return absl::InvalidArgumentError(std::string("membership message: ") + why);
}

Ballot ToBallot(const v1::Ballot& from) { return {from.round(), NodeId{from.node()}}; }

void FromBallot(const Ballot& from, v1::Ballot& to) {
  to.set_round(from.round);
  to.set_node(from.node.value);
}

std::vector<NodeId> ToSomeNodes(const google::protobuf::RepeatedField<uint64_t>& from) {
  std::vector<NodeId> nodes;
  for (const uint64_t id : from) {
    if (nodes.size() < NodeFactsValue::kNodesMax) nodes.push_back(NodeId{id});
  }
  return nodes;
}

NodeInfoValue ToInfo(const v1::NodeInfo& from) {
  std::map<NodeId, uint64_t> hints_for;
  for (const auto& [node, hints] : from.facts().hints_for()) hints_for[NodeId{node}] = hints;
  std::map<uint32_t, RowTotals> rows;
  for (const v1::KeyspaceRows& each : from.facts().rows()) {
    rows[each.keyspace()] = {.rows = each.rows(), .bytes = each.bytes()};
  }
  std::vector<TokenTotals> partitions;
  for (const v1::Partition& each : from.facts().partitions()) {
    if (partitions.size() == NodeFactsValue::kPartitionsMax) break;
    partitions.push_back({each.keyspace_id(), each.token(), {each.rows(), each.bytes()}});
  }
  return {.id = NodeId{from.id()},
          .address = from.address(),
          .peer_address = from.peer_address(),
          .zone = from.zone(),
          .weight = from.weight(),
          .generation = from.generation(),
          .heartbeat = from.heartbeat(),
          .facts = {.keys = from.facts().keys(),
                    .keys_exact = from.facts().keys_exact(),
                    .bytes = from.facts().bytes(),
                    .rows = std::move(rows),
                    .hints_for = std::move(hints_for),
                    .collectible = from.facts().collectible(),
                    .unequal_ranges = from.facts().unequal_ranges(),
                    .filling = from.facts().filling(),
                    .dropping = from.facts().dropping(),
                    .refuses_writes = from.facts().refuses_writes(),
                    .compactions_stopped = from.facts().compactions_stopped(),
                    .abstains = from.facts().abstains(),
                    .closed = from.facts().closed(),
                    .layout_epoch = from.facts().layout_epoch(),
                    .version = from.facts().version(),
                    .partitions = std::move(partitions),
                    .layout_vote_lost = from.facts().layout_vote_lost(),
                    .occupied_bytes = from.facts().occupied_bytes(),
                    .damaged = from.facts().damaged(),
                    .damage = from.facts().damage(),
                    .rebuild_obstacle = from.facts().rebuild_obstacle(),
                    .rebuild_awaits_consent = from.facts().rebuild_awaits_consent(),
                    .damage_met = from.facts().damage_met(),
                    .rows_healed = from.facts().rows_healed(),
                    .scrubbed_ms = from.facts().scrubbed_ms(),
                    .cut_from = ToSomeNodes(from.facts().cut_from()),
                    .awaited_rebuilds = ToSomeNodes(from.facts().awaited_rebuilds()),
                    .rebuilds_next = from.facts().rebuilds_next(),
                    .last_backup_ms = from.facts().last_backup_ms(),
                    .stop_claimed_by = from.facts().stop_claimed_by(),
                    .refused_records = from.facts().refused_records(),
                    .disk_free_bytes = from.facts().has_disk_free_bytes()
                                           ? std::optional(from.facts().disk_free_bytes())
                                           : std::nullopt,
                    .disk_reserve_bytes = from.facts().disk_reserve_bytes(),
                    .certificate_expires_s = from.facts().certificate_expires_s(),
                    .sloppy_is_chosen = from.facts().has_sloppy_is_chosen()
                                            ? std::optional(from.facts().sloppy_is_chosen())
                                            : std::nullopt},
          .name = from.name(),
          .region = from.region(),
          .machine = {from.machine()}};
}

void FromInfo(const NodeInfoValue& from, v1::NodeInfo& to) {
  to.set_id(from.id.value);
  to.set_address(from.address);
  to.set_peer_address(from.peer_address);
  to.set_zone(from.zone);
  to.set_weight(from.weight);
  to.set_generation(from.generation);
  to.set_heartbeat(from.heartbeat);
  FromFacts(from.facts, *to.mutable_facts());
  to.set_machine(from.machine.name);
  to.set_name(from.name);
  to.set_region(from.region);
}

// Unknown steps are of a version that comes later: the highest that this one knows is true of them, too.
std::vector<control::MemberStep> ToSteps(const google::protobuf::RepeatedPtrField<v1::Step>& from) {
  std::vector<control::MemberStep> steps;
  steps.reserve(static_cast<size_t>(from.size()));
  for (const v1::Step& each : from) {
    const auto step = std::min<uint32_t>(each.step(), static_cast<uint32_t>(MoveStep::kDone));
    steps.push_back({NodeId{each.node()}, static_cast<MoveStep>(step), each.store()});
  }
  return steps;
}

void FromSteps(const std::vector<control::MemberStep>& from,
               google::protobuf::RepeatedPtrField<v1::Step>& to) {
  for (const control::MemberStep& each : from) {
    v1::Step& out = *to.Add();
    out.set_node(each.node.value);
    out.set_step(static_cast<uint32_t>(each.step));
    out.set_store(each.store);
  }
}

absl::StatusOr<control::LayoutPush> ToPush(const v1::LayoutPush& from) {
  absl::StatusOr<Layout> layout = ToLayout(from.layout());
  if (!layout.ok()) return layout.status();
  control::LayoutPush push = {.layout = *std::move(layout), .steps = ToSteps(from.steps())};
  if (!from.has_other()) return push;
  absl::StatusOr<Layout> other = ToLayout(from.other());
  if (!other.ok()) return other.status();
  push.other = *std::move(other);
  return push;
}

void FromPush(const control::LayoutPush& from, v1::LayoutPush& to) {
  FromLayout(from.layout, *to.mutable_layout());
  if (from.other) FromLayout(*from.other, *to.mutable_other());
  FromSteps(from.steps, *to.mutable_steps());
}

// Round 0 stands for "none": a vote under it would be forgotten, and its store be taken for damaged.
template <typename Wire>
bool HasBallot(const Wire& from) {
  return from.ballot().round() > 0 && from.ballot().node() != 0;
}

// The fields that all of Paxos' messages share.
template <typename Value, typename Wire>
Value ToPaxos(const Wire& from) {
  Value value;
  value.base_epoch = from.base_epoch();
  value.base_digest = from.base_digest();
  value.ballot = ToBallot(from.ballot());
  return value;
}

template <typename Value, typename Wire>
void FromPaxos(const Value& from, Wire& to) {
  to.set_base_epoch(from.base_epoch);
  to.set_base_digest(from.base_digest);
  FromBallot(from.ballot, *to.mutable_ballot());
}

control::Hello ToHello(const v1::Hello& from) {
  control::Hello hello = {.bootstrap_expect = static_cast<int>(from.bootstrap_expect()),
                          .layout_epoch = from.layout_epoch(),
                          .layout_digest = from.layout_digest(),
                          .answer_wanted = from.answer_wanted(),
                          .steps = ToSteps(from.steps())};
  for (const v1::NodeInfo& info : from.known()) hello.known.push_back(ToInfo(info));
  for (const uint64_t node : from.handed_over()) hello.handed_over.push_back(NodeId{node});
  hello.beats.reserve(static_cast<size_t>(from.beats_size()));
  for (const v1::Beat& beat : from.beats()) {
    hello.beats.push_back({NodeId{beat.node()}, beat.generation(), beat.heartbeat(), beat.suspect()});
  }
  const v1::BriefBeats& brief = from.brief_beats();
  for (int i = 0; i < std::min({brief.nodes_size(), brief.generations_size(), brief.heartbeats_size()}); ++i)
    hello.beats.push_back({NodeId{brief.nodes(i)}, brief.generations(i), brief.heartbeats(i) / 2,
                           brief.heartbeats(i) % 2 == 1});
  hello.brief = from.has_brief_beats();
  hello.accepted_nothing = from.accepted_nothing();
  return hello;
}

absl::StatusOr<control::Body> ToStopAnswer(const v1::StopAnswer& from) {
  if (from.unfit().size() > NodeInfoValue::kTextBytesMax ||
      std::cmp_greater(std::max(from.unlinked_size(), from.hints_for_size()), control::kStepsMax))
    return RefusedControl("its answer about a stop is too long");
  control::StopAnswer answer = {from.question(), from.layout_epoch(), from.unfit()};
  for (const uint64_t node : from.unlinked()) answer.unlinked.push_back(NodeId{node});
  for (const auto& [node, hints] : from.hints_for()) answer.hints_for[NodeId{node}] = hints;
  return answer;
}

absl::StatusOr<control::Body> ToBody(const v1::ControlMessage& from) {
  using M = v1::ControlMessage;
  switch (from.body_case()) {
    case M::kHello:
      return ToHello(from.hello());
    case M::kPromise: {
      control::FormationPromise promise = {.bootstrap_expect =
                                               static_cast<int>(from.promise().bootstrap_expect())};
      for (const v1::NodeInfo& info : from.promise().nodes()) promise.nodes.push_back(ToInfo(info));
      promise.strict_default = from.promise().strict_default();
      return promise;
    }
    case M::kPrepare: {
      if (!HasBallot(from.prepare())) return RefusedControl("it asks for a promise under no ballot");
      auto prepare = ToPaxos<control::Prepare>(from.prepare());
      prepare.unanimous = from.prepare().unanimous();
      prepare.carries_on = from.prepare().carries_on();
      return prepare;
    }
    case M::kPrepared: {
      auto prepared = ToPaxos<control::Prepared>(from.prepared());
      prepared.promised = from.prepared().promised();
      prepared.remembers = from.prepared().remembers();
      prepared.highest = ToBallot(from.prepared().highest());
      prepared.accepted_ballot = ToBallot(from.prepared().accepted_ballot());
      if (from.prepared().has_accepted()) {
        absl::StatusOr<Layout> layout = ToLayout(from.prepared().accepted());
        if (!layout.ok()) return layout.status();
        prepared.accepted = *std::move(layout);
      }
      return prepared;
    }
    case M::kAccept: {
      if (!HasBallot(from.accept())) return RefusedControl("it asks for a vote under no ballot");
      absl::StatusOr<Layout> layout = ToLayout(from.accept().layout());
      if (!layout.ok()) return layout.status();
      auto accept = ToPaxos<control::Accept>(from.accept());
      accept.layout = *std::move(layout);
      accept.unanimous = from.accept().unanimous();
      return accept;
    }
    case M::kAccepted: {
      auto accepted = ToPaxos<control::Accepted>(from.accepted());
      accepted.accepted = from.accepted().accepted();
      accepted.highest = ToBallot(from.accepted().highest());
      return accepted;
    }
    case M::kLayout:
      return ToPush(from.layout());
    case M::kTakeOver: {
      control::TakeOverProposal proposal = {ToBallot(from.take_over().ballot()),
                                            from.take_over().cluster_id()};
      for (const uint64_t node : from.take_over().kept()) proposal.kept.push_back(NodeId{node});
      return proposal;
    }
    case M::kTakeOverPromise: {
      absl::StatusOr<control::LayoutPush> layouts = ToPush(from.take_over_promise().layouts());
      if (!layouts.ok()) return layouts.status();
      return control::TakeOverPromise{ToBallot(from.take_over_promise().promised()), *std::move(layouts)};
    }
    case M::kStopQuestion:
      return control::StopQuestion{from.stop_question().number()};
    case M::kStopAnswer:
      return ToStopAnswer(from.stop_answer());
    case M::kLayoutWanted:
      return control::LayoutWanted{};
    case M::BODY_NOT_SET:
      break;
  }
  return RefusedControl("it is of a kind that this version does not know");
}

void FromBeats(const std::vector<control::Beat>& from, v1::BriefBeats& to) {
  for (const control::Beat& beat : from) {
    to.add_nodes(beat.node.value);
    to.add_generations(beat.generation);
    to.add_heartbeats(2 * beat.heartbeat + (beat.suspect ? 1 : 0));
  }
}

struct ToWireControl {
  v1::ControlMessage& to;

  void operator()(const control::Hello& from) const {
    v1::Hello& hello = *to.mutable_hello();
    hello.set_bootstrap_expect(static_cast<uint32_t>(from.bootstrap_expect));
    hello.set_layout_epoch(from.layout_epoch);
    hello.set_layout_digest(from.layout_digest);
    hello.set_answer_wanted(from.answer_wanted);
    FromSteps(from.steps, *hello.mutable_steps());
    for (const NodeId node : from.handed_over) hello.add_handed_over(node.value);
    for (const NodeInfoValue& info : from.known) FromInfo(info, *hello.add_known());
    hello.set_accepted_nothing(from.accepted_nothing);
    if (from.brief) return FromBeats(from.beats, *hello.mutable_brief_beats());
    for (const control::Beat& beat : from.beats) {
      v1::Beat& out = *hello.add_beats();
      out.set_node(beat.node.value);
      out.set_generation(beat.generation);
      out.set_heartbeat(beat.heartbeat);
      out.set_suspect(beat.suspect);
    }
  }
  void operator()(const control::FormationPromise& from) const {
    to.mutable_promise()->set_bootstrap_expect(static_cast<uint32_t>(from.bootstrap_expect));
    for (const NodeInfoValue& info : from.nodes) FromInfo(info, *to.mutable_promise()->add_nodes());
    to.mutable_promise()->set_strict_default(from.strict_default);
  }
  void operator()(const control::Prepare& from) const {
    FromPaxos(from, *to.mutable_prepare());
    to.mutable_prepare()->set_unanimous(from.unanimous);
    to.mutable_prepare()->set_carries_on(from.carries_on);
  }
  void operator()(const control::Prepared& from) const {
    v1::Prepared& prepared = *to.mutable_prepared();
    FromPaxos(from, prepared);
    prepared.set_promised(from.promised);
    prepared.set_remembers(from.remembers);
    FromBallot(from.highest, *prepared.mutable_highest());
    FromBallot(from.accepted_ballot, *prepared.mutable_accepted_ballot());
    if (from.accepted) FromLayout(*from.accepted, *prepared.mutable_accepted());
  }
  void operator()(const control::Accept& from) const {
    FromPaxos(from, *to.mutable_accept());
    to.mutable_accept()->set_unanimous(from.unanimous);
    FromLayout(from.layout, *to.mutable_accept()->mutable_layout());
  }
  void operator()(const control::Accepted& from) const {
    v1::Accepted& accepted = *to.mutable_accepted();
    FromPaxos(from, accepted);
    accepted.set_accepted(from.accepted);
    FromBallot(from.highest, *accepted.mutable_highest());
  }
  void operator()(const control::LayoutPush& from) const { FromPush(from, *to.mutable_layout()); }
  void operator()(const control::TakeOverProposal& from) const {
    v1::TakeOverProposal& proposal = *to.mutable_take_over();
    FromBallot(from.ballot, *proposal.mutable_ballot());
    proposal.set_cluster_id(from.cluster_id);
    for (const NodeId node : from.kept) proposal.add_kept(node.value);
  }
  void operator()(const control::TakeOverPromise& from) const {
    FromBallot(from.promised, *to.mutable_take_over_promise()->mutable_promised());
    FromPush(from.layouts, *to.mutable_take_over_promise()->mutable_layouts());
  }
  void operator()(const control::StopQuestion& from) const {
    to.mutable_stop_question()->set_number(from.number);
  }
  void operator()(const control::StopAnswer& from) const {
    v1::StopAnswer& answer = *to.mutable_stop_answer();
    answer.set_question(from.question);
    answer.set_layout_epoch(from.layout_epoch);
    answer.set_unfit(from.unfit);
    for (const NodeId node : from.unlinked) answer.add_unlinked(node.value);
    for (const auto& [node, hints] : from.hints_for) (*answer.mutable_hints_for())[node.value] = hints;
  }
  void operator()(const control::LayoutWanted&) const { to.mutable_layout_wanted(); }
};

}  // namespace

absl::StatusOr<control::Message> ToControl(const v1::ControlMessage& from) {
  if (from.format() < kControlFormat || from.format() > kControlFormat3)
    return RefusedControl("it has a format that this version does not know");
  if (from.from() == 0) return RefusedControl("it names no sender");
  absl::StatusOr<control::Body> body = ToBody(from);
  if (!body.ok()) return body.status();
  return control::Message{from.cluster_id(), NodeId{from.from()}, from.from_address(), *std::move(body)};
}

void FromControl(const control::Message& from, v1::ControlMessage& to) {
  to.set_cluster_id(from.cluster_id);
  to.set_from(from.from.value);
  to.set_from_address(from.from_address);
  to.set_format(std::holds_alternative<control::Hello>(from.body) ? kControlFormat : kControlFormat3);
  std::visit(ToWireControl{to}, from.body);
}

void FromFacts(const NodeFactsValue& from, v1::NodeFacts& to, bool with_rows) {
  to.set_keys(from.keys);
  to.set_bytes(from.bytes);
  for (const auto& [keyspace, totals] : from.rows) {
    if (!with_rows) break;
    v1::KeyspaceRows& each = *to.add_rows();
    each.set_keyspace(keyspace);
    each.set_rows(totals.rows);
    each.set_bytes(totals.bytes);
  }
  for (const TokenTotals& partition : from.partitions) {
    if (!with_rows) break;
    v1::Partition& each = *to.add_partitions();
    each.set_keyspace_id(partition.keyspace);
    each.set_token(partition.token);
    each.set_rows(partition.totals.rows);
    each.set_bytes(partition.totals.bytes);
  }
  uint64_t held = 0;
  for (const auto& [node, hints] : from.hints_for) {
    (*to.mutable_hints_for())[node.value] = hints;
    held += hints;
  }
  for (const NodeId node : from.cut_from) to.add_cut_from(node.value);
  for (const NodeId node : from.awaited_rebuilds) to.add_awaited_rebuilds(node.value);
  to.set_rebuilds_next(from.rebuilds_next);
  to.set_keys_exact(from.keys_exact);
  to.set_hints_held(held);
  to.set_collectible(from.collectible);
  to.set_unequal_ranges(from.unequal_ranges);
  to.set_filling(from.filling);
  to.set_dropping(from.dropping);
  to.set_refuses_writes(from.refuses_writes);
  to.set_compactions_stopped(from.compactions_stopped);
  to.set_abstains(from.abstains);
  to.set_closed(from.closed);
  to.set_layout_vote_lost(from.layout_vote_lost);
  to.set_occupied_bytes(from.occupied_bytes);
  to.set_damaged(from.damaged);
  to.set_damage(from.damage);
  to.set_rebuild_obstacle(from.rebuild_obstacle);
  if (!from.rebuild_obstacle.empty()) to.set_rebuild_awaits_consent(from.rebuild_awaits_consent);
  to.set_damage_met(from.damage_met);
  to.set_rows_healed(from.rows_healed);
  to.set_scrubbed_ms(from.scrubbed_ms);
  to.set_last_backup_ms(from.last_backup_ms);
  to.set_stop_claimed_by(from.stop_claimed_by);
  to.set_refused_records(from.refused_records);
  if (from.disk_free_bytes) to.set_disk_free_bytes(*from.disk_free_bytes);
  to.set_disk_reserve_bytes(from.disk_reserve_bytes);
  to.set_certificate_expires_s(from.certificate_expires_s);
  if (from.sloppy_is_chosen) to.set_sloppy_is_chosen(*from.sloppy_is_chosen);
  to.set_layout_epoch(from.layout_epoch);
  to.set_version(from.version);
}

}  // namespace gyre
