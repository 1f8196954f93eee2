// Finds out by one read that the disk has none of the rows of a page, where a put looks each row up.
//
// The read takes a while. Suppose that it sees nothing, `cart` is committed, and the row table forgets `cart`
// before the answer is here. So a commit that ends within the span makes the answer void. A row whose commit
// has not ended is still in the row table.
#pragma once

#include <algorithm>
#include <cassert>
#include <map>
#include <span>
#include <string>

#include "server/core/message/message.h"

namespace gyre {

// A value of its replica. Not thread-safe.
class SpanProbes {
 public:
  // Each committed row is compared with each probe.
  static constexpr size_t kProbesMax = 64;

  bool full() const { return probes_.size() >= kProbesMax; }

  // A page that is empty only if there is no row from the first of `rows` to the last.
  static peer::FetchPage PageOver(std::span<const Row> rows) {
    return {.after = rows.front().row_key,
            .end = rows.back().row_key + '\0',
            .rows_max = 1,
            .bytes_max = 1,
            .of_partition = true};
  }

  // Returns what must be read. REQUIRES: not full(); `op` has no probe; `rows` ascend, and are not empty.
  PageRequest Begin(NodeId self, OpId op, std::span<const Row> rows) {
    assert(!full());
    assert(!probes_.contains(op));
    const peer::FetchPage page = PageOver(rows);
    probes_[op] = {page.after, page.end};
    return {.asked_by = self, .op = op, .use = PageRequest::Use::kProbe, .page = page};
  }

  // Of each batch that has ended, well or badly.
  void Committed(std::span<const RowCommit> rows) {
    for (auto& [op, probe] : probes_) probe.changed = probe.changed || Touch(rows, probe);
  }

  // True: each row of the span is absent, unless the row table has it. That holds until the next input.
  bool EndsEmpty(OpId op, const peer::FetchPageReply& read) {
    const auto probe = probes_.extract(op);
    assert(!probe.empty());
    return read.code == absl::StatusCode::kOk && read.rows.empty() && !probe.mapped().changed;
  }

 private:
  struct Probe {
    std::string first;  // row keys
    std::string end;
    bool changed = false;
  };

  static bool Touch(std::span<const RowCommit> rows, const Probe& probe) {
    return std::ranges::any_of(
        rows, [&](const RowCommit& row) { return row.row_key >= probe.first && row.row_key < probe.end; });
  }

  std::map<OpId, Probe> probes_;
};

}  // namespace gyre
