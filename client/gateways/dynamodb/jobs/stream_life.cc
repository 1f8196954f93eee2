// Keeps the two descriptions of a stream in step.
#include "client/gateways/dynamodb/jobs/stream_life.h"

#include <algorithm>

#include "client/gateways/dynamodb/table/keyspaces.h"

namespace gyre::dynamodb {
namespace {

bool Feeds(const Table& table, const StreamShape& stream) {
  return table.has_stream_on() && table.stream->id == stream.id;
}

}  // namespace

void TendStream(Catalog& catalog, const Stream& stream, std::span<const Table> tables, uint64_t now_ms) {
  if (stream.IsOverAt(now_ms)) catalog.streams().Remove(stream);
  if (stream.closed) return;
  const bool is_fed = std::ranges::any_of(tables, [&](const Table& table) { return Feeds(table, stream); });
  if (is_fed && stream.NeedsRolloverAt(now_ms)) Block(catalog.streams().RollOver(stream.id));
  if (stream.NeedsNoteAt(now_ms)) Block(catalog.streams().AddNote(stream.id));
  if (is_fed || stream.closes_at_ms != 0) return;
  const std::optional<Table> table = catalog.Read(stream.table_name);
  if (!table || !Feeds(*table, stream)) catalog.streams().BeginToClose(stream.id);
}

void LeaveClosedStream(Catalog& catalog, const Table& table) {
  const auto is_disabling = [&](const Table& each) {
    return each.stream && each.stream->state == StreamState::kDisabling &&
           each.stream->id == table.stream->id;
  };
  if (!is_disabling(table)) return;
  const StreamRef stream = Block(catalog.streams().Read(table.stream->id));
  if (stream != nullptr && !stream->closed) return;
  catalog.Change(table.name, [&](std::optional<Table>& stored) {
    if (!stored || !is_disabling(*stored)) return;
    stored->stream->state = StreamState::kLeaving;
    stored->walk = Walk{.id = NewId()};
  });
}

bool RenewStream(Cluster& cluster, Catalog& catalog, const std::string& table_name) {
  const std::optional<Table> table = catalog.Change(table_name, [&](std::optional<Table>& stored) {
    if (stored && stored->has_stream_on())
      stored->stream = catalog.streams().Plan(table_name, *stored->stream);
  });
  return table && table->has_stream_on() && DoKeyspaceWork(cluster, catalog, *table).has_value();
}

}  // namespace gyre::dynamodb
