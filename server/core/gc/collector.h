// Collection: what all members' stable cut lets go leaves the disk.
//
// The store keeps an index of rows by the cut at which something of them may go (storage/store/gc_index.h).
// When the cut rises, this walks the part of the index below it, page by page, and of each row keeps what
// lasts.
//
// A second instance walks the part above the GC watermark, while Cuts::expired is higher. It finds the values
// that may be erased early, and passes over the tombstones. A row is indexed only by its lowest cut, so one
// that it has passed may hold a value that expires later. It therefore also *sweeps* that whole part again,
// for at most a tenth of the time. Otherwise replicas could keep different rows, which compare as equal.
//
// A value driven by its node. One page is under way at a time, with its rows: that is the budget.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/core/message/message.h"
#include "server/core/message/request_router.h"
#include "server/core/message/turn.h"
#include "server/core/replica/replica.h"

namespace gyre {

class Collector final : public BackgroundJob {
 public:
  enum class UpTo : uint8_t { kGcWatermark, kExpired };

  Collector(UpTo up_to, Replica& replica, RequestRouter& router)
      : is_early_(up_to == UpTo::kExpired),
        replica_(replica),
        ids_(router.Register(*this, OpKind::kMovement)) {}

  void Tick(const Turn& turn) override;
  std::optional<Instant> next_deadline() const override;
  void OnPageRead(const Turn& turn, OpId op, peer::FetchPageReply& page) override;
  void OnErased(const Turn& turn, const RowErased& answer) override;
  // A commit failed: rows that were collected may still be there.
  void StartOver() { target_ = done_to_ = done_before_ = swept_once_to_ = swept_to_ = Timestamp(); }

 private:
  static constexpr uint32_t kPageRows = 1000;
  static constexpr Duration kPagesApart = Millis(2);
  static constexpr Duration kDiskPause = Millis(50);
  static constexpr Duration kRetryAfter = Millis(500);
  static constexpr Duration kMissedAgainAfter = Seconds(10);
  static constexpr Duration kPartlyAgainAfter = Seconds(2);
  static constexpr Duration kSweepsApartMin = Seconds(2);

  // A row whose turn has come.
  struct Due {
    std::string row_key;
    std::string collect_key;
  };

  Timestamp limit() const { return is_early_ ? replica_.cuts().expired : replica_.cuts().gc_watermark; }
  Timestamp left_to_other() const { return is_early_ ? replica_.cuts().gc_watermark : Timestamp(); }
  bool due() const { return limit() > std::max(done_to_, left_to_other()); }
  bool needs_sweep() const { return is_early_ && limit() > std::max(swept_to_, left_to_other()); }
  bool only_sweeps() const { return target_.is_zero() && !missed_ && !due(); }
  bool is_idle() const { return only_sweeps() && !needs_sweep(); }
  bool reads() const { return page_op_ != 0 || !rows_.empty(); }
  void NextKeyspace(const Turn& turn);

  const bool is_early_;
  Replica& replica_;
  OpSequence ids_;
  OpId page_op_ = 0;  // of the page that is being read; 0: none
  Timestamp target_;  // of the pass under way; 0: none
  Timestamp done_to_;
  Timestamp done_before_;  // by the pass before: the next one begins there, as commits may have come late
  std::vector<uint32_t> keyspaces_;  // that the pass has still to walk, the last one now
  std::string after_;                // collect key
  Instant next_at_;
  bool missed_ = false;  // a row below done_to_ or target_ could not be collected
  bool partly_ = false;  // rows below the target may have to stay, and more may come (RowCuts::ForCollection)
  std::map<OpId, Due> rows_;

  // Sweeps. A cut counts as swept after two of them, because a commit may have come too late for the first.
  Timestamp swept_once_to_;
  Timestamp swept_to_;
  std::optional<Instant> sweep_began_;  // Set if the pass under way is a sweep.
  Instant next_sweep_at_;
};

}  // namespace gyre
