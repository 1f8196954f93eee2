// When a walk begins, who does it, and what follows from its end.
#include "client/gateways/dynamodb/jobs/jobs.h"

#include <algorithm>
#include <utility>

#include "client/gateways/dynamodb/jobs/mending.h"
#include "client/gateways/dynamodb/jobs/stream_life.h"
#include "client/gateways/dynamodb/protocol/last_records.h"
#include "client/gateways/dynamodb/table/keyspaces.h"

namespace gyre::dynamodb {
namespace {

constexpr uint64_t kLeaseMs = 10'000;
constexpr uint64_t kBetweenMeasuresMs = 600'000;
constexpr uint64_t kSweepAfterMs = 10'000;
constexpr uint64_t kBetweenWalksMs = 3'600'000;
constexpr std::chrono::milliseconds kUrgentStep{1000};
constexpr std::chrono::milliseconds kRoutineStep{100};  // in each second, for all tables together

// All items are as the description asks.
void NoteItemsWalked(Table& table) {
  for (Index& index : table.indexes) {
    if (index.state == State::kFilling) index.state = State::kActive;
  }
  table.expiry_is_ending = false;
  if (table.stream && table.stream->state == StreamState::kEnabling)
    table.stream->state = StreamState::kEnabled;
  if (table.stream && table.stream->state == StreamState::kLeaving) table.stream.reset();
  table.walk->urgent = false;
}

}  // namespace

Jobs::Report Jobs::Step() {
  Report report;
  std::vector<Table> tables = catalog_.Glance();
  const uint64_t now_ms = catalog_.NowMs();
  const auto work_on = [&](const std::string& what, const std::function<void()>& work) {
    if (const Failure failure = Caught(work)) report.problems.push_back(Join(what, ": ", failure->message()));
  };
  work_on("unfinished transactions", [&] {
    if (!sweeper_.rests()) Block(sweeper_.SweepPage(now_ms - kSweepAfterMs));
  });
  work_on("streams", [&] {
    for (const Stream& stream : catalog_.streams().Glance())
      work_on("a stream of table " + stream.table_name, [&] {
        TendStream(catalog_, stream, tables, now_ms);
        Block(CheckNextNote({cluster_, catalog_, writer_}, stream, now_ms));
      });
  });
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
    if (urgent || NeedsKeyspaceWork(table) || table.switches_stream()) ++report.tables_pending;
    work_on("table " + table.name, [&] {
      LeaveClosedStream(catalog_, table);
      if (NeedsKeyspaceWork(table)) DoKeyspaceWork(cluster_, catalog_, table);
    });
    work_on("table " + table.name, [&] {
      if (!table.walk || table.walk->start_ms > now_ms ||
          (table.walk->holder != id_ && table.walk->lease_ms > now_ms))
        return;
      if (urgent) report.in_a_hurry |= StepWalk(table.name, kUrgentStep);
      if (!urgent && !routine_done) routine_done = StepWalk(table.name, kRoutineStep);
    });
  }
  // Items may expire as fast as they are written, so a tenth of the time would not keep up.
  report.in_a_hurry |= std::exchange(expires_items_, false);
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
    if (walk.start_ms == 0)
      walk.start_ms = table->replied_at.ms + (walk.urgent ? cluster_.change_window_ms() : kBetweenWalksMs);
    is_ours = walk.start_ms <= now_ms && (walk.holder == id_ || walk.lease_ms <= now_ms);
    if (is_ours && walk.lease_ms < now_ms + kLeaseMs / 2)
      std::tie(walk.holder, walk.lease_ms) = std::pair(id_, now_ms + kLeaseMs);
  });
  if (!is_ours) return false;

  const auto table = std::make_shared<const Table>(*std::move(taken));
  Walk walk = *table->walk;
  bool more = true;
  const Failure failure = Caught([&] {
    do more = WalkOnePage(table, walk);
    while (more && std::chrono::steady_clock::now() < until);
  });
  catalog_.Change(name, [&](std::optional<Table>& stored) {
    if (!stored || !stored->walk || stored->walk->id != walk.id || stored->walk->holder != id_) return;
    stored->walk = walk;
    if (failure) stored->walk->lease_ms = 0;  // a later release may get past it
    if (!more || !walk.index_id.empty()) NoteItemsWalked(*stored);
    if (!more)
      stored->walk =
          stored->needs_routine_walks() ? std::optional(Walk{.id = NewId(), .urgent = false}) : std::nullopt;
  });
  if (failure) throw Error(*failure);
  return true;
}

// A new index would lack the item of a row that cannot be read, so the walk must wait there. But it mends all
// other rows first. Otherwise they would still expire after expiry was switched off.
bool Jobs::WalkItems(const TableRef& table, Walk& walk) {
  MendedPage page = Block(MendItems({cluster_, catalog_, writer_}, table, walk.cursor));
  expires_items_ |= page.had_due_items;
  if (page.unreadable && walk.has_returned) throw Error(*page.unreadable);
  if (page.unreadable && !walk.returns_to) walk.returns_to = walk.cursor;
  walk.cursor = std::move(page.cursor);
  if (!walk.cursor.empty() || !walk.returns_to) return !walk.cursor.empty();
  walk.cursor = *std::exchange(walk.returns_to, std::nullopt);
  walk.has_returned = true;
  return true;
}

// The indexes are walked in the order of their ids, which stays the same when one of them is deleted.
bool Jobs::WalkOnePage(const TableRef& table, Walk& walk) {
  const auto at = std::ranges::find(table->indexes, walk.index_id, &Index::id);
  if (walk.index_id.empty()) {
    if (WalkItems(table, walk)) return true;
  } else {
    walk.cursor = at != table->indexes.end() && at->is_kept()
                      ? Block(MendEntries(cluster_, table, *at, walk.cursor))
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
    if (!table || table->state != State::kActive) return false;
    if (!WalkOnePage(std::make_shared<const Table>(*std::move(table)), walk)) return true;
  }
}

void Jobs::RecoverAll() {
  Sweeper sweeper({cluster_, catalog_, writer_}, /*first_token=*/0);
  for (bool more = true; more;) more = Block(sweeper.SweepPage(UINT64_MAX));
}

}  // namespace gyre::dynamodb
