// The peers' service.
#include "server/rpc/peer/peer_service.h"

#include <utility>
#include <vector>

#include "proto/arena_message.h"
#include "ring/features.h"
#include "server/rpc/base/channel.h"
#include "server/rpc/base/convert_control.h"
#include "server/rpc/base/status.h"
#include "server/rpc/peer/convert_peer.h"
#include "server/rpc/peer/peer_format.h"
#include "server/rpc/peer/peer_link.h"
#include "server/rpc/peer/peer_links.h"
#include "server/rpc/peer/teller.h"

namespace gyre {
namespace {

absl::Status OtherCluster(NodeId from, uint64_t cluster_id, const View& view) {
  return absl::FailedPreconditionError("node " + ToString(from) + " belongs to cluster " +
                                       ToString(Token{cluster_id}) + ", this is cluster " +
                                       ToString(Token{view.layout.cluster_id}));
}

// Its sender has yet to hear of this cluster's take-over, or tells of one.
bool IsOfTakeOver(const control::Message& message, const Layout& ours) {
  const auto* const push = std::get_if<control::LayoutPush>(&message.body);
  return ours.Succeeds(message.cluster_id) || (push != nullptr && push->layout.Succeeds(ours.cluster_id));
}

absl::Status CheckSpeaksFor(const Backend& backend, const grpc::AuthContext& caller, NodeId node) {
  absl::Status status = backend.access.SpeaksFor(caller, node);
  if (!status.ok()) backend.access.LogImpostor(caller);
  return status;
}

// The receiving end of a link.
class Incoming final : public grpc::ServerBidiReactor<v1::Frame, v1::LinkWelcome>, LinkBeats::Link {
 public:
  Incoming(Backend& backend, LinkBeats& beats, std::shared_ptr<const grpc::AuthContext> caller)
      : backend_(backend), beats_(beats), caller_(std::move(caller)) {
    Read();
  }

  void OnReadDone(bool ok) override {
    if (!ok) return End(from_ ? absl::OkStatus() : Refused(NotIntroduced()));
    if (!from_) {
      if (absl::Status status = Introduce(); !status.ok()) return End(Refused(std::move(status)));
      backend_.incoming_link(from_, true);
      Beat();
      beats_.Add(*this);
      return Read();
    }
    if (NodeId{frame_->from()} != from_ || frame_->cluster_id() != cluster_id_) {
      return End(Refused(
          absl::FailedPreconditionError("a frame names another sender than the node that opened the link")));
    }
    if (frame_->stored_size() > kStoredMax) {
      return End(Refused(absl::InvalidArgumentError("a frame has " + std::to_string(frame_->stored_size()) +
                                                    " confirmations; this node takes " +
                                                    std::to_string(kStoredMax))));
    }
    Deliver();
    Read();
  }
  void OnWriteDone(bool ok) override {
    const absl::MutexLock lock(&mutex_);
    writing_ = false;
    ended_ = ended_ || !ok;
  }
  void OnDone() override {
    beats_.Remove(*this);
    if (from_) backend_.incoming_link(from_, false);
    delete this;
  }

 private:
  static constexpr int kStoredMax = 1 << 16;  // far beyond what fits into a frame of a PeerLink

  void Read() {
    frame_.Clear();
    StartRead(frame_.get());
  }
  void Beat() override {
    const absl::MutexLock lock(&mutex_);
    if (ended_ || writing_) return;
    std::string stall = backend_.liveness(backend_.self).disk_stall;
    if (--beats_left_ > 0 && stall == welcome_.disk_stall()) return;
    beats_left_ = beats_apart_;
    writing_ = true;
    welcome_.set_disk_stall(std::move(stall));
    StartWrite(&welcome_);
  }
  void End(const absl::Status& status) {
    {
      const absl::MutexLock lock(&mutex_);
      ended_ = true;
    }
    Finish(ToGrpc(status));
  }

  absl::Status Refused(absl::Status why) {
    backend_.counters.peer_messages_refused.fetch_add(1, std::memory_order_relaxed);
    return why;
  }

  // gRPC tells a frame that it cannot parse and an end of the stream alike.
  static absl::Status NotIntroduced() {
    return absl::InvalidArgumentError("the link ended before its first frame, or that frame was malformed");
  }

  // Who speaks, and whether it may.
  absl::Status Introduce() {
    const Layouts layouts = backend_.state.layouts();
    const std::shared_ptr<const View>& view = layouts.view;
    const NodeId from{frame_->from()};
    if (absl::Status status = CheckSpeaksFor(backend_, *caller_, from); !status.ok()) return status;
    if (view == nullptr) return absl::UnavailableError("this node has not joined a cluster yet");
    if (frame_->cluster_id() != view->layout.cluster_id) {
      return OtherCluster(from, frame_->cluster_id(), *view);
    }
    if (frame_->format() == 0 || frame_->format() > kPeerFormat) {
      return absl::FailedPreconditionError(
          "the peer speaks formats from " + std::to_string(frame_->format()) + " on, this node up to " +
          std::to_string(kPeerFormat) + ": upgrade this node, to a version between theirs first");
    }
    if (layouts.GaveUp(from)) {
      return absl::FailedPreconditionError("node " + ToString(from) + " was given up, and never joins again");
    }
    const std::shared_ptr<const ClusterState::Known> known = backend_.state.known();
    const auto info = known->find(from);
    if (info != known->end() && Predates(feature::kServing, info->second.facts.version)) {
      return absl::FailedPreconditionError(
          WhyHeldBack(feature::kServing, "node " + ToString(from), info->second.facts.version));
    }
    // One that has left is heard while it hands over what is left with it.
    const bool member = layouts.HasMember(from);
    const bool leaver = !member && layouts.MayLink(from) && info != known->end();
    if ((!member && !leaver) || from == backend_.self) {
      return absl::FailedPreconditionError("node " + ToString(from) + " is not a peer in this cluster");
    }
    from_ = from;
    if (frame_->rare_beats()) beats_apart_ = kRareKeepaliveMs / kKeepaliveMs;
    cluster_id_ = frame_->cluster_id();
    welcome_.set_node(backend_.self.value);
    welcome_.set_format(kPeerFormat);
    return absl::OkStatus();
  }

  // As in Session, a borrowed turn comes before the next read.
  void Deliver() {
    const size_t count =
        static_cast<size_t>(frame_->messages_size()) + static_cast<size_t>(frame_->stored_size());
    const size_t bytes =
        count <= LaneInbox::kBorrowedInputsMax ? frame_->ByteSizeLong() : 0;  // it visits each
    std::vector<Input> inputs;
    inputs.reserve(static_cast<size_t>(frame_->messages_size()) + 1);
    const Instant now = backend_.clock.Read().steady;
    const auto& stored = frame_->stored();
    if (!stored.empty())
      inputs.push_back(Confirmations{from_, LayoutOf(*frame_), {stored.begin(), stored.end()}});
    auto received = static_cast<size_t>(stored.size());
    for (v1::PeerMessage& wire : *frame_->mutable_messages()) {
      absl::StatusOr<Message> message = ToMessage(std::move(wire));
      if (message.ok()) {
        if (auto* const forward = std::get_if<peer::Forward>(&message->body))
          forward->timeout = forward->timeout - backend_.entry.TimeLostInPauses(forward->call, now);
        inputs.push_back(FromPeer{from_, LayoutOf(*frame_), *std::move(message), now});
        ++received;
      } else {
        backend_.counters.peer_messages_refused.fetch_add(1, std::memory_order_relaxed);
      }
    }
    backend_.counters.peer_frames_received.fetch_add(1, std::memory_order_relaxed);
    backend_.counters.peer_messages_received.fetch_add(received, std::memory_order_relaxed);
    const LaneInbox::BorrowedTurn turn = backend_.inbox.Borrow(count, bytes);
    backend_.inbox.PushAll(std::move(inputs));
  }

  Backend& backend_;
  LinkBeats& beats_;
  const std::shared_ptr<const grpc::AuthContext> caller_;
  NodeId from_;  // zero until it is introduced
  uint64_t cluster_id_ = 0;
  int beats_apart_ = 1;  // one of so many is sent, and each that has news
  ArenaMessage<v1::Frame> frame_;
  v1::LinkWelcome welcome_;
  absl::Mutex mutex_;
  int beats_left_ ABSL_GUARDED_BY(mutex_) = 0;
  bool writing_ ABSL_GUARDED_BY(mutex_) = false;
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;  // nothing may be written any more
};

}  // namespace

grpc::ServerBidiReactor<v1::Frame, v1::LinkWelcome>* PeerService::Link(grpc::CallbackServerContext* context) {
  backend_.access.Track(*context);
  return new Incoming(backend_, beats_, context->auth_context());
}

grpc::ServerUnaryReactor* PeerService::Tell(grpc::CallbackServerContext* context,
                                            const v1::ControlMessage* request, v1::ControlReceipt*) {
  absl::StatusOr<control::Message> message = ToControl(*request);
  if (!message.ok()) {
    backend_.counters.peer_messages_refused.fetch_add(1, std::memory_order_relaxed);
    return Finished(context, message.status());
  }
  absl::Status status = CheckSpeaksFor(backend_, *context->auth_context(), message->from);
  if (!status.ok()) return Finished(context, status);
  const std::shared_ptr<const View> view = backend_.state.view();
  if (view != nullptr && message->cluster_id != 0 && message->cluster_id != view->layout.cluster_id &&
      !IsOfTakeOver(*message, view->layout) && !backend_.state.standing().taking_over) {
    backend_.counters.peer_messages_refused.fetch_add(1, std::memory_order_relaxed);
    status = OtherCluster(message->from, message->cluster_id, *view);
  }
  if (view != nullptr && message->cluster_id == 0) context->AddTrailingMetadata(kHasClusterTrailer, "1");
  backend_.control.Receive(
      *std::move(message));  // which drops what is of another cluster, and says so in the log
  return Finished(context, status);
}

}  // namespace gyre
