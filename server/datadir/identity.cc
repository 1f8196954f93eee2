// Reads, makes and keeps the identity file, and holds the lock of the data directory.
#include "server/datadir/identity.h"

#include <algorithm>
#include <cassert>
#include <cerrno>
#include <charconv>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <toml++/toml.h>
#include <unistd.h>

#include "proto/support/input/toml_text.h"
#include "server/datadir/files.h"
#include "storage/causal/actor_clock.h"
#include "storage/files/replace.h"
#include "storage/format/bytes.h"

namespace gyre {
namespace {

namespace fs = std::filesystem;

// Makes `dir` and what is missing above it, each one durable.
absl::Status MakeDirectory(const fs::path& dir) {
  std::error_code error;
  if (fs::is_directory(dir, error)) return absl::OkStatus();
  const fs::path parent = dir.parent_path();
  if (!parent.empty() && parent != dir) {
    if (auto status = MakeDirectory(parent); !status.ok()) return status;
  }
  if (mkdir(dir.c_str(), 0700) != 0) {
    absl::Status failed = SystemError("the data directory " + dir.string() + " cannot be created");
    if (!fs::is_directory(dir, error)) return failed;  // else another node has just made it
  }
  return SyncDirectory(parent.empty() ? "." : parent.string());
}

// Who holds a lock file, as its holder wrote it.
std::string HolderOf(int lock) {
  char text[32];
  const ssize_t size = pread(lock, text, sizeof text, 0);
  std::string holder(text, size > 0 ? static_cast<size_t>(size) : 0);
  while (holder.ends_with('\n')) holder.pop_back();
  return holder.empty() ? "another process" : "process " + holder;
}

// The files of an older store may be readable by all. The data directory may be a mount point of another
// owner, so the store's own directory is restricted, too.
void KeepOthersOut(const fs::path& dir) {
  std::error_code ignored;
  for (const fs::path& each : {dir, dir / "store"})
    fs::permissions(each, fs::perms::group_all | fs::perms::others_all, fs::perm_options::remove, ignored);
}

absl::StatusOr<int> Lock(const std::string& dir) {
  KeepOthersOut(dir);
  const std::string path = dir + "/lock";
  const int lock = open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (lock < 0) return SystemError("the lock file " + path + " cannot be opened");
  if (flock(lock, LOCK_EX | LOCK_NB) != 0) {
    const auto status = errno == EWOULDBLOCK
                            ? absl::FailedPreconditionError("the data directory " + dir + " is in use by " +
                                                            HolderOf(lock) + "; each node needs its own")
                            : SystemError("the lock file " + path + " cannot be locked");
    close(lock);
    return status;
  }
  const std::string pid = std::to_string(getpid()) + "\n";
  if (ftruncate(lock, 0) != 0 ||
      pwrite(lock, pid.data(), pid.size(), 0) != static_cast<ssize_t>(pid.size())) {
    const auto status = SystemError("the lock file " + path + " cannot be written");
    close(lock);
    return status;
  }
  return lock;
}

absl::StatusOr<uint64_t> RandomId() {
  uint64_t id = 0;
  while (id == 0) {  // once in 2^64
    if (getrandom(&id, sizeof id, 0) != sizeof id) return SystemError("the system gives no random bytes");
  }
  return id;
}

// An id of sixteen lower-case hexadecimal digits, not zero.
std::optional<uint64_t> ParseId(const toml::node& node) {
  NodeId id;
  if (!node.is_string() || !ParseNodeId(node.as_string()->get(), id) || id.value == 0) return std::nullopt;
  return id.value;
}

// It stands in a comment, because earlier releases refuse other fields. It stands first, so that a file which
// has lost its end still has it. With a wrong count of stores, a node could give two writes the same dot.
constexpr char kChecksumLabel[] = " Checksum: ";

std::string ChecksumText(const Identity& identity) {
  ByteWriter out(4 * sizeof(uint64_t));
  for (const uint64_t field : {identity.node().value, identity.cluster(), identity.stores()})
    out.Fixed64(field);
  const std::string checksum = out.Finish().substr(3 * sizeof(uint64_t));
  return kChecksumLabel + ToString(NodeId{ByteReader(checksum).Fixed64()});
}

}  // namespace

Identity::Identity(Identity&& other) noexcept { *this = std::move(other); }

Identity& Identity::operator=(Identity&& other) noexcept {
  std::swap(data_dir_, other.data_dir_);
  std::swap(lock_, other.lock_);
  std::swap(node_, other.node_);
  std::swap(cluster_, other.cluster_);
  std::swap(stores_, other.stores_);
  return *this;
}

Identity::~Identity() {
  if (lock_ >= 0) close(lock_);  // which unlocks it
}

absl::Status Identity::SetCluster(uint64_t cluster, std::span<const uint64_t> former_ids) {
  assert(cluster != 0);
  if (cluster_ == cluster) return absl::OkStatus();
  if (cluster_ != 0 && !std::ranges::contains(former_ids, cluster_)) {
    return absl::FailedPreconditionError("this node belongs to cluster " + ToString(NodeId{cluster_}) +
                                         " and not to " + ToString(NodeId{cluster}) +
                                         "; to move it, wipe its data directory with its identity");
  }
  const uint64_t before = std::exchange(cluster_, cluster);
  const auto status = Save();
  if (!status.ok()) cluster_ = before;
  return status;
}

absl::Status Identity::CountStore(bool set_back, uint64_t wall_ms) {
  const uint64_t before = std::exchange(stores_, NextStoreNumber(stores_, set_back, wall_ms));
  absl::Status status = Save();
  if (!status.ok()) stores_ = before;
  return status;
}

absl::Status Identity::Read() {
  const std::string path = data_dir_ + "/identity";
  const auto garbled = [&](const std::string& why) {
    return absl::DataLossError(
        "the identity file " + path + " is corrupt: " + why +
        "; put back a copy of it, or give the node a new identity by wiping its directory");
  };
  std::ifstream in(path, std::ios::binary);
  const std::string content((std::istreambuf_iterator<char>(in)), std::istreambuf_iterator<char>());
  if (!in) return absl::UnavailableError("the identity file " + path + " cannot be read");
  if (NestsTooDeeply(content)) return garbled("a key has too many dotted parts");
  try {
    const toml::table table = toml::parse(content);
    for (const auto& [key, node] : table) {
      const std::string name(key.str());
      const std::optional<uint64_t> id = ParseId(node);
      if (name != "node" && name != "cluster" && name != "stores")
        return garbled("there is no field " + name + " in it");
      if (!id) return garbled(name + " is not sixteen hexadecimal digits in quotes");
      (name == "node" ? node_.value : name == "cluster" ? cluster_ : stores_) = *id;
    }
  } catch (const toml::parse_error& error) {
    return garbled("line " + std::to_string(error.source().begin.line) + ": " +
                   std::string(error.description()));
  }
  if (!node_) return garbled("it does not name its node");
  const auto has = [&](const std::string& text) { return content.contains(text); };
  if (has(kChecksumLabel) && !has(ChecksumText(*this))) return garbled("it fails its checksum");
  return absl::OkStatus();
}

absl::Status Identity::Save() const {
  std::string content = "# Who this node is. Keep it: a node without it is another node." +
                        ChecksumText(*this) + "\nnode = \"" + ToString(node_) + "\"\n";
  if (cluster_ != 0) content += "cluster = \"" + ToString(NodeId{cluster_}) + "\"\n";
  if (stores_ != 0) content += "stores = \"" + ToString(NodeId{stores_}) + "\"\n";
  const std::string path = data_dir_ + "/identity";
  if (ReplaceFile({AT_FDCWD, path, path + ".new"}, content, 0600)) return absl::OkStatus();
  return SystemError("the file " + path + " cannot be written");
}

absl::StatusOr<NodeId> PeekNodeId(const std::string& data_dir) {
  if (access((data_dir + "/identity").c_str(), R_OK) != 0) {
    // Whoever checks the settings may not be the node's user.
    if (errno == ENOENT || errno == EACCES) return NodeId{};
    return SystemError("the data directory " + data_dir + " cannot be used");
  }
  Identity identity(data_dir, /*lock=*/-1);
  if (auto status = identity.Read(); !status.ok()) return status;
  return identity.node();
}

bool IsNewNode(const std::string& data_dir) {
  const auto is_missing = [](const std::string& path) {
    return access(path.c_str(), F_OK) != 0 && errno == ENOENT;
  };
  Identity identity(data_dir, /*lock=*/-1);
  if (!is_missing(identity.store_dir())) return false;
  return is_missing(data_dir + "/identity") || (identity.Read().ok() && identity.cluster() == 0);
}

absl::StatusOr<Identity> OpenIdentity(const std::string& data_dir, bool known) {
  std::error_code gone;
  if (known && !fs::exists(data_dir + "/identity", gone)) {
    return absl::FailedPreconditionError(
        "the data directory " + data_dir +
        " was removed or moved away while its node ran, and with it the node's identity; put it back, or "
        "start again to begin as another node, which can replace this one in the cluster");
  }
  if (auto status = MakeDirectory(data_dir); !status.ok()) return status;
  const auto lock = Lock(data_dir);
  if (!lock.ok()) return lock.status();
  Identity identity(data_dir, *lock);
  std::error_code error;
  if (fs::exists(data_dir + "/identity", error)) {
    if (auto status = identity.Read(); !status.ok()) return status;
    return identity;
  }
  if (error)
    return absl::UnavailableError("the data directory " + data_dir + " cannot be read: " + error.message());
  if (fs::exists(identity.store_dir(), error)) {
    return absl::FailedPreconditionError(
        "the data directory " + data_dir +
        " holds a store but no identity; put back the identity file, or delete the "
        "store if this is to be a new node");
  }
  const auto id = RandomId();
  if (!id.ok()) return id.status();
  identity.node_ = NodeId{*id};
  if (auto status = identity.Save(); !status.ok()) return status;
  return identity;
}

}  // namespace gyre
