// Each table claims its keyspaces from the selection. Those that are left are restored as plain keyspaces.
#include "client/backup/restore/table_plan.h"

#include <algorithm>

#include "storage/format/sha256.h"

namespace gyre::backup {
namespace {

// The same for each attempt, so that an interrupted restore finds its keyspace again.
std::string UuidFrom(const std::string& seed) {
  const std::string digits = Sha256Hex(seed);
  return digits.substr(0, 8) + "-" + digits.substr(8, 4) + "-4" + digits.substr(12, 3) + "-8" +
         digits.substr(15, 3) + "-" + digits.substr(18, dynamodb::kIdDigits);
}

class TablePlanner {
 public:
  explicit TablePlanner(const TablePlanInput& input)
      : in_(input), unclaimed_(input.manifest.generation.keyspaces) {}

  absl::StatusOr<TablePlan> Run();

 private:
  using Description = dynamodb::TableDescription;
  using Kind = TableRows::Kind;
  using State = dynamodb::State;

  absl::Status PlanNamed();
  absl::Status PlanAll();
  void PlanBareKeyspaces();
  absl::Status PlanTable(const Description& saved, Description target);
  absl::Status CheckIsFree(const Description& target) const;
  void PlanMissing(const Description& saved, Description target);
  void PlanLive(const Description& saved, const Description& live);
  bool ClaimKeyspaces(const Description& saved, const Description& target);
  void Claim(const std::string& name, const std::string& new_name, TableRows::Rule rule);
  void Drop(const std::string& name);
  void FitReplicas();
  void WarnOfUnusedKeyspaces();

  const SavedKeyspace* Selected(const std::string& name) const {
    return in_.manifest.generation.Keyspace(name);
  }
  bool ClusterHas(const std::string& name) const {
    return std::ranges::count(in_.cluster.keyspaces, name, &KeyspaceInfo::name) > 0;
  }
  void Warn(const std::string& table, const std::string& words) {
    plan_.warnings.push_back("the table " + table + " " + words);
  }

  const TablePlanInput& in_;
  std::vector<SavedKeyspace> unclaimed_;
  TablePlan plan_;
};

absl::StatusOr<TablePlan> TablePlanner::Run() {
  absl::Status status;
  if (!in_.selection.table.empty()) {
    status = PlanNamed();
  } else if (Selected(dynamodb::kCatalogKeyspace) == nullptr) {
    PlanBareKeyspaces();
  } else if (in_.selection.prefix.empty()) {
    status = PlanAll();
  } else {
    std::erase_if(unclaimed_, IsGatewayKeyspace);
    for (const auto& [name, saved] : in_.saved.tables) plan_.left_out.push_back(name);
    if (!plan_.left_out.empty()) plan_.warnings.emplace_back("--prefix leaves out all DynamoDB tables");
  }
  if (!status.ok()) return status;
  for (const Description& live : plan_.live) {
    if (in_.selection.no_expiry && !live.expiry_attribute.empty())
      return absl::FailedPreconditionError("the items would expire again in the table " + live.name +
                                           "; switch its time to live off first");
  }
  plan_.keyspaces.insert(plan_.keyspaces.end(), unclaimed_.begin(), unclaimed_.end());
  std::ranges::sort(plan_.keyspaces, {}, &KeyspaceInfo::id);
  if (std::ranges::any_of(plan_.missing, &Description::has_stream_on))
    plan_.empty_keyspaces.emplace_back(in_.saved.keyspace).name = dynamodb::kStreamsKeyspace;
  FitReplicas();
  WarnOfUnusedKeyspaces();
  plan_.rows.committed = in_.saved.committed;
  return std::move(plan_);
}

// The indexes keep their ids, because the items name them.
absl::Status TablePlanner::PlanNamed() {
  const absl::StatusOr<Description>& saved = in_.saved.tables.at(in_.selection.table);
  if (!saved.ok())
    return {saved.status().code(), "the description of the table " + in_.selection.table +
                                       " cannot be read: " + std::string(saved.status().message())};
  Description target = *saved;
  if (!in_.selection.as.empty()) target.name = in_.selection.as;
  target.id = UuidFrom(in_.manifest.identity + " " + saved->name + " " + target.name);
  if (target.name != saved->name) target.stream.reset();  // A copy has no consumers.
  plan_.empty_keyspaces.push_back(in_.saved.keyspace);
  absl::Status status = PlanTable(*saved, std::move(target));
  unclaimed_.clear();
  return status;
}

absl::Status TablePlanner::PlanAll() {
  Claim(dynamodb::kCatalogKeyspace, dynamodb::kCatalogKeyspace, {Kind::kCatalog});
  Drop(dynamodb::kStreamsKeyspace);
  for (const auto& [name, saved] : in_.saved.tables) {
    absl::Status status = saved.status();
    if (absl::IsUnimplemented(status))
      return absl::UnimplementedError("the table " + name +
                                      " cannot be restored: " + std::string(status.message()));
    if (saved.ok()) {
      if (saved->state != State::kDeleting) status = PlanTable(*saved, *saved);
      Drop(saved->keyspace());
      for (const dynamodb::Index& index : saved->indexes) Drop(saved->KeyspaceOf(index));
    }
    if (status.ok()) continue;
    if (saved.ok() && Selected(saved->keyspace()) != nullptr)
      return absl::FailedPreconditionError("nothing was restored, because " + std::string(status.message()) +
                                           ". To restore only other keyspaces, use --only");
    if (!saved.ok()) plan_.unreadable.push_back(name);
    plan_.left_out.push_back(name);
    Warn(name, "is not restored: " + std::string(status.message()));
  }
  PlanBareKeyspaces();
  return absl::OkStatus();
}

// These come without a description, as with --only. A live table may use them all the same.
void TablePlanner::PlanBareKeyspaces() {
  for (const auto& [name, live] : in_.live) {
    if (!live.ok() || std::ranges::count(unclaimed_, live->keyspace(), &KeyspaceInfo::name) == 0) continue;
    Description saved = *live;
    saved.expiry_attribute.clear();  // It is not known, so the backfill sets each expiry.
    PlanLive(saved, *live);
  }
  for (const SavedKeyspace& keyspace : unclaimed_) {
    if (!IsGatewayKeyspace(keyspace)) continue;
    plan_.warnings.push_back("the keyspace " + keyspace.name +
                             " is restored as plain keys, which brings back no table; --table does that");
  }
}

absl::Status TablePlanner::PlanTable(const Description& saved, Description target) {
  if (Selected(saved.keyspace()) == nullptr)
    return absl::FailedPreconditionError("its keyspace " + saved.keyspace() +
                                         " is not selected, or not in this generation");
  const auto found = in_.live.find(target.name);
  if (found != in_.live.end() && found->second.ok()) {
    const Description& live = *found->second;
    if (live.state == State::kDeleting)
      return absl::FailedPreconditionError("the cluster is still deleting its table " + live.name +
                                           "; repeat the restore when a gateway has finished that");
    // After a restore with --table it has another id, but still its time of creation.
    const bool is_same =
        in_.selection.table.empty() && live.created_ms == saved.created_ms && live.keys == saved.keys;
    if (is_same || live.id == target.id) {
      PlanLive(saved, live);
      return absl::OkStatus();
    }
  }
  absl::Status status = CheckIsFree(target);
  if (status.ok()) PlanMissing(saved, std::move(target));
  return status;
}

absl::Status TablePlanner::CheckIsFree(const Description& target) const {
  if (in_.live.contains(target.name))
    return absl::FailedPreconditionError(
        "the cluster has a table " + target.name +
        "; restore under another name with --table and --as, or delete that table first");
  std::set<std::string> wanted;
  for (const dynamodb::Index& index : target.indexes) wanted.insert(target.KeyspaceOf(index));
  for (const auto& [name, other] : in_.live) {
    if (!other.ok()) continue;
    for (const dynamodb::Index& index : other->indexes) {
      if (!wanted.contains(other->KeyspaceOf(index))) continue;
      return absl::FailedPreconditionError(
          "the table would share its indexes with the table " + name +
          "; give it a name with --as that differs in its first 40 characters");
    }
  }
  return absl::OkStatus();
}

void TablePlanner::PlanMissing(const Description& saved, Description target) {
  target.state = State::kActive;
  if (target.has_stream_on()) {
    target.stream->state = dynamodb::StreamState::kEnabled;
    Warn(target.name, "gets a new, empty stream; its consumers must scan the table again");
  } else {
    target.stream.reset();
  }
  if (in_.selection.no_expiry && !std::exchange(target.expiry_attribute, "").empty())
    Warn(target.name, "comes back with its time to live switched off");

  std::erase_if(target.indexes, [](const dynamodb::Index& index) { return index.state == State::kDeleting; });
  bool has_all_entries = in_.manifest.generation.held && Selected(saved.keyspace())->whole;
  for (dynamodb::Index& index : target.indexes) {
    const SavedKeyspace* const entries = Selected(saved.KeyspaceOf(index));
    has_all_entries &= entries != nullptr && entries->whole;
    if (index.state == State::kCreating) index.state = State::kFilling;
    if (entries != nullptr) continue;
    plan_.empty_keyspaces.push_back({{.name = target.KeyspaceOf(index),
                                      .n = target.replicas,
                                      .conflict = "last-write-wins",
                                      .strict = true,
                                      .partition_until = {dynamodb::kEndOfPartition},
                                      .copies = Selected(saved.keyspace())->copies}});
  }

  // A backfill that was under way begins again, because its cursor is of the old keyspace.
  const bool lacks_expiry = ClaimKeyspaces(saved, target);
  target.walk = dynamodb::Walk{
      .urgent = lacks_expiry || (saved.walk && saved.walk->urgent) ||
                std::ranges::count(target.indexes, State::kFilling, &dynamodb::Index::state) > 0};
  if (ClusterHas(target.keyspace()) && !in_.owns_keyspaces) {
    plan_.leftovers.push_back(target.keyspace());
    target.walk->urgent = true;
    has_all_entries = false;
    Warn(target.name, "also gets the items that are left in the keyspace " + target.keyspace() +
                          ", as by an abandoned restore. That may split transactions. To get only the items "
                          "of this backup, delete the table afterwards, and restore it again");
  }
  if (!target.walk->urgent && !target.needs_routine_walks()) target.walk.reset();
  if (!has_all_entries && !target.indexes.empty()) {
    DistrustIndexes(target);
    Warn(target.name, "refuses queries of its indexes until a gateway has compared them with the items");
  }
  plan_.missing.push_back(std::move(target));
}

// Its indexes stay ACTIVE, because the application depends on them.
void TablePlanner::PlanLive(const Description& saved, const Description& live) {
  std::string words = "is live, so restored items mix with newer ones, and may undo a part of a transaction";
  if (!live.indexes.empty())
    words +=
        ". Its indexes may lack restored items until a gateway has repaired them after the restore; to wait "
        "for that, run gyre-dynamodb --mend-indexes";
  if (live.has_stream_on())
    words += ". Its stream gets no records of restored items; consumers must scan the table again";
  Warn(live.name, words);
  ClaimKeyspaces(saved, live);
  plan_.live.push_back(live);
}

// Returns whether the table has a time to live that its rows will not carry.
bool TablePlanner::ClaimKeyspaces(const Description& saved, const Description& target) {
  const bool expires = !target.expiry_attribute.empty();
  const bool drops_expiry =
      !expires || target.keeps_rows() || target.expiry_attribute != saved.expiry_attribute;
  Claim(saved.keyspace(), target.keyspace(), {Kind::kItems, drops_expiry});
  for (const dynamodb::Index& index : target.indexes) {
    if (index.is_kept())
      Claim(saved.KeyspaceOf(index), target.KeyspaceOf(index), {Kind::kEntries, drops_expiry});
  }
  // A backfill may have been setting the rows' expiry during the backup.
  const bool lacks_expiry = expires && (drops_expiry || saved.stream || (saved.walk && saved.walk->urgent));
  if (lacks_expiry)
    Warn(target.name,
         "has a time to live, so a gateway deletes the restored items that are overdue. They are not counted "
         "as expired; --no-expiry keeps them");
  return lacks_expiry;
}

void TablePlanner::Claim(const std::string& name, const std::string& new_name, TableRows::Rule rule) {
  const auto found = std::ranges::find(unclaimed_, name, &KeyspaceInfo::name);
  if (found == unclaimed_.end()) return;
  plan_.rows.rules[found->id] = rule;
  plan_.keyspaces.emplace_back(*found).name = new_name;
  unclaimed_.erase(found);
}

void TablePlanner::Drop(const std::string& name) {
  std::erase_if(unclaimed_, [&](const KeyspaceInfo& each) { return each.name == name; });
}

// For a plain keyspace the operator chooses a lower N, by creating it first. These are not theirs to create.
void TablePlanner::FitReplicas() {
  const auto members = static_cast<uint32_t>(std::ranges::count_if(in_.cluster.nodes, &NodeStatus::member));
  bool is_lowered = false;
  const auto fit = [&](SavedKeyspace& keyspace) {
    if (!IsGatewayKeyspace(keyspace) || keyspace.n <= members || ClusterHas(keyspace.name)) return;
    keyspace.n = members;
    keyspace.r = keyspace.w = std::nullopt;
    is_lowered = true;
  };
  std::ranges::for_each(plan_.keyspaces, fit);
  std::ranges::for_each(plan_.empty_keyspaces, fit);
  for (Description& table : plan_.missing) {
    is_lowered |= table.replicas > members;
    table.replicas = std::min(table.replicas, members);
  }
  if (!is_lowered) return;
  plan_.warnings.push_back(
      "this cluster has too few members for the tables' replicas, so their keyspaces get N = " +
      std::to_string(members) + ". After adding nodes, raise it with gyre cluster plan --keyspace-n");
}

// An abandoned restore with other flags has given the table another id, but its indexes the same keyspaces.
// So the operator cannot tell which of its keyspaces are safe to drop.
void TablePlanner::WarnOfUnusedKeyspaces() {
  for (const KeyspaceInfo& keyspace : in_.cluster.keyspaces) {
    const auto may_use = [&](const Description& table) { return TableMayUse(table.name, keyspace.name); };
    const auto uses = [&](const Description& table) {
      return table.keyspace() == keyspace.name || std::ranges::any_of(table.indexes, [&](const auto& index) {
               return table.KeyspaceOf(index) == keyspace.name;
             });
    };
    const auto live_uses = [&](const auto& live) {
      return live.second.ok() ? uses(*live.second) : TableMayUse(live.first, keyspace.name);
    };
    if (std::ranges::none_of(plan_.missing, may_use) || std::ranges::any_of(plan_.missing, uses) ||
        std::ranges::any_of(in_.live, live_uses))
      continue;
    plan_.warnings.push_back("no table uses the keyspace " + keyspace.name +
                             ". If an abandoned restore has left it, remove it with gyre keyspace drop");
  }
}

}  // namespace

absl::StatusOr<TablePlan> PlanTables(const TablePlanInput& input) { return TablePlanner(input).Run(); }

void DistrustIndexes(dynamodb::TableDescription& table) {
  for (dynamodb::Index& index : table.indexes) index.state = dynamodb::State::kFilling;
  if (!table.indexes.empty()) table.walk.emplace();
}

}  // namespace gyre::backup
