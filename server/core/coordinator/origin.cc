// Derives the origin of a call from its input.
#include "server/core/coordinator/origin.h"

#include "server/core/base/overloaded.h"

namespace gyre {
namespace {

Operation OperationOf(const Call& call) {
  return std::visit(
      Overloaded{[](const PutCall& put) { return put.delta ? Operation::kAdd : Operation::kPut; },
                 [](const PutPageCall&) { return Operation::kPut; },
                 [](const ChangesCall&) { return Operation::kScan; },
                 [](const GetCall&) { return Operation::kGet; },
                 [](const DeleteCall&) { return Operation::kDelete; },
                 [](const ScanCall& scan) { return scan.range ? Operation::kRange : Operation::kScan; }},
      call);
}

std::optional<ReplicaCount::How> QuorumOf(const Call& call) {
  const std::optional<ReplicaCount> count = std::visit(
      Overloaded{[](const PutCall& put) { return put.w; }, [](const GetCall& get) { return get.r; },
                 [](const DeleteCall& del) { return del.w; }, [](const ScanCall& scan) { return scan.r; },
                 [](const ChangesCall&) { return std::optional<ReplicaCount>(); },
                 [](const PutPageCall&) { return std::optional<ReplicaCount>(); }},
      call);
  return count ? std::optional(count->how) : std::nullopt;
}

}  // namespace

Origin Origin::OfClient(const ClientCall& call) {
  return {.ticket = call.ticket,
          .operation = OperationOf(call.call),
          .quorum = QuorumOf(call.call),
          .arrived = call.arrived};
}

Origin Origin::OfPeer(const FromPeer& input, const Call& call) {
  return {.forwarded_by = input.from,
          .forwarded_op = input.message.op,
          .operation = OperationOf(call),
          .quorum = QuorumOf(call),
          .arrived = input.arrived};
}

}  // namespace gyre
