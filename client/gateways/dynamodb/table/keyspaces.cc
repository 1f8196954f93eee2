// From the states in a description to calls of the Admin service, and back.
#include "client/gateways/dynamodb/table/keyspaces.h"

#include <algorithm>
#include <set>
#include <vector>

#include "ring/rules.h"

namespace gyre::dynamodb {
namespace {

void DropKeyspace(Cluster& cluster, const std::string& name) {
  if (const absl::Status status = cluster.drop_keyspace(name); !status.ok() && !absl::IsNotFound(status))
    throw ErrorOf(status);
}

// Those that are in use, or will be.
std::set<std::string> KeyspacesWanted(const std::optional<Table>& table) {
  std::set<std::string> wanted;
  if (!table || table->state == State::kDeleting) return wanted;
  wanted.insert(table->keyspace());
  if (table->stream) wanted.insert(kStreamsKeyspace);
  for (const Index& index : table->indexes) {
    if (index.state != State::kDeleting) wanted.insert(table->KeyspaceOf(index));
  }
  return wanted;
}

bool WantsStream(const Table& table) {
  return table.state != State::kDeleting && table.stream && table.stream->state == StreamState::kCreating;
}

// If the cluster is too small for the gateway's --replicas, the stream would never be enabled. The keyspace
// then gets as many replicas as the table has.
void OpenStreamsKeyspace(Cluster& cluster, Catalog& catalog, const Table& table) {
  try {
    catalog.Open(kStreamsKeyspace);
  } catch (const Error& error) {
    if (error.kind() != Error::Kind::kTooFewMembers) throw;
    CreateKeyspace(cluster, {.name = kStreamsKeyspace, .conflict = "linearizable", .partition_until = "/"},
                   table.replicas);
  }
}

void NoteStreamCreated(Table& table) {
  const bool is_new = table.state == State::kCreating;  // then no write can have missed the stream
  table.stream->state = is_new ? StreamState::kEnabled : StreamState::kEnabling;
  if (!is_new) table.walk = Walk{.id = NewId()};
}

void NoteWorkDone(std::optional<Table>& table, const std::set<std::string>& created,
                  const std::set<std::string>& dropped) {
  if (!table) return;
  if (dropped.contains(table->keyspace())) return table.reset();
  const bool is_new = table->state == State::kCreating && created.contains(table->keyspace());
  if (is_new) table->state = State::kActive;
  std::erase_if(table->indexes,
                [&](const Index& index) { return dropped.contains(table->KeyspaceOf(index)); });
  for (Index& index : table->indexes) {
    if (index.state != State::kCreating || !created.contains(table->KeyspaceOf(index))) continue;
    index.state = is_new ? State::kActive : State::kFilling;  // a new table has no items to fill it with
    table->walk = Walk{.id = NewId(), .urgent = !is_new};
  }
}

}  // namespace

bool NeedsKeyspaceWork(const Table& table) {
  return table.state != State::kActive || WantsStream(table) ||
         !std::ranges::all_of(table.indexes, &Index::is_kept);
}

std::optional<Table> DoKeyspaceWork(Cluster& cluster, Catalog& catalog, const Table& table) {
  std::set<std::string> created;
  std::set<std::string> dropped;
  const auto work = [&](State state, const KeyspaceInfo& keyspace) {
    if (state == State::kDeleting || table.state == State::kDeleting) {
      DropKeyspace(cluster, *dropped.insert(keyspace.name).first);
    } else if (state == State::kCreating) {
      CreateKeyspace(cluster, keyspace, table.replicas);
      created.insert(keyspace.name);
    }
  };
  const std::string partitioned = {kEndOfPartition};
  work(table.state, {.name = table.keyspace(),
                     .conflict = "linearizable",
                     .partition_until = table.keys.sort.empty() ? "" : partitioned});
  for (const Index& index : table.indexes)
    work(index.state, {.name = table.KeyspaceOf(index),
                       .conflict = "last-write-wins",
                       .strict = true,
                       .partition_until = partitioned});

  if (WantsStream(table)) {
    OpenStreamsKeyspace(cluster, catalog, table);
    catalog.streams().Create(table);
  }

  std::optional<Table> after = catalog.Change(table.name, [&](std::optional<Table>& stored) {
    if (WantsStream(table) && stored && WantsStream(*stored) && stored->stream->id == table.stream->id)
      NoteStreamCreated(*stored);
    NoteWorkDone(stored, created, dropped);
  });
  // Another front may have finished, and a client may have deleted the table, before this front created
  // anything.
  const std::set<std::string> wanted = KeyspacesWanted(after);
  for (const std::string& name : created) {
    if (!wanted.contains(name)) DropKeyspace(cluster, name);
  }
  return after;
}

void CheckRoomForKeyspaces(Cluster& cluster, Catalog& catalog, const Table& planned) {
  std::set<std::string> names;
  for (const KeyspaceInfo& keyspace : OrThrow(cluster.keyspaces())) names.insert(keyspace.name);
  for (const Table& table : catalog.Glance())
    names.merge(KeyspacesWanted(table));  // some may not be made yet
  const size_t keyspaces = names.size() + OrThrow(cluster.hidden_keyspaces());
  const auto more = static_cast<size_t>(std::ranges::count_if(
      KeyspacesWanted(planned), [&](const std::string& name) { return !names.contains(name); }));
  if (keyspaces + more <= rules::kKeyspacesMax) return;
  throw Error(Error::Kind::kLimitExceeded,
              Join("each table and each index takes a keyspace, and all streams share one. The cluster has ",
                   keyspaces, " of at most ", rules::kKeyspacesMax, ", and this needs ", more,
                   "; delete a table or an index first"));
}

}  // namespace gyre::dynamodb
