// Answers the peers that compare their rows with this node's. Not thread-safe.
#pragma once

#include <vector>

#include "server/core/repair/exchange/row_partner.h"
#include "server/core/repair/exchange/task.h"
#include "server/core/replica/replica.h"

namespace gyre {

// `rows` without the tombstones and expired values that the stable cut allows to erase. Replicas erase those
// at different moments, so a comparison treats them as absent.
std::vector<Row> LastingRows(const Turn& turn, const Replica& replica, std::vector<Row> rows);

class RepairResponder {
 public:
  // The arguments must outlive this.
  RepairResponder(const Replica& replica, RowPartner& partner, ExchangeCounters& counters)
      : replica_(replica), partner_(partner), counters_(counters) {}

  // `read` holds the peer's request, and this node's own hashes or rows.
  void AnswerSums(const Turn& turn, const SumsRead& read, bool streamed_to) const;
  // The answer is ABORTED if this node is `busy`, or if the rows of another peer are arriving.
  void AnswerRows(const Turn& turn, PageRead read, bool busy);

 private:
  const Replica& replica_;
  RowPartner& partner_;
  ExchangeCounters& counters_;
};

}  // namespace gyre
