// When a walk begins, who does it, and what follows from its end.
#include "client/dynamodb/table/jobs.h"

#include <algorithm>
#include <utility>

#include "client/dynamodb/table/keyspaces.h"
#include "client/dynamodb/table/mending.h"

namespace gyre::dynamodb {
namespace {

constexpr uint64_t kLeaseMs = 10'000;
constexpr uint64_t kBetweenMeasuresMs = 600'000;
constexpr uint64_t kBetweenWalksMs = 3'600'000;
constexpr std::chrono::milliseconds kUrgentStep{1000};
constexpr std::chrono::milliseconds kRoutineStep{100};  // in each second, for all tables together

// All items are as the description asks.
void NoteItemsWalked(Table& table) {
  for (Index& index : table.indexes) {
    if (index.state == State::kFilling) index.state = State::kActive;
  }
  table.expiry_is_ending = false;
  table.walk->urgent = false;
}

}  // namespace

Jobs::Report Jobs::Step() {
  Report report;
  std::vector<Table> tables = catalog_.Glance();
  const uint64_t now_ms = catalog_.NowMs();
  if (tables.empty()) return report;
  if (now_ms >= measure_at_ms_ && std::ranges::any_of(tables, &Table::has_local_index)) {
    measure_at_ms_ = now_ms + kBetweenMeasuresMs;
    Caught([&] { catalog_.Measure(); });  // the last sizes will do
  }
  // Each step begins with another table, so that all have their turn at the routine walk.
  std::ranges::rotate(tables, tables.begin() + static_cast<ptrdiff_t>(turn_++ % tables.size()));
  bool routine_done = false;
  for (const Table& table : tables) {
    const bool urgent = table.walk && table.walk->urgent;
    if (urgent || NeedsKeyspaceWork(table)) ++report.tables_pending;
    const Failure failure = Caught([&] {
      if (NeedsKeyspaceWork(table)) DoKeyspaceWork(cluster_, catalog_, table);
    });
    const Failure walk_failure = Caught([&] {
      if (!table.walk || table.walk->start_ms > now_ms ||
          (table.walk->holder != id_ && table.walk->lease_ms > now_ms))
        return;
      if (urgent) report.in_a_hurry |= StepWalk(table.name, kUrgentStep);
      if (!urgent && !routine_done) routine_done = StepWalk(table.name, kRoutineStep);
    });
    if (failure || walk_failure)
      report.problems.push_back(
          Join("table ", table.name, ": ", (failure ? failure : walk_failure)->message()));
  }
  return report;
}

// Returns whether it has walked.
bool Jobs::StepWalk(const std::string& name, std::chrono::milliseconds time) {
  const auto until = std::chrono::steady_clock::now() + time;
  bool is_ours = false;
  std::optional<Table> taken = catalog_.Change(name, [&](std::optional<Table>& table) {
    is_ours = false;
    if (!table || table->state != State::kActive || !table->walk) return;
    Walk& walk = *table->walk;
    const uint64_t now_ms = table->read_at_ms;
    // Writes that go by the description from before the change are refused after this time, whichever node's
    // clock judges them.
    const uint64_t window_ms =
        kWriteWindowMs + 2 * static_cast<uint64_t>(cluster_.client.ClockDrift().count());
    if (walk.start_ms == 0)
      walk.start_ms = table->replied_at_ms + (walk.urgent ? window_ms : kBetweenWalksMs);
    is_ours = walk.start_ms <= now_ms && (walk.holder == id_ || walk.lease_ms <= now_ms);
    if (is_ours && walk.lease_ms < now_ms + kLeaseMs / 2)
      std::tie(walk.holder, walk.lease_ms) = std::pair(id_, now_ms + kLeaseMs);
  });
  if (!is_ours) return false;

  const auto table = std::make_shared<const Table>(*std::move(taken));
  Walk walk = *table->walk;
  bool more = true;
  do more = WalkOnePage(table, walk);
  while (more && std::chrono::steady_clock::now() < until);
  catalog_.Change(name, [&](std::optional<Table>& stored) {
    if (!stored || !stored->walk || stored->walk->id != walk.id || stored->walk->holder != id_) return;
    stored->walk->index_id = walk.index_id;
    stored->walk->cursor = walk.cursor;
    if (!more || !walk.index_id.empty()) NoteItemsWalked(*stored);
    if (!more)
      stored->walk =
          stored->indexes.empty() ? std::nullopt : std::optional(Walk{.id = NewId(), .urgent = false});
  });
  return true;
}

// The indexes are walked in the order of their ids, which stays the same when one of them is deleted.
bool Jobs::WalkOnePage(const TableRef& table, Walk& walk) {
  const auto at = std::ranges::find(table->indexes, walk.index_id, &Index::id);
  if (walk.index_id.empty()) {
    walk.cursor = MendItems(cluster_.client, writer_, table, walk.cursor);
  } else {
    walk.cursor = at != table->indexes.end() && at->is_kept()
                      ? MendEntries(cluster_.client, *table, *at, walk.cursor)
                      : "";
  }
  if (!walk.cursor.empty()) return true;
  std::string next;
  for (const Index& index : table->indexes) {
    if (index.id > walk.index_id && (next.empty() || index.id < next)) next = index.id;
  }
  walk.index_id = next;
  return !next.empty();
}

bool Jobs::MendWhole(const std::string& name) {
  for (Walk walk;;) {
    std::optional<Table> table =
        catalog_.Read(name);  // anew for each page, because writes must go by a recent description
    if (!table || table->state != State::kActive || table->indexes.empty()) return false;
    if (!WalkOnePage(std::make_shared<const Table>(*std::move(table)), walk)) return true;
  }
}

}  // namespace gyre::dynamodb
