// A page of puts: many new keys as one operation (docs/design/put-pages.md).
//
// It covers only the plain case. Where a put would be forwarded, read a quorum or build on a row, the page is
// refused, and the client puts its keys one by one.
#include <algorithm>
#include <utility>

#include "server/core/coordinator/call_checks.h"
#include "server/core/coordinator/call_errors.h"
#include "server/core/coordinator/coordinator.h"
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
RecordBytes FirstRecordOf(PutPageCall::Put& put, uint64_t floor, ConflictRule rule) {
  Record record;
  ApplyRestored(record,
                {.write_id = put.write_id, .expires_ms = put.expires_ms, .value = std::move(put.value)},
                floor, /*now_ms=*/0, rule);
  return std::make_shared<const std::string>(EncodeRecord(record));
}

}  // namespace

void Coordinator::BeginPage(const Turn& turn, Origin origin, PutPageCall call, Micros deadline) {
  PutPageOp op = {.origin = origin, .call = std::move(call)};
  if (absl::Status status = PreparePage(turn, op); !status.ok())
    return Fail(turn, op.origin, std::move(status));
  const OpId id = op.origin.op = next_op_++;
  ProbeOthers(turn, id, Add(id, std::move(op), deadline));
}

// Checks the call, and finds its row keys, its replicas and its quorum.
absl::Status Coordinator::PreparePage(const Turn& turn, PutPageOp& op) const {
  const absl::StatusOr<const KeyspaceSpec*> found = FindKeyspace(*turn.view(), op.call.keyspace);
  if (!found.ok()) return found.status();
  const KeyspaceSpec& keyspace = **found;
  op.origin.keyspace = keyspace.id;
  op.rule = keyspace.conflict;
  if (absl::Status status = CheckPutPage(op.call, limits_, turn.time_ms); !status.ok()) return status;
  if (keyspace.linearizable()) return TakesNoPage("its keyspace is linearizable");
  if (turn.layouts.moving()) return TakesNoPage("a rebalance is under way");

  const Replication replication = turn.view()->ReplicationOf(keyspace);
  const auto holders = replication.HoldersOf(keyspace.partition.TokenOf(op.call.puts.front().key));
  op.rows.reserve(op.call.puts.size());
  for (const PutPageCall::Put& put : op.call.puts) {
    const Token token = keyspace.partition.TokenOf(put.key);
    std::string row_key = MakeRowKey(keyspace.id, token.value, put.key);
    if (!op.rows.empty() && row_key <= op.rows.back().row_key)
      return absl::InvalidArgumentError("rows must be in the order of a scan, with each key once");
    if (!std::ranges::is_permutation(holders, replication.HoldersOf(token)))
      return TakesNoPage("its keys have different replicas");
    op.rows.push_back({std::move(row_key), nullptr});
  }
  op.replicas = ReplicaSet::OfMembers(*turn.view(), holders);
  if (op.replicas.SlotOf(turn.self) < 0) return TakesNoPage("it is not a replica of the keys");
  const std::string_view region = op.origin.region(turn);
  const Replication group = replication.GroupOf(region);
  const Quorum::Slots slots = replication.SlotsOfGroup(region);
  const int need = CountOf(keyspace.w, static_cast<int>(group.copies()));
  int up = 0;
  for (int slot = 0; slot < op.replicas.size(); ++slot) {
    if ((slots >> slot & 1) != 0 && turn.Up(op.replicas[slot])) ++up;
  }
  if (need == 0 || up < need) return TakesNoPage("too few replicas are up");
  op.quorum = Quorum(op.replicas.size(), {slots, static_cast<uint8_t>(need)}, {});
  op.vacant = Quorum(op.replicas.size(), ReadersBeforeRestore(group));
  return absl::OkStatus();
}

// This node probes its own store last, because that result holds only until the next input.
void Coordinator::ProbeOthers(const Turn& turn, OpId id, PutPageOp& op) {
  if (absl::Status status = MayMintPage(turn, op); !status.ok())
    return RefusePage(turn, id, op, std::move(status));
  op.floor = replica_.holdings().mint_floor();
  for (int slot = 0; slot < op.replicas.size(); ++slot) {
    if (op.replicas[slot] == turn.self) {
      op.vacant.Yes(slot);
    } else if (turn.Up(op.replicas[slot])) {
      turn.Send(op.replicas[slot], id, SpanProbes::PageOver(op.rows));
    } else {
      op.vacant.No(slot);
    }
  }
  ProbePage(turn, id, op);
}

void Coordinator::OtherProbed(const Turn& turn, NodeId from, OpId id, PutPageOp& op,
                              const peer::FetchPageReply& reply) {
  const int slot = op.replicas.SlotOf(from);
  if (slot < 0 || op.vacant.Answered(slot)) return;
  if (!reply.rows.empty() || reply.code == kWrongLayout)
    return RefusePage(turn, id, op, TakesNoPage("another replica may have rows among these keys"));
  reply.code == absl::StatusCode::kOk ? op.vacant.Yes(slot) : op.vacant.No(slot);
  ProbePage(turn, id, op);
}

void Coordinator::ProbePage(const Turn& turn, OpId id, PutPageOp& op) {
  if (!op.vacant.all_answered()) return;
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(op.origin.keyspace);
  if (op.vacant.verdict() != Verdict::kMet ||
      (keyspace != nullptr && UnreadRegion(*turn.view(), *keyspace, op.replicas.ids(), op.vacant)))
    return RefusePage(turn, id, op, TakesNoPage("too few replicas can be read"));
  if (replica_.probes().full())
    return RefusePage(turn, id, op, TakesNoPage("too many pages wait for its disk"));
  replica_.ReadPage(turn, replica_.probes().Begin(turn.self, id, op.rows));
}

absl::Status Coordinator::MayMintPage(const Turn& turn, const PutPageOp& op) const {
  const Holdings& holdings = replica_.holdings();
  if (!holdings.cuts().known || holdings.filling(op.rows.front().row_key, op.rows.back().row_key + '\0'))
    return TakesNoPage("it is still fetching its rows");
  if (!holdings.room().ok()) return TakesNoPage("its disk refuses writes");
  if (op.floor >= kCounterMax) return TakesNoPage("it has no timestamp left");
  if (turn.view()->Keyspace(op.origin.keyspace) == nullptr) return TakesNoPage("its keyspace was dropped");
  return absl::OkStatus();
}

void Coordinator::Probed(const Turn& turn, OpId id, bool empty) {
  auto* const op = Find<PutPageOp>(id);
  if (op == nullptr) return;
  if (absl::Status status = MayMintPage(turn, *op); !status.ok())
    return RefusePage(turn, id, *op, std::move(status));
  std::vector<RowTable::Entry*> own;
  if (empty) own = AbsentEntries(replica_.rows(), op->rows);
  if (own.empty()) return RefusePage(turn, id, *op, TakesNoPage("it may have rows among these keys"));
  for (size_t i = 0; i < own.size(); ++i) {
    const RecordBytes& record = op->rows[i].record = FirstRecordOf(op->call.puts[i], op->floor, op->rule);
    if (record->size() > limits_.record_bytes)
      return RefusePage(turn, id, *op, rules::RecordTooLarge(record->size()));
  }
  StorePage(turn, id, *op, own);
}

void Coordinator::StorePage(const Turn& turn, OpId id, PutPageOp& op, std::span<RowTable::Entry* const> own) {
  op.sent = true;
  for (size_t i = 0; i < own.size(); ++i)
    replica_.Write(turn, id, op.rows[i].row_key, *own[i], op.rows[i].record);
  for (int slot = 0; slot < op.replicas.size(); ++slot) {
    const NodeId node = op.replicas[slot];
    if (node == turn.self) continue;
    if (turn.Up(node) || restarts_.WaitsFor(node, id)) {
      turn.Send(node, id, peer::StorePage{op.rows, replica_.cuts().cut});
    } else {
      op.quorum.No(slot);
    }
  }
}

// It waits for more than W answers. Otherwise a restore would outrun the slowest replica, which would then
// get most of its rows as hints.
void Coordinator::PageStored(const Turn& turn, NodeId from, OpId id, PutPageOp& op,
                             const peer::StoreReply& reply) {
  const int slot = op.replicas.SlotOf(from);
  if (!op.sent || slot < 0) return;
  if (from == turn.self) op.own_rows_stored += reply.rows;  // they may be in several batches
  if (reply.code != absl::StatusCode::kOk) {
    op.quorum.No(slot);
  } else if (from != turn.self || op.own_rows_stored == op.rows.size()) {
    op.quorum.Yes(slot);
  }
  if (op.quorum.all_answered()) EndPage(turn, id, op);
}

void Coordinator::EndPage(const Turn& turn, OpId id, PutPageOp& op) {
  if (!op.sent)
    return RefusePage(turn, id, op, TakesNoPage("the call has timed out, or the layout has changed"));
  if (op.quorum.verdict() == Verdict::kMet) {
    Reply(turn, op.origin, {.result = WriteResult{.acks = op.quorum.acks()}});
  } else {
    Fail(turn, op.origin, op.quorum.all_answered() ? WriteLost(op.quorum) : WriteTimedOut(op.quorum));
  }
  for (int slot = 0; slot < op.replicas.size(); ++slot) {
    if (op.quorum.SaidYes(slot) || op.replicas[slot] == turn.self) continue;
    for (const Row& row : op.rows) replica_.Owe(turn, op.replicas[slot], row.row_key, EmptyRecord());
  }
  ops_.erase(id);
}

void Coordinator::RefusePage(const Turn& turn, OpId id, PutPageOp& op, absl::Status status) {
  Fail(turn, op.origin, std::move(status));
  ops_.erase(id);
}

}  // namespace gyre
