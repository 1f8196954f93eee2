// Says what inputs, messages and results are.
#include "tests/server/core/describe.h"

#include <string_view>
#include <utility>

#include "server/core/base/overloaded.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

constexpr size_t kShownMax = 40;

std::string Excerpt(std::string_view text) {
  std::string quoted = "\"";
  for (const char c : text.substr(0, kShownMax)) quoted.push_back(c >= ' ' && c <= '~' ? c : '?');
  return quoted + (text.size() > kShownMax ? "...\"" : "\"");
}

std::string KeyOf(std::string_view keyspace, std::string_view key) {
  return (keyspace.empty() ? "default" : std::string(keyspace)) + "/" + Excerpt(key);
}

std::string DescribeCount(const char* name, const std::optional<ReplicaCount>& count) {
  if (!count) return {};
  constexpr const char* kNames[] = {"quorum", "one", "all"};
  const auto how = static_cast<size_t>(count->how);
  return std::string(" ") + name + "=" + (how < 3 ? kNames[how] : std::to_string(count->count));
}

std::string DescribeCode(absl::StatusCode code) { return absl::StatusCodeToString(code); }
std::string DescribeStatus(const absl::Status& status) {
  return status.ok() ? "OK" : DescribeCode(status.code()) + ": " + std::string(status.message());
}

std::string DescribeValues(const std::vector<ReadValue>& values) {
  std::string list;
  for (const ReadValue& value : values) list += (list.empty() ? "" : ", ") + Excerpt(value.value);
  return "[" + list + "]";
}

std::string DescribeFrom(NodeId node) { return node ? ToString(node) : "nobody"; }

}  // namespace

std::string DescribeRowKey(const std::string& row_key) {
  RowKeyParts parts;
  if (!ParseRowKey(row_key, parts)) return "broken row key " + Excerpt(row_key);
  return std::to_string(parts.keyspace) + "/" + Excerpt(parts.key);
}

std::string DescribeRecord(const RecordBytes& bytes) {
  if (bytes == nullptr) return "nothing";
  const absl::StatusOr<Record> record = DecodeRecord(*bytes);
  if (!record.ok()) return "broken record";
  std::string text = "{";
  for (const Version& version : record->versions) {
    text += Excerpt(version.value) + (version.retried ? " retried " : " ") + ToString(version.dot) + ", ";
  }
  return text + "seen " + ToString(record->seen) +
         (record->superseded.empty() ? "}"
                                     : ", " + std::to_string(record->superseded.size()) + " ids superseded}");
}

std::string Describe(const Call& call) {
  return std::visit(
      Overloaded{
          [](const PutCall& put) {
            return "put " + KeyOf(put.keyspace, put.key) + "=" + Excerpt(put.value) +
                   DescribeCount("w", put.w) + (put.context ? " with context" : "") +
                   (put.if_version ? " if " + std::to_string(*put.if_version) : "") +
                   (put.delta ? " plus " + std::to_string(*put.delta) : "") + (put.retry ? " again" : "");
          },
          [](const PutPageCall& page) {
            return "put a page of " + std::to_string(page.puts.size()) + " keys";
          },
          [](const ChangesCall& changes) { return "changes of " + KeyOf(changes.keyspace, changes.prefix); },
          [](const GetCall& get) {
            return "get " + KeyOf(get.keyspace, get.key) + DescribeCount("r", get.r);
          },
          [](const DeleteCall& del) {
            return "delete " + KeyOf(del.keyspace, del.key) + DescribeCount("w", del.w) +
                   (del.context ? " with context" : "");
          },
          [](const ScanCall& scan) {
            return "scan " + KeyOf(scan.keyspace, scan.prefix) + DescribeCount("r", scan.r) +
                   (scan.cursor.empty() ? "" : " from " + DescribeRowKey(scan.cursor));
          },
      },
      call);
}

std::string Describe(const CallResult& result) {
  if (!result.status.ok()) return DescribeStatus(result.status);
  return std::visit(
      Overloaded{
          [](std::monostate) { return std::string("OK"); },
          [](const WriteResult& write) { return "OK, on " + std::to_string(write.acks) + " replicas"; },
          [](const GetResult& get) { return "OK " + DescribeValues(get.values); },
          [](const ChangesResult& changes) {
            std::string text = changes.overrun ? "OK overrun" : changes.gap ? "OK gap" : "OK changed:";
            for (const std::string& key : changes.keys) text += " " + Excerpt(key);
            return text + (changes.at_end ? "" : " ...");
          },
          [](const ScanResult& scan) {
            return "OK " + std::to_string(scan.rows.size()) + " rows" +
                   (scan.next_cursor.empty() ? ", complete" : " up to " + DescribeRowKey(scan.next_cursor));
          },
      },
      result.result);
}

std::string Describe(const Message& message) {
  return "op " + std::to_string(message.op) + " " +
         std::visit(
             Overloaded{
                 [](const peer::Forward& forward) {
                   return "forward within " + std::to_string(forward.timeout.count()) +
                          " us: " + Describe(forward.call);
                 },
                 [](const peer::CancelPoll&) { return std::string("cancel the poll"); },
                 [](const peer::ForwardReply& reply) { return "forwarded: " + Describe(reply.result); },
                 [](const peer::StoreRow& store) {
                   return (store.repair ? "repair " : "store ") + DescribeRowKey(store.row_key) +
                          (!store.cut.is_zero() ? " at cut " + std::to_string(store.cut.bits()) : "") +
                          (store.hint_for ? " for " + ToString(store.hint_for) : "") + " " +
                          DescribeRecord(store.record);
                 },
                 [](const peer::StorePage& page) {
                   return "store " + std::to_string(page.rows.size()) + " rows from " +
                          DescribeRowKey(page.rows.front().row_key);
                 },
                 [](const peer::StoreReply& reply) { return "stored: " + DescribeCode(reply.code); },
                 [](const peer::FetchRow& fetch) {
                   return "fetch " + DescribeRowKey(fetch.row_key) +
                          (fetch.hint_for ? " for " + ToString(fetch.hint_for) : "") +
                          (fetch.write_id.empty() ? "" : " for a retry");
                 },
                 [](const peer::FetchReply& reply) {
                   return "fetched: " + (reply.code == absl::StatusCode::kOk ? DescribeRecord(reply.record)
                                                                             : DescribeCode(reply.code));
                 },
                 [](const peer::FetchPage& fetch) {
                   return "fetch " + std::to_string(fetch.rows_max) + " rows after " +
                          DescribeRowKey(fetch.after);
                 },
                 [](const peer::FetchPageReply& reply) {
                   return "fetched: " + DescribeCode(reply.code) + " " + std::to_string(reply.rows.size()) +
                          " rows" + (reply.complete ? ", complete" : "");
                 },
                 [](const peer::CompareSums& asked) {
                   return "compare " + std::to_string(asked.sums.size()) +
                          (asked.edges.empty() ? " sums" : " blocks");
                 },
                 [](const peer::CompareSumsReply& reply) {
                   return std::to_string(reply.unequal.size()) + " sums unequal" +
                          (reply.in_doubt ? ", in doubt" : "");
                 },
                 [](const peer::CompareRows& asked) {
                   return "compare " + std::to_string(asked.rows.size()) + " rows after " +
                          DescribeRowKey(asked.after);
                 },
                 [](const peer::CompareRowsReply& reply) {
                   return "compared: " + DescribeCode(reply.code) + " " +
                          std::to_string(reply.wanted.size()) + " wanted, " +
                          std::to_string(reply.rows.size()) + " sent";
                 },
                 [](const peer::Propose& asked) {
                   const std::string key = DescribeRowKey(asked.row_key);
                   return std::visit(
                       Overloaded{[&](const peer::Read&) { return "read " + key; },
                                  [&](const peer::Prepare& prepare) {
                                    return "prepare " + std::to_string(prepare.ballot.bits()) + " of " + key;
                                  },
                                  [&](const peer::Accept& accept) {
                                    return "accept " + key + " at " +
                                           std::to_string(BallotOf(accept.record).bits());
                                  },
                                  [&](const peer::Offer& offer) {
                                    return "offer " + key + " at " + std::to_string(offer.ballot.bits()) +
                                           " on " + std::to_string(offer.base.bits());
                                  }},
                       asked.request);
                 },
                 [](const peer::Ping&) { return std::string("ping"); },
                 [](const peer::Pong&) { return std::string("pong"); },
                 [](const peer::Vote& vote) {
                   constexpr const char* kResults[] = {"OK",      "outbid",  "abstains",
                                                       "no room", "ABORTED", "busy"};
                   const std::string result = vote.result == peer::VoteResult::kFailed
                                                  ? DescribeCode(vote.error)
                                                  : kResults[static_cast<size_t>(vote.result)];
                   return "voted: " + result + " " + std::to_string(vote.ballot.bits()) +
                          (vote.counts ? ", counts" : "");
                 },
                 [](const peer::Reach& said) {
                   return "reaches " + std::to_string(said.reach.bits()) + (said.votes ? "" : ", abstains") +
                          (said.asks == 0 ? "" : ", catches up");
                 },
                 [](const peer::Heartbeat& heartbeat) {
                   const peer::CutReport& state = heartbeat.cuts;
                   return "ready to " + std::to_string(state.ready.bits()) + ", confirmed " +
                          std::to_string(state.confirmed.bits()) + ", exchanged " +
                          std::to_string(state.exchanged.bits()) + ", holds " +
                          std::to_string(state.cut.bits()) + (state.incomplete ? ", filling" : "") +
                          ", disk " + std::to_string(static_cast<int>(heartbeat.condition.disk)) +
                          ", round trip " + std::to_string(heartbeat.condition.round_trip.count() / 1000) +
                          " ms";
                 },
             },
             message.body);
}

std::string Describe(RowCause cause) {
  constexpr const char* kNames[] = {"written",   "merged",      "streamed", "collected",
                                    "delivered", "handed over", "cleared",  "vetted"};
  return kNames[static_cast<size_t>(cause)];
}

std::string Describe(const Input& input) {
  return std::visit(
      Overloaded{
          [](const ClientCall& call) {
            return "client's call " + std::to_string(call.ticket.value) + ": " + Describe(call.call);
          },
          [](const FromPeer& message) {
            return "from " + ToString(message.from) + " " + Describe(message.message);
          },
          [](const RowRead& read) {
            return "read " + DescribeRowKey(read.row_key) + ": " +
                   (read.record.ok() ? DescribeRecord(*read.record) : DescribeStatus(read.record.status()));
          },
          [](const PageRead& read) {
            return "read a page of " + std::to_string(read.reply.rows.size()) + " rows";
          },
          [](const Committed& batch) {
            return "committed " + std::to_string(batch.rows.size()) + " rows" +
                   (batch.actor ? " and the clock: " : ": ") + DescribeStatus(batch.status);
          },
          [](const PeerUp& peer) { return "peer up " + ToString(peer.node); },
          [](const PeerDown& peer) { return "peer down " + ToString(peer.node); },
          [](const NewLayouts& next) {
            return "layout " + std::to_string(next.layouts.view->layout.epoch) +
                   (next.layouts.moving() ? ", moving" : "");
          },
          [](const StoreHealth& health) { return "disk: " + DescribeStatus(health.status); },
          [](const FullPartitions& full) {
            return std::to_string(full.floors.size()) + " partitions are full";
          },
          [](const AnnounceStop&) { return std::string("announce the stop"); },
          [](const NewLimits&) { return std::string("new limits"); },
          [](const Drain&) { return std::string("drain"); },
          [](const SumsRead& read) { return "read " + std::to_string(read.sums.size()) + " sums"; },
          [](const RepairNow& repair) {
            return std::string(repair.range ? "compare a range with its replicas"
                                            : "compare with all replicas");
          },
          [](const ResumeWrite& resume) { return "resume op " + std::to_string(resume.op); },
          [](const AwaitHints&) { return std::string("tell when all hints are delivered"); },
          [](const ResumeHint& resume) { return "resume hint " + std::to_string(resume.op); },
          [](const Confirmations& stored) {
            return "from " + ToString(stored.from) + " stored " + std::to_string(stored.ops.size()) + " rows";
          },
          [](const BulkDone& done) { return std::to_string(done.bytes) + " bytes were read in bulk"; },
          [](const PollCancelled&) { return std::string("a poll is cancelled"); },
          [](const AcceptLoss&) { return std::string("accept the loss"); },
          [](const ControlMoves&) { return std::string("control movement"); },
          [](const EraseRow& asked) { return "erase " + DescribeRowKey(asked.row_key); },
      },
      input);
}

std::string Describe(const Outbox& out) {
  std::string text;
  for (const Outbox::Send& send : out.sends)
    text += "send " + ToString(send.to) + " " + Describe(send.message) + "\n";
  for (const std::string& row_key : out.reads) text += "read " + DescribeRowKey(row_key) + "\n";
  for (const SumRequest& request : out.sum_reads) {
    text += "read " + std::to_string(request.slices.size()) + " sums for " + DescribeFrom(request.asked_by) +
            "\n";
  }
  for (const PageRequest& request : out.page_reads) {
    text += "read a page after " + DescribeRowKey(request.page.after) + " for " +
            DescribeFrom(request.asked_by) + "\n";
  }
  for (const RowCommit& row : out.commits) {
    text += "commit " + DescribeRowKey(row.row_key) + " " + DescribeRecord(row.after) + " for " +
            DescribeFrom(row.asked_by) + "\n";
  }
  if (out.actor) text += "commit the clock, incarnation " + std::to_string(out.actor->incarnation) + "\n";
  if (out.cuts) {
    text += "commit that " + std::to_string(out.cuts->confirmed.bits()) + " is confirmed and " +
            std::to_string(out.cuts->cut.bits()) + " held\n";
  }
  for (const Outbox::Reply& reply : out.replies) {
    text += "answer call " + std::to_string(reply.ticket.value) + ": " + Describe(reply.result) + "\n";
  }
  if (out.layout_wanted_from) text += "fetch a newer layout\n";
  return text;
}

}  // namespace gyre
