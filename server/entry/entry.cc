// From a client's call to an input of a lane, or to a refusal.
#include "server/entry/entry.h"

#include <algorithm>
#include <map>
#include <string>
#include <tuple>
#include <utility>

#include "server/core/base/overloaded.h"
#include "server/core/coordinator/call_checks.h"
#include "server/core/coordinator/call_errors.h"

namespace gyre {
namespace {

constexpr int64_t kDefaultTimeoutMs = 5000;

absl::Status CheckRight(const Rights& rights, Verb verb, const char* name, const std::string& keyspace) {
  if (rights.May(verb, keyspace)) return absl::OkStatus();
  return absl::PermissionDeniedError(
      "no permission to " + std::string(name) + " in keyspace " + (keyspace.empty() ? "default" : keyspace) +
      ": an operator can give it to a client by security.permissions of the nodes");
}

absl::Status CheckRights(const Rights& rights, const Call& call) {
  const auto of_write = [&](Verb verb, const char* name, const std::string& keyspace, bool reads) {
    absl::Status status = reads ? CheckRight(rights, Verb::kRead, "read", keyspace) : absl::OkStatus();
    status.Update(CheckRight(rights, verb, name, keyspace));
    return status;
  };
  return std::visit(
      Overloaded{
          [&](const PutCall& put) {  // an add tells the sum
            return of_write(Verb::kWrite, "write", put.keyspace, put.delta || put.tell_value_found);
          },
          [&](const PutPageCall& page) {  // a refusal tells that keys exist
            return of_write(Verb::kWrite, "write", page.keyspace, /*reads=*/true);
          },
          [&](const GetCall& get) { return CheckRight(rights, Verb::kRead, "read", get.keyspace); },
          [&](const DeleteCall& del) {
            return of_write(Verb::kDelete, "delete", del.keyspace, del.tell_value_found);
          },
          [&](const ChangesCall& changes) {
            return CheckRight(rights, Verb::kScan, "scan", changes.keyspace);
          },
          [&](const ScanCall& scan) { return CheckRight(rights, Verb::kScan, "scan", scan.keyspace); }},
      call);
}

// What the audit trail calls a kind of call.
struct Use {
  const char* verb;
  std::optional<AuditEvent> event;  // if it is allowed
  bool is_always_audited = false;
};

const Use& UseOf(const Call& call) {
  static constexpr Use kRead = {"read", std::nullopt};
  static constexpr Use kWrite = {"write", AuditEvent::kWrite};
  static constexpr Use kDelete = {"delete", AuditEvent::kDelete};
  static constexpr Use kScan = {"scan", AuditEvent::kScan, true};
  static constexpr Use kWatch = {"watch", AuditEvent::kWatch, true};
  return *std::visit(
      Overloaded{[](const GetCall&) { return &kRead; }, [](const PutCall&) { return &kWrite; },
                 [](const PutPageCall&) { return &kWrite; }, [](const DeleteCall&) { return &kDelete; },
                 [](const ScanCall&) { return &kScan; }, [](const ChangesCall&) { return &kWatch; }},
      call);
}

}  // namespace

Duration ServerTimeout(int64_t client_timeout_ms, int64_t timeout_ms_max) {
  const int64_t asked =
      client_timeout_ms <= 0 ? kDefaultTimeoutMs : std::min(client_timeout_ms, timeout_ms_max);
  return Duration(std::max<int64_t>(asked * 1000 - std::min<int64_t>(asked * 100, 500'000), 1));
}

// A node cannot tell a restore or an import from other writes, so it audits all writes of admins.
void Entry::CheckAndAudit(const Caller& caller, std::span<Request> requests) {
  std::map<std::tuple<bool, const Use*, std::string>, uint64_t> audited;
  for (Request& request : requests) {
    if (!request.call.ok()) continue;
    const Use& use = UseOf(*request.call);
    absl::Status status =
        caller.rights == nullptr ? absl::OkStatus() : CheckRights(*caller.rights, *request.call);
    if (!status.ok() || use.is_always_audited || (caller.is_admin && use.event)) {
      const std::string& keyspace =
          std::visit([](const auto& call) -> const std::string& { return call.keyspace; }, *request.call);
      ++audited[{status.ok(), &use, keyspace.empty() ? "default" : keyspace}];
    }
    if (!status.ok()) request.call = std::move(status);
  }
  if (audited.empty()) return;
  const std::shared_ptr<const View> view = state_.view();
  AuditRecord record = caller.identify();
  for (const auto& [what, count] : audited) {
    const auto& [is_allowed, use, keyspace] = what;
    // Such a call fails, and invented names could push the real ones past the audit log's limit.
    if (is_allowed && (view == nullptr || KeyspaceOfCall(*view, keyspace) == nullptr)) continue;
    record.keyspace = keyspace;
    record.call = is_allowed ? "" : use->verb;
    record.event = use->event.value_or(AuditEvent::kDenied);
    is_allowed ? counters_.audit.Add(record, count) : counters_.NoteDenied(record, count);
  }
}

// A write with a timestamp limit is refused by that limit, and exactly.
Duration Entry::TimeLostInPauses(const Call& call, Instant now) const {
  const auto of_write = [&](const auto& write) {
    return write.timestamp_limit_ms == 0 ? pauses_.Recent(now) : Duration();
  };
  if (const auto* const put = std::get_if<PutCall>(&call)) return of_write(*put);
  if (const auto* const del = std::get_if<DeleteCall>(&call)) return of_write(*del);
  return {};
}

// A caller without a timeout is still waiting.
absl::Status Entry::DeductPauses(Request& request, Instant now) const {
  if (request.timeout_ms <= 0) return absl::OkStatus();
  const int64_t lost_ms = WholeMillis(TimeLostInPauses(*request.call, now));
  if (lost_ms < request.timeout_ms) {
    request.timeout_ms -= lost_ms;
    return absl::OkStatus();
  }
  return absl::UnavailableError("this node was just paused for " + std::to_string(lost_ms) +
                                " ms, so the write's deadline may have passed; nothing was changed. Ask "
                                "another node, or try again in a second");
}

void Entry::Submit(const Caller& caller, std::vector<Request> requests, Expect expect) {
  const Instant now = clock_.Read().steady;
  CheckAndAudit(caller, requests);
  for (Request& request : requests) {
    if (!request.call.ok()) continue;
    absl::Status status = stage() >= Stage::kRefusing ? ShutsDown() : DeductPauses(request, now);
    if (!status.ok()) request.call = std::move(status);
  }
  const std::vector<Shares::Charge> charges = shares_.Price(caller.name, requests);
  const std::optional<uint32_t> first = expect(charges);
  if (!first) return shares_.Withdraw(charges);

  std::vector<Input> calls;
  calls.reserve(requests.size());
  std::vector<size_t> costs;
  costs.reserve(requests.size());
  std::vector<std::pair<ClientCall, Shares::Charge>> limited;
  std::vector<Outbox::Reply> refusals;
  uint32_t place = *first;
  for (Request& request : requests) {
    const Shares::Charge& charge = charges[place - *first];
    const Ticket ticket = Calls::TicketFor(caller.waiter, place++);
    if (!request.call.ok()) {
      refusals.push_back({.ticket = ticket, .result = {.status = std::move(request.call).status()}});
      continue;
    }
    counters_.NoteKeys(*request.call, state_, now);
    const Instant deadline = now + ServerTimeout(request.timeout_ms);
    if (charge.limited) {
      limited.emplace_back(ClientCall{ticket, *std::move(request.call), deadline, now}, charge);
      continue;
    }
    calls.push_back(ClientCall{ticket, *std::move(request.call), deadline, now});
    costs.push_back(charge.cost);
  }
  if (!refusals.empty()) calls_.Answer(std::move(refusals));
  if (!calls.empty()) admission_.Submit(caller.account, std::move(calls), costs);
  if (!limited.empty()) shares_.Submit(caller.account, std::move(limited));
}

void Entry::Tick() {
  admission_.Tick();
  shares_.Sweep();
  if (admission_.tight()) calls_.TellAll(&Waiter::GiveUpStalled);
}

void Entry::Reach(Stage stage) {
  stage_ = stage;
  calls_.TellAll(&Waiter::StageChanged);
}

}  // namespace gyre
