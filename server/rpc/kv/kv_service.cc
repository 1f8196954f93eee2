// The public service.
#include "server/rpc/kv/kv_service.h"

#include <functional>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "server/core/coordinator/call_errors.h"
#include "server/core/layout/neighbours.h"
#include "server/entry/unary_calls.h"
#include "server/rpc/base/convert_kv.h"
#include "server/rpc/base/parse.h"
#include "server/rpc/base/status.h"
#include "server/rpc/base/topology.h"
#include "server/rpc/kv/session.h"

namespace gyre {
namespace {

constexpr char kAcksTrailer[] = "gyre-acknowledgements-bin";
constexpr char kRefusalTrailer[] = "gyre-refusal-bin";
constexpr size_t kFoundBytesMax = 4 << 10;  // gRPC's clients take 8 KiB of trailers by default

// A reply on its way: what it takes is given back when it has left.
class Answer : public grpc::ServerUnaryReactor {
 public:
  Answer(Admission& admission, Admission::Account& account) : admission_(admission), account_(account) {}
  void Leave(const grpc::Status& status, size_t bytes) {
    bytes_ = bytes;
    Finish(status);
  }
  // To be called before gRPC gets the reactor.
  void SetPoll(Ticket ticket) { poll_ = ticket; }
  void OnCancel() override {
    if (poll_) admission_.CancelPoll(*poll_);
  }
  void OnDone() override {
    admission_.Left(account_, bytes_);
    delete this;
  }

 private:
  Admission& admission_;
  Admission::Account& account_;
  size_t bytes_ = 0;
  std::optional<Ticket> poll_;  // Set for a long poll, which would keep its place for ten seconds.
};

}  // namespace

KvService::KvService(Backend& backend)
    : backend_(backend), unary_(std::make_shared<UnaryCalls>()), unary_number_(backend.calls.Add(unary_)) {}

KvService::~KvService() { backend_.calls.Remove(unary_number_); }

void KvService::EndCalls() { unary_->End(); }

// The lane answers every call by its deadline, and EndCalls what it left, so that no reactor waits for ever;
// a client that went away is answered too, and gRPC drops it.
template <typename Result, typename Request, typename Reply>
grpc::ServerUnaryReactor* KvService::Push(grpc::CallbackServerContext* context,
                                          const grpc::ByteBuffer& request, grpc::ByteBuffer* reply) {
  backend_.counters.unary_calls.fetch_add(1, std::memory_order_relaxed);
  const size_t bytes = request.Length();
  Request parsed;
  if (absl::Status status = Parse(request, parsed); !status.ok()) return Finished(context, status);
  // gRPC would keep these bytes until the reply, and count them against limits.network_bytes.
  const_cast<grpc::ByteBuffer&>(request).Clear();
  auto* const reactor = new Answer(backend_.admission, account_);  // deletes itself
  const auto done = [this, context, reactor, reply](const Shares::Charge& charge, CallResult result) {
    constexpr bool kReads = !std::is_same_v<Result, WriteResult>;
    if (kReads && result.status.ok() && !backend_.admission.HasRoomForReply()) {
      result.status = Session::TooManyReplies();
    }
    if (result.status.ok()) {
      Reply wire;
      FromResult(std::get<Result>(std::move(result.result)), result.layout_epoch, wire);
      *reply = Serialize(wire);
    } else if (!absl::IsCancelled(result.status)) {
      backend_.counters.NoteAnswer(result.status.code());
      if (result.refusal) {
        v1::Refusal wire;
        FromRefusal({.result = std::move(result.result), .refusal = result.refusal}, wire);
        if (wire.found().ByteSizeLong() > kFoundBytesMax) wire.clear_found();
        context->AddTrailingMetadata(kRefusalTrailer, wire.SerializeAsString());
      }
      AddReasonTrailer(*context, result.status);
      if (const std::optional<Acks> acks = AcksOf(result.status)) {
        v1::Acknowledgements wire;
        FromAcks(*acks, wire);
        context->AddTrailingMetadata(kAcksTrailer, wire.SerializeAsString());
      }
    }
    const size_t reply_bytes = reply->Length();
    const bool got = std::is_same_v<Result, GetResult> && result.status.ok();
    Shares::Answers answers;
    answers.Add(charge, got ? std::optional(reply_bytes) : std::nullopt);
    backend_.entry.shares().Answered(account_, answers, reply_bytes);
    reactor->Leave(ToGrpc(result.status), reply_bytes);
  };
  const auto expect = [&](std::span<const Shares::Charge> charges) {
    const auto place = unary_->Add(std::bind_front(done, charges[0]), std::is_same_v<Result, WriteResult>);
    if (!place) done({}, {.status = ShutsDown()});
    if (place && std::is_same_v<Result, ChangesResult>)
      reactor->SetPoll(Calls::TicketFor(unary_number_, *place));
    return place;
  };
  std::vector<Entry::Request> one;
  one.push_back({ToCall(std::move(parsed)), MillisLeft(context->deadline())});
  Access::Client client = backend_.access.ClientOf(*context);
  const LaneInbox::BorrowedTurn turn = backend_.inbox.Borrow(1, bytes);
  backend_.entry.Submit({unary_number_, client.rights.get(), account_, std::move(client.name),
                         client.is_admin, [this, context] { return backend_.access.Identify(*context); }},
                        std::move(one), expect);
  return reactor;
}

grpc::ServerUnaryReactor* KvService::Put(grpc::CallbackServerContext* context,
                                         const grpc::ByteBuffer* request, grpc::ByteBuffer* reply) {
  return Push<WriteResult, v1::PutRequest, v1::PutReply>(context, *request, reply);
}

grpc::ServerUnaryReactor* KvService::PutPage(grpc::CallbackServerContext* context,
                                             const grpc::ByteBuffer* request, grpc::ByteBuffer* reply) {
  return Push<WriteResult, v1::PutPageRequest, v1::PutReply>(context, *request, reply);
}

grpc::ServerUnaryReactor* KvService::Get(grpc::CallbackServerContext* context,
                                         const grpc::ByteBuffer* request, grpc::ByteBuffer* reply) {
  return Push<GetResult, v1::GetRequest, v1::GetReply>(context, *request, reply);
}

grpc::ServerUnaryReactor* KvService::Delete(grpc::CallbackServerContext* context,
                                            const grpc::ByteBuffer* request, grpc::ByteBuffer* reply) {
  return Push<WriteResult, v1::DeleteRequest, v1::DeleteReply>(context, *request, reply);
}

grpc::ServerUnaryReactor* KvService::Add(grpc::CallbackServerContext* context,
                                         const grpc::ByteBuffer* request, grpc::ByteBuffer* reply) {
  return Push<WriteResult, v1::AddRequest, v1::AddReply>(context, *request, reply);
}

grpc::ServerUnaryReactor* KvService::Scan(grpc::CallbackServerContext* context,
                                          const grpc::ByteBuffer* request, grpc::ByteBuffer* reply) {
  return Push<ScanResult, v1::ScanRequest, v1::ScanReply>(context, *request, reply);
}

grpc::ServerUnaryReactor* KvService::Range(grpc::CallbackServerContext* context,
                                           const grpc::ByteBuffer* request, grpc::ByteBuffer* reply) {
  return Push<ScanResult, v1::RangeRequest, v1::ScanReply>(context, *request, reply);
}

grpc::ServerUnaryReactor* KvService::Changes(grpc::CallbackServerContext* context,
                                             const grpc::ByteBuffer* request, grpc::ByteBuffer* reply) {
  return Push<ChangesResult, v1::ChangesRequest, v1::ChangesReply>(context, *request, reply);
}

grpc::ServerUnaryReactor* KvService::Topology(grpc::CallbackServerContext* context,
                                              const grpc::ByteBuffer* request, grpc::ByteBuffer* reply) {
  // An SDK asks this before it opens a session. After a refusal it knows that its calls were not sent.
  const Entry::Stage stage = backend_.entry.stage();
  if (stage >= Entry::Stage::kRefusing) return Finished(context, ShutsDown());
  v1::TopologyRequest asked;
  if (absl::Status status = Parse(*request, asked); !status.ok()) return Finished(context, status);
  v1::TopologyReply wire;
  if (asked.ping()) {
    // A node is of no use to a client if only gRPC's threads respond.
    constexpr Duration kStalledTurn = Millis(100);
    if (backend_.inbox.turn_age() > kStalledTurn)
      return Finished(context, absl::UnavailableError("this node's event loop is stalled; ask another node"));
    *reply = Serialize(wire);
    return Finished(context, absl::OkStatus());
  }
  v1::Topology& topology = *wire.mutable_topology();
  FillTopology(backend_.outlook(), topology,
               asked.brief() ? TopologyDetail::kWithoutCounts : TopologyDetail::kAll);
  const Layouts layouts = backend_.state.layouts();
  FillServingRing(layouts, topology);
  MarkStopping(backend_.lane_stats.Read().stopping_peers, topology);
  if (stage == Entry::Stage::kStopping) MarkStopping({backend_.self}, topology);
  if (const auto rights = backend_.access.RightsOf(*context)) KeepWhatIsPermitted(*rights, topology);
  // An SDK asks each node that it connects to. In a small cluster the states of the nodes are worth their
  // bytes.
  const std::shared_ptr<const View> view = backend_.state.view();
  if (view != nullptr && IsLarge(view->layout) && stage != Entry::Stage::kStopping &&
      asked.known_digest() == topology.layout_digest()) {
    topology.clear_nodes();
    topology.clear_keyspaces();
    topology.clear_serving_ring();
  }
  // An SDK that found the other side of a take-over would move there, perhaps in the middle of an export.
  if (backend_.state.standing().ignores_take_over) {
    for (v1::Node& node : *topology.mutable_nodes()) {
      if (node.state() != v1::Node::UP) node.clear_address();
    }
  }
  SetDistantNodesApart(topology);
  topology.set_orders_writes(true);
  topology.set_clock_drift_ms(backend_.clock_drift_ms);
  topology.set_now_ms(backend_.lane_stats.TimeOfDayMs(backend_.clock.Read()));
  *reply = Serialize(wire);
  return Finished(context, absl::OkStatus());
}

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* KvService::Session(
    grpc::CallbackServerContext* context) {
  return Session::Start(backend_, context).get();
}

}  // namespace gyre
