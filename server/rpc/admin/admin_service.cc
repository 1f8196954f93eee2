// The operators' service.
#include "server/rpc/admin/admin_service.h"

#include <algorithm>
#include <memory>
#include <spdlog/spdlog.h>
#include <string>
#include <utility>

#include "ring/ownership.h"
#include "server/core/coordinator/call_checks.h"
#include "server/core/coordinator/call_errors.h"
#include "server/core/layout/plan.h"
#include "server/rpc/admin/backup_session.h"
#include "server/rpc/admin/cluster_status.h"
#include "server/rpc/base/convert_control.h"
#include "server/rpc/base/convert_kv.h"
#include "server/rpc/base/status.h"
#include "server/rpc/base/topology.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

void FillRepair(const NodeNumbers& stats, v1::RepairReply& reply) {
  reply.set_rounds(stats.repair.rounds);
  reply.set_busy(stats.repair_busy);
  reply.set_unequal_ranges(stats.unequal_ranges);
  reply.set_ranges(stats.repair.ranges_compared);
  reply.set_records_compared(stats.repair.records_compared);
  reply.set_records_sent(stats.repair.records_sent);
  reply.set_bytes_sent(stats.repair.bytes_sent);
  reply.set_hash_bytes(stats.repair.hash_bytes);
}

void FillHints(const NodeNumbers& stats, v1::HintsReply& reply) {
  reply.set_counted(stats.hints_counted);
  for (const auto& [node, hints] : *stats.hints) {
    v1::HintsFor& to = *reply.add_hints();
    to.set_node(ToString(node));
    to.set_hints(hints.hints);
    to.set_bytes(hints.bytes);
    to.set_delivered(hints.delivered);
  }
}

}  // namespace

grpc::ServerUnaryReactor* AdminService::ClusterStatus(grpc::CallbackServerContext* context,
                                                      const v1::ClusterStatusRequest* request,
                                                      v1::ClusterStatusReply* reply) {
  backend_.access.Track(*context);
  FillClusterStatus(backend_.outlook(), *reply, request->brief());
  return Finished(context, absl::OkStatus());
}

grpc::ServerUnaryReactor* AdminService::Locate(grpc::CallbackServerContext* context,
                                               const v1::LocateRequest* request, v1::LocateReply* reply) {
  const std::shared_ptr<const View> view = backend_.state.view();
  if (view == nullptr) return Finished(context, NotFormed());
  if (absl::Status status = CheckKey(request->key()); !status.ok()) return Finished(context, status);
  const absl::StatusOr<const KeyspaceSpec*> keyspace = FindKeyspace(*view, request->keyspace());
  if (!keyspace.ok()) return Finished(context, keyspace.status());
  const Token token = (*keyspace)->partition.TokenOf(request->key());
  reply->set_token(token.value);
  reply->set_partition(std::string((*keyspace)->partition.PartitionOf(request->key())));
  reply->set_layout_epoch(view->layout.epoch);
  const std::shared_ptr<const ClusterState::Known> known = backend_.state.known();
  for (const Replication& region : view->ReplicationOf(**keyspace).ByRegion()) {
    size_t place = 0;
    for (const MemberIndex index : view->ring.PreferencesIn(region.home(), token)) {
      const Member& member = view->ring.members()[index];
      const auto info = known->find(member.id);
      v1::Node& node = place++ < region.copies() ? *reply->add_primaries() : *reply->add_fallbacks();
      FillNode(backend_.outlook(), member.id, info == known->end() ? nullptr : &info->second, node);
      node.set_zone(member.zone);
      node.set_weight(member.weight);
      node.set_region(member.region);
      node.set_member(true);
    }
  }
  return Finished(context, absl::OkStatus());
}

// The answer comes from the control thread, when the new layout is chosen or cannot be.
template <typename What>
grpc::ServerUnaryReactor* AdminService::Change(grpc::CallbackServerContext* context, What what,
                                               std::string keyspace, v1::KeyspaceReply* reply) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  backend_.control.Change(
      std::move(what), kChangeTimeout,
      [context, reactor, reply, keyspace](absl::StatusOr<std::shared_ptr<const View>> view) {
        if (view.ok()) {
          reply->set_layout_epoch((*view)->layout.epoch);
          const KeyspaceSpec* spec = (*view)->Keyspace(keyspace);
          if (spec != nullptr) FromKeyspace(*spec, *reply->mutable_keyspace());
        }
        AddReasonTrailer(*context, view.status());
        reactor->Finish(ToGrpc(view.status()));
      });
  return reactor;
}

grpc::ServerUnaryReactor* AdminService::CreateKeyspace(grpc::CallbackServerContext* context,
                                                       const v1::CreateKeyspaceRequest* request,
                                                       v1::KeyspaceReply* reply) {
  if (absl::Status status = backend_.access.MayManage(*context, request->keyspace().name()); !status.ok())
    return Finished(context, status);
  backend_.access.LogChange(*context, *request);
  absl::StatusOr<KeyspaceSpec> keyspace = ToKeyspace(request->keyspace());
  if (!keyspace.ok()) return Finished(context, keyspace.status());
  keyspace->strict |= !request->sloppy();
  std::string name = keyspace->name;
  return Change(context, LayoutChange::Create{*std::move(keyspace)}, std::move(name), reply);
}

grpc::ServerUnaryReactor* AdminService::SetKeyspace(grpc::CallbackServerContext* context,
                                                    const v1::SetKeyspaceRequest* request,
                                                    v1::KeyspaceReply* reply) {
  backend_.access.LogChange(*context, *request);
  LayoutChange::Set set = {.name = request->name()};
  absl::StatusOr<std::optional<ReplicaCount>> r = ToReplicaCount("r", request->has_r(), request->r());
  if (!r.ok()) return Finished(context, r.status());
  absl::StatusOr<std::optional<ReplicaCount>> w = ToReplicaCount("w", request->has_w(), request->w());
  if (!w.ok()) return Finished(context, w.status());
  set.r = *r;
  set.w = *w;
  if (request->has_ttl_ms()) set.ttl_ms = request->ttl_ms();
  if (request->has_strict()) set.strict = request->strict();
  return Change(context, std::move(set), request->name(), reply);
}

grpc::ServerUnaryReactor* AdminService::DropKeyspace(grpc::CallbackServerContext* context,
                                                     const v1::DropKeyspaceRequest* request,
                                                     v1::KeyspaceReply* reply) {
  if (absl::Status status = backend_.access.MayManage(*context, request->name()); !status.ok())
    return Finished(context, status);
  backend_.access.LogChange(*context, *request);
  return Change(context, LayoutChange::Drop{request->name()}, request->name(), reply);
}

// Ends the call when the lane answers what `ask` makes; `fill` makes the reply then.
grpc::ServerUnaryReactor* AdminService::OnLane(grpc::CallbackServerContext* context, int64_t timeout_ms_max,
                                               std::function<void()> fill,
                                               const std::function<Input(Ticket, Instant deadline)>& ask) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  const auto place = unary_->Add(
      [reactor, fill = std::move(fill)](const CallResult& result) {
        fill();
        reactor->Finish(ToGrpc(result.status));
      },
      false);
  if (place) {
    const Instant deadline =
        backend_.clock.Read().steady + ServerTimeout(MillisLeft(context->deadline()), timeout_ms_max);
    backend_.inbox.Push(ask(Calls::TicketFor(unary_number_, *place), deadline));
  } else {
    reactor->Finish(ToGrpc(ShutsDown()));
  }
  return reactor;
}

grpc::ServerUnaryReactor* AdminService::Repair(grpc::CallbackServerContext* context,
                                               const v1::RepairRequest* request, v1::RepairReply* reply) {
  if (backend_.state.view() == nullptr) return Finished(context, NotFormed());
  reply->set_node(ToString(backend_.self));
  std::optional<TokenRange> range;
  if (request->has_range()) range = {Token{request->range().begin()}, Token{request->range().end()}};
  if (!request->start() || !request->wait()) {
    if (request->start()) backend_.inbox.Push(RepairNow{.range = range});
    FillRepair(backend_.lane_stats.Read(), *reply);
    return Finished(context, absl::OkStatus());
  }
  // The repair of a range is given up at the deadline, and in a large store it can take hours.
  constexpr int64_t kYearMs = int64_t{365} * 24 * 3600 * 1000;
  return OnLane(
      context, kYearMs, [this, reply] { FillRepair(backend_.lane_stats.Read(), *reply); },
      [range](Ticket ticket, Instant deadline) { return RepairNow{ticket, deadline, range}; });
}

grpc::ServerUnaryReactor* AdminService::NodeDump(grpc::CallbackServerContext* context,
                                                 const v1::NodeDumpRequest* request,
                                                 v1::NodeDumpReply* reply) {
  const std::shared_ptr<const View> view = backend_.state.view();
  if (view == nullptr) return Finished(context, NotFormed());
  if (absl::Status status = CheckKey(request->key()); !status.ok()) return Finished(context, status);
  const absl::StatusOr<const KeyspaceSpec*> keyspace = FindKeyspace(*view, request->keyspace());
  if (!keyspace.ok()) return Finished(context, keyspace.status());
  reply->set_node(ToString(backend_.self));
  const std::string row_key =
      MakeRowKey((*keyspace)->id, (*keyspace)->partition.TokenOf(request->key()).value, request->key());
  const absl::StatusOr<RecordBytes> row = backend_.disk.ReadRow(row_key);
  if (!row.ok()) return Finished(context, row.status());
  if (*row == nullptr) return Finished(context, absl::OkStatus());
  const absl::StatusOr<Record> record = DecodeRecord(**row);
  if (!record.ok()) return Finished(context, record.status());
  reply->set_found(true);
  reply->set_record(**row);
  for (const auto& entry : record->seen.entries()) reply->add_seen(ToString(Dot{entry.actor, entry.counter}));
  for (const Version& version : record->versions) {
    v1::DumpVersion& to = *reply->add_versions();
    to.mutable_value()->set_value(version.value);
    to.mutable_value()->set_dot(ToString(version.dot));
    to.mutable_value()->set_expires_at_ms(version.expires_ms);
    if (!version.write_id.empty()) {
      to.set_write_id(ToString(Token{version.write_id.high}) + ToString(Token{version.write_id.low}));
    }
    to.set_retried(version.retried);
  }
  return Finished(context, absl::OkStatus());
}

grpc::ServerUnaryReactor* AdminService::NodeCompact(grpc::CallbackServerContext* context,
                                                    const v1::NodeCompactRequest* request,
                                                    v1::NodeCompactReply* reply) {
  if (request->start() && !backend_.disk.StartCompaction())
    return Finished(context, absl::UnavailableError("this node is shutting down"));
  if (request->start()) spdlog::info("this node compacts its whole store, as an operator has asked");
  const absl::StatusOr<bool> ended = backend_.disk.CompactionEnded();
  reply->set_node(ToString(backend_.self));
  reply->set_ended(ended.value_or(false));
  reply->set_bytes(backend_.disk.store_bytes());
  return Finished(context, ended.status());
}

grpc::ServerUnaryReactor* AdminService::Hints(grpc::CallbackServerContext* context,
                                              const v1::HintsRequest* request, v1::HintsReply* reply) {
  reply->set_node(ToString(backend_.self));
  if (!request->wait()) {
    FillHints(backend_.lane_stats.Read(), *reply);
    return Finished(context, absl::OkStatus());
  }
  return OnLane(
      context, kTimeoutMsMax, [this, reply] { FillHints(backend_.lane_stats.Read(), *reply); },
      [](Ticket ticket, Instant deadline) { return AwaitHints{ticket, deadline}; });
}

grpc::ServerUnaryReactor* AdminService::NodeStats(grpc::CallbackServerContext* context,
                                                  const v1::NodeStatsRequest* request,
                                                  v1::NodeStatsReply* reply) {
  reply->set_node(ToString(backend_.self));
  backend_.stats(*request, *reply);
  const Instant now = backend_.clock.Read().steady;
  const std::shared_ptr<const View> view = backend_.state.view();
  const auto exists = [&](const std::string& keyspace) {
    return view != nullptr && FindKeyspace(*view, keyspace).ok();
  };
  for (LargeKeys::Large& key : backend_.counters.large_keys.Look(now)) {
    if (!exists(key.keyspace)) continue;
    v1::LargeKey& wire = *reply->add_large_keys();
    wire.set_keyspace(std::move(key.keyspace));
    wire.set_key(std::move(key.key));
    wire.set_bytes(key.bytes);
  }
  HotKeys::Report hot = backend_.counters.hot_keys.Look(now);
  reply->set_calls(hot.calls);
  for (HotKeys::Hot& key : hot.keys) {
    if (!exists(key.keyspace)) continue;
    v1::HotKey& wire = *reply->add_hot_keys();
    wire.set_keyspace(std::move(key.keyspace));
    wire.set_key(std::move(key.key));
    wire.set_calls(key.calls);
    wire.set_too_many(key.too_many);
  }
  return Finished(context, absl::OkStatus());
}

grpc::ServerBidiReactor<v1::BackupRequest, v1::BackupReply>* AdminService::Backup(
    grpc::CallbackServerContext* context) {
  backend_.access.Track(*context);
  return new BackupSession(backend_, backup_under_way_,
                           backend_.access.Identify(*context));  // deletes itself when it is done
}

grpc::ServerUnaryReactor* AdminService::NoteBackup(grpc::CallbackServerContext* context,
                                                   const v1::NoteBackupRequest* request,
                                                   v1::NoteBackupReply*) {
  const uint64_t now_ms = backend_.lane_stats.TimeOfDayMs(backend_.clock.Read());
  const uint64_t made_at_ms = now_ms - std::min(now_ms, request->age_ms());
  return OnPlanner(context, [this, made_at_ms](grpc::ServerUnaryReactor* reactor) {
    reactor->Finish(ToGrpc(backend_.note_backup(made_at_ms)));
  });
}

grpc::ServerUnaryReactor* AdminService::AcceptLoss(grpc::CallbackServerContext* context,
                                                   const v1::AcceptLossRequest* request,
                                                   v1::AcceptLossReply*) {
  if (!backend_.lane_stats.Read().closed)
    return Finished(context,
                    absl::FailedPreconditionError("this node is not closed: it has no loss to accept"));
  backend_.access.LogChange(*context, *request);
  backend_.inbox.Push(gyre::AcceptLoss{});
  return Finished(context, absl::OkStatus());
}

grpc::ServerUnaryReactor* AdminService::AcceptDamage(grpc::CallbackServerContext* context,
                                                     const v1::AcceptDamageRequest* request,
                                                     v1::AcceptDamageReply*) {
  if (request->node() != ToString(backend_.self)) {
    return Finished(context, absl::FailedPreconditionError(
                                 "nothing was changed, because this is " + NodeName(backend_.self) +
                                 ", and the request names another. Ask the damaged node itself"));
  }
  const absl::Status status = backend_.accept_damage();
  if (status.ok()) backend_.access.LogChange(*context, *request);
  return Finished(context, status);
}

}  // namespace gyre
