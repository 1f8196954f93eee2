// Puts, deletes and gets of keys that rest.
#include "tests/sim/resting_keys.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "storage/format/context_codec.h"

namespace gyre::sim {
namespace {

constexpr Duration kRestingTimeout = Seconds(2);

}  // namespace

std::string RestingKeys::Abandon() {
  Random& random = world_.random();
  return *abandoned_
              .insert(later_.empty() || random.Chance(0.7) ? "lww" : later_[random.Below(later_.size())])
              .first;
}

// nullptr if it is abandoned, or has vanished.
const KeyspaceSpec* RestingKeys::KeyspaceOf(size_t index) const {
  const std::string& name = keys_[index].keyspace;
  return abandoned_.contains(name) ? nullptr : cluster_.view().Keyspace(name);
}

void RestingKeys::PutNew(size_t count) {
  const char* const keyspaces[] = {"default", "default", "lww", kRegisters};
  for (size_t i = 0; i < count; ++i) {
    std::string keyspace =
        keyspaces[world_.random().Below(cluster_.view().Keyspace(kRegisters) != nullptr ? 4 : 3)];
    if (!later_.empty() && world_.random().Chance(0.7))
      keyspace = later_[world_.random().Below(later_.size())];
    keys_.push_back({keyspace, std::to_string(10 + keys_.size() % 90) + "/" + std::to_string(keys_.size())});
    Put(keys_.size() - 1);
  }
}

void RestingKeys::DeleteSome(size_t count) {
  Random& random = world_.random();
  for (size_t i = 0; i < count; ++i) {
    const size_t among = random.Chance(0.6) ? std::min<size_t>(keys_.size(), 50) : keys_.size();
    const size_t index = keys_.size() - 1 - random.Below(among);
    deleted_.push_back(index);
    Write(index, DeleteCall{.keyspace = keys_[index].keyspace, .key = keys_[index].name});
  }
}

void RestingKeys::PutAgain(size_t count) {
  for (size_t i = 0; i < count; ++i) {
    const bool of_deleted = !deleted_.empty() && world_.random().Chance(0.5);
    Put(of_deleted ? deleted_.back() : world_.random().Below(keys_.size()));
    if (of_deleted) deleted_.pop_back();
  }
}

void RestingKeys::Put(size_t index) {
  const Resting& key = keys_[index];
  if (KeyspaceOf(index) == nullptr) return;
  const KeyspaceSpec& keyspace = *KeyspaceOf(index);
  ++written_;
  PutCall put = {.keyspace = key.keyspace,
                 .key = key.name,
                 .value = "v" + std::to_string(written_),
                 .write_id = {2, written_},
                 .stamp_ms = static_cast<uint64_t>(world_.wall_ms())};
  if (keyspace.conflict == ConflictRule::kSiblings) put.context = EncodeContext({}, keyspace.id, key.name);
  Write(index, put, world_.put_pages() && !keyspace.linearizable() && world_.random().Chance(0.8));
}

// A write of unknown outcome may take effect at any later time, so its key stays busy.
void RestingKeys::Write(size_t index, const Call& call, bool as_page) {
  if (std::exchange(keys_[index].busy, true)) return;
  const auto done = [this, index, call, as_page](const CallResult* result) {
    keys_[index].busy = result == nullptr || absl::IsUnknown(result->status);
    if (as_page && result != nullptr && absl::IsFailedPrecondition(result->status)) Write(index, call);
  };
  Ask(call, done, as_page);
}

GetCall RestingKeys::GetOf(size_t index) const {
  GetCall get = {.keyspace = keys_[index].keyspace, .key = keys_[index].name, .strict = true};
  const KeyspaceSpec* const keyspace = KeyspaceOf(index);
  if (keyspace != nullptr && !keyspace->linearizable()) get.r = ReplicaCount{ReplicaCount::How::kAll, 0};
  return get;
}

void RestingKeys::GetSome(size_t count) {
  for (size_t i = 0; i < count; ++i)
    Ask(GetOf(world_.random().Below(keys_.size())), [](const CallResult*) {});
}

void RestingKeys::GetAll() {
  for (size_t index = 0; index < keys_.size(); ++index) {
    if (abandoned_.contains(keys_[index].keyspace)) continue;
    Ask(GetOf(index), [this, index](const CallResult* result) {
      if (result != nullptr && result->status.ok()) return;
      world_.Violated("after the calm " + keys_[index].keyspace + "/" + keys_[index].name + " says " +
                      (result ? result->status.ToString() : "nothing"));
    });
  }
  world_.RunUntil(world_.now() + kRestingTimeout + Seconds(1));
}

void RestingKeys::Ask(Call call, std::function<void(const CallResult*)> done, bool as_page) {
  const SimNode* const node = cluster_.AnyRunningMember();
  const auto count = [this](const CallResult& result) {
    world_.Add(result.status.ok() ? Count::kOk : Count::kRefused);
  };
  cluster_.Ask({.node = node ? node->id().value - 1 : 0,
                .call = std::move(call),
                .timeout = kRestingTimeout,
                .answered = count,
                .done = std::move(done),
                .as_page = as_page});
}

}  // namespace gyre::sim
