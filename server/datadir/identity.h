// Who this node is: the identity file in the data directory, and the lock that keeps a second process out.
//
// A node is its id and never its address. <data_dir>/identity lies beside <data_dir>/store, so that a store
// can be wiped and its node stay who it was.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <span>
#include <string>
#include <utility>

#include "ring/token.h"

namespace gyre {

// Owns the data directory until it dies: one process at a time. NOT thread-safe. Move-only.
class Identity {
 public:
  Identity(Identity&& other) noexcept;
  Identity& operator=(Identity&& other) noexcept;
  ~Identity();

  NodeId node() const { return node_; }
  uint64_t cluster() const { return cluster_; }  // 0: belongs to no cluster yet
  uint64_t stores() const { return stores_; }    // the number of its store: 0 for the first
  const std::string& data_dir() const { return data_dir_; }
  std::string store_dir() const { return data_dir_ + "/store"; }

  // Records durably the cluster that this node belongs to. FAILED_PRECONDITION when that is another one
  // already, unless that one is among `former_ids`, which the cluster had before a take-over; UNAVAILABLE
  // when it cannot be written. REQUIRES: cluster != 0.
  absl::Status SetCluster(uint64_t cluster, std::span<const uint64_t> former_ids = {});
  // Counts one more store, durably: what names writes must differ from what earlier stores used.
  // `set_back`, `wall_ms`: as NextStoreNumber takes them.
  absl::Status CountStore(bool set_back = false, uint64_t wall_ms = 0);

 private:
  friend absl::StatusOr<Identity> OpenIdentity(const std::string& data_dir, bool known);
  friend absl::StatusOr<NodeId> PeekNodeId(const std::string& data_dir);
  friend bool IsNewNode(const std::string& data_dir);
  Identity(std::string data_dir, int lock) : data_dir_(std::move(data_dir)), lock_(lock) {}
  absl::Status Read();
  absl::Status Save() const;

  std::string data_dir_;
  int lock_ = -1;  // the open, locked file
  NodeId node_;
  uint64_t cluster_ = 0;
  uint64_t stores_ = 0;
};

// Takes the data directory and reads who we are; on first use, unless `known`, makes both. Errors, each a
// sentence:
// FAILED_PRECONDITION  another process has the directory, it holds a store without an identity, or it should
//                      hold one that is `known` and does not;
// DATA_LOSS            the identity file is garbled;
// UNAVAILABLE          the directory cannot be made, read or written.
absl::StatusOr<Identity> OpenIdentity(const std::string& data_dir, bool known = false);

// Reads the node's id without locking or creating anything, so the node may be running. Zero if it has no
// identity yet, or this user may not read it. DATA_LOSS and UNAVAILABLE as above.
absl::StatusOr<NodeId> PeekNodeId(const std::string& data_dir);

// Whether the node has neither a store nor a cluster yet. False if that cannot be read. It locks and creates
// nothing.
bool IsNewNode(const std::string& data_dir);

}  // namespace gyre
