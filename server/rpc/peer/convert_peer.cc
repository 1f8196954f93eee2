// From the peers' protocol to the core's messages.
#include "server/rpc/peer/convert_peer.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "ring/token.h"
#include "server/rpc/base/convert_kv.h"
#include "server/rpc/peer/vote_codes.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

absl::Status Refused(const char* why) {
  return absl::InvalidArgumentError(std::string("peer message: ") + why);
}

// Whether its token is its key's depends on its keyspace, which the core knows.
bool GoodRowKey(const std::string& row_key) {
  RowKeyParts parts;
  return row_key.size() <= kRowKeyBytesMax && ParseRowKey(row_key, parts) && !parts.key.empty();
}

RecordBytes ToRecord(std::string&& bytes) {
  return bytes.empty() ? nullptr : std::make_shared<const std::string>(std::move(bytes));
}

absl::Status ToRows(google::protobuf::RepeatedPtrField<v1::Row>& from, std::vector<Row>& to) {
  to.reserve(static_cast<size_t>(from.size()));
  for (v1::Row& row : from) {
    if (!GoodRowKey(row.row_key())) return Refused("a row key of a page is invalid");
    if (!to.empty() && row.row_key() <= to.back().row_key) return Refused("a page is not in order");
    if (row.record().empty()) return Refused("a row of a page has no record");
    to.push_back({std::move(*row.mutable_row_key()), ToRecord(std::move(*row.mutable_record()))});
  }
  return absl::OkStatus();
}

absl::StatusOr<peer::Forward> ToForward(v1::ForwardCall&& from) {
  if (from.call_case() == v1::ForwardCall::CALL_NOT_SET) return Refused("a forwarded call is empty");
  absl::StatusOr<Call> call = from.has_put()       ? ToCall(std::move(*from.mutable_put()))
                              : from.has_add()     ? ToCall(std::move(*from.mutable_add()))
                              : from.has_changes() ? ToCall(std::move(*from.mutable_changes()))
                              : from.has_get()     ? ToCall(std::move(*from.mutable_get()))
                                                   : ToCall(std::move(*from.mutable_delete_()));
  if (!call.ok()) return call.status();
  return peer::Forward{*std::move(call), Millis(from.timeout_ms())};
}

absl::StatusOr<peer::FetchPageReply> ToPageReply(v1::FetchPageReply&& from) {
  peer::FetchPageReply reply = {.code = static_cast<absl::StatusCode>(from.code()),
                                .complete = from.complete(),
                                .skipped = from.skipped(),
                                .cut = Timestamp(from.cut()),
                                .contested = {from.contested().begin(), from.contested().end()},
                                .expects_hints = from.expects_hints()};
  if (!std::ranges::is_sorted(reply.contested)) return Refused("contested rows are not in order");
  if (absl::Status status = ToRows(*from.mutable_rows(), reply.rows); !status.ok()) return status;
  return reply;
}

bool GoodSpan(const std::string& after, const std::string& end) {
  return after.size() <= kRowKeyBytesMax + 1 && end.size() <= kRowKeyBytesMax + 1 && after < end;
}

absl::StatusOr<peer::CompareSums> ToCompareBlocks(const v1::CompareSums& from) {
  if (from.slices_size() > 0 || static_cast<size_t>(from.blocks_size()) > peer::CompareSums::kBlocksMax) {
    return Refused("too many blocks to compare");
  }
  peer::CompareSums to = {.edges = {from.blocks_begin()}};
  for (const v1::Block& block : from.blocks()) {
    if (!GoodSpan(to.edges.back(), block.end())) return Refused("blocks to compare are not in order");
    to.edges.push_back(block.end());
    to.sums.push_back({block.sum_high(), block.sum_low()});
  }
  return to;
}

absl::StatusOr<peer::CompareSums> ToCompareSums(const v1::CompareSums& from) {
  if (from.blocks_size() > 0) return ToCompareBlocks(from);
  if (static_cast<size_t>(from.slices_size()) > peer::CompareSums::kSlicesMax) {
    return Refused("too many Merkle hashes to compare");
  }
  peer::CompareSums to;
  to.slices.reserve(static_cast<size_t>(from.slices_size()));
  to.sums.reserve(static_cast<size_t>(from.slices_size()));
  for (const v1::Slice& slice : from.slices()) {
    to.slices.push_back({slice.keyspace_id(), Token{slice.begin()}, Token{slice.end()}});
    to.sums.push_back({slice.sum_high(), slice.sum_low()});
  }
  return to;
}

absl::StatusOr<peer::CompareRows> ToCompareRows(v1::CompareRows&& from) {
  peer::CompareRows to = {std::move(*from.mutable_after()), std::move(*from.mutable_end())};
  if (!GoodSpan(to.after, to.end)) return Refused("rows to compare end before they begin");
  if (static_cast<size_t>(from.rows_size()) > ScanCall::kRowsMax) return Refused("too many rows to compare");
  to.give_only = from.give_only();
  to.quick = from.quick();
  to.newer_than = Timestamp(from.newer_than());
  to.rows.reserve(static_cast<size_t>(from.rows_size()));
  for (v1::RowDigest& row : *from.mutable_rows()) {
    const std::string& last = to.rows.empty() ? to.after : to.rows.back().row_key;
    if (!GoodRowKey(row.row_key()) || row.row_key() <= last || row.row_key() >= to.end) {
      return Refused("rows to compare are not in order");
    }
    to.rows.push_back(
        {std::move(*row.mutable_row_key()), {row.hash_high(), row.hash_low()}, Timestamp(row.newest())});
  }
  return to;
}

uint8_t ToWitnesses(uint32_t count) { return static_cast<uint8_t>(std::min<uint32_t>(count, UINT8_MAX)); }

// On the wire, the fields that are set tell a read, a prepare and an accept apart.
peer::Propose::Request ToPaxosRequest(v1::Propose& asked, const v1::Offer* offer) {
  const peer::Room room =
      asked.room() == static_cast<uint32_t>(peer::Room::kDeletes) ? peer::Room::kDeletes : peer::Room::kPuts;
  RecordBytes record = ToRecord(std::move(*asked.mutable_record()));
  if (offer != nullptr) {
    return peer::Offer{.ballot = Timestamp(asked.ballot()),
                       .base = Timestamp(asked.known()),
                       .record = std::move(record),
                       .room = room,
                       .token = offer->token(),
                       .cut = Timestamp(offer->cut())};
  }
  if (record != nullptr) return peer::Accept{std::move(record), room};
  if (asked.ballot() != 0)
    return peer::Prepare{
        .ballot = Timestamp(asked.ballot()), .known = Timestamp(asked.known()), .room = room};
  return peer::Read{Timestamp(asked.known())};
}

}  // namespace

absl::StatusOr<Message> ToMessage(v1::PeerMessage&& from) {
  Message message = {.op = from.op()};
  switch (from.body_case()) {
    case v1::PeerMessage::kForward: {
      absl::StatusOr<peer::Forward> forward = ToForward(std::move(*from.mutable_forward()));
      if (!forward.ok()) return forward.status();
      message.body = *std::move(forward);
      return message;
    }
    case v1::PeerMessage::kForwardReply:
      message.body = peer::ForwardReply{ToResult(std::move(*from.mutable_forward_reply()->mutable_reply()))};
      return message;
    case v1::PeerMessage::kStore: {
      v1::StoreRow& store = *from.mutable_store();
      if (!GoodRowKey(store.row_key())) return Refused("the row key of a store is invalid");
      if (store.record().empty()) return Refused("a store has no record");
      if (!v1::StoreRow::OrderCheck_IsValid(store.check())) return Refused("a store has an unknown check");
      message.body = peer::StoreRow{
          std::move(*store.mutable_row_key()),
          ToRecord(std::move(*store.mutable_record())),
          Timestamp(store.cut()),
          NodeId{store.hint_for()},
          store.repair(),
          store.return_more(),
          store.returned_for(),
          /*as_delete=*/false,
          static_cast<peer::OrderCheck>(store.check()),
          {{store.write_id_high(), store.write_id_low()}, store.limit_ms(), ToWitnesses(store.witnesses())}};
      return message;
    }
    case v1::PeerMessage::kStorePage: {
      auto& rows = *from.mutable_store_page()->mutable_rows();
      if (rows.empty() || static_cast<size_t>(rows.size()) > PutPageCall::kRowsMax)
        return Refused("a page to store has no rows, or too many");
      peer::StorePage page = {.cut = Timestamp(from.store_page().cut())};
      if (absl::Status status = ToRows(rows, page.rows); !status.ok()) return status;
      message.body = std::move(page);
      return message;
    }
    case v1::PeerMessage::kStoreReply: {
      v1::StoreReply& reply = *from.mutable_store_reply();
      message.body = peer::StoreReply{.code = static_cast<absl::StatusCode>(reply.code()),
                                      .more = reply.more(),
                                      .refilling = reply.refilling(),
                                      .unseen = ToRecord(std::move(*reply.mutable_unseen()))};
      return message;
    }
    case v1::PeerMessage::kFetch: {
      if (!GoodRowKey(from.fetch().row_key())) return Refused("the row key of a fetch is invalid");
      const bool marks = from.fetch().unmarked_write_id().empty();
      const absl::StatusOr<WriteId> write_id =
          ToWriteId(marks ? from.fetch().write_id() : from.fetch().unmarked_write_id());
      if (!write_id.ok()) return write_id.status();
      message.body =
          peer::FetchRow{std::move(*from.mutable_fetch()->mutable_row_key()), NodeId{from.fetch().hint_for()},
                         *write_id, marks, from.fetch().without_values()};
      return message;
    }
    case v1::PeerMessage::kFetchReply: {
      v1::FetchReply& reply = *from.mutable_fetch_reply();
      message.body =
          peer::FetchReply{static_cast<absl::StatusCode>(reply.code()),
                           ToRecord(std::move(*reply.mutable_record())),
                           Timestamp(reply.cut()),
                           reply.replaced(),
                           reply.memory_ms(),
                           reply.expects_hints(),
                           {.limit_ms = reply.limit_ms(), .witnesses = ToWitnesses(reply.witnesses())},
                           reply.below_floor()};
      return message;
    }
    case v1::PeerMessage::kFetchPage: {
      v1::FetchPage& page = *from.mutable_fetch_page();
      if (!GoodSpan(page.after(), page.end())) return Refused("a page ends before it begins");
      if (page.move() && (page.without_values() || !page.key_prefix().empty()))
        return Refused("a page that is to be stored must have all its rows and values");
      message.body = peer::FetchPage{std::move(*page.mutable_after()),
                                     std::move(*page.mutable_end()),
                                     page.rows_max(),
                                     page.bytes_max(),
                                     /*skip_damage=*/false,
                                     page.move(),
                                     page.of_partition(),
                                     page.reverse(),
                                     page.without_values(),
                                     /*newer_than=*/Timestamp(),
                                     page.tells_contested(),
                                     std::move(*page.mutable_key_prefix())};
      return message;
    }
    case v1::PeerMessage::kFetchPageReply: {
      absl::StatusOr<peer::FetchPageReply> reply = ToPageReply(std::move(*from.mutable_fetch_page_reply()));
      if (!reply.ok()) return reply.status();
      message.body = *std::move(reply);
      return message;
    }
    case v1::PeerMessage::kCompareSums: {
      absl::StatusOr<peer::CompareSums> sums = ToCompareSums(from.compare_sums());
      if (!sums.ok()) return sums.status();
      if (KindOf(message.op) == OpKind::kCall && sums->sums.empty()) return Message{message.op, peer::Ping{}};
      message.body = *std::move(sums);
      return message;
    }
    case v1::PeerMessage::kCompareSumsReply: {
      const v1::CompareSumsReply& reply = from.compare_sums_reply();
      // Each slice once: the asker looks into all of them.
      if (static_cast<size_t>(reply.unequal_size()) > peer::CompareSums::kSlicesMax ||
          std::ranges::adjacent_find(reply.unequal(), std::greater_equal<>()) != reply.unequal().end()) {
        return Refused("unequal slices are not in order");
      }
      if (KindOf(message.op) == OpKind::kCall) return Message{message.op, peer::Pong{}};
      message.body = peer::CompareSumsReply{{reply.unequal().begin(), reply.unequal().end()},
                                            reply.in_doubt(),
                                            reply.filling(),
                                            reply.streamed_to(),
                                            reply.backlogged()};
      return message;
    }
    case v1::PeerMessage::kCompareRows: {
      absl::StatusOr<peer::CompareRows> rows = ToCompareRows(std::move(*from.mutable_compare_rows()));
      if (!rows.ok()) return rows.status();
      message.body = *std::move(rows);
      return message;
    }
    case v1::PeerMessage::kCompareRowsReply: {
      v1::CompareRowsReply& reply = *from.mutable_compare_rows_reply();
      peer::CompareRowsReply to = {static_cast<absl::StatusCode>(reply.code()),
                                   std::move(*reply.mutable_covered_to())};
      if (static_cast<size_t>(reply.wanted_size()) > ScanCall::kRowsMax)
        return Refused("too many rows wanted");
      for (std::string& row_key : *reply.mutable_wanted()) to.wanted.push_back(std::move(row_key));
      if (absl::Status status = ToRows(*reply.mutable_rows(), to.rows); !status.ok()) return status;
      to.cut = Timestamp(reply.cut());
      message.body = std::move(to);
      return message;
    }
    case v1::PeerMessage::kCutState: {
      const v1::CutState& state = from.cut_state();
      if (Timestamp(std::max({state.ready(), state.confirmed(), state.exchanged(), state.cut(), state.all(),
                              state.kept_cut()})) > kTimestampMax ||
          std::max({state.wall_ms(), state.steady_us() / 1000, state.echo_us() / 1000,
                    state.checked_least_ms(), state.checked_most_ms()}) > kTimestampMax.millis()) {
        return Refused("a counter or a clock is out of range");
      }
      message.body = peer::Heartbeat{
          {.ready = Timestamp(state.ready()),
           .confirmed = Timestamp(state.confirmed()),
           .exchanged = Timestamp(state.exchanged()),
           .cut = Timestamp(state.cut()),
           .gc_watermark = Timestamp(state.all()),
           .incomplete = state.filling(),
           .kept_cut = Timestamp(state.kept_cut())},
          {.wall_ms = state.wall_ms(),
           .steady = Instant(Duration(static_cast<int64_t>(state.steady_us()))),
           .echo = Instant(Duration(static_cast<int64_t>(state.echo_us()))),
           .ahead = Timestamp(state.ahead()),
           .checked_least_ms = state.checked_least_ms(),
           .checked_most_ms = state.checked_most_ms()},
          {.stopping = state.stopping(), .releases = state.releases(), .owes_hints = state.owes_hints()},
          {.disk = static_cast<peer::Condition::Disk>(
               std::min(state.disk(), static_cast<uint32_t>(peer::Condition::Disk::kStalled))),
           .round_trip = Millis(state.round_trip_ms())}};
      return message;
    }
    case v1::PeerMessage::kPropose:
    case v1::PeerMessage::kOffer: {
      v1::Propose& asked =
          from.has_offer() ? *from.mutable_offer()->mutable_proposal() : *from.mutable_propose();
      if (from.has_offer() && (from.offer().token() == 0 || asked.ballot() == 0 || asked.record().empty()))
        return Refused("an offer lacks its token, its ballot or its record");
      if (!GoodRowKey(asked.row_key()) || Timestamp(asked.ballot()) > kBallotMax)
        return Refused("a proposal has no row key, or a ballot out of range");
      message.body = peer::Propose{std::move(*asked.mutable_row_key()),
                                   ToPaxosRequest(asked, from.has_offer() ? &from.offer() : nullptr)};
      return message;
    }
    case v1::PeerMessage::kVote: {
      v1::Vote& vote = *from.mutable_vote();
      if (!vote.refused_offer().empty() && !GoodRowKey(vote.refused_offer()))
        return Refused("a vote refuses an offer for something that is no row key");
      const auto code = static_cast<absl::StatusCode>(vote.code());
      message.body = peer::Vote{VoteResultOf(code),
                                Timestamp(vote.ballot()),
                                ToRecord(std::move(*vote.mutable_record())),
                                Timestamp(vote.cut()),
                                vote.counts(),
                                code,
                                std::move(*vote.mutable_refused_offer())};
      return message;
    }
    case v1::PeerMessage::kReach: {
      const v1::Reach& said = from.reach();
      if (Timestamp(std::max(said.reach(), said.of_you())) > kBallotMax)
        return Refused("a promise bound is out of range");
      message.body = peer::Reach{Timestamp(said.reach()),
                                 Timestamp(said.of_you()),
                                 said.votes(),
                                 said.asks(),
                                 said.answers(),
                                 said.token()};
      return message;
    }
    case v1::PeerMessage::kCancelPoll:
      message.body = peer::CancelPoll{};
      return message;
    case v1::PeerMessage::BODY_NOT_SET:
      break;
  }
  return Refused("it is of a kind that this version does not know");
}

}  // namespace gyre
