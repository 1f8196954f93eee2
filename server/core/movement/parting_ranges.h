// Keeps the old layout until a store that refills has checked the rows that no new replica could check.
//
// A plan lowers the copies of `cart` from A, B and C to A alone. B starts from an older copy of its disk,
// with the deleted `milk`. Usually that does no harm, because A refuses `milk` when B hands it over. But if A
// dies, its replacement takes any row (orphans.h). Only C knows of the delete, and B compares with C only by
// the old layout. So while all new replicas of such a range are down, B holds back its sync until it has
// compared.
//
// B also waits if it keeps a range whose other replicas all leave or are down, because their successors may
// lose their stores before they have checked B's rows.
//
// A value driven by its node. Not thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "server/core/message/background_job.h"
#include "server/core/message/turn.h"
#include "server/core/repair/exchange/refill_progress.h"

namespace gyre {

class PartingRanges final : public BackgroundJob {
 public:
  // `refill` must outlive this.
  explicit PartingRanges(const RefillProgress& refill) : refill_(refill) {}

  void OnLayoutsChanged(const Turn& turn) override;
  void Tick(const Turn& turn) override;
  std::optional<Instant> next_deadline() const override;
  // Whether this node may announce its sync.
  bool checked() const { return checked_; }

 private:
  static constexpr Duration kLookEvery = Millis(250);
  static constexpr Duration kLinksComeUp = Seconds(10);

  // A range of the old layout whose replicas change, in all or a part of it.
  struct Range {
    TokenRange tokens;
    std::vector<NodeId> before;  // without this node
    std::vector<NodeId> after;   // those that can check this store later
  };
  // Keyspaces that have the same copies in each layout, and so the same ranges.
  struct Alike {
    std::vector<uint32_t> keyspaces;
    std::vector<Range> ranges;
  };

  static std::vector<Range> RangesOf(const Turn& turn, const KeyspaceSpec& before, const KeyspaceSpec& after);
  void Plan(const Turn& turn);
  void Look(const Turn& turn);
  bool IsAwaited(const Turn& turn, const Range& range, const std::vector<uint32_t>& keyspaces) const;

  const RefillProgress& refill_;
  std::shared_ptr<const View> planned_by_;
  Instant planned_at_;
  std::vector<Alike> parting_;  // Empty unless the store refills, and reads go by the old layout.
  Instant look_at_;
  bool checked_ = true;
};

}  // namespace gyre
