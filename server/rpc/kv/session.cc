// A session: one client's stream of calls.
#include "server/rpc/kv/session.h"

#include <algorithm>
#include <utility>

#include "server/rpc/base/convert_kv.h"
#include "server/rpc/base/parse.h"
#include "server/rpc/base/status.h"

namespace gyre {

std::shared_ptr<Session> Session::Start(Backend& backend, grpc::CallbackServerContext* context) {
  std::shared_ptr<Session> session(new Session(backend, context));
  session->StartRead(&session->incoming_);  // before a stop can finish it; gRPC holds it back until we return
  session->number_ = backend.calls.Add(session);
  backend.counters.sessions_open.fetch_add(1, std::memory_order_relaxed);
  session->StageChanged();
  return session;
}

void Session::OnReadDone(bool ok) {
  absl::Status parsed;
  const size_t bytes = incoming_.Length();
  if (ok) {
    parsed = Parse(incoming_, *batch_);
    incoming_.Clear();
  }
  {
    const absl::MutexLock lock(&mutex_);
    if (!ok || !parsed.ok() || half_closed_) {
      reading_ = false;
      half_closed_ = true;
      if (end_.ok()) end_ = parsed;
      return FinishIfOver();
    }
    looking_ = true;
  }
  SubmitBatch(bytes);
  bool gone = false;
  {
    const absl::MutexLock lock(&mutex_);
    looking_ = reading_ = false;
    gone = gone_;
    ReadNext();
    if (!gone) FinishIfOver();
  }
  if (!gone) return;
  DropCalls();  // its client left while these were submitted
  const absl::MutexLock lock(&mutex_);
  FinishIfOver();
}

// A borrowed turn comes before the next read, because gRPC 1.51 sends a window update when a read starts. The
// call need not wait for that. Meanwhile looking_ keeps this session alive.
void Session::SubmitBatch(size_t bytes) {
  const auto count = static_cast<size_t>(batch_->requests_size());
  backend_.counters.session_calls.fetch_add(count, std::memory_order_relaxed);
  std::vector<Asked> asked;
  std::vector<Entry::Request> requests;
  asked.reserve(count);
  requests.reserve(count);
  for (v1::SessionRequest& request : *batch_->mutable_requests()) {
    asked.push_back({.id = request.id(), .is_poll = request.has_changes()});
    const int64_t timeout_ms = request.timeout_ms();
    requests.push_back({ToCall(std::move(request)), timeout_ms});
  }
  batch_.Clear();
  Access::Client client = backend_.access.ClientOf(*context_);  // a reload may change its rights
  const LaneInbox::BorrowedTurn turn = backend_.inbox.Borrow(count, bytes);
  backend_.entry.Submit({number_, client.rights.get(), account_, std::move(client.name), client.is_admin,
                         [this] { return backend_.access.Identify(*context_); }},
                        std::move(requests), [&](std::span<const Shares::Charge> charges) {
                          const absl::MutexLock lock(&mutex_);
                          const uint32_t first = next_place_;
                          for (size_t i = 0; i < count; ++i)
                            asked_[next_place_++] = {asked[i].id, charges[i], asked[i].is_poll};
                          return first;
                        });
}

void Session::ReadNext() {
  if (reading_ || half_closed_ || finished_ || asked_.size() >= backend_.calls_in_flight_max) return;
  reading_ = true;
  StartRead(&incoming_);
}

void Session::Answered(std::vector<Outbox::Reply> replies) {
  bool over = false;
  {
    const absl::MutexLock lock(&mutex_);
    Shares::Answers answers;
    size_t bytes = 0;
    for (Outbox::Reply& reply : replies) {
      const auto asked = asked_.find(Calls::PlaceOf(reply.ticket));
      if (asked == asked_.end()) continue;
      std::optional<size_t> get_bytes;
      if (!gone_) {
        const bool is_get = std::holds_alternative<GetResult>(reply.result.result);
        const bool is_page = std::holds_alternative<ScanResult>(reply.result.result);
        const size_t of_reply = AddReply(asked->second.id, std::move(reply.result));
        bytes += of_reply;
        if (is_get) get_bytes = of_reply;
        if (is_page) answers.AddPage(of_reply);
      }
      answers.Add(asked->second.charge, get_bytes);
      asked_.erase(asked);
    }
    backend_.entry.shares().Answered(account_, answers, bytes);
    WriteNext();
    ReadNext();
    FinishIfOver();
    over = done_ && asked_.empty();
  }
  if (over) backend_.calls.Remove(number_);
}

absl::Status Session::TooManyReplies() {
  return absl::ResourceExhaustedError(
      "this node's memory for calls (limits.call_bytes) is full of replies that clients have not read; read "
      "faster, or less at a time");
}

// The bytes of the reply.
size_t Session::AddReply(uint64_t id, CallResult result) {
  if (outgoing_.empty() || outgoing_.back().bytes > kReplyBytesMax) outgoing_.emplace_back();
  v1::SessionReply& reply = *outgoing_.back().message->add_replies();
  reply.set_id(id);
  // This makes a client that ignores the notice fetch the topology, which sends it elsewhere.
  if (backend_.entry.stage() != Entry::Stage::kServing) ++result.layout_epoch;
  // Nothing was charged for the reply to a watcher's question. Many of them, unread, would keep out the puts.
  const bool is_behind = outgoing_.size() > 1 && backend_.admission.tight();
  if (is_behind && std::holds_alternative<ChangesResult>(result.result))
    result = {.status = TooManyReplies()};
  const bool failed = !result.status.ok();
  backend_.counters.NoteAnswer(result.status.code());
  FromResult(std::move(result), reply);
  size_t bytes = reply.ByteSizeLong();
  if (bytes > kSmallReplyBytes && !backend_.admission.HasRoomForReply()) {
    if (!failed) {
      reply.Clear();
      reply.set_id(id);
      FromResult({.status = TooManyReplies()}, reply);
    } else if (reply.has_refusal()) {
      reply.mutable_refusal()->clear_found();
    }
    bytes = reply.ByteSizeLong();
  }
  outgoing_.back().bytes += bytes;
  return bytes;
}

void Session::WriteNext() {
  if (writing_ || finished_ || outgoing_.empty()) return;
  writing_ = true;
  written_ = Serialize(*outgoing_.front().message);
  written_bytes_ = outgoing_.front().bytes;
  written_at_ = backend_.clock.Read().steady;
  outgoing_.pop_front();
  StartWrite(&written_);
}

void Session::OnWriteDone(bool ok) {
  const absl::MutexLock lock(&mutex_);
  writing_ = false;
  written_.Clear();
  backend_.admission.Left(account_, std::exchange(written_bytes_, 0));
  if (!ok) DropReplies();
  WriteNext();
  FinishIfOver();
}

void Session::DropReplies() {
  half_closed_ = true;
  gone_ = true;
  size_t bytes = 0;
  for (const Outgoing& outgoing : outgoing_) bytes += outgoing.bytes;
  outgoing_.clear();
  backend_.admission.Left(account_, bytes);
}

// The client went away: what the lane has goes on, nobody is told; what it has not is not begun.
void Session::OnCancel() {
  {
    const absl::MutexLock lock(&mutex_);
    DropReplies();
    FinishIfOver();
  }
  DropCalls();
}

void Session::DropCalls() {
  backend_.entry.shares().Drop(account_);
  std::vector<Ticket> polls;
  {
    const absl::MutexLock lock(&mutex_);
    for (const auto& [place, asked] : asked_) {
      if (asked.is_poll) polls.push_back(Calls::TicketFor(number_, place));
    }
  }
  for (const Ticket ticket : polls) backend_.admission.CancelPoll(ticket);
}

void Session::GiveUpStalled() {
  {
    const absl::MutexLock lock(&mutex_);
    const Duration patience = kStalled + Seconds(static_cast<int64_t>(written_bytes_ / kBytesPerSecondLeast));
    if (finished_ || !writing_ || backend_.clock.Read().steady - written_at_ < patience) return;
    cancelling_ = true;  // the context lives at least until this is over
  }
  context_->TryCancel();  // without the lock, as gRPC may react at once
  const absl::MutexLock lock(&mutex_);
  cancelling_ = false;
  FinishIfOver();
}

void Session::StageChanged() {
  const absl::MutexLock lock(&mutex_);
  if (half_closed_) return;
  const Entry::Stage stage = backend_.entry.stage();
  if (stage == Entry::Stage::kStopping) Notify(v1::SessionReplies::STOPPING);
  if (stage != Entry::Stage::kClosed) return;
  half_closed_ = owes_closed_ = true;
  FinishIfOver();
}

void Session::Notify(v1::SessionReplies::Notice notice) {
  outgoing_.emplace_back().message->set_notice(notice);
  WriteNext();
}

void Session::FinishIfOver() {
  if (!half_closed_ || finished_ || writing_ || looking_ || cancelling_) return;
  if (!gone_ && (!outgoing_.empty() || !asked_.empty())) return;
  if (!gone_ && std::exchange(owes_closed_, false)) return Notify(v1::SessionReplies::CLOSED);
  finished_ = true;
  Finish(ToGrpc(end_));
}

void Session::OnDone() {
  backend_.counters.sessions_open.fetch_sub(1, std::memory_order_relaxed);
  bool over = false;
  {
    const absl::MutexLock lock(&mutex_);
    done_ = true;
    over = asked_.empty();
  }
  if (over) backend_.calls.Remove(number_);
}

}  // namespace gyre
