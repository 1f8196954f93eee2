// Reads, promises and accepts.
#include "server/core/consensus/register_acceptor.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "server/core/base/overloaded.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

size_t BytesOfPromise(const std::string& row_key) { return 64 + row_key.size(); }

const std::string& RowKeyIn(const FromPeer& input) {
  return std::get<peer::Propose>(input.message.body).row_key;
}

void SendVote(const Turn& turn, const FromPeer& input, peer::Vote vote) {
  const auto& asked = std::get<peer::Propose>(input.message.body);
  // An offer that is stored gets a StoreReply.
  if (std::holds_alternative<peer::Offer>(asked.request)) vote.refused_offer = asked.row_key;
  turn.Send(input.from, input.message.op, std::move(vote));
}

}  // namespace

RegisterAcceptor::RegisterAcceptor(Replica& replica, VoterState stored, uint64_t first_token)
    : replica_(replica),
      right_(replica, std::move(stored)),
      tokens_(first_token),
      blanket_promise_(right_.durable().reach) {}

absl::StatusCode RegisterAcceptor::Check(const Turn& turn, const peer::Propose& asked) const {
  RowKeyParts parts;
  ParseRowKey(asked.row_key, parts);
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(parts.keyspace);
  if (keyspace == nullptr) return kWrongLayout;
  if (!keyspace->linearizable()) return absl::StatusCode::kInvalidArgument;
  const auto* const offer = std::get_if<peer::Offer>(&asked.request);
  if (offer != nullptr && BallotOf(offer->record) != offer->ballot) return absl::StatusCode::kInvalidArgument;
  if (!replica_.state().CanAcceptWrite(asked.row_key) || !replica_.cuts().known) return kWrongLayout;
  // This node's own rounds succeed without its disk. If that hangs, their rows would fill the memory.
  if (asked.record_bytes() > 0 && replica_.disk_is_overloaded()) return absl::StatusCode::kResourceExhausted;
  return absl::StatusCode::kOk;
}

// An offer may wait for its row or for the reach, and the token may be revoked meanwhile.
bool RegisterAcceptor::HasValidToken(const FromPeer& input, peer::Offer& offer) {
  if (!tokens_.IsValid(input.from, offer.token)) return false;
  return std::exchange(offer.has_waited, true) || tokens_.IsNewest(input.from, input.message.op);
}

// If the proposer's cut is behind, this node may have erased a row that is newer than the base.
bool RegisterAcceptor::IsBaseCurrent(const peer::Offer& offer, const RecordBytes& row) const {
  return BallotOf(row) <= offer.base && offer.cut >= replica_.cuts().forgotten;
}

void RegisterAcceptor::Answer(const Turn& turn, FromPeer input, bool is_reserved) {
  auto& asked = std::get<peer::Propose>(input.message.body);
  const auto refuse = [&](peer::VoteResult result, Timestamp bar = {}) {
    SendVote(turn, input, {.result = result, .ballot = bar});
  };
  if (auto* const offer = std::get_if<peer::Offer>(&asked.request); offer && !HasValidToken(input, *offer))
    return refuse(peer::VoteResult::kFailed);
  if (const absl::StatusCode code = Check(turn, asked); code != absl::StatusCode::kOk) {
    return turn.Send(input.from, input.message.op, peer::Vote::Of(code));
  }
  if (!std::holds_alternative<peer::Accept>(asked.request) && !right_.CanVoteOn(asked.row_key))
    return refuse(peer::VoteResult::kAbstains);
  if (is_reserved) return refuse(peer::VoteResult::kOutbid, Bar(asked.row_key));
  const RowTable::Entry* const row = replica_.rows().Find(asked.row_key);
  if (row == nullptr) {
    const std::string row_key = asked.row_key;
    return replica_.rows().Park(row_key, std::move(input), turn.out);
  }
  std::visit(Overloaded{[&](const peer::Read& read) { Read(turn, input, read, row->committed); },
                        [&](const peer::Prepare& prepare) {
                          if (TryToPromise(turn, input, prepare.ballot, prepare.room, row->latest))
                            SendVote(turn, input, Showing(row->latest, prepare.known));
                        },
                        [&](peer::Accept& accept) { Accept(turn, input, std::move(accept), row->latest); },
                        [&](peer::Offer& offer) {
                          if (!IsBaseCurrent(offer, row->latest))
                            return refuse(peer::VoteResult::kOutbid, BallotOf(row->latest));
                          // Not through Accept, which may refuse a row and still keep it.
                          if (TryToPromise(turn, input, offer.ballot, offer.room, row->latest))
                            Store(turn, input, std::move(offer.record), offer.room);
                        }},
             asked.request);
}

// The row may be a copy, which is as good as an accept only where that would not be refused. A promise that
// the stable cut has passed forbids nothing: what was proposed under it is with all replicas, or never will
// be.
void RegisterAcceptor::Read(const Turn& turn, const FromPeer& input, const peer::Read& read,
                            const RecordBytes& row) const {
  peer::Vote vote = Showing(row, read.known);
  vote.counts = Promised(RowKeyIn(input)) <= std::max(vote.ballot, replica_.cuts().gc_watermark);
  // The lack of a row is no copy of anything. Where a majority has none, no value is decided.
  if (row == nullptr) vote.counts = true;
  turn.Send(input.from, input.message.op, std::move(vote));
}

// Returns false if the request was refused, or waits for a new reach. The ballot must be strictly above the
// earlier ones. It names no node, so two proposers could otherwise both get a majority for it.
bool RegisterAcceptor::TryToPromise(const Turn& turn, FromPeer& input, Timestamp ballot, peer::Room room,
                                    const RecordBytes& row) {
  const auto& asked = std::get<peer::Propose>(input.message.body);
  const auto refuse = [&](peer::Vote vote) {
    SendVote(turn, input, std::move(vote));
    return false;
  };
  const Timestamp bar = std::max(Bar(asked.row_key), BallotOf(row));
  if (ballot <= bar) return refuse({.result = peer::VoteResult::kOutbid, .ballot = bar});
  // A refusal of the accept would leave the outcome unknown, because another replica may have stored it.
  const DiskAdmission& disk = replica_.disk();
  if (absl::IsResourceExhausted(room == peer::Room::kPuts ? disk.room() : disk.room_for_deletes()))
    return refuse({.result = peer::VoteResult::kNoRoom});
  if (!disk.health().ok()) return refuse(peer::Vote::Of(disk.health().code()));
  if (!right_.ExtendReachTo(turn, ballot)) {
    if (waiting_.size() >= kWaitingMax || waiting_bytes_ >= kWaitingBytesMax)
      return refuse({.result = peer::VoteResult::kBusy});
    waiting_bytes_ += asked.record_bytes();
    waiting_.push_back(std::move(input));
    return false;
  }
  Promise(asked.row_key, ballot);
  return true;
}

void RegisterAcceptor::Accept(const Turn& turn, FromPeer& input, peer::Accept accept,
                              const RecordBytes& row) {
  const Timestamp ballot = BallotOf(accept.record);
  const Timestamp bar = std::max(Bar(RowKeyIn(input)), BallotOf(row));
  const bool below_cut = ballot <= replica_.watermarks().write_bound();
  const bool has_vote = right_.CanVoteOn(RowKeyIn(input));
  if (!has_vote || ballot < bar || below_cut) {
    turn.Send(input.from, input.message.op,
              peer::Vote{.result = has_vote ? peer::VoteResult::kOutbid : peer::VoteResult::kAbstains,
                         .ballot = bar});
    if (below_cut) return;
    input.message.op = 0;  // it may be decided by others: a copy saves its repair
  }
  Store(turn, input, std::move(accept.record), accept.room);
}

void RegisterAcceptor::Store(const Turn& turn, FromPeer& input, RecordBytes record, peer::Room room) {
  std::string& row_key = std::get<peer::Propose>(input.message.body).row_key;
  const Timestamp cut = replica_.row_cuts().ForRead(row_key);
  input.message.body = peer::StoreRow{.row_key = std::move(row_key),
                                      .record = std::move(record),
                                      .cut = cut,
                                      .as_delete = room == peer::Room::kDeletes};
  replica_.StoreRow(turn, std::move(input));
}

peer::Vote RegisterAcceptor::Showing(const RecordBytes& row, Timestamp known) const {
  const Timestamp ballot = BallotOf(row);
  return {.ballot = ballot,
          .record = ballot == known ? nullptr : row,
          .cut = replica_.watermarks().write_bound()};
}

Timestamp RegisterAcceptor::Promised(const std::string& row_key) const {
  const auto promise = promises_.find(row_key);
  return std::max(blanket_promise_, promise == promises_.end() ? Timestamp() : promise->second);
}

Timestamp RegisterAcceptor::Bar(const std::string& row_key) const {
  return std::max(Promised(row_key), replica_.watermarks().write_bound());
}

void RegisterAcceptor::Promise(const std::string& row_key, Timestamp ballot) {
  // A promise only rises. It is not written down, so a restart must be able to cover it by the reach on disk.
  assert(ballot > Promised(row_key) && ballot <= right_.durable().reach);
  if (promise_bytes_ > kPromiseBytesMax) {  // as at a start
    blanket_promise_ = std::max(blanket_promise_, right_.durable().reach);
    promises_.clear();
    promise_bytes_ = 0;
  }
  if (promises_.insert_or_assign(row_key, ballot).second) promise_bytes_ += BytesOfPromise(row_key);
}

void RegisterAcceptor::EndPromise(const Turn& turn, const std::string& row_key) {
  promise_bytes_ -= BytesOfPromise(row_key);
  promise_ended_[std::hash<std::string>()(row_key) % promise_ended_.size()] = turn.now.steady;
}

std::vector<uint32_t> RegisterAcceptor::Contested(const PageRequest& request,
                                                  const std::vector<Row>& rows) const {
  std::vector<uint32_t> places;
  for (uint32_t place = 0; place < rows.size(); ++place) {
    const Row& row = rows[place];
    const Instant ended = promise_ended_[std::hash<std::string>()(row.row_key) % promise_ended_.size()];
    if (!right_.CanVoteOn(row.row_key) || ended >= request.arrived ||
        Promised(row.row_key) > std::max(BallotOf(row.record), request.cut))
      places.push_back(place);
  }
  return places;
}

std::vector<FromPeer> RegisterAcceptor::Committed(const Turn& turn, const gyre::Committed& batch) {
  for (const RowCommit& row : batch.rows) {
    if (promises_.empty() || !batch.status.ok()) break;
    const auto promise = promises_.find(row.row_key);
    if (promise == promises_.end() || promise->second > BallotOf(row.after)) continue;
    EndPromise(turn, row.row_key);
    promises_.erase(promise);
  }
  if (!batch.voter) return {};
  right_.OnSaveEnded(*batch.voter, batch.status.ok());
  waiting_bytes_ = 0;
  return std::exchange(waiting_, {});
}

void RegisterAcceptor::Tidy(const Turn& turn) {
  absl::erase_if(promises_, [&](const auto& promise) {
    if (promise.second > replica_.cuts().gc_watermark) return false;
    EndPromise(turn, promise.first);
    return true;
  });
  right_.SaveChanges(turn);
}

void RegisterAcceptor::CaughtUp(const Turn& turn, Timestamp promised) {
  blanket_promise_ = std::max(blanket_promise_, promised);
  right_.OnCaughtUp(turn, promised);
}

void RegisterAcceptor::CaughtUpIn(KeySpans ranges, Timestamp promised) {
  blanket_promise_ = std::max(blanket_promise_, promised);
  right_.OnCaughtUpIn(std::move(ranges));
}

}  // namespace gyre
