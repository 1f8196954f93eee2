// Calendar counts, ages in minutes, and the trimming of last copies.
#include "client/backup/prune/prune.h"
#include "client/backup/repository/check.h"
#include "tests/client/backup/fake_cluster.h"
#include "tests/client/backup/paused_process.h"

namespace gyre::backup {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Pair;

Generation GenerationAt(uint64_t number, absl::CivilSecond time) {
  Generation generation = GenerationOf(number);
  generation.made_at_ms = absl::ToUnixMillis(absl::FromCivil(time, absl::UTCTimeZone()));
  return generation;
}

TEST(BackupCalendar, PrunesAfterEachBackupLeaveTheLastOfEachPeriod) {
  std::vector<Generation> all;
  uint64_t number = 0;
  for (absl::CivilHour hour(2025, 9, 1, 11); hour < absl::CivilDay(2026, 1, 8); hour += 12) {
    all.push_back(GenerationAt(++number, hour));
    const std::set<uint64_t> expired =
        Expired(all, {.count = 1, .age_ms = 0, .daily = 2, .weekly = 3, .monthly = 4});
    std::erase_if(all, [&](const Generation& each) { return expired.contains(each.number); });
  }
  std::string left;
  for (const Generation& each : all) left += TimeText(each.made_at_ms).substr(5, 8) + " ";
  EXPECT_EQ(left, "10-31T23 11-30T23 12-28T23 12-31T23 01-04T23 01-06T23 01-07T23 ");
}

std::vector<Generation> GenerationsInMonths(const std::vector<int>& months) {
  std::vector<Generation> all;
  all.reserve(months.size());
  for (const int month : months) all.push_back(GenerationAt(all.size() + 1, absl::CivilMonth(2026, month)));
  return all;
}

constexpr Retention kThreeMonths = {.count = 1, .age_ms = 0, .monthly = 3};

TEST(BackupCalendar, NeitherAPauseNorAWrongDateEmptiesThePast) {
  EXPECT_THAT(Expired(GenerationsInMonths({1, 2, 3, 12}), kThreeMonths), ElementsAre(1));
  EXPECT_THAT(Expired(GenerationsInMonths({1, 1, 2, 3, 1, 3}), kThreeMonths), ElementsAre(1));
}

TEST(BackupCalendar, APeriodKeepsItsLastCompleteGeneration) {
  std::vector<Generation> all = GenerationsInMonths({1, 1, 1, 1, 2});
  all[2].keyspaces[0].whole = all[3].keyspaces[0].whole = false;
  EXPECT_THAT(Expired(all, kThreeMonths), ElementsAre(1, 3));
}

TEST(BackupCalendar, ItsCountsPassFromHeadToHead) {
  MemoryStore store;
  FakeCluster cluster(7);
  const auto head = [&](const RetentionChange& change) {
    return EncodeGeneration(
        cluster.BackUp(store, {.retention = change, .may_shorten = [](const std::string&) { return true; }})
            .value()
            .generation);
  };
  EXPECT_THAT(head({.count = 1, .age_ms = 2}), HasSubstr(R"("format":5,)"));
  EXPECT_THAT(head({.daily = 3, .weekly = 4, .monthly = 5}), HasSubstr(R"("format":5,)"));
  EXPECT_EQ(DecodeGeneration(head({})).value().retention, (Retention{1, 2, 3, 4, 5}));
  EXPECT_EQ(DecodeGeneration(head({.daily = 0, .weekly = 0, .monthly = 0})).value().retention,
            (Retention{1, 2}));
}

TEST(BackupTrimmable, ATrimmedGenerationTakesNoPlaceAmongTheNewest) {
  std::vector<Generation> all = {GenerationOf(1, {"apples"}), GenerationOf(2, {"carts"}),
                                 GenerationOf(3, {"apples"})};
  all[1].trimmed.emplace();
  EXPECT_THAT(Expired(all, {2, 0}), ElementsAre());
  EXPECT_THAT(Expired(all, {1, 0}), ElementsAre(1));
}

TEST(BackupRetention, OnlyAConfirmedBackupShortensOneThatWasGiven) {
  MemoryStore store;
  FakeCluster cluster(7);
  const auto take = [&](const RetentionChange& change, bool yes) {
    const TakeResult taken =
        cluster.BackUp(store, {.retention = change, .may_shorten = [yes](const std::string&) { return yes; }})
            .value();
    return std::pair(taken.generation.retention, taken.warnings);
  };
  EXPECT_THAT(take({.count = 3, .age_ms = 0}, false), Pair(Retention{3, 0}, ElementsAre()));
  EXPECT_THAT(take({.count = 1, .age_ms = 5000}, false),
              Pair(Retention{3, 5000}, ElementsAre(HasSubstr("add --yes"))));
  EXPECT_THAT(take({.count = 1}, true), Pair(Retention{1, 5000}, ElementsAre()));
}

TEST(BackupTrimmable, ATableKeepsItsCatalog) {
  std::vector<Generation> all = {GenerationOf(1, {"apples", "dynamodb"}),
                                 GenerationOf(2, {"apples", "dynamodb"})};
  all[0].keyspaces.push_back({{.id = 9, .name = "dynamodb.orders.1"}});
  EXPECT_THAT(Trimmable(all, {1, 0}), ElementsAre(Pair(1, ElementsAre("dynamodb.orders.1", "dynamodb"))));
}

TEST(BackupTrimmable, OnlyWhatStaysForDroppedKeyspacesAloneIsTrimmed) {
  std::vector<Generation> all = {GenerationOf(1, {"apples", "berries", "carts"}),
                                 GenerationOf(2, {"apples", "berries"})};
  EXPECT_THAT(Trimmable(all, {1, 0}), ElementsAre(Pair(1, ElementsAre("carts"))));
  EXPECT_THAT(Trimmable(all, {2, 0}), ElementsAre());
  all[1].keyspaces[0].whole = false;
  EXPECT_THAT(Trimmable(all, {1, 0}), ElementsAre());
}

// `apples` changes wholly each night. Generation 1 has `events`, which is then dropped.
class BackupTrim : public testing::Test {
 protected:
  BackupTrim() {
    cluster_.keyspaces[2] = {"events", {{"e", Put(1, "event")}}};
    Night();
    cluster_.keyspaces.erase(2);
    Night();
  }
  void Night() {
    cluster_.keyspaces[1].name = "apples";
    const std::string value = "night " + std::to_string(++nights_);
    for (char key = '0'; key < '0' + 40; ++key) cluster_.keyspaces[1].records[{key}] = Put(nights_, value);
    EXPECT_EQ(cluster_.BackUp(store_, {.retention = {.count = 1, .age_ms = 0}}).status(), absl::OkStatus());
  }
  static absl::StatusOr<PruneResult> PruneNow(ObjectStore& store) {
    return Prune(store, {.now = absl::Now()});
  }
  Generation First() { return ReadHistory(store_)->generations.front(); }
  Merged RowsOf(const Generation& generation) {
    const absl::StatusOr<Manifest> manifest = Manifest::Open(store_, generation, StopAtDamage);
    return manifest.ok() ? ReadRows(*manifest).value_or(Merged()) : Merged();
  }
  // The name of an object that holds `text`, or nothing.
  std::string ObjectWith(const std::string& text) {
    for (const auto& [name, object] : store_.objects()) {
      if (object.content.find(text) != std::string::npos) return name;
    }
    return "";
  }
  void ExpectSound() {
    EXPECT_THAT(Check(store_, {}).value().generations, testing::Each(Pair(testing::_, ElementsAre())));
  }
  void ExpectTrimmed() {
    ExpectSound();
    EXPECT_EQ(RowsOf(First()), (Merged{{"e", {"event"}}}));
    EXPECT_EQ(ObjectWith("night 1"), "");
  }

  MemoryStore store_;
  FakeCluster cluster_{7};
  uint64_t nights_ = 0;
};

TEST_F(BackupTrim, ALastCopyKeepsOnlyItsOwnRowsAndIsNotRewritten) {
  const auto before = store_.objects();
  EXPECT_THAT(Prune(store_, {.dry_run = true, .now = absl::Now()}).value().trimmed, ElementsAre(1));
  EXPECT_THAT(PruneNow(store_).value().trimmed, ElementsAre(1));
  ExpectTrimmed();
  int pages = 0;
  for (const auto& [name, object] : store_.objects()) {
    if (GenerationOfName(name) == 1U || name.ends_with(".list")) continue;
    EXPECT_EQ(object.written, before.at(name).written) << name;
    pages += PageOfName(name) ? 1 : 0;
  }
  EXPECT_EQ(pages, 2);
  EXPECT_THAT(PruneNow(store_).value().trimmed, ElementsAre());
}

TEST_F(BackupTrim, KilledAtAnyRequestTheNextPruneGoesOn) {
  const auto before = store_.objects();
  for (int requests = 0, left = -1; left < 0 && !HasFailure(); ++requests) {
    SCOPED_TRACE(requests);
    store_.objects() = before;
    MemoryStore dying(store_);
    left = requests;
    dying.before = [&] { return --left < 0 ? absl::UnavailableError("killed") : absl::OkStatus(); };
    PruneNow(dying).IgnoreError();
    ExpectSound();
    ASSERT_TRUE(PruneNow(store_).ok());
    store_.objects().erase(GenerationName(1));  // the spare must say the same
    ExpectTrimmed();
  }
}

TEST_F(BackupTrim, ARestoreThatHasItsLeaseAndSeesTheWholeHeadKeepsItsRows) {
  const auto before = store_.objects();
  for (int requests = 0;; ++requests) {
    store_.objects() = before;
    PausedProcess prune(store_, requests, [](ObjectStore& own) { return PruneNow(own).status(); });
    const auto lease = Lease::Take(store_, First().manifest);
    const Generation seen = First();
    EXPECT_TRUE(prune.End().ok());
    ASSERT_EQ(RowsOf(seen).size(), seen.trimmed ? 1U : 41U) << requests;
    if (!prune.paused()) break;
  }
}

TEST_F(BackupTrim, ACheckBesideItFindsNoDamage) {
  const auto before = store_.objects();
  for (int requests = 0;; ++requests) {
    store_.objects() = before;
    PausedProcess check(
        store_, requests, [](ObjectStore& own) { return CheckOne(own, {.generation = 1}); },
        /*counts_reads=*/true);
    EXPECT_TRUE(PruneNow(store_).ok());
    ASSERT_EQ(check.End(), absl::OkStatus()) << requests;
    if (!check.paused()) break;
  }
}

TEST_F(BackupTrim, LostListsCostNoRows) {
  ASSERT_TRUE(PruneNow(store_).ok());
  std::erase_if(store_.objects(), [](const auto& each) { return each.first.ends_with(".list"); });
  EXPECT_EQ(PruneNow(store_).value().freed_bytes, 0U);
  EXPECT_EQ(RowsOf(First()).size(), 1U);
  EXPECT_EQ(Check(store_, {}).value().generations[1].size(), 2U);
}

TEST_F(BackupTrim, OnFullStorageItWaitsForTheRoomThatThePruneMakes) {
  Night();
  store_.refusal = absl::ResourceExhaustedError("full");
  EXPECT_THAT(PruneNow(store_).value().warnings,
              ElementsAre(HasSubstr("generation 1 keeps all its keyspaces")));
  EXPECT_EQ(ObjectWith("night 2"), "");
  store_.refusal = absl::OkStatus();
  ASSERT_TRUE(PruneNow(store_).ok());
  ExpectTrimmed();
}

TEST_F(BackupTrim, NothingIsTrimmedInFavourOfAGenerationThatLacksAPack) {
  store_.objects().erase(ObjectWith("night 2"));
  EXPECT_TRUE(absl::IsDataLoss(PruneNow(store_).status()));
  EXPECT_EQ(RowsOf(First()).size(), 41U);
}

TEST_F(BackupTrim, ADamagedLastCopyHoldsBackOnlyTheEarlierCopiesOfItsKeyspace) {
  for (const char* const value : {"milk", "rotten eggs"}) {
    cluster_.keyspaces[3] = {"carts", {{"c", Put(nights_, value)}}};
    Night();
  }
  cluster_.keyspaces.erase(3);
  Night();
  store_.objects()[ObjectWith("rotten eggs")].content[0] ^= 1;
  const PruneResult pruned = PruneNow(store_).value();
  EXPECT_THAT(MessageOf(pruned.damage), HasSubstr("in favour of generation 4"));
  EXPECT_THAT(pruned.removed, ElementsAre(2));
  EXPECT_THAT(pruned.trimmed, ElementsAre(1, 4));
  EXPECT_NE(ObjectWith("milk"), "");
}

}  // namespace
}  // namespace gyre::backup
