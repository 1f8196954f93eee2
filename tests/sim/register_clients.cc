// Calls to registers, and what the judge is shown of them.
#include "tests/sim/register_clients.h"

#include <algorithm>
#include <set>

namespace gyre::sim {

// The call of which `fields` holds the fields.
static Call CallOf(Operation operation, const PutCall& fields) {
  if (operation == Operation::kGet) return GetCall{.keyspace = fields.keyspace, .key = fields.key};
  if (operation != Operation::kDelete) return fields;
  return DeleteCall{.keyspace = fields.keyspace,
                    .key = fields.key,
                    .if_version = fields.if_version,
                    .write_id = fields.write_id,
                    .retry = fields.retry,
                    .stamp_ms = fields.stamp_ms};
}

void RegisterClients::Begin(Instant end) {
  for (Client& client : clients_) {
    client.clock_ahead_ms = static_cast<int64_t>(world_.random().Below(2000)) - 1000;
    Act(client, end);
  }
}

// In bursts, so that calls meet also where they are few.
void RegisterClients::Act(Client& client, Instant end) {
  Random& random = world_.random();
  if (world_.now() >= end) return;
  const int64_t beat = world_.Slowly(Millis(100)).count();
  const Duration next((world_.now().time_since_epoch().count() / beat + 1) * beat);
  world_.At(Instant(next + random.Skewed(Duration(0), Millis(20))),
            [this, &client, end] { Act(client, end); });
  if (std::exchange(client.busy, true)) return;
  const size_t key = random.Chance(0.7) ? static_cast<size_t>(next.count() / beat / 8) % kKeys.size()
                                        : random.Below(kKeys.size());
  Entry& entry = entries_.emplace_back(Entry{.client = &client, .key = key, .start = world_.now()});
  entry.call = {.keyspace = kRegisters, .key = kKeys[key], .write_id = {1, entries_.size() - 1}};
  if (random.Chance(0.6)) DrawWrite(entry);
  Attempt(entry);
}

void RegisterClients::DrawWrite(Entry& entry) {
  Random& random = world_.random();
  PutCall& call = entry.call;
  const uint64_t seen = entry.client->versions[entry.key];
  if (entry.key == kCounter) {
    entry.operation = Operation::kAdd;
    call.delta =
        1 + static_cast<int64_t>(random.Below(uint64_t{1} << 40));  // so that a sum tells what is in it
    return;
  }
  const bool deletes = seen != 0 && random.Chance(entry.key == kLock ? 0.3 : 0.1);
  entry.operation = deletes ? Operation::kDelete : Operation::kPut;
  if (deletes || entry.key != kValue || random.Chance(0.5)) call.if_version = seen;
  if (deletes) return;
  call.value = std::to_string(call.write_id.low);
  if (entry.key == kList) call.value = ValueOf(kList, seen).value_or("") + " " + call.value;
  if (entry.key != kLock) return;
  call.if_version = 0;
  call.ttl_ms = call.write_id.low % 4 == 0 ? 3000 : 1000;
}

void RegisterClients::AskAll(bool deletes) {
  for (size_t key = 0; key < kKeys.size(); ++key) {
    Attempt(entries_.emplace_back(Entry{.key = key,
                                        .operation = deletes ? Operation::kDelete : Operation::kGet,
                                        .call = {.keyspace = kRegisters, .key = kKeys[key]},
                                        .start = world_.now()}));
  }
}

void RegisterClients::Attempt(Entry& entry) {
  Random& random = world_.random();
  Client* const client = entry.client;
  entry.call.retry = entry.in_doubt;
  if (client != nullptr && !entry.in_doubt)
    entry.call.stamp_ms = static_cast<uint64_t>(world_.wall_ms() + client->clock_ahead_ms);
  const auto done = [this, &entry, client](const CallResult* result) {
    const bool concluded = result != nullptr && Concludes(entry, *result);
    if (concluded) entry.end = world_.now();
    if (client == nullptr) {
      if (!concluded)
        world_.Violated("after all faults were over " + entry.call.key + " says " +
                        (result ? result->status.ToString() : "nothing"));
      return;
    }
    if (entry.operation != Operation::kGet && (result == nullptr || absl::IsUnknown(result->status)))
      entry.in_doubt = true;
    if (result != nullptr && result->refusal && !concluded)
      client->clock_ahead_ms = static_cast<int64_t>(result->refusal->stamp_ms) - world_.wall_ms();
    if (!concluded && ++entry.attempts < 4) {
      return world_.In(world_.random().Skewed(Duration(0), Millis(200)), [this, &entry] { Attempt(entry); });
    }
    client->busy = false;
    if (!concluded) return;
    world_.Add(entry.in_doubt ? Count::kRetriesTold : Count::kRegisterCalls);
    client->versions[entry.key] = entry.operation == Operation::kDelete && !entry.refused ? 0 : entry.version;
  };
  const std::vector<SimNode*> members = cluster_.Members();
  cluster_.Ask({.node = client != nullptr && random.Chance(0.2)
                            ? random.Below(cluster_.size())
                            : members[random.Below(members.size())]->id().value - 1,
                .call = CallOf(entry.operation, entry.call),
                .timeout = client == nullptr ? Seconds(5) : random.Skewed(Millis(20), Seconds(2)),
                .answered = [](const CallResult&) {},
                .done = done});
}

bool RegisterClients::Concludes(Entry& entry, const CallResult& result) {
  if (const auto* get = std::get_if<GetResult>(&result.result)) {
    for (const ReadValue& value : get->values) {
      entry.read = value.value;
      entry.version = value.dot.counter.bits();
    }
  } else if (const auto* write = std::get_if<WriteResult>(&result.result)) {
    entry.version = write->version;
    if (write->sum) entry.read = std::to_string(*write->sum);
  } else if (absl::IsAborted(result.status) && result.refusal) {
    entry.refused = true;
    entry.version = result.refusal->version;
  } else if (!absl::IsUnknown(result.status) && !absl::IsUnavailable(result.status) &&
             !absl::IsResourceExhausted(result.status)) {
    world_.Violated("a good call to " + entry.call.key + " was refused: " + result.status.ToString());
  }
  return result.status.ok() || entry.refused;
}

// A refusal tells a version only; the rows that were proposed say which write that is.
std::optional<std::string> RegisterClients::ValueOf(size_t key, uint64_t version) const {
  if (version == 0) return std::nullopt;
  return entries_.at(cluster_.invariants().proposed().at({kKeys[key], version}).id.low).call.value;
}

// Writes of unknown outcome that nobody saw are left out: they may never have happened, so this hides
// nothing, and each would double the judge's work.
std::vector<RegisterCall> RegisterClients::HistoryOf(size_t key) const {
  using enum RegisterCall::Kind;
  std::vector<RegisterCall> history;
  std::set<std::optional<std::string>> seen;
  for (const Entry& entry : entries_) {
    if (entry.key != key || entry.start >= judged_until_ || (!entry.end && !entry.in_doubt)) continue;
    RegisterCall call = {
        .kind = kRead, .value = entry.read, .start = entry.start, .delta = entry.call.delta.value_or(0)};
    if (entry.end && *entry.end < judged_until_) call.end = entry.end;
    if (entry.refused) {
      call.value = ValueOf(key, entry.version);
      if (entry.version == entry.call.if_version)
        world_.Violated("a condition that holds was refused: " + entry.call.key);
    } else if (entry.operation == Operation::kAdd) {
      call.kind = kAdd;
    } else if (entry.operation != Operation::kGet) {
      call.kind = entry.call.if_version ? kReplace : kWrite;
      call.expected = ValueOf(key, entry.call.if_version.value_or(0));
      if (entry.operation == Operation::kPut) call.value = entry.call.value;
    }
    if (call.end) seen.insert(call.value);
    history.push_back(call);
    // Its expiry is a delete at some time.
    if (entry.call.ttl_ms && !entry.refused)
      history.push_back({.kind = kReplace, .expected = call.value, .start = call.start});
  }
  std::set<int64_t> added;
  const auto& proposed = cluster_.invariants().proposed();
  for (auto each = proposed.rbegin(); each != proposed.rend() && key == kCounter; ++each) {
    const int64_t sum = each->second.outcome.sum;
    if (!seen.contains(std::to_string(sum)) || sum == 0) continue;
    const int64_t delta = entries_.at(each->second.id.low).call.delta.value_or(0);
    added.insert(delta);
    seen.insert(std::to_string(sum - delta));
  }
  std::erase_if(history, [&](const RegisterCall& call) {
    if (call.end) return false;
    if (call.kind == kAdd) return !added.contains(call.delta);
    return call.kind == kRead || !seen.contains(call.value ? call.value : call.expected);
  });
  return history;
}

// Fencing numbers: a write has a higher version than all that were told before it began.
void RegisterClients::CheckVersions(size_t key) {
  std::multimap<Instant, uint64_t> told;
  uint64_t highest = 0;
  for (const Entry& entry : entries_) {
    if (entry.key != key || !entry.end || *entry.end >= judged_until_) continue;
    for (; !told.empty() && told.begin()->first < entry.start; told.erase(told.begin()))
      highest = std::max(highest, told.begin()->second);
    if (entry.operation != Operation::kGet && !entry.refused && entry.version <= highest) {
      world_.Violated(entry.call.key + " got version " + std::to_string(entry.version) + " after " +
                      std::to_string(highest));
    }
    told.emplace(*entry.end, entry.version);
  }
}

// A lock that nobody tried to release is not found gone before its time.
void RegisterClients::CheckLocksLast() {
  const Duration early_max = Millis(cluster_.expiry_bound().EarlyMsMax());
  std::set<uint64_t> released;
  for (const Entry& entry : entries_) {
    if (entry.key == kLock && entry.operation == Operation::kDelete)
      released.insert(entry.call.if_version.value_or(0));
  }
  for (auto lock = entries_.begin(); lock != entries_.end(); ++lock) {
    if (!lock->call.ttl_ms || !lock->end || lock->refused || released.contains(lock->version)) continue;
    const Instant held_until = std::min(lock->start + Millis(*lock->call.ttl_ms) - early_max, judged_until_);
    for (auto later = lock + 1; later != entries_.end() && later->start < held_until; ++later) {
      if (later->key != kLock || later->client == nullptr || later->start < *lock->end) continue;
      if (!later->end || *later->end >= held_until || later->version == lock->version) continue;
      world_.Violated("a lock of " + std::to_string(*lock->call.ttl_ms) + " ms was gone after " +
                      std::to_string((*later->end - lock->start).count() / 1000) + " ms");
    }
  }
}

void RegisterClients::Judge() {
  CheckLocksLast();
  for (size_t key = 0; key < kKeys.size() && world_.ok(); ++key) {
    CheckVersions(key);
    if (!Linearizable(HistoryOf(key)))
      world_.Violated(std::string("the history of ") + kKeys[key] + " is not linearizable");
  }
}

}  // namespace gyre::sim
