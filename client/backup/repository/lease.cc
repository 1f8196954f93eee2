// A lease is an object that is written once. Signs of life go into a second one, so that they cannot bring
// back a lease that a prune has ended.
#include "client/backup/repository/lease.h"

#include <absl/strings/numbers.h>
#include <algorithm>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <map>
#include <unistd.h>
#include <vector>

#include "client/backup/format/names.h"

namespace gyre::backup {
namespace {

constexpr absl::Duration kBeatEvery = absl::Minutes(5);
constexpr absl::Duration kDeadAfter = absl::Hours(1);
constexpr char kBeatSuffix[] = ".alive";
constexpr size_t kLeaseBytesMax = 256;

// Equal for processes that can see each other by their ids. Empty: not known.
std::string ThisProcessTable() {
  std::string boot;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> boot;
  std::error_code error;
  const std::string space = std::filesystem::read_symlink("/proc/self/ns/pid", error);
  return boot.empty() || error ? "" : boot + " " + space + " ";
}

enum class LeaseHolder : uint8_t { kUnknown, kRuns, kGone };

LeaseHolder HolderOf(const std::string& lease) {
  const std::string table = ThisProcessTable();
  pid_t holder = 0;
  if (table.empty() || !lease.starts_with(table) || !absl::SimpleAtoi(lease.substr(table.size()), &holder))
    return LeaseHolder::kUnknown;
  if (kill(holder, 0) != 0 && errno == ESRCH) return LeaseHolder::kGone;
  // The id may have passed to another program since, or to this very process.
  std::error_code error;
  const bool is_gyre =
      std::filesystem::equivalent("/proc/" + std::to_string(holder) + "/exe", "/proc/self/exe", error);
  return is_gyre && holder != getpid() ? LeaseHolder::kRuns : LeaseHolder::kUnknown;
}

// The time that the storage gives to a new object. That is the very clock which dates the leases, whereas
// ObjectStore::Now may come from a proxy, so Now serves only where nothing can be written. If that fails too,
// the result is the infinite past, at which no lease has expired.
//
// The new object is a sign of life without a lease, so a later prune removes it if this one is killed.
absl::StatusOr<absl::Time> TimeOfStorage(ObjectStore& store) {
  const std::string name = kLeases + ToHex(0) + "-" + ToHex(RandomId()) + kBeatSuffix;
  absl::Time time = absl::InfinitePast();
  absl::Status status = store.Replace(name, "");
  if (absl::IsResourceExhausted(status) || absl::IsPermissionDenied(status))
    return store.Now().value_or(time);
  if (!status.ok()) return status;
  status = store.List(kLeases, [&](const ObjectInfo& object) {
    if (object.name == name) time = object.written;
    return true;
  });
  status.Update(store.Remove(name));
  if (!status.ok()) return status;
  return time;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Lease>> Lease::Take(ObjectStore& store, uint64_t manifest) {
  const std::string name = kLeases + ToHex(manifest) + "-" + ToHex(RandomId());
  if (absl::Status status = store.Create(name, ThisProcessTable() + std::to_string(getpid()) + "\n");
      !status.ok())
    return status;
  return std::unique_ptr<Lease>(new Lease(store, name));
}

Lease::Lease(ObjectStore& store, std::string name) : store_(store), name_(std::move(name)) {
  beats_ = std::thread([this] {
    bool has_beaten = false;
    for (; !ended_.WaitForNotificationWithTimeout(kBeatEvery); has_beaten = true)
      store_.Replace(name_ + kBeatSuffix, "\n").IgnoreError();
    if (store_.Remove(name_).ok() && has_beaten) store_.Remove(name_ + kBeatSuffix).IgnoreError();
  });
}

Lease::~Lease() {
  ended_.Notify();
  beats_.join();
}

absl::Status Lease::Check() const {
  absl::Status status = store_.Read(name_, 0, 1).status();
  if (!absl::IsNotFound(status)) return status;
  return absl::AbortedError(
      "a prune of " + store_.location() +
      " took this backup for dead, and may have removed its chunks. Check the clocks, and run it again");
}

absl::StatusOr<std::set<uint64_t>> LeasedManifests(ObjectStore& store, absl::Time now, DeadLeases dead) {
  struct Found {
    std::vector<std::string> objects;
    absl::Time alive_at = absl::InfinitePast();
  };
  std::map<std::string, Found> leases;
  absl::Status status = store.List(kLeases, [&](const ObjectInfo& object) {
    if (!ManifestOfLease(object.name)) return true;
    Found& found = leases[object.name.substr(0, object.name.find('.'))];
    found.objects.push_back(object.name);
    found.alive_at = std::max(found.alive_at, object.written);
    return true;
  });
  // The storage's clock has dated the leases, so only that clock can tell that one is silent.
  const auto is_far = [&](const auto& each) {
    return absl::AbsDuration(now - each.second.alive_at) >= kDeadAfter;
  };
  if (std::ranges::any_of(leases, is_far)) {
    const absl::StatusOr<absl::Time> time = TimeOfStorage(store);
    if (!time.ok()) return time.status();
    now = *time;
  }
  std::set<uint64_t> leased;
  for (const auto& [name, found] : leases) {
    const absl::StatusOr<std::string> lease = store.Read(name, 0, kLeaseBytesMax);
    if (!lease.ok() && !absl::IsNotFound(lease.status())) return lease.status();
    const LeaseHolder holder = HolderOf(lease.value_or(""));
    if (holder == LeaseHolder::kUnknown ? now - found.alive_at < kDeadAfter : holder == LeaseHolder::kRuns) {
      if (lease.ok()) leased.insert(*ManifestOfLease(name));
    } else if (dead == DeadLeases::kEnd) {
      for (const std::string& object : found.objects) status.Update(store.Remove(object));
    }
  }
  if (!status.ok()) return status;
  return leased;
}

}  // namespace gyre::backup
