// A page of puts, from the call to the reply and its hints.
#include "server/core/coordinator/put_page_op.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "server/core/coordinator/call_checks.h"
#include "server/core/coordinator/call_errors.h"
#include "server/core/coordinator/sloppy_quorum.h"
#include "server/core/replica/restored.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

absl::Status TakesNoPage(const std::string& why) {
  return absl::FailedPreconditionError("this node cannot take the page, because " + why +
                                       "; nothing was changed. Put the keys one by one");
}

absl::Status CheckPutPage(const PutPageCall& call, const NodeLimits& limits, uint64_t now_ms) {
  if (call.puts.empty() || call.puts.size() > PutPageCall::kRowsMax || call.bytes() > PutPageCall::kBytesMax)
    return absl::InvalidArgumentError("rows must be 1 to 1,000, with at most 1 MiB of keys and values");
  for (const PutPageCall::Put& put : call.puts) {
    const rules::Put checked = {put.key, put.value.size(), std::nullopt, put.expires_ms, 0};
    if (absl::Status status = rules::CheckPut(checked, limits.value_bytes, now_ms); !status.ok())
      return status;
    if (put.write_id.empty())
      return absl::InvalidArgumentError("write_id is empty; each row of a page needs one");
  }
  return absl::OkStatus();
}

// The entries of `rows`, or none if one of them exists or is being read.
// REQUIRES: a probe has just found their span empty.
std::vector<RowTable::Entry*> AbsentEntries(RowTable& table, std::span<const Row> rows) {
  std::vector<RowTable::Entry*> entries;
  entries.reserve(rows.size());
  for (const Row& row : rows) {
    table.Preload(row.row_key, nullptr);
    RowTable::Entry* const entry = table.Find(row.row_key);
    if (entry == nullptr || entry->latest != nullptr) return {};
    entries.push_back(entry);
  }
  return entries;
}

// Takes the value out of `put`.
RecordBytes FirstRecordOf(PutPageCall::Put& put, Timestamp bound, ConflictRule rule) {
  Record record;
  ApplyRestored(record,
                {.write_id = put.write_id, .expires_ms = put.expires_ms, .value = std::move(put.value)},
                bound, /*now_ms=*/0, rule);
  return std::make_shared<const std::string>(EncodeRecord(record));
}

// Finds the row keys, the replicas and the quorums of a valid call.
absl::StatusOr<PutPageOp::Setup> SetUpPage(const Turn& turn, const KeyspaceSpec& keyspace,
                                           const PutPageCall& call, std::string_view region) {
  if (keyspace.linearizable()) return TakesNoPage("its keyspace is linearizable");
  if (turn.layouts.moving()) return TakesNoPage("a rebalance is under way");

  const Replication replication = turn.view()->ReplicationOf(keyspace);
  const auto holders = replication.HoldersOf(keyspace.partition.TokenOf(call.puts.front().key));
  std::vector<Row> rows;
  rows.reserve(call.puts.size());
  for (const PutPageCall::Put& put : call.puts) {
    const Token token = keyspace.partition.TokenOf(put.key);
    std::string row_key = MakeRowKey(keyspace.id, token.value, put.key);
    if (!rows.empty() && row_key <= rows.back().row_key)
      return absl::InvalidArgumentError("rows must be in the order of a scan, with each key once");
    if (!std::ranges::is_permutation(holders, replication.HoldersOf(token)))
      return TakesNoPage("its keys have different replicas");
    rows.push_back({std::move(row_key), nullptr});
  }

  const ReplicaSet replicas = ReplicaSet::OfMembers(*turn.view(), holders);
  if (replicas.SlotOf(turn.self) < 0) return TakesNoPage("it is not a replica of the keys");
  const Replication group = replication.GroupOf(region);
  const Quorum::Slots slots = replication.SlotsOfGroup(region);
  const int w = CountOf(keyspace.w, static_cast<int>(group.copies()));
  if (w == 0 || CountUp(turn, replicas, slots) < w) return TakesNoPage("too few replicas are up");
  return PutPageOp::Setup{.rule = keyspace.conflict,
                          .rows = std::move(rows),
                          .replicas = replicas,
                          .probes = Quorum(replicas.size(), ReadersBeforeRestore(group)),
                          .acks = Quorum(replicas.size(), {slots, static_cast<uint8_t>(w)}, {})};
}

}  // namespace

void PutPageOp::Begin(const Turn& turn, OpEnv& env, Origin origin, PutPageCall&& call, Instant deadline) {
  const absl::StatusOr<const KeyspaceSpec*> keyspace = FindKeyspace(*turn.view(), call.keyspace);
  if (!keyspace.ok()) return env.replies.Fail(turn, origin, keyspace.status());
  origin.keyspace = (*keyspace)->id;
  if (absl::Status status = CheckPutPage(call, env.limits, turn.time_ms); !status.ok())
    return env.replies.Fail(turn, origin, std::move(status));
  absl::StatusOr<Setup> setup = SetUpPage(turn, **keyspace, call, origin.region(turn));
  if (!setup.ok()) return env.replies.Fail(turn, origin, setup.status());
  PutPageOp& op =
      env.ops.Add<PutPageOp>(env.ops.NewId(), deadline, env, origin, std::move(call), *std::move(setup));
  op.ProbeOthers(turn);
}

PutPageOp::PutPageOp(OpId id, OpEnv& env, const Origin& origin, PutPageCall&& call, Setup&& setup)
    : CallOp(id, env, origin),
      call_(std::move(call)),
      rule_(setup.rule),
      replicas_(setup.replicas),
      rows_(std::move(setup.rows)),
      probes_(setup.probes),
      acks_(setup.acks) {}

absl::Status PutPageOp::CheckWritable(const Turn& turn) const {
  const Replica& replica = env().replica;
  if (!replica.cuts().known ||
      !replica.state().IsComplete(rows_.front().row_key, rows_.back().row_key + '\0'))
    return TakesNoPage("it is still fetching its rows");
  if (!replica.disk().room().ok()) return TakesNoPage("its disk refuses writes");
  if (replica.disk_is_overloaded()) return TakesNoPage("its disk is overloaded");
  if (write_bound_ >= kTimestampMax) return TakesNoPage("it has no timestamp left");
  if (turn.view()->Keyspace(origin().keyspace) == nullptr) return TakesNoPage("its keyspace was dropped");
  return absl::OkStatus();
}

void PutPageOp::ProbeOthers(const Turn& turn) {
  if (absl::Status status = CheckWritable(turn); !status.ok()) return Refuse(turn, std::move(status));
  write_bound_ = env().replica.watermarks().write_bound();
  for (int slot = 0; slot < replicas_.size(); ++slot) {
    if (replicas_[slot] == turn.self) {
      probes_.Yes(slot);
    } else if (turn.Up(replicas_[slot])) {
      turn.Send(replicas_[slot], id(), SpanProbes::PageOver(rows_));
    } else {
      probes_.No(slot);
    }
  }
  CheckProbes(turn);
}

void PutPageOp::OnFetchPageReply(const Turn& turn, NodeId from, OpId asked, peer::FetchPageReply&& reply) {
  const int slot = replicas_.SlotOf(from);
  if (asked != id() || slot < 0 || probes_.Answered(slot)) return;
  if (!reply.rows.empty() || reply.code == kWrongLayout)
    return Refuse(turn, TakesNoPage("another replica may have rows among these keys"));
  reply.code == absl::StatusCode::kOk ? probes_.Yes(slot) : probes_.No(slot);
  CheckProbes(turn);
}

// This node probes its own store last, because that result is valid only until the next input.
void PutPageOp::CheckProbes(const Turn& turn) {
  if (!probes_.all_answered()) return;
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(origin().keyspace);
  if (probes_.verdict() != Verdict::kMet ||
      (keyspace != nullptr && UnreadRegion(*turn.view(), *keyspace, replicas_.ids(), probes_)))
    return Refuse(turn, TakesNoPage("too few replicas can be read"));
  Replica& replica = env().replica;
  if (replica.probes().full()) return Refuse(turn, TakesNoPage("too many pages wait for its disk"));
  replica.ReadPage(turn, replica.probes().Begin(turn.self, id(), rows_));
}

void PutPageOp::OnLocalProbe(const Turn& turn, bool empty) {
  if (absl::Status status = CheckWritable(turn); !status.ok()) return Refuse(turn, std::move(status));
  std::vector<RowTable::Entry*> entries;
  if (empty) entries = AbsentEntries(env().replica.rows(), rows_);
  if (entries.empty()) return Refuse(turn, TakesNoPage("it may have rows among these keys"));
  for (size_t i = 0; i < rows_.size(); ++i) {
    rows_[i].record = FirstRecordOf(call_.puts[i], write_bound_, rule_);
    const size_t bytes = rows_[i].record->size();
    if (bytes > env().limits.record_bytes) return Refuse(turn, rules::RecordTooLarge(bytes));
  }
  Replicate(turn, entries);
}

void PutPageOp::Replicate(const Turn& turn, std::span<RowTable::Entry* const> entries) {
  assert(probes_.verdict() == Verdict::kMet);
  sent_ = true;
  for (size_t i = 0; i < rows_.size(); ++i)
    env().replica.Write(turn, id(), rows_[i].row_key, *entries[i], rows_[i].record);
  for (int slot = 0; slot < replicas_.size(); ++slot) {
    const NodeId node = replicas_[slot];
    if (node == turn.self) continue;
    if (turn.Up(node) || env().restarts.WaitsFor(node, id())) {
      turn.Send(node, id(), peer::StorePage{rows_, env().replica.cuts().cut});
    } else {
      acks_.No(slot);
    }
  }
}

// A page waits for all replicas, and not only for W. Otherwise a restore would outrun the slowest replica,
// which would then get most of its rows as hints.
void PutPageOp::OnStoreReply(const Turn& turn, NodeId from, uint64_t /*fence*/,
                             const peer::StoreReply& reply) {
  const int slot = replicas_.SlotOf(from);
  if (!sent_ || slot < 0) return;
  if (from == turn.self) local_rows_stored_ += reply.rows;  // They may be committed in several batches.
  if (reply.code != absl::StatusCode::kOk) {
    acks_.No(slot);
  } else if (from != turn.self || local_rows_stored_ == rows_.size()) {
    acks_.Yes(slot);
  }
  if (acks_.all_answered()) Finish(turn);
}

void PutPageOp::OnPeerLost(const Turn& turn, NodeId node) {
  if (sent_) return OnStoreReply(turn, node, /*fence=*/0, {absl::StatusCode::kUnavailable});
  OnFetchPageReply(turn, node, id(), {.code = absl::StatusCode::kUnavailable});
}

void PutPageOp::Finish(const Turn& turn) {
  if (!sent_) return Refuse(turn, TakesNoPage("the call has timed out, or the layout has changed"));
  if (acks_.verdict() == Verdict::kMet) {
    Reply(turn, {.result = WriteResult{.acks = acks_.acks()}});
  } else {
    ReplyError(turn, acks_.all_answered() ? WriteLost(acks_) : WriteTimedOut(acks_));
  }
  for (int slot = 0; slot < replicas_.size(); ++slot) {
    if (acks_.SaidYes(slot) || replicas_[slot] == turn.self) continue;
    for (const Row& row : rows_) env().replica.Owe(turn, replicas_[slot], row.row_key, EmptyRecord());
  }
  End();
}

void PutPageOp::Refuse(const Turn& turn, absl::Status status) {
  assert(!sent_);
  Fail(turn, std::move(status));
}

void PutPageOp::Describe(SlowCall& slow) const {
  slow.keyspace = call_.keyspace;
  slow.key = call_.puts.front().key;
}

}  // namespace gyre
