// The invariants: checks on records as they are made, stored and acknowledged.
#include "tests/sim/judges/invariants.h"

#include <algorithm>
#include <iterator>

#include "server/core/layout/replica_set.h"
#include "server/core/replica/restored.h"
#include "storage/format/context_codec.h"
#include "storage/format/row_key.h"
#include "tests/server/core/describe.h"
#include "tests/storage/at_once.h"

namespace gyre::sim {
namespace {

Record Decode(const RecordBytes& bytes) {
  if (bytes == nullptr) return {};
  absl::StatusOr<Record> record = DecodeRecord(*bytes);
  return record.ok() ? *std::move(record) : Record{};
}

// No layout gives the row to this node, or it is given it anew.
bool MayDrop(const SimNode& node, const std::string& row_key) {
  const Node& core = node.lane().node();
  RowKeyParts parts;
  ParseRowKey(row_key, parts);
  const KeyspaceSpec* const keyspace = core.layouts().view->Keyspace(parts.keyspace);
  return keyspace == nullptr || !core.rebalance().ready() ||
         ReplicaSet::Of(*core.layouts().view, *keyspace, Token{parts.token}).SlotOf(node.id()) < 0;
}

}  // namespace

void Invariants::Fail(const SimNode& node, const std::string& sentence) {
  world_.Violated(node.name() + ": " + sentence);
}

void Invariants::RecordSeen(const SimNode& node, const std::string& row_key, const RecordBytes& bytes) {
  for (const auto& [key, known] : seen_) {
    if (known == bytes && key == row_key) return;
  }
  seen_.push_back({row_key, bytes});
  if (bytes == nullptr) return Fail(node, "passes on a record that is none, of " + DescribeRowKey(row_key));
  const absl::StatusOr<Record> record = DecodeRecord(*bytes);
  if (!record.ok()) return Fail(node, "made bytes that are no record, of " + DescribeRowKey(row_key));
  if (EncodeRecord(*record) != *bytes)
    return Fail(node, "made bytes that are not canonical, of " + DescribeRowKey(row_key));
  const ActorClock& clock = node.lane().node().replica().clock();
  for (const Actor actor : {clock.actor(), clock.second_actor()}) {
    if (reused_.contains(actor) && !record->seen.CounterOf(actor).is_zero()) spoiled_.insert(row_key);
  }
  for (const Version& version : record->versions) {
    if (version.dot.actor == kRegisterActor) return RegisterSeen(node, row_key, bytes);
    if (IsRestoring(version.dot.actor)) {  // Its dot names no node, and is unique only within its key.
      std::vector<Dot>& dots = dots_of_[version.value];
      if (std::ranges::count(dots, version.dot) == 0) dots.push_back(version.dot);
      continue;
    }
    const auto [known, is_new] =
        written_.try_emplace(version.dot, Written{row_key, version.value, version.write_id});
    if (is_new) {
      if (version.dot.actor.node != node.id().value) {
        Fail(node, "is the first to show the dot " + ToString(version.dot) +
                       ", which another node must have minted");
      }
      dots_of_[version.value].push_back(version.dot);
    } else if (known->second.row_key != row_key || known->second.value != version.value ||
               known->second.write_id != version.write_id) {
      if (reused_.contains(version.dot.actor)) continue;
      Fail(node, "uses the dot " + ToString(version.dot) + " for " + version.value + " of " +
                     DescribeRowKey(row_key) + ", but it is that of " + known->second.value + " of " +
                     DescribeRowKey(known->second.row_key));
    }
  }
}

void Invariants::RegisterSeen(const SimNode& node, const std::string& row_key, const RecordBytes& bytes) {
  const auto [known, is_new] = ballots_.try_emplace({row_key, BallotOf(bytes)}, bytes);
  if (!SameRecord(known->second, bytes) && !registers_forgot_)
    Fail(node, "shows a second row under one ballot, of " + DescribeRowKey(row_key));
  if (!is_new) return;
  const Register state = DecodeRegister(bytes)->value_or(Register{});
  for (const RememberedWrite& write : state.remembered) {
    if (write.outcome.kind != WriteOutcome::Kind::kDone) continue;
    const std::pair made(row_key.substr(kRowKeyPrefixBytes), write.outcome.version);
    if (made.second >= FirstVersionOf(Timestamp(known->first.second))) proposed_[made] = write;
    // A round can build on an offer that a peer has accepted, but that has not reached its disk.
    if (offered_.contains({made, write.id.high, write.id.low})) proposed_.try_emplace(made, write);
  }
}

void Invariants::OfferSeen(const std::string& row_key, const peer::Offer& offer) {
  const Register state = DecodeRegister(offer.record)->value();
  for (const RememberedWrite& write : state.remembered) {
    if (write.outcome.version < FirstVersionOf(offer.ballot)) continue;
    offered_.insert(
        {{row_key.substr(kRowKeyPrefixBytes), write.outcome.version}, write.id.high, write.id.low});
  }
}

void Invariants::SetBack(const SimNode& node) {
  for (auto& [actor, highest] : highest_) {
    if (actor.node != node.id().value) continue;
    if (!highest.is_zero()) reused_.insert(actor);
    highest = Timestamp();
  }
}

void Invariants::TurnEnded(const SimNode& node) {
  const ActorClock& clock = node.lane().node().replica().clock();
  Timestamp& highest = highest_[clock.actor()];
  if (clock.last_counter() < highest) {
    Fail(node, "its clock went back from " + std::to_string(highest.bits()) + " to " +
                   std::to_string(clock.last_counter().bits()));
  }
  highest = clock.last_counter();
  if (clock.second_actor() != clock.actor()) highest_[clock.second_actor()] = clock.newest();
  highest_cut_ = std::max(highest_cut_, node.lane().node().replica().cuts().cut);
  if (node.lane().node().replica().refilling()) last_refill_at_ = world_.now();
  seen_.clear();
  CheckWatermarks(node);
}

void Invariants::CheckWatermarks(const SimNode& node) {
  const Replica& replica = node.lane().node().replica();
  if (const std::string_view order = replica.cuts().BrokenOrder(); !order.empty())
    Fail(node, "its watermarks break the order " + std::string(order));
  const Watermarks before =
      std::exchange(watermarks_[node.id()], {node.life(), replica.refilling(), replica.cuts()});
  if (before.life != node.life()) return;
  const std::string_view fallen =
      replica.cuts().FallenSince(before.cuts, before.filling && !replica.refilling());
  if (!fallen.empty()) Fail(node, "its watermark `" + std::string(fallen) + "` has fallen");
}

// Whether the node may do that at all. The ledger looks whether it was a last copy.
void Invariants::RowDurable(const SimNode& node, const RowCommit& change) {
  const std::string& row_key = change.row_key;
  const RecordBytes& before = change.before;
  const RecordBytes& after = change.after;
  if (before == nullptr || IsHintKey(row_key)) return;
  const Replica& replica = node.lane().node().replica();
  if (change.cause == RowCause::kHandedOver || change.cause == RowCause::kCleared) {
    // An older copy may have begun that by the layouts of the copy.
    if (MayDrop(node, row_key) || node.lane().node().steps().older_copy || replica.refilling()) return;
  }
  if (change.cause == RowCause::kVetted) world_.Add(Count::kVetted);
  const RecordBytes lasts = Collected(before, replica.cuts().gc_watermark, replica.cuts().expired);
  if (lasts != before) world_.Add(Count::kCollected);
  // A node that fills takes the row of the full replicas in place of an old one.
  const bool fills = !replica.state().IsComplete(row_key) || change.cause == RowCause::kVetted;
  if (fills && OldestCounter(*before) <= highest_cut_) return;
  if (!Decode(after).seen.Covers(Decode(lasts).seen)) {
    Fail(node, "forgot something of " + DescribeRowKey(row_key) + ": it held " + DescribeRecord(before) +
                   " and now holds " + DescribeRecord(after));
  }
}

void Invariants::Acknowledged(const Event& event, const WriteResult& result, uint32_t keyspace,
                              const std::string& row_key, int w, const std::vector<SimNode*>& replicas,
                              const std::vector<SimNode*>& nodes) {
  const absl::StatusOr<CausalContext> context = DecodeContext(result.context, keyspace, event.key.name);
  if (!context.ok())
    return world_.Violated("the context of a write cannot be read: " + context.status().ToString());
  // The dot that it minted, or, of a retry, that of an earlier attempt.
  std::vector<Dot> dots = {context->own ? context->own->dot : context->seen.Highest()};
  if (!event.is_delete) {
    for (const Dot& dot : dots_of_[event.value]) {
      if (context->Covers(dot)) dots.push_back(dot);
    }
    // If a later write has replaced the put, its retry returns the client's own context.
    if (dots.size() == 1) std::ranges::copy(dots_of_[event.value], std::back_inserter(dots));
  }
  const auto holds = [&](SimNode* node, const Dot& dot) {
    const auto covers = [&](const std::string& key) { return Decode(node->Durable(key)).seen.Covers(dot); };
    if (std::ranges::find(replicas, node) != replicas.end() && covers(row_key)) return true;
    return std::ranges::any_of(
        replicas, [&](SimNode* replica) { return covers(MakeHintKey(replica->id().value, row_key)); });
  };
  int most = 0;
  for (const Dot& dot : dots) {
    most = std::max(most, static_cast<int>(
                              std::ranges::count_if(nodes, [&](SimNode* node) { return holds(node, dot); })));
  }
  if ((most < w && event.lost == 0) || result.acks < w) {
    world_.Violated((event.is_delete ? "a delete of " : "the put of " + event.value + " to ") +
                    DescribeRowKey(row_key) + " was acknowledged with W=" + std::to_string(w) +
                    " but is durable on " + std::to_string(most) + " nodes only, hints included");
  }
}

void Invariants::Converged(const std::string& row_key, const std::vector<SimNode*>& replicas) {
  // What one has collected already the others are about to.
  Timestamp cut;
  Timestamp expired;
  for (SimNode* replica : replicas) {
    cut = std::max(cut, replica->lane().node().replica().cuts().gc_watermark);
    expired = std::max(expired, replica->lane().node().replica().cuts().expired);
  }
  const RecordBytes first = Collected(replicas.front()->Durable(row_key), cut, expired);
  for (SimNode* replica : replicas) {
    const RecordBytes other = Collected(replica->Durable(row_key), cut, expired);
    const bool same_bytes = first == nullptr || other == nullptr ? first == other : *first == *other;
    if (same_bytes != (Decode(first) == Decode(other))) {
      Fail(*replica, "equal records with unequal bytes, or the reverse, of " + DescribeRowKey(row_key));
    }
    if (!same_bytes) {
      Fail(*replica, "after all faults were over and every replica was read, holds of " +
                         DescribeRowKey(row_key) + " " + DescribeRecord(other) + " but " +
                         replicas.front()->name() + " holds " + DescribeRecord(first));
    }
  }
}

void Invariants::SumsAreRight(SimNode& node) {
  while (node.store().RecountSome(1'000'000)) {
  }
  const absl::StatusOr<Verifier::Findings> verification = VerifyAll(node.store());
  if (!verification.ok()) return Fail(node, "cannot verify its sums: " + verification.status().ToString());
  if (verification->differences > 0) {
    Fail(node, std::to_string(verification->differences) + " Merkle leaves do not agree with the rows");
  }
}

}  // namespace gyre::sim
