// From the core's messages to the peers' protocol.
#include <algorithm>
#include <cassert>
#include <utility>

#include "server/core/base/overloaded.h"
#include "server/rpc/base/convert_kv.h"
#include "server/rpc/peer/convert_peer.h"
#include "server/rpc/peer/vote_codes.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

void FromRecord(const RecordBytes& record, std::string& to) {
  if (record) to = *record;
}

void FromRows(std::vector<Row>& rows, google::protobuf::RepeatedPtrField<v1::Row>& to) {
  to.Reserve(static_cast<int>(rows.size()));
  for (Row& row : rows) {
    v1::Row& out = *to.Add();
    out.set_row_key(std::move(row.row_key));
    FromRecord(row.record, *out.mutable_record());
  }
}

struct ToWire {
  v1::PeerMessage& to;

  void operator()(peer::CompareSums& from) const {
    v1::CompareSums& question = *to.mutable_compare_sums();
    for (size_t i = 0; i < from.slices.size(); ++i) {
      v1::Slice& slice = *question.add_slices();
      slice.set_keyspace_id(from.slices[i].keyspace);
      slice.set_begin(from.slices[i].begin.value);
      slice.set_end(from.slices[i].end.value);
      slice.set_sum_high(from.sums[i].high);
      slice.set_sum_low(from.sums[i].low);
    }
    if (!from.edges.empty()) question.set_blocks_begin(std::move(from.edges.front()));
    for (size_t i = 1; i < from.edges.size(); ++i) {
      v1::Block& block = *question.add_blocks();
      block.set_end(std::move(from.edges[i]));
      block.set_sum_high(from.sums[i - 1].high);
      block.set_sum_low(from.sums[i - 1].low);
    }
  }
  void operator()(peer::CompareSumsReply& from) const {
    v1::CompareSumsReply& reply = *to.mutable_compare_sums_reply();
    reply.mutable_unequal()->Assign(from.unequal.begin(), from.unequal.end());
    reply.set_in_doubt(from.in_doubt);
    reply.set_filling(from.filling);
    reply.set_streamed_to(from.streamed_to);
    reply.set_backlogged(from.backlogged);
  }
  void operator()(peer::CompareRows& from) const {
    v1::CompareRows& question = *to.mutable_compare_rows();
    question.set_after(std::move(from.after));
    question.set_end(std::move(from.end));
    question.set_give_only(from.give_only);
    question.set_quick(from.quick);
    question.set_newer_than(from.newer_than.bits());
    for (peer::RowDigest& row : from.rows) {
      v1::RowDigest& out = *question.add_rows();
      out.set_row_key(std::move(row.row_key));
      out.set_hash_high(row.hash.high);
      out.set_hash_low(row.hash.low);
      out.set_newest(row.newest.bits());
    }
  }
  void operator()(peer::CompareRowsReply& from) const {
    v1::CompareRowsReply& reply = *to.mutable_compare_rows_reply();
    reply.set_code(static_cast<uint32_t>(from.code));
    reply.set_covered_to(std::move(from.covered_to));
    for (std::string& row_key : from.wanted) reply.add_wanted(std::move(row_key));
    FromRows(from.rows, *reply.mutable_rows());
    reply.set_cut(from.cut.bits());
  }
  void operator()(peer::Heartbeat& from) const {
    v1::CutState& state = *to.mutable_cut_state();
    state.set_ready(from.cuts.ready.bits());
    state.set_confirmed(from.cuts.confirmed.bits());
    state.set_exchanged(from.cuts.exchanged.bits());
    state.set_cut(from.cuts.cut.bits());
    state.set_all(from.cuts.gc_watermark.bits());
    state.set_filling(from.cuts.incomplete);
    state.set_kept_cut(from.cuts.kept_cut.bits());
    state.set_wall_ms(from.clock.wall_ms);
    state.set_steady_us(static_cast<uint64_t>(from.clock.steady.time_since_epoch().count()));
    state.set_echo_us(static_cast<uint64_t>(from.clock.echo.time_since_epoch().count()));
    state.set_ahead(from.clock.ahead.bits());
    state.set_checked_least_ms(from.clock.checked_least_ms);
    state.set_checked_most_ms(from.clock.checked_most_ms);
    state.set_stopping(from.notices.stopping);
    state.set_releases(from.notices.releases);
    state.set_owes_hints(from.notices.owes_hints);
    state.set_disk(static_cast<uint32_t>(from.condition.disk));
    state.set_round_trip_ms(static_cast<uint32_t>(WholeMillis(from.condition.round_trip)));
  }

  void operator()(peer::Propose& from) const {
    const bool is_offer = std::holds_alternative<peer::Offer>(from.request);
    v1::Propose& asked = is_offer ? *to.mutable_offer()->mutable_proposal() : *to.mutable_propose();
    asked.set_row_key(std::move(from.row_key));
    std::visit(Overloaded{[&](const peer::Read& read) { asked.set_known(read.known.bits()); },
                          [&](const peer::Prepare& prepare) {
                            asked.set_ballot(prepare.ballot.bits());
                            asked.set_known(prepare.known.bits());
                            asked.set_room(static_cast<uint32_t>(prepare.room));
                          },
                          [&](const peer::Accept& accept) {
                            asked.set_record(*accept.record);
                            asked.set_room(static_cast<uint32_t>(accept.room));
                          },
                          [&](const peer::Offer& offer) {
                            asked.set_ballot(offer.ballot.bits());
                            asked.set_known(offer.base.bits());
                            asked.set_record(*offer.record);
                            asked.set_room(static_cast<uint32_t>(offer.room));
                            to.mutable_offer()->set_token(offer.token);
                            to.mutable_offer()->set_cut(offer.cut.bits());
                          }},
               from.request);
  }
  void operator()(peer::Vote& from) const {
    v1::Vote& vote = *to.mutable_vote();
    vote.set_code(static_cast<uint32_t>(WireCodeOf(from)));
    vote.set_ballot(from.ballot.bits());
    if (from.record) vote.set_record(*from.record);
    vote.set_cut(from.cut.bits());
    vote.set_counts(from.counts);
    vote.set_refused_offer(std::move(from.refused_offer));
  }
  void operator()(peer::Reach& from) const {
    v1::Reach& said = *to.mutable_reach();
    said.set_reach(from.reach.bits());
    said.set_of_you(from.of_you.bits());
    said.set_votes(from.votes);
    said.set_asks(from.asks);
    said.set_answers(from.answers);
    said.set_token(from.token);
  }
  void operator()(peer::Forward& from) const {
    v1::ForwardCall& call = *to.mutable_forward();
    call.set_timeout_ms(static_cast<uint32_t>(std::max<int64_t>(WholeMillis(from.timeout), 1)));
    std::visit(Overloaded{[&](PutCall& put) {
                            if (put.delta) return FromCall(std::move(put), *call.mutable_add());
                            FromCall(std::move(put), *call.mutable_put());
                          },
                          [&](GetCall& get) { FromCall(std::move(get), *call.mutable_get()); },
                          [&](DeleteCall& del) { FromCall(std::move(del), *call.mutable_delete_()); },
                          [&](ChangesCall& poll) { FromCall(std::move(poll), *call.mutable_changes()); },
                          [](PutPageCall&) { assert(false); },  // a node that is no replica refuses it
                          [](ScanCall&) { assert(false); }},    // any node coordinates a scan
               from.call);
  }
  // On the wire, a ping is an empty comparison of Merkle hashes with the id of a call.
  void operator()(peer::Ping&) const { to.mutable_compare_sums(); }
  void operator()(peer::Pong&) const { to.mutable_compare_sums_reply(); }
  void operator()(peer::CancelPoll&) const { to.mutable_cancel_poll(); }
  void operator()(peer::ForwardReply& from) const {
    FromResult(std::move(from.result), *to.mutable_forward_reply()->mutable_reply());
  }
  void operator()(peer::StoreRow& from) const {
    v1::StoreRow& store = *to.mutable_store();
    store.set_row_key(std::move(from.row_key));
    FromRecord(from.record, *store.mutable_record());
    store.set_cut(from.cut.bits());
    store.set_hint_for(from.hint_for.value);
    store.set_repair(from.repair);
    store.set_return_more(from.return_more);
    store.set_returned_for(from.returned_for);
    store.set_check(static_cast<v1::StoreRow::OrderCheck>(from.check));
    if (from.attempt.witnesses == 0) return;
    store.set_witnesses(from.attempt.witnesses);
    store.set_write_id_high(from.attempt.write_id.high);
    store.set_write_id_low(from.attempt.write_id.low);
    store.set_limit_ms(from.attempt.limit_ms);
  }
  void operator()(peer::StorePage& from) const {
    FromRows(from.rows, *to.mutable_store_page()->mutable_rows());
    to.mutable_store_page()->set_cut(from.cut.bits());
  }
  void operator()(peer::StoreReply& from) const {
    v1::StoreReply& reply = *to.mutable_store_reply();
    reply.set_code(static_cast<uint32_t>(from.code));
    reply.set_more(from.more);
    reply.set_refilling(from.refilling);
    if (from.unseen != nullptr) FromRecord(from.unseen, *reply.mutable_unseen());
  }
  void operator()(peer::FetchRow& from) const {
    to.mutable_fetch()->set_row_key(std::move(from.row_key));
    to.mutable_fetch()->set_hint_for(from.hint_for.value);
    to.mutable_fetch()->set_without_values(from.without_values);
    if (from.write_id.empty()) return;
    v1::FetchRow& fetch = *to.mutable_fetch();
    *(from.marks ? fetch.mutable_write_id() : fetch.mutable_unmarked_write_id()) = FromWriteId(from.write_id);
  }
  void operator()(peer::FetchReply& from) const {
    v1::FetchReply& reply = *to.mutable_fetch_reply();
    reply.set_code(static_cast<uint32_t>(from.code));
    FromRecord(from.record, *reply.mutable_record());
    reply.set_cut(from.cut.bits());
    reply.set_replaced(from.replaced);
    reply.set_memory_ms(from.memory_ms);
    reply.set_witnesses(from.attempt.witnesses);
    reply.set_limit_ms(from.attempt.limit_ms);
    reply.set_below_floor(from.below_floor);
    reply.set_expects_hints(from.expects_hints);
  }
  void operator()(peer::FetchPage& from) const {
    v1::FetchPage& page = *to.mutable_fetch_page();
    page.set_after(std::move(from.after));
    page.set_end(std::move(from.end));
    page.set_rows_max(from.rows_max);
    page.set_bytes_max(from.bytes_max);
    page.set_move(from.move);
    page.set_of_partition(from.of_partition);
    page.set_reverse(from.reverse);
    page.set_without_values(from.without_values);
    page.set_tells_contested(from.tells_contested);
    if (!from.key_prefix.empty()) page.set_key_prefix(std::move(from.key_prefix));
  }
  void operator()(peer::FetchPageReply& from) const {
    v1::FetchPageReply& reply = *to.mutable_fetch_page_reply();
    reply.set_code(static_cast<uint32_t>(from.code));
    reply.set_complete(from.complete);
    reply.set_skipped(from.skipped);
    reply.mutable_contested()->Add(from.contested.begin(), from.contested.end());
    reply.set_expects_hints(from.expects_hints);
    reply.set_cut(from.cut.bits());
    FromRows(from.rows, *reply.mutable_rows());
  }
};

}  // namespace

void FromMessage(Message&& from, v1::PeerMessage& to) {
  to.set_op(from.op);
  std::visit(ToWire{to}, from.body);
}

LayoutMark LayoutOf(const v1::Frame& frame) {
  return {frame.layout_epoch(), frame.fence(), frame.reads_other()};
}

size_t WireBytes(const Message& message) {
  constexpr size_t kSmall = 64;
  if (const auto* store = std::get_if<peer::StoreRow>(&message.body)) {
    return kSmall + store->row_key.size() + (store->record ? store->record->size() : 0);
  }
  if (const auto* reply = std::get_if<peer::FetchReply>(&message.body)) {
    return kSmall + (reply->record ? reply->record->size() : 0);
  }
  if (const auto* reply = std::get_if<peer::StoreReply>(&message.body))
    return kSmall + (reply->unseen ? reply->unseen->size() : 0);
  if (const auto* asked = std::get_if<peer::Propose>(&message.body)) {
    return kSmall + asked->row_key.size() + asked->record_bytes();
  }
  if (const auto* vote = std::get_if<peer::Vote>(&message.body))
    return kSmall + vote->refused_offer.size() + (vote->record ? vote->record->size() : 0);
  if (const auto* reply = std::get_if<peer::ForwardReply>(&message.body)) {
    const auto* const get = std::get_if<GetResult>(&reply->result.result);
    if (get != nullptr && !get->values.empty()) return 2 * kSmall + get->values.front().value.size();
    if (const auto* const changes = std::get_if<ChangesResult>(&reply->result.result)) {
      size_t bytes = 3 * kSmall;
      if (const auto& all = changes->sources)
        bytes += sizeof(NodeId) * (all->nodes.size() + all->given_up.size());
      for (const std::string& key : changes->keys) bytes += sizeof(std::string) + key.size();
      return bytes;
    }
  }
  if (const auto* forward = std::get_if<peer::Forward>(&message.body)) {
    if (const auto* poll = std::get_if<ChangesCall>(&forward->call))
      return 2 * kSmall + poll->keyspace.size() + poll->prefix.size() + poll->position.size();
    const auto* put = std::get_if<PutCall>(&forward->call);
    return kSmall + kKeyBytesMax + (put ? put->value.size() : 0);
  }
  const auto rows_bytes = [](const std::vector<Row>& rows) {
    size_t bytes = kSmall;
    for (const Row& row : rows) bytes += kSmall + row.row_key.size() + (row.record ? row.record->size() : 0);
    return bytes;
  };
  if (const auto* page = std::get_if<peer::FetchPageReply>(&message.body)) return rows_bytes(page->rows);
  if (const auto* page = std::get_if<peer::StorePage>(&message.body)) return rows_bytes(page->rows);
  if (const auto* compared = std::get_if<peer::CompareRowsReply>(&message.body)) {
    size_t bytes = rows_bytes(compared->rows) + kRowKeyBytesMax;
    for (const std::string& row_key : compared->wanted) bytes += kSmall + row_key.size();
    return bytes;
  }
  if (const auto* compare = std::get_if<peer::CompareRows>(&message.body)) {
    size_t bytes = kSmall + 2 * kRowKeyBytesMax;
    for (const peer::RowDigest& row : compare->rows) bytes += kSmall + row.row_key.size();
    return bytes;
  }
  if (const auto* sums = std::get_if<peer::CompareSums>(&message.body)) {
    size_t bytes = kSmall * (1 + sums->sums.size());
    for (const std::string& edge : sums->edges) bytes += edge.size();
    return bytes;
  }
  return kSmall + kRowKeyBytesMax;
}

}  // namespace gyre
