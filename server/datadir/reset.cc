// Moves a removed node's files aside, and erases them if they hold no data.
#include "server/datadir/reset.h"

#include <cerrno>
#include <filesystem>
#include <spdlog/spdlog.h>
#include <string_view>
#include <sys/stat.h>
#include <vector>

#include "server/core/membership/membership.h"
#include "server/datadir/files.h"
#include "server/datadir/identity.h"
#include "server/lane/control_thread.h"

namespace gyre {
namespace {

constexpr char kRemovedPrefix[] = "removed-";

std::string RemovedDir(const std::string& data_dir, NodeId node) {
  return data_dir + "/" + kRemovedPrefix + ToString(node);
}

absl::StatusOr<std::vector<std::string>> EntriesWithPrefix(const std::string& dir, std::string_view prefix) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(dir, error), end; !error && entry != end;
       entry.increment(error)) {
    if (std::string name = entry->path().filename(); name.starts_with(prefix))
      names.push_back(std::move(name));
  }
  if (error) return absl::UnavailableError("the directory " + dir + " cannot be read: " + error.message());
  return names;
}

// A table that cannot be read may hold anything.
bool MayHoldEntries(Engine& engine, Table table) {
  bool found = false;
  const absl::Status status = engine.Scan(table, {}, [&](std::string_view, std::string_view) {
    found = true;
    return false;
  });
  return found || !status.ok();
}

// Empty if the store may be erased.
absl::StatusOr<std::string> WhyKeepStore(const Identity& identity, const RocksOptions& options) {
  const absl::StatusOr<std::unique_ptr<Engine>> engine = RocksEngine::Open(identity.store_dir(), options);
  if (!engine.ok()) return engine.status();
  const auto persisted = ControlThread::Load(**engine);
  if (!persisted.ok()) return persisted.status();
  absl::Status status;
  Membership::Config config;
  config.self = {.id = identity.node(), .peer_address = "nowhere"};  // it is only asked what it remembers
  const Membership membership(config, *persisted, &status);
  if (!status.ok()) return status;
  if (membership.removed().empty()) {
    return absl::FailedPreconditionError("the store in " + identity.store_dir() +
                                         " does not record that its node has left, so it stays as it is; "
                                         "start the node again");
  }
  if (membership.layouts().GaveUp(identity.node())) return "the node was declared dead";
  if (MayHoldEntries(**engine, Table::kRows) || MayHoldEntries(**engine, Table::kHints))
    return "it still holds rows, which the members may have refused as too old";
  return "";
}

absl::Status MoveToRemovedDir(const Identity& identity, const std::string& name) {
  const std::string to = RemovedDir(identity.data_dir(), identity.node());
  if (mkdir(to.c_str(), 0700) != 0 && errno != EEXIST)
    return SystemError("the directory " + to + " cannot be created");
  const absl::Status status =
      RenameIn(identity.data_dir(), name, kRemovedPrefix + ToString(identity.node()) + "/" + name);
  return status.ok() ? SyncDirectory(to) : status;
}

// The store has moved first, which marks the reset as begun. The identity moves last, which ends it.
absl::Status MoveWhatFollowsTheStore(const Identity& identity) {
  absl::StatusOr<std::vector<std::string>> names = EntriesWithPrefix(identity.data_dir(), "store.");
  if (!names.ok()) return names.status();
  names->emplace_back("identity");
  for (const std::string& name : *names) {
    if (absl::Status status = MoveToRemovedDir(identity, name); !status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ResetRemovedNode(const std::string& data_dir, const RocksOptions& options) {
  const absl::StatusOr<Identity> identity = OpenIdentity(data_dir, /*known=*/true);
  if (!identity.ok()) return identity.status();
  absl::StatusOr<std::string> why_keep = WhyKeepStore(*identity, options);
  if (!why_keep.ok()) return why_keep.status();
  const absl::StatusOr<std::vector<std::string>> earlier = EntriesWithPrefix(data_dir, "store.");
  if (!earlier.ok()) return earlier.status();
  if (why_keep->empty() && !earlier->empty()) why_keep = earlier->front() + " beside it was not handed over";

  if (absl::Status status = MoveToRemovedDir(*identity, "store"); !status.ok()) return status;
  if (absl::Status status = MoveWhatFollowsTheStore(*identity); !status.ok()) return status;
  const std::string moved = RemovedDir(data_dir, identity->node());
  if (!why_keep->empty()) {
    spdlog::warn("this node's store was moved to {}, and not erased, because {}", moved, *why_keep);
    return absl::OkStatus();
  }
  // Only what was examined above is erased. The directory itself goes only if that leaves it empty.
  std::error_code error;  // the next start warns of what is left
  std::filesystem::remove_all(moved + "/store", error);
  std::filesystem::remove(moved + "/identity", error);
  std::filesystem::remove(moved, error);
  spdlog::info("this node had handed over all its data, so its store and its identity were erased");
  return absl::OkStatus();
}

absl::Status LookAtEarlierResets(const std::string& data_dir) {
  const absl::StatusOr<Identity> identity = OpenIdentity(data_dir);
  if (!identity.ok()) return identity.status();
  const absl::StatusOr<std::vector<std::string>> kept = EntriesWithPrefix(data_dir, kRemovedPrefix);
  if (!kept.ok()) return kept.status();
  for (const std::string& name : *kept) {
    const std::string path = std::filesystem::path(data_dir) / name;
    spdlog::warn("{} holds {} MiB of a removed node. Remove it once you know that the cluster lacks no data",
                 path, BytesBelow(path) >> 20);
  }
  std::error_code error;
  if (std::filesystem::exists(identity->store_dir(), error) || error ||
      !std::filesystem::exists(RemovedDir(data_dir, identity->node()) + "/store", error))
    return absl::OkStatus();
  if (absl::Status status = MoveWhatFollowsTheStore(*identity); !status.ok()) return status;
  return absl::FailedPreconditionError("an interrupted reset of " + data_dir +
                                       " is now complete; the next start makes a new node");
}

}  // namespace gyre
