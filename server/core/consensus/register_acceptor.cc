// Reads, promises and accepts.
#include "server/core/consensus/register_acceptor.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "storage/format/row_key.h"

namespace gyre {
namespace {

size_t BytesOfPromise(const std::string& row_key) { return 64 + row_key.size(); }

void SendVote(const Turn& turn, const FromPeer& input, peer::Vote vote) {
  const auto& asked = std::get<peer::Propose>(input.message.body);
  if (asked.is_offer()) vote.refused_offer = asked.row_key;  // An offer that is stored gets a StoreReply.
  turn.Send(input.from, input.message.op, std::move(vote));
}

}  // namespace

RegisterAcceptor::RegisterAcceptor(Replica& replica, VoterState stored, uint64_t first_token)
    : replica_(replica),
      right_(replica, std::move(stored)),
      tokens_(first_token),
      floor_(right_.durable().reach) {}

absl::StatusCode RegisterAcceptor::Check(const Turn& turn, const peer::Propose& asked) const {
  RowKeyParts parts;
  ParseRowKey(asked.row_key, parts);
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(parts.keyspace);
  if (keyspace == nullptr) return kWrongLayout;
  if (!keyspace->linearizable()) return absl::StatusCode::kInvalidArgument;
  if (asked.is_offer() && BallotOf(asked.record) != asked.ballot) return absl::StatusCode::kInvalidArgument;
  if (!replica_.state().CanAcceptWrite(asked.row_key) || !replica_.cuts().known) return kWrongLayout;
  // This node's own rounds succeed without its disk. If that hangs, their rows would fill the memory.
  if (asked.record != nullptr && replica_.disk_is_overloaded()) return absl::StatusCode::kResourceExhausted;
  return absl::StatusCode::kOk;
}

// An offer may wait for its row or for the reach, and the token may be revoked meanwhile.
bool RegisterAcceptor::HasValidToken(FromPeer& input) {
  auto& offer = std::get<peer::Propose>(input.message.body);
  if (!tokens_.IsValid(input.from, offer.token)) return false;
  return std::exchange(offer.has_waited, true) || tokens_.IsNewest(input.from, input.message.op);
}

// If the proposer's cut is behind, this node may have erased a row that is newer than the base.
bool RegisterAcceptor::IsBaseCurrent(const peer::Propose& offer, const RecordBytes& row) const {
  return BallotOf(row) <= offer.known && offer.cut >= replica_.cuts().forgotten;
}

void RegisterAcceptor::Answer(const Turn& turn, FromPeer input, bool is_reserved) {
  const auto& asked = std::get<peer::Propose>(input.message.body);
  const auto refuse = [&](peer::VoteResult result, uint64_t bar = 0) {
    SendVote(turn, input, {.result = result, .ballot = bar});
  };
  if (asked.is_offer() && !HasValidToken(input)) return refuse(peer::VoteResult::kFailed);
  if (const absl::StatusCode code = Check(turn, asked); code != absl::StatusCode::kOk) {
    return turn.Send(input.from, input.message.op, peer::Vote::Of(code));
  }
  if (!asked.is_accept() && !right_.CanVoteOn(asked.row_key)) return refuse(peer::VoteResult::kAbstains);
  if (is_reserved) return refuse(peer::VoteResult::kOutbid, Bar(asked.row_key));
  const RowTable::Entry* const row = replica_.rows().Find(asked.row_key);
  if (row == nullptr) {
    const std::string row_key = asked.row_key;
    return replica_.rows().Park(row_key, std::move(input), turn.out);
  }
  if (asked.is_accept()) return Accept(turn, std::move(input), row->latest);
  if (asked.is_offer() && !IsBaseCurrent(asked, row->latest))
    return refuse(peer::VoteResult::kOutbid, BallotOf(row->latest));
  if (asked.ballot != 0) return Prepare(turn, std::move(input), row->latest);

  // The row may be a copy, which is as good as an accept only where that would not be refused. A promise that
  // the stable cut has passed forbids nothing: what was proposed under it is with all replicas, or never will
  // be.
  peer::Vote vote = Showing(asked, row->committed);
  vote.counts = Promised(asked.row_key) <= std::max(vote.ballot, replica_.cuts().gc_watermark);
  // The lack of a row is no copy of anything. Where a majority has none, no value is decided.
  if (row->committed == nullptr) vote.counts = true;
  turn.Send(input.from, input.message.op, std::move(vote));
}

// Strictly above: so no two proposers get a majority for one ballot, which names no node.
void RegisterAcceptor::Prepare(const Turn& turn, FromPeer input, const RecordBytes& row) {
  const auto& asked = std::get<peer::Propose>(input.message.body);
  const auto answer = [&](peer::Vote vote) { SendVote(turn, input, std::move(vote)); };
  const uint64_t bar = std::max(Bar(asked.row_key), BallotOf(row));
  if (asked.ballot <= bar) return answer({.result = peer::VoteResult::kOutbid, .ballot = bar});
  // A refusal of the accept would leave the outcome unknown, because another replica may have stored it.
  const DiskAdmission& disk = replica_.disk();
  const absl::Status& room = asked.room == peer::Room::kPuts ? disk.room() : disk.room_for_deletes();
  if (absl::IsResourceExhausted(room)) return answer({.result = peer::VoteResult::kNoRoom});
  if (!replica_.disk().health().ok()) return answer(peer::Vote::Of(replica_.disk().health().code()));
  if (!right_.ExtendReachTo(turn, asked.ballot)) {
    if (waiting_.size() >= kWaitingMax || waiting_bytes_ >= kWaitingBytesMax)
      return answer({.result = peer::VoteResult::kBusy});
    waiting_bytes_ += asked.is_offer() ? asked.record->size() : 0;
    return waiting_.push_back(std::move(input));
  }
  Promise(asked.row_key, asked.ballot);
  // Not through Accept, which may refuse a row and still keep it.
  if (asked.is_offer()) return Store(turn, std::move(input));
  answer(Showing(asked, row));
}

void RegisterAcceptor::Accept(const Turn& turn, FromPeer input, const RecordBytes& row) {
  const auto& asked = std::get<peer::Propose>(input.message.body);
  const uint64_t ballot = BallotOf(asked.record);
  const uint64_t bar = std::max(Bar(asked.row_key), BallotOf(row));
  const bool below_cut = ballot <= replica_.watermarks().timestamp_floor();
  const bool has_vote = right_.CanVoteOn(asked.row_key);
  if (!has_vote || ballot < bar || below_cut) {
    turn.Send(input.from, input.message.op,
              peer::Vote{.result = has_vote ? peer::VoteResult::kOutbid : peer::VoteResult::kAbstains,
                         .ballot = bar});
    if (below_cut) return;
    input.message.op = 0;  // it may be decided by others: a copy saves its repair
  }
  Store(turn, std::move(input));
}

void RegisterAcceptor::Store(const Turn& turn, FromPeer input) {
  auto& asked = std::get<peer::Propose>(input.message.body);
  const uint64_t cut = replica_.row_cuts().ForRead(asked.row_key);
  input.message.body = peer::StoreRow{.row_key = std::move(asked.row_key),
                                      .record = std::move(asked.record),
                                      .cut = cut,
                                      .as_delete = asked.room == peer::Room::kDeletes};
  replica_.StoreRow(turn, std::move(input));
}

peer::Vote RegisterAcceptor::Showing(const peer::Propose& asked, const RecordBytes& row) const {
  const uint64_t ballot = BallotOf(row);
  return {.ballot = ballot,
          .record = ballot == asked.known ? nullptr : row,
          .cut = replica_.watermarks().timestamp_floor()};
}

uint64_t RegisterAcceptor::Promised(const std::string& row_key) const {
  const auto promise = promises_.find(row_key);
  return std::max(floor_, promise == promises_.end() ? 0 : promise->second);
}

uint64_t RegisterAcceptor::Bar(const std::string& row_key) const {
  return std::max(Promised(row_key), replica_.watermarks().timestamp_floor());
}

void RegisterAcceptor::Promise(const std::string& row_key, uint64_t ballot) {
  // A promise only rises. It is not written down, so a restart must be able to cover it by the reach on disk.
  assert(ballot > Promised(row_key) && ballot <= right_.durable().reach);
  if (promise_bytes_ > kPromiseBytesMax) {  // as at a start
    floor_ = std::max(floor_, right_.durable().reach);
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
    const Micros ended = promise_ended_[std::hash<std::string>()(row.row_key) % promise_ended_.size()];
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
  right_.RetryFailedSave(turn);
}

void RegisterAcceptor::CaughtUp(const Turn& turn, uint64_t floor) {
  floor_ = std::max(floor_, floor);
  right_.OnCaughtUp(turn, floor);
}

void RegisterAcceptor::CaughtUpIn(KeySpans ranges, uint64_t floor) {
  floor_ = std::max(floor_, floor);
  right_.OnCaughtUpIn(std::move(ranges));
}

}  // namespace gyre
