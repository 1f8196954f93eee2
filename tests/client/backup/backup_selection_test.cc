// Which generations a restore may mean, and which ones a prune keeps.
#include "client/backup/repository/retention.h"
#include "client/backup/restore/selection.h"
#include "client/backup/restore/warnings.h"
#include "tests/client/backup/backup_world.h"

namespace gyre::backup {
namespace {

using testing::ElementsAre;

// `carts` was dropped after generation 2.
class BackupSelection : public testing::Test {
 protected:
  absl::StatusOr<uint64_t> Chosen(const Selection& selection) const {
    const auto candidates = Candidates(MemoryStore(), history_, selection);
    if (!candidates.ok()) return candidates.status();
    return candidates->front()->number;
  }
  History history_ = {.generations = {GenerationOf(1, {"apples", "carts"}),
                                      GenerationOf(2, {"apples", "carts"}), GenerationOf(3), GenerationOf(4),
                                      GenerationOf(6)}};
  std::vector<Generation>& all_ = history_.generations;
};

TEST_F(BackupSelection, ItIsTheNewestThatFits) {
  EXPECT_EQ(Chosen({}).value(), 6U);
  EXPECT_EQ(Chosen({.generation = 3}).value(), 3U);
  EXPECT_EQ(Chosen({.at_ms = kNow + 5}).value(), 4U);
  EXPECT_EQ(Chosen({.at_ms = kNow + 4}).value(), 4U);
  EXPECT_EQ(Chosen({.only = {"carts"}}).value(), 2U);
}

TEST_F(BackupSelection, ARestoreOfNothingFailsOnlyAfterALossOrAnAdoption) {
  const auto outcome = [&](uint64_t written, const Selection& selection = {}, uint64_t target = 7) {
    std::string said;
    RestoreOptions options;
    options.selection = selection;
    options.warn = [&](const std::string& warning) { said = "warns " + warning.substr(warning.rfind("--")); };
    RestoreResult result;
    result.generation = all_.back();
    result.counts["apples"].written = written;
    const std::string error = MessageOf(CheckForFullerGeneration(options, history_, result, target));
    return error.empty() ? said : "fails " + error.substr(error.rfind("--"));
  };
  for (Generation& each : all_) each.keyspaces[0].keys = each.number <= 3 ? 100 : 60;
  EXPECT_EQ(outcome(0), "warns --generation 3");
  EXPECT_EQ(outcome(1), "");
  ++all_[2].cluster_id;
  EXPECT_EQ(outcome(0), "fails --generation 3");
  const Generation first_of_adopter = all_[3];
  all_.erase(all_.begin() + 3);
  EXPECT_EQ(outcome(0), "warns --generation 3");
  all_.insert(all_.begin() + 3, first_of_adopter);
  --all_[2].cluster_id;
  all_[3].keyspaces[0].whole = false;
  EXPECT_EQ(outcome(0), "fails --generation 3");
  EXPECT_EQ(outcome(1), "warns --generation 3");
  EXPECT_EQ(outcome(0, {}, /*target=*/8), "warns --generation 3");
  EXPECT_EQ(outcome(0, {.generation = 6}), "");
  EXPECT_EQ(outcome(0, {.only = {"carts"}}), "");
  all_[4].keyspaces[0].keys = 100;
  EXPECT_EQ(outcome(0), "");
}

TEST_F(BackupSelection, ADamagedHeadIsNotSkippedInSilence) {
  history_.damaged[5] = "it is damaged";
  EXPECT_EQ(Chosen({}).value(), 6U);
  EXPECT_EQ(Chosen({.generation = 2}).value(), 2U);
  for (const Selection& selection : {Selection{.generation = 5}, {.at_ms = kNow + 5}, {.only = {"carts"}}})
    EXPECT_TRUE(absl::IsDataLoss(Chosen(selection).status()));
}

TEST_F(BackupSelection, ATrimmedGenerationIsNotRestoredWhole) {
  all_[1].trimmed.emplace();
  EXPECT_EQ(Chosen({.only = {"carts"}}).value(), 2U);
  EXPECT_EQ(Chosen({.at_ms = kNow + 2}).value(), 1U);
  EXPECT_TRUE(absl::IsInvalidArgument(Chosen({.generation = 2}).status()));
}

TEST_F(BackupSelection, WhatCannotBeMeantIsRefused) {
  EXPECT_EQ(MessageOf(Chosen({.only = {"carts"}, .generation = 3}).status()),
            "generation 3 of memory has no keyspace carts; it has: apples");
  for (const Selection& selection : {Selection{.only = {"cart"}},
                                     {.as = "new"},
                                     {.only = {"apples", "carts"}},
                                     {.only = {"carts", "apples"}, .as = "new"},
                                     {.generation = 5},
                                     {.at_ms = kNow}})
    EXPECT_TRUE(absl::IsInvalidArgument(Chosen(selection).status()));
}

TEST_F(BackupSelection, OneKeyspaceKeepsItsIdUnderTheNewName) {
  SelectKeyspaces({.only = {"carts"}, .as = "old-carts"}, all_[0]);
  ASSERT_EQ(all_[0].keyspaces.size(), 1U);
  EXPECT_EQ(all_[0].Keyspace(3)->name, "old-carts");
}

TEST_F(BackupSelection, EachSelectionHasItsOwnId) {
  EXPECT_EQ(IdOfSelection({}), "");
  EXPECT_EQ(IdOfSelection({.only = {"a", "b"}}), IdOfSelection({.only = {"b", "a"}}));
  EXPECT_NE(IdOfSelection({.only = {"a", "b"}}), IdOfSelection({.only = {"a"}, .as = "b"}));
  EXPECT_NE(IdOfSelection({.only = {"a"}}), IdOfSelection({.table = "a"}));
  EXPECT_NE(IdOfSelection({.prefix = "a"}), IdOfSelection({.prefix = "b"}));
  EXPECT_NE(IdOfSelection({.prefix = "a"}), IdOfSelection({.prefix = "a", .no_expiry = true}));
}

TEST_F(BackupSelection, AGenerationStaysByCountOrByAgeOrAsALastCopy) {
  EXPECT_THAT(Expired(all_, {.count = 0, .age_ms = 0}), ElementsAre(1, 3, 4));
  EXPECT_THAT(Expired(all_, {.count = 2, .age_ms = 0}), ElementsAre(1, 3));
  EXPECT_THAT(Expired(all_, {.count = 1, .age_ms = 4}), ElementsAre(1));
  EXPECT_THAT(Expired(all_, {}), ElementsAre());
}

// Generations 1, 2, ... have these dates, and stay for a week.
std::set<uint64_t> ExpiredOfDays(const std::vector<uint64_t>& days) {
  std::vector<Generation> all;
  for (const uint64_t day : days)
    all.emplace_back(GenerationOf(all.size() + 1)).made_at_ms = day * 86'400'000;
  return Expired(all, {.count = 1});
}

TEST(BackupAges, ADateThatIsAYearOffAgesNoGeneration) {
  EXPECT_THAT(ExpiredOfDays({400, 401, 402 + 365, 403 + 365}), ElementsAre());
  EXPECT_THAT(ExpiredOfDays({400, 401 - 365, 402}), ElementsAre());
  EXPECT_THAT(ExpiredOfDays({400, 401 + 365, 402, 403 + 365, 404}), ElementsAre());
}

TEST(BackupAges, AGenerationWithAWrongDateAgesFromTheNextOne) {
  for (const uint64_t wrong : {400U - 365, 400U + 365}) {
    EXPECT_THAT(ExpiredOfDays({wrong, 401, 407}), ElementsAre());
    EXPECT_THAT(ExpiredOfDays({wrong, 401, 408}), ElementsAre(1, 2));
  }
}

TEST(BackupAges, RareBackupsExpireToo) {
  EXPECT_THAT(ExpiredOfDays({0, 92, 184}), ElementsAre(1, 2));
  EXPECT_THAT(ExpiredOfDays({0, 365, 730}), ElementsAre(1));
}

TEST_F(BackupSelection, NeitherANamesakeNorAPartReplacesALastCopy) {
  all_[4].keyspaces.push_back({{.id = 9, .name = "carts"}});
  all_[4].keyspaces[0].whole = all_[3].keyspaces[0].whole = all_[1].keyspaces[1].whole = false;
  const std::map<uint64_t, std::vector<std::string>> last = {{1, {"carts"}}, {2, {"carts"}}, {3, {"apples"}}};
  EXPECT_EQ(LastCopies(all_), last);
}

}  // namespace
}  // namespace gyre::backup
