// Asks all full replicas about a disputed row.
#include "server/core/repair/vetter.h"

#include <algorithm>
#include <utility>

#include "server/core/layout/replica_set.h"
#include "storage/format/row_key.h"

namespace gyre {

void Vetter::DropLost(const Turn& turn) {
  check_at_ = turn.now.steady + Links::kProbeEvery;
  std::erase_if(cases_, [&](const auto& each) {
    const Case& open = each.second;
    const auto is_lost = [&](NodeId node) { return turn.IsLost(node, open.asked_at); };
    return turn.now.steady >= open.asked_at + kPatience && std::ranges::all_of(open.awaited, is_lost);
  });
}

void Vetter::Tick(const Turn& turn) {
  if (turn.now.steady >= check_at_) DropLost(turn);
  std::set<std::string>& disputed = replica_.disputed();
  while (!disputed.empty() && cases_.size() < kCasesMax)
    Begin(turn, std::move(disputed.extract(disputed.begin()).value()));
}

std::optional<Instant> Vetter::next_deadline() const {
  if (!replica_.disputed().empty() && cases_.size() < kCasesMax) return Instant();
  if (cases_.empty()) return std::nullopt;
  return std::max(check_at_, cases_.begin()->second.asked_at + kPatience);
}

void Vetter::Begin(const Turn& turn, std::string row_key) {
  RowKeyParts parts;
  ParseRowKey(row_key, parts);
  const KeyspaceSpec* const keyspace = turn.reads()->Keyspace(parts.keyspace);
  if (keyspace == nullptr) return;
  const ReplicaSet replicas = ReplicaSet::Of(*turn.reads(), *keyspace, Token{parts.token});
  Case begun = {std::move(row_key), keyspace->conflict, replica_.state().version(), turn.now.steady};
  for (const NodeId node : replicas.ids()) {
    if (node == turn.self || turn.layouts.GaveUp(node)) continue;
    if (!turn.Up(node)) return;
    begun.awaited.push_back(node);
  }
  const OpId op = ids_.Next();
  for (const NodeId node : begun.awaited) turn.Send(node, op, peer::FetchRow{.row_key = begun.row_key});
  cases_.emplace(op, std::move(begun));
}

void Vetter::OnFetchReply(const Turn& turn, NodeId from, OpId op, peer::FetchReply& reply) {
  const auto found = cases_.find(op);
  if (found == cases_.end() || std::erase(found->second.awaited, from) == 0) return;
  Case& vetted = found->second;
  const bool ok = reply.code == absl::StatusCode::kOk;
  // A replica that refills has no say. Nor has one that cannot read the row: its copy is lost anyway.
  const bool abstains =
      reply.code == absl::StatusCode::kDataLoss ||
      (reply.code == absl::StatusCode::kUnavailable && replica_.watermarks().CutOfPeer(from) == Timestamp());
  if (ok) vetted.answers[from] = {std::move(reply.record), reply.cut};
  if ((!ok && !abstains) || (vetted.awaited.empty() && !Decide(turn, op, vetted))) cases_.erase(found);
}

// False: the answers prove nothing.
bool Vetter::Decide(const Turn& turn, OpId op, const Case& vetted) {
  if (vetted.answers.empty()) return false;
  CutRecord full = {nullptr, kTimestampInfinite};
  for (const auto& [node, answer] : vetted.answers) {
    absl::StatusOr<RecordBytes> merged = MergeBytes(full.record, answer.record, vetted.rule);
    if (!merged.ok()) return false;
    full = {*std::move(merged), std::min(full.cut, answer.cut)};
  }
  for (const auto& [node, answer] : vetted.answers) {
    if (!LacksOldValue(answer.record, full.record, answer.cut)) continue;
    turn.Send(
        node, 0,
        peer::StoreRow{.row_key = vetted.row_key, .record = full.record, .cut = full.cut, .repair = true});
  }
  replica_.Erase(turn, {RowCause::kVetted, op, vetted.row_key, vetted.state_version, std::move(full)});
  return true;
}

}  // namespace gyre
