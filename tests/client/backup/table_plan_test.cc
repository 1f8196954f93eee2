// What a restore does with a DynamoDB table, by what the backup and the cluster have of it.
#include "client/backup/restore/table_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace gyre::backup {
namespace {

using dynamodb::State;
using testing::ElementsAre;
using testing::HasSubstr;

struct RestoredTable : testing::Test {
  static constexpr uint32_t kCatalog = 2;
  static constexpr uint32_t kItems = 3;

  RestoredTable() {
    manifest.generation.held = true;
    manifest.generation.keyspaces = {{{.id = 1, .name = "default"}},
                                     saved.keyspace,
                                     {{.id = kItems, .name = "dynamodb.orders.t"}},
                                     {{.id = 4, .name = "dynamodb.orders.i"}},
                                     {{.id = 5, .name = "dynamodb-streams"}}};
    cluster.nodes.resize(3);
    for (NodeStatus& node : cluster.nodes) node.member = true;
  }
  absl::StatusOr<TablePlan> Planned(const Selection& selection = {}, bool owns_keyspaces = false) {
    saved.tables["orders"] = orders;
    Manifest selected = manifest;
    SelectKeyspaces(selection, selected.generation);
    return PlanTables({selection, selected, saved, cluster, live, owns_keyspaces});
  }
  static std::vector<std::string> Names(const std::vector<SavedKeyspace>& keyspaces) {
    std::vector<std::string> names;
    std::ranges::transform(keyspaces, std::back_inserter(names), &KeyspaceInfo::name);
    return names;
  }
  std::string Amended(uint32_t keyspace, const std::string& key, const std::string& value) {
    MergedRow row = {.keyspace = manifest.generation.Keyspace(keyspace), .key = key};
    row.record.versions.push_back({.value = value});
    Planned().value().rows.Amend(row);
    return row.record.versions.empty() ? "nothing" : row.record.versions.front().value;
  }

  dynamodb::TableDescription orders = {
      .name = "orders",
      .id = "t",
      .created_ms = 7,
      .state = State::kActive,
      .keys = {{{"id"}}},
      .indexes = {{.name = "by-city", .id = "i", .state = State::kActive, .keys = {{{"city"}}}}}};
  SavedCatalog saved = {
      .keyspace = {{.id = kCatalog, .name = "dynamodb", .conflict = "linearizable", .partition_until = "/"}}};
  Manifest manifest;
  ClusterInfo cluster;
  Descriptions live;
};

TEST_F(RestoredTable, AMissingOneKeepsItsKeyspaces) {
  const TablePlan plan = Planned().value();
  EXPECT_THAT(Names(plan.keyspaces),
              ElementsAre("default", "dynamodb", "dynamodb.orders.t", "dynamodb.orders.i"));
  EXPECT_EQ(plan.missing.at(0).indexes.at(0).state, State::kActive);
  EXPECT_THAT(plan.warnings, ElementsAre());
}

TEST_F(RestoredTable, NoLockRecordOrDescriptionComesBackAsARow) {
  const dynamodb::ItemLock lock = {{std::string(16, 't'), std::string(16, 'a')}, {"old"}, {"new"}};
  EXPECT_EQ(Amended(kItems, "ada", dynamodb::EncodeRow({.lock = lock})), "old");
  saved.committed = {lock.owner};
  EXPECT_EQ(Amended(kItems, "ada", dynamodb::EncodeRow({.lock = lock})), "new");
  EXPECT_EQ(Amended(kItems, "ada", dynamodb::EncodeRow({})), "nothing");
  for (const char* const key : {"t.00", "tables/orders", "streams/ab"})
    EXPECT_EQ(Amended(kCatalog, key, "v"), "nothing");
  EXPECT_EQ(Amended(kCatalog, "other", "v"), "v");
}

TEST_F(RestoredTable, AnIndexThatMayLackEntriesIsNotActive) {
  const TablePlan without = Planned({.only = {"dynamodb", "dynamodb.orders.t"}}).value();
  EXPECT_THAT(Names(without.empty_keyspaces), ElementsAre("dynamodb.orders.i"));
  manifest.generation.held = false;
  for (const TablePlan& plan : {without, Planned().value()}) {
    EXPECT_EQ(plan.missing.at(0).indexes.at(0).state, State::kFilling);
    EXPECT_TRUE(plan.missing.at(0).walk.value().urgent);
  }
}

TEST_F(RestoredTable, ItemsOfAnAbandonedRestoreAreWarnedOf) {
  cluster.keyspaces = {{.name = "dynamodb.orders.t"}};
  EXPECT_THAT(Planned().value().warnings.at(0), HasSubstr("abandoned restore"));
  EXPECT_THAT(Planned({}, /*owns_keyspaces=*/true).value().warnings, ElementsAre());
}

TEST_F(RestoredTable, OnlyAKeyspaceThatNoTableUsesIsCalledUnused) {
  orders.indexes[0].id = "bbbbbbbbbbbb";
  manifest.generation.keyspaces[3].name = orders.KeyspaceOf(orders.indexes[0]);
  cluster.keyspaces = {{.name = "dynamodb.orders.aaaaaaaaaaaa"},
                       {.name = "dynamodb.orders.bbbbbbbbbbbb"},
                       {.name = "dynamodb-streams"}};
  EXPECT_THAT(Planned().value().warnings,
              ElementsAre(HasSubstr("no table uses the keyspace dynamodb.orders.aaaaaaaaaaaa")));

  const std::string stem(40, 'a');  // Keyspaces have only so much of a table's name.
  cluster.keyspaces = {{.name = "dynamodb." + stem + ".aaaaaaaaaaaa"}};
  live[stem + "1"] = dynamodb::TableDescription{.name = stem + "1", .id = "aaaaaaaaaaaa"};
  EXPECT_THAT(Planned({.as = stem + "2", .table = "orders"}).value().warnings, ElementsAre());
  live[stem + "1"] = absl::DataLossError("unreadable");
  EXPECT_THAT(Planned({.as = stem + "2", .table = "orders"}).value().warnings, ElementsAre());
}

TEST_F(RestoredTable, ATimeToLiveThatWasJustSwitchedOnIsWarnedOf) {
  orders.expiry_attribute = "until";
  EXPECT_THAT(Planned().value().warnings, ElementsAre());
  orders.walk.emplace();
  EXPECT_THAT(Planned().value().warnings,
              ElementsAre(HasSubstr("deletes the restored items that are overdue")));
}

TEST_F(RestoredTable, ALiveOneGetsRowsOnlyInTheKeyspacesThatItUses) {
  live["orders"] = orders;
  EXPECT_EQ(Planned({.only = {"dynamodb.orders.t"}}).value().live.size(), 1U);
  EXPECT_THAT(Names(Planned({.prefix = "a"}).value().keyspaces), ElementsAre("default"));
  live["orders"]->id = "u";
  live["orders"]->indexes[0].state = State::kDeleting;
  EXPECT_THAT(Names(Planned().value().keyspaces), ElementsAre("default", "dynamodb", "dynamodb.orders.u"));
}

TEST_F(RestoredTable, ANamesakeFailsTheRestore) {
  using Description = dynamodb::TableDescription;
  for (const absl::StatusOr<Description>& other : std::vector<absl::StatusOr<Description>>{
           Description{.name = "orders", .id = "u", .created_ms = 8},
           Description{.name = "orders", .id = "t", .created_ms = 7, .state = State::kDeleting},
           absl::DataLossError("unreadable")}) {
    live["orders"] = other;
    EXPECT_TRUE(absl::IsFailedPrecondition(Planned().status()));
    EXPECT_TRUE(absl::IsFailedPrecondition(Planned({.table = "orders"}).status()));
  }
}

TEST_F(RestoredTable, RowsExpireOnlyAsTheTableNowSays) {
  orders.expiry_attribute = "until";
  EXPECT_FALSE(Planned().value().rows.rules.at(kItems).drops_expiry);
  EXPECT_EQ(Planned({.table = "orders", .no_expiry = true}).value().missing.at(0).expiry_attribute, "");
  live["orders"] = orders;
  EXPECT_TRUE(
      absl::IsFailedPrecondition(Planned({.only = {"dynamodb.orders.t"}, .no_expiry = true}).status()));
  live["orders"]->expiry_attribute.clear();
  EXPECT_TRUE(Planned().value().rows.rules.at(kItems).drops_expiry);
}

TEST_F(RestoredTable, ItsDescriptionIsReadStrictly) {
  orders.settings = R"({"OnDemandThroughput":{"MaxReadRequestUnits":-1}})";
  const std::string text = EncodeTable(orders);
  EXPECT_EQ(EncodeTable(dynamodb::ParseTable(text).value()), text);
  EXPECT_TRUE(absl::IsUnimplemented(dynamodb::ParseTable(R"({"format":4})").status()));
  const auto with = [&](const std::string& old, const std::string& now) {
    return std::string(text).replace(text.find(old), old.size(), now);
  };
  for (const std::string& bad : {text.substr(1), with(":7", ":-7"), with(R"("state":2)", R"("state":4)"),
                                 with("-1", std::string(100'000, '[') + std::string(100'000, ']'))})
    EXPECT_TRUE(absl::IsDataLoss(dynamodb::ParseTable(bad).status())) << bad.substr(0, 100);
}

}  // namespace
}  // namespace gyre::backup
