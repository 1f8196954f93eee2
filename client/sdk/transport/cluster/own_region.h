// The region that gets a client's calls.
//
// Suppose that E1 stores a put, and its answer is lost. Only the east is sure to know the write id. A retry
// at W1 could store the put again, and that twin would outlive a later write. So a client never changes its
// region.
#pragma once

#include <absl/status/status.h>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "client/sdk/transport/cluster/lineage.h"

namespace gyre {
inline namespace sdk_v1 {

// NOT thread-safe.
class OwnRegion {
 public:
  // `wanted` is Options::region.
  explicit OwnRegion(std::string wanted) : wanted_(std::move(wanted)), name_(wanted_) {}

  // What a topology with nodes calls the client's region. The first one settles it, unless one was wanted.
  // Empty if it is still open, because the answering node's region has no members.
  std::string NameIn(const v1::Topology& topology) const;
  // From now on this is the layout.
  void Follow(const v1::Topology& topology);
  // Another cluster has taken the place of the one that was followed.
  void Forget() { *this = OwnRegion(wanted_); }

  // OK if that node may get calls. INVALID_ARGUMENT: the wanted region was never seen. Otherwise UNAVAILABLE.
  absl::Status Admits(const Lineage::Origin& origin, const std::string& address) const;
  // As Client::Region.
  std::string name() const { return has_names_ || !wanted_.empty() ? name_ : ""; }

 private:
  std::string wanted_;
  std::string name_;                                       // Empty until it is settled.
  std::map<std::string, std::string> regions_of_members_;  // By node id.
  std::set<std::string> regions_;
  bool has_names_ = false;
  bool had_members_ = false;
};

}  // namespace sdk_v1
}  // namespace gyre
