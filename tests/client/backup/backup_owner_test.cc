// Two clusters and one repository.
#include "client/backup/prune/prune.h"
#include "tests/client/backup/fake_cluster.h"
#include "tests/client/backup/paused_process.h"

namespace gyre::backup {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

absl::StatusOr<TakeResult> BackUpAs(uint64_t cluster_id, ObjectStore& store, TakeOptions options = {}) {
  FakeCluster cluster(cluster_id);
  cluster.keyspaces[1] = {"apples"};
  options.claim_timeout = absl::ZeroDuration();
  return cluster.BackUp(store, options);
}

std::vector<uint64_t> ClustersIn(ObjectStore& store) {
  const History history = ReadHistory(store).value();
  std::vector<uint64_t> ids;
  std::ranges::transform(history.generations, std::back_inserter(ids), &Generation::cluster_id);
  return ids;
}

// Cluster 7 stops after each number of requests, and so does cluster 8. `judge` gets the clusters of the
// generations, and which backups have succeeded. If 8 adopts, 7 has a generation already.
void OverlapTwoClusters(bool adopts,
                        absl::FunctionRef<void(const std::vector<uint64_t>&, bool, bool)> judge) {
  MemoryStore before;
  ASSERT_TRUE(!adopts || BackUpAs(7, before).ok());
  for (int i = 0, j = 0; !testing::Test::HasFailure();) {
    SCOPED_TRACE(testing::Message() << "after " << i << " and " << j << " requests");
    MemoryStore store;
    store.objects() = before.objects();
    store.IgnoreConditions();
    PausedProcess first(store, i, [](ObjectStore& own) { return BackUpAs(7, own).status(); });
    PausedProcess second(store, j,
                         [&](ObjectStore& own) { return BackUpAs(8, own, {.adopt = adopts}).status(); });
    const bool first_ok = first.End().ok();
    const bool second_ok = second.End().ok();
    judge(ClustersIn(store), first_ok, second_ok);
    if (!first.paused()) break;
    std::tie(i, j) = second.paused() ? std::pair(i, j + 1) : std::pair(i + 1, 0);
  }
}

TEST(BackupOwner, OfTwoFirstBackupsAtMostOneSucceeds) {
  std::set<std::vector<uint64_t>> outcomes;
  OverlapTwoClusters(/*adopts=*/false, [&](const std::vector<uint64_t>& clusters, bool first, bool second) {
    EXPECT_FALSE(first && second);
    EXPECT_EQ(clusters, std::vector<uint64_t>(first || second ? 1 : 0, first ? 7 : 8));
    outcomes.insert(clusters);
  });
  EXPECT_TRUE(outcomes.contains({7}) && outcomes.contains({8}));
}

TEST(BackupOwner, ABackupOfTheFormerOwnerNeverFollowsAnAdoption) {
  OverlapTwoClusters(/*adopts=*/true, [](const std::vector<uint64_t>& clusters, bool first, bool second) {
    std::vector<uint64_t> expected(first ? 2 : 1, 7);
    if (second) expected.push_back(8);
    EXPECT_EQ(clusters, expected);
  });
}

// Leaves the lease and the claim of cluster 9, but no head.
std::unique_ptr<Lease> HangAtTheHead(ObjectStore& store) {
  std::unique_ptr<Lease> lease = Lease::Take(store, 5).value();
  AsOwner(store, *lease, 9, {}, [](const History&) { return absl::UnavailableError("hangs"); }).IgnoreError();
  return lease;
}

TEST(BackupOwner, OnlyAnAdoptionOverridesTheClaimOfASilentFirstBackup) {
  MemoryStore store;
  const std::unique_ptr<Lease> lease = HangAtTheHead(store);
  EXPECT_THAT(MessageOf(BackUpAs(7, store, {.adopt = true}).status()),
              HasSubstr("wait an hour and use --adopt"));
  store.ahead = absl::Hours(1);
  EXPECT_TRUE(absl::IsFailedPrecondition(BackUpAs(7, store).status()));
  EXPECT_TRUE(BackUpAs(7, store, {.adopt = true}).ok());
  EXPECT_TRUE(BackUpAs(7, store).ok());
  ASSERT_TRUE(Prune(store, {.now = absl::Now() + store.ahead}).ok());
  EXPECT_THAT(store.objects(), testing::Each(testing::Key(testing::Not(testing::StartsWith(kLeases)))));
}

TEST(BackupOwner, TheLowerIdWaitsForTheHigherToGiveUp) {
  MemoryStore store;
  const std::unique_ptr<Lease> rival = HangAtTheHead(store);
  const std::string claim = store.objects().rbegin()->first;
  const std::unique_ptr<Lease> lease = Lease::Take(store, 6).value();
  MemoryStore own(store);
  own.before = [&, requests = 0]() mutable {
    return ++requests == 3 ? store.Remove(claim) : absl::OkStatus();
  };
  EXPECT_TRUE(AsOwner(own, *lease, 7, {.timeout = absl::Minutes(1)}, [](const History&) {
                return absl::OkStatus();
              }).ok());
}

TEST(BackupOwner, AnAdoptionCannotShortenTheHistoryOfTheFormerOwner) {
  MemoryStore store;
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(BackUpAs(7, store, {.retention = {.count = 4, .age_ms = 0}}).ok());
  const size_t objects = store.objects().size();
  EXPECT_THAT(MessageOf(BackUpAs(8, store).status()), HasSubstr("--adopt"));
  EXPECT_EQ(store.objects().size(), objects);
  store.ahead = absl::Hours(48);
  const TakeResult adopted =
      BackUpAs(
          8, store,
          {.adopt = true, .retention = {.count = 1}, .may_shorten = [](const std::string&) { return true; }})
          .value();
  EXPECT_THAT(adopted.warnings, ElementsAre(HasSubstr("generation 3, stays")));
  EXPECT_THAT(Prune(store, {.now = absl::Now()}).value().removed, ElementsAre());
  EXPECT_THAT(Prune(store, {.retention = {.age_ms = 0}, .now = absl::Now()}).value().removed, ElementsAre());
  EXPECT_THAT(BackUpAs(8, store, {.adopt = true}).value().warnings,
              ElementsAre(HasSubstr("Leave --adopt out")));
  for (int i = 0; i < 2; ++i) EXPECT_THAT(BackUpAs(8, store).value().warnings, ElementsAre());
  EXPECT_THAT(Prune(store, {.now = absl::Now()}).value().removed, ElementsAre(4, 5, 6));
  EXPECT_EQ(BackUpAs(7, store, {.adopt = true}).value().generation.retention, (Retention{4, 0}));
  EXPECT_THAT(ClustersIn(store), ElementsAre(7, 7, 7, 8, 7));
}

TEST(BackupOwner, AFormerOwnersGenerationsExpireByAgeButKeepTheirCounts) {
  constexpr uint64_t kOneDayMs = 86'400'000;
  MemoryStore store;
  std::vector<uint64_t> removed;
  for (uint64_t day = 1; day <= 14; ++day) {
    FakeCluster cluster(day <= 5 ? 7 : 8);
    cluster.keyspaces[1] = {"apples"};
    cluster.now_ms += day * kOneDayMs;
    store.ahead += absl::Hours(24);
    ASSERT_TRUE(cluster.BackUp(store, {.adopt = day == 6, .retention = {.count = 2, .daily = 3}}).ok());
    const PruneResult pruned = Prune(store, {.now = absl::Now() + store.ahead}).value();
    removed.insert(removed.end(), pruned.removed.begin(), pruned.removed.end());
    EXPECT_EQ(removed.empty(), day < 8) << day;
  }
  EXPECT_THAT(removed, ElementsAre(1, 2, 6, 7));
}

// Cluster 7 has the generations 1 to 3. Its copy 8 has adopted, and added 4 to 6.
class BackupCopy : public testing::Test {
 protected:
  void BackUpBoth(uint64_t keep) {
    for (int i = 0; i < 6; ++i)
      EXPECT_TRUE(
          BackUpAs(i < 3 ? 7 : 8, store_, {.adopt = i == 3, .retention = {.count = keep, .age_ms = 0}}).ok());
  }
  PruneResult Pruned(const std::set<uint64_t>& forget = {}) {
    return Prune(store_, {.forget = forget, .now = absl::Now() + store_.ahead}).value();
  }

  MemoryStore store_;
};

TEST_F(BackupCopy, ItPrunesNothingOfAnOriginalThatStillRuns) {
  BackUpBoth(/*keep=*/1);
  EXPECT_THAT(Pruned().removed, ElementsAre(4, 5));
  EXPECT_TRUE(absl::IsFailedPrecondition(BackUpAs(7, store_).status()));
  store_.ahead = absl::Hours(48);
  ASSERT_TRUE(BackUpAs(8, store_).ok());
  EXPECT_THAT(Pruned().removed, ElementsAre(6));
  EXPECT_THAT(Pruned().warnings, ElementsAre(HasSubstr("remove generation 3 with gyre backups forget")));
  Pruned({3});
  EXPECT_THAT(Pruned().removed, ElementsAre(1));
  EXPECT_THAT(Pruned().warnings, ElementsAre());
}

TEST_F(BackupCopy, ItTakesNoPlaceOfAnOriginalThatHasAdoptedAgain) {
  BackUpBoth(/*keep=*/3);
  EXPECT_FALSE(BackUpAs(7, store_).ok());
  ASSERT_TRUE(BackUpAs(7, store_, {.adopt = true}).ok());
  EXPECT_THAT(Pruned().removed, ElementsAre(1));
  Pruned({4, 5, 6});
  EXPECT_THAT(ClustersIn(store_), ElementsAre(7, 7, 7));
}

}  // namespace
}  // namespace gyre::backup
