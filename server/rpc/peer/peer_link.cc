// One stream to one peer.
#include "server/rpc/peer/peer_link.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "server/rpc/base/channel.h"
#include "server/rpc/peer/convert_peer.h"
#include "server/rpc/peer/peer_format.h"

namespace gyre {

namespace {

// What the peer would answer if it refused `message`; nullopt where no answer is waited for.
std::optional<Message> RefusalOf(const Message& message) {
  constexpr absl::StatusCode kFull = absl::StatusCode::kResourceExhausted;
  if (message.op == 0) return std::nullopt;
  if (std::holds_alternative<peer::StoreRow>(message.body) ||
      std::holds_alternative<peer::StorePage>(message.body) ||
      std::holds_alternative<peer::Propose>(message.body))
    return Message{message.op, peer::StoreReply{kFull}};
  if (!std::holds_alternative<peer::Forward>(message.body)) return std::nullopt;
  return Message{message.op,
                 peer::ForwardReply{{.status = absl::ResourceExhaustedError(
                                         "the send queue to the node that coordinates this key is full; "
                                         "nothing was done. Send fewer large values at a time")}}};
}

// Makes an answer with rows one that refuses. False for any other message.
bool LeaveOutRows(Message& message) {
  constexpr absl::StatusCode kFull = absl::StatusCode::kResourceExhausted;
  if (std::holds_alternative<peer::FetchReply>(message.body)) {
    message.body = peer::FetchReply{.code = kFull};
  } else if (std::holds_alternative<peer::Vote>(message.body)) {
    message.body = peer::Vote{.result = peer::VoteResult::kBusy};
  } else if (std::holds_alternative<peer::FetchPageReply>(message.body)) {
    message.body = peer::FetchPageReply{.code = kFull};
  } else if (std::holds_alternative<peer::CompareRowsReply>(message.body)) {
    message.body = peer::CompareRowsReply{.code = kFull};
  } else {
    return false;
  }
  return true;
}

}  // namespace

std::shared_ptr<PeerLink> PeerLink::Open(Ends ends, std::function<void()> changed, const World& world) {
  std::shared_ptr<PeerLink> link(new PeerLink(std::move(ends), std::move(changed), world));
  static const auto* const method = new std::string("/gyre.v1.Peer/Link");
  link->stub_.emplace(OpenChannel(link->ends_.address, world.credentials.ForChannels(),
                                  link->ends_.rare_beats ? kRareKeepaliveMs : kKeepaliveMs));
  link->stub_->PrepareBidiStreamingCall(&link->context_, *method, {}, link.get());
  link->AddHold();  // writes start outside of reactions
  absl::MutexLock lock(&link->mutex_);
  link->AddFrame({});
  link->outgoing_.back().frame.head().set_rare_beats(link->ends_.rare_beats);
  link->WriteNext();
  link->StartRead(&link->welcome_);
  link->StartCall();
  return link;
}

void PeerLink::AddFrame(LayoutMark layout) {
  v1::Frame& frame = outgoing_.emplace_back().frame.head();
  frame.set_cluster_id(ends_.cluster_id);
  frame.set_from(ends_.self.value);
  frame.set_layout_epoch(layout.epoch);
  frame.set_fence(layout.fence);
  frame.set_reads_other(layout.reads_other);
  frame.set_format(kPeerFormat);
}

std::vector<Message> PeerLink::Send(LayoutMark layout, std::vector<Message> batch) {
  std::vector<Message> refusals;
  absl::MutexLock lock(&mutex_);
  if (!held_) {
    counters_.peer_messages_dropped.fetch_add(batch.size(), std::memory_order_relaxed);
    return refusals;
  }
  counters_.peer_messages_sent.fetch_add(batch.size(), std::memory_order_relaxed);
  for (Message& message : batch) {
    size_t bytes = WireBytes(message);
    const bool small = bytes <= kSmallBytes;
    if (waiting_bytes_ + bytes > (small ? 2 : 1) * kWaitingBytesMax) {
      counters_.peer_messages_dropped.fetch_add(1, std::memory_order_relaxed);
      if (std::optional<Message> refusal = RefusalOf(message)) refusals.push_back(*std::move(refusal));
      if (small || waiting_bytes_ > 2 * kWaitingBytesMax || !LeaveOutRows(message)) continue;
      bytes = WireBytes(message);
    }
    const bool being_written = outgoing_.size() == 1 && writing_;
    if (outgoing_.empty() || being_written || outgoing_.back().bytes + bytes > kFrameBytesMax ||
        LayoutOf(outgoing_.back().frame.head()) != layout) {
      AddFrame(layout);
      outgoing_.back().frame.Reserve(kSmallBytes +
                                     std::max(bytes, std::min(bytes * batch.size(), kFrameBytesMax / 4)));
    }
    outgoing_.back().bytes += bytes;
    waiting_bytes_ += bytes;
    FrameWriter& frame = outgoing_.back().frame;
    if (IsPlainConfirmation(message)) {
      frame.head().add_stored(message.op);
    } else {
      frame.Add(std::move(message));
    }
  }
  if (up()) WriteNext();
  return refusals;
}

void PeerLink::WriteNext() {
  if (writing_ || !held_ || outgoing_.empty()) return;
  writing_ = true;
  Outgoing& next = outgoing_.front();
  next.written = next.frame.Finish();
  StartWrite(&next.written);
}

void PeerLink::OnWriteDone(bool ok) {
  absl::MutexLock lock(&mutex_);
  writing_ = false;
  waiting_bytes_ -= outgoing_.front().bytes;
  outgoing_.pop_front();
  if (!ok) return Close();
  if (up()) WriteNext();
}

// The first read brings the welcome. Later ones bring it again (link_beats.h), or end with the stream.
void PeerLink::OnReadDone(bool ok) {
  const bool welcome = ok && welcome_.node() == ends_.peer.value && welcome_.format() >= kPeerFormat &&
                       (up() || world_.access.Answers(context_, ends_.peer));
  if (welcome && !up_.exchange(true, std::memory_order_acq_rel)) changed_();
  absl::MutexLock lock(&mutex_);
  if (!welcome) return Close();
  disk_stall_ = welcome_.disk_stall().size() <= kSmallBytes ? welcome_.disk_stall() : "its disk stalls";
  WriteNext();
  StartRead(&welcome_);
}

void PeerLink::Close() {
  if (!std::exchange(held_, false)) return;
  context_.TryCancel();
  RemoveHold();
}

void PeerLink::OnDone(const grpc::Status&) {
  if (up_.exchange(false, std::memory_order_acq_rel)) {
    counters_.links_broken.fetch_add(1, std::memory_order_relaxed);
    changed_();
  }
  ended_.Notify();
}

}  // namespace gyre
