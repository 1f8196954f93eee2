// Backups, prunes and checks of one repository: side by side in every order, killed anywhere, and with
// damage.
#include <absl/synchronization/notification.h>
#include <csignal>
#include <sys/wait.h>
#include <unistd.h>

#include "client/backup/format/place.h"
#include "client/backup/prune/prune.h"
#include "client/backup/repository/check.h"
#include "client/backup/repository/publish.h"
#include "client/backup/take/earlier.h"
#include "client/backup/take/node_fetch.h"
#include "tests/client/backup/backup_world.h"
#include "tests/client/backup/paused_process.h"

namespace gyre::backup {
namespace {

using testing::ElementsAre;

// Has a chunk for each letter of `keys`, and hangs at a '!'.
class LetterNode final : public NodeBackup {
 public:
  explicit LetterNode(std::string_view keys) : keys_(keys) {}
  void Begin(bool /*hold*/) override {}
  absl::Status AwaitHead() override { return {}; }
  const BackupHead& head() const override { return head_; }
  void GoOn() override {}
  bool AwaitHeld() override { return false; }
  absl::Status SkipKnown(std::span<const std::string> /*sha256*/) override { return {}; }
  absl::Status SkipUnchanged(std::span<const BackupMark> /*marks*/) override { return {}; }
  absl::StatusOr<bool> Next(BackupChunk& chunk) override {
    if (keys_.empty()) return false;
    if (keys_.front() == '!') {
      cancelled_.WaitForNotification();
      return absl::CancelledError();
    }
    const std::string content = ContentOf({{{keys_.front()}, Put(1, "v")}});
    chunk = {.sha256 = Sha256(content),
             .content = content,
             .mark = {{.keyspace = 1, .first = static_cast<uint8_t>(keys_.front()), .sum = "sum"}}};
    keys_.remove_prefix(1);
    return true;
  }
  const std::vector<BackupMismatch>& mismatches() const override { return mismatches_; }
  void Cancel() override { cancelled_.Notify(); }

 private:
  std::string_view keys_;
  absl::Notification cancelled_;
  const BackupHead head_ = {.node = "n1", .keyspaces = {{.id = 1}}};
  const std::vector<BackupMismatch> mismatches_;
};

enum class BackupKind : uint8_t { kUsual, kVerifying, kInterrupted };

absl::Status BackUp(ObjectStore& store, std::string_view keys, BackupKind kind = BackupKind::kUsual) {
  Generation generation = GenerationOf(0);
  generation.manifest = RandomId();
  const auto lease = Lease::Take(store, generation.manifest);
  const absl::StatusOr<History> history = lease.ok() ? ReadHistory(store) : lease.status();
  if (!history.ok()) return history.status();
  ChunkIndex index;
  const auto earlier = AddEarlierChunks(store, *history, {.verify = kind == BackupKind::kVerifying}, index);
  if (!earlier.ok()) return earlier.status();
  Manifest manifest = Manifest::Begin(store, generation);
  LetterNode node(keys);
  const auto fetched = FetchNode({manifest, index, true, [](uint64_t) { return true; }}, node, {});
  if (!fetched.ok() || kind == BackupKind::kInterrupted) return fetched.status();
  manifest.nodes = {fetched->manifest};
  return Publish(manifest, **lease, ShowNothing, [](const ChunkRef&) {}).status();
}

// The keys of each generation, or why it cannot be read.
std::vector<std::string> Letters(ObjectStore& store) {
  std::vector<std::string> all;
  const History history = ReadHistory(store).value();
  for (const Generation& generation : history.generations) {
    const absl::StatusOr<Manifest> manifest = Manifest::Open(store, generation, StopAtDamage);
    const absl::StatusOr<Merged> rows = manifest.ok() ? ReadRows(*manifest) : manifest.status();
    all.push_back(MessageOf(rows.status()));
    for (const auto& [key, values] : rows.value_or(Merged())) all.back() += key;
  }
  return all;
}

size_t ChunksStored(MemoryStore& store) {
  size_t bytes = 0;
  for (const auto& [name, object] : store.objects()) bytes += PackOfName(name) ? object.content.size() : 0;
  return bytes / ContentOf({{"a", Put(1, "v")}}).size();
}

absl::StatusOr<PruneResult> KeepOne(ObjectStore& store, absl::Duration ahead = {}) {
  return Prune(store, {.retention = {.count = 1, .age_ms = 0}, .now = absl::Now() + ahead});
}

// The storage's clock has moved on, too.
absl::StatusOr<PruneResult> KeepOneLater(MemoryStore store, absl::Duration later) {
  store.ahead = later;
  return KeepOne(store, later);
}

constexpr absl::Duration kAYear = absl::Hours(365 * 24);

MemoryStore TwoGenerationsAndARemnant() {
  static const auto objects = [] {
    MemoryStore first;
    EXPECT_EQ(BackUp(first, "ab"), absl::OkStatus());
    EXPECT_EQ(BackUp(first, "cd"), absl::OkStatus());
    EXPECT_EQ(BackUp(first, "cde", BackupKind::kInterrupted), absl::OkStatus());
    return first.objects();
  }();
  MemoryStore store;
  store.objects() = objects;
  return store;
}

TEST(BackupRepository, GenerationsShareChunksUntilAPackIsMostlyUnused) {
  MemoryStore store = TwoGenerationsAndARemnant();
  ASSERT_TRUE(BackUp(store, "cdefghi").ok());
  EXPECT_EQ(ChunksStored(store), 9U);
  ASSERT_TRUE(BackUp(store, "f").ok());
  EXPECT_THAT(KeepOne(store).value().removed, ElementsAre(1, 2, 3));
  EXPECT_EQ(ChunksStored(store), 4U);
  ASSERT_TRUE(BackUp(store, "f").ok());
  ASSERT_TRUE(KeepOne(store).ok());
  EXPECT_EQ(ChunksStored(store), 1U);
  EXPECT_EQ(store.objects().size(), 6U);
  EXPECT_THAT(Letters(store), ElementsAre("f"));
}

// The first process stops after each number of requests, and so does the second. Then they end in each order.
TEST(BackupRepository, APruneIsSafeBesideABackup) {
  const std::function<absl::Status(ObjectStore&)> work[] = {
      [](ObjectStore& store) { return BackUp(store, "acdef"); },
      [](ObjectStore& store) { return KeepOne(store).status(); }};
  for (const int order : {0, 1, 2, 3}) {
    for (int i = 0, j = 0;;) {
      SCOPED_TRACE(testing::Message() << "order " << order << ", after " << i << " and " << j << " requests");
      MemoryStore store = TwoGenerationsAndARemnant();
      PausedProcess both[] = {{store, i, work[order % 2]}, {store, j, work[1 - order % 2]}};
      EXPECT_EQ(both[order / 2].End(), absl::OkStatus());
      EXPECT_EQ(both[1 - order / 2].End(), absl::OkStatus());
      ASSERT_THAT(Letters(store), testing::AnyOf(ElementsAre("cd", "acdef"), ElementsAre("acdef")));
      if (!both[0].paused()) break;
      std::tie(i, j) = both[1].paused() ? std::pair(i, j + 1) : std::pair(i + 1, 0);
    }
  }
}

TEST(BackupRepository, APruneSparesWhatAnInterruptedBackupHasJustTakenOver) {
  for (int i = 0, j = 0;;) {
    MemoryStore store = TwoGenerationsAndARemnant();
    MemoryStore pruning(store);
    pruning.before_reads = false;
    std::optional<PausedProcess> dying;
    int requests = 0;
    pruning.before = [&] {
      if (requests == i)
        dying.emplace(store, 5, [](ObjectStore& own) { return BackUp(own, "e", BackupKind::kInterrupted); });
      if (requests == i + j) dying->End().IgnoreError();
      ++requests;
      return absl::OkStatus();
    };
    ASSERT_TRUE(KeepOne(pruning).ok());
    if (!dying) break;
    if (requests <= i + j) dying->End().IgnoreError();
    for (const auto& [name, object] : store.objects()) {
      for (const ChunkRef& chunk : DecodePage(object.content).value_or(std::vector<ChunkRef>()))
        ASSERT_TRUE(store.objects().contains(PackName(chunk.pack))) << i << " " << j;
    }
    std::tie(i, j) = requests > i + j ? std::pair(i, j + 1) : std::pair(i + 1, 0);
  }
}

TEST(BackupRepository, ABackupThatWasTakenForDeadLeavesNoBrokenGeneration) {
  int failed = 0;
  for (int requests = 0;; ++requests) {
    MemoryStore store = TwoGenerationsAndARemnant();
    PausedProcess backup(
        store, requests, [](ObjectStore& own) { return BackUp(own, "acdef"); }, /*counts_reads=*/true);
    EXPECT_TRUE(KeepOneLater(store, absl::Hours(2)).ok());
    const absl::Status status = backup.End();
    failed += status.ok() ? 0 : 1;
    ASSERT_THAT(Letters(store),
                testing::AnyOf(ElementsAre("cd"), ElementsAre("acdef"), ElementsAre("cd", "acdef")))
        << requests;
    ASSERT_TRUE(!status.ok() || Letters(store).back() == "acdef") << requests;
    if (!backup.paused()) break;
  }
  EXPECT_GT(failed, 10);
}

TEST(BackupRepository, KilledAtAnyRequestTheNextRunGoesOn) {
  for (int requests = 0, left = -1; left < 0; ++requests) {
    MemoryStore store = TwoGenerationsAndARemnant();
    MemoryStore dying(store);
    left = requests;
    dying.before = [&] { return --left < 0 ? absl::UnavailableError("killed") : absl::OkStatus(); };
    if (BackUp(dying, "cdef").ok()) KeepOne(dying).IgnoreError();
    ASSERT_THAT(Letters(store), testing::Each(testing::AnyOf("ab", "cd", "cdef"))) << requests;
    ASSERT_TRUE(BackUp(store, "cdef").ok());
    ASSERT_TRUE(KeepOneLater(store, absl::Hours(2)).ok());
    ASSERT_THAT(Letters(store), ElementsAre("cdef")) << requests;
    ASSERT_EQ(ChunksStored(store), 4U) << requests;
  }
}

TEST(BackupRepository, ARestoreThatHasItsLeaseAndSeesItsHeadKeepsItsRows) {
  for (int requests = 0;; ++requests) {
    MemoryStore store = TwoGenerationsAndARemnant();
    const Generation first = ReadHistory(store)->generations.front();
    PausedProcess prune(store, requests, [](ObjectStore& own) { return KeepOne(own).status(); });
    const auto lease = Lease::Take(store, first.manifest);
    const bool is_listed = ReadHistory(store)->Has(1);
    EXPECT_TRUE(prune.End().ok());
    if (!is_listed) break;
    EXPECT_EQ(ReadRows(Manifest::Open(store, first, StopAtDamage).value()).value().size(), 2U);
  }
}

TEST(BackupRepository, ACheckFindsDamageInEveryObjectAndAPruneMakesItNoWorse) {
  MemoryStore store;
  ASSERT_TRUE(BackUp(store, "ab").ok());
  ASSERT_TRUE(BackUp(store, "abc").ok());
  const auto sound = store.objects();
  for (const auto& [name, object] : sound) {
    store.objects()[name].content[0] ^= 1;
    const CheckResult checked = Check(store, {}).value();
    std::vector<std::string> causes;
    for (const auto& [number, ranges] : checked.generations)
      std::ranges::transform(ranges, std::back_inserter(causes), &DamagedRange::why);
    EXPECT_THAT(causes, testing::Contains(testing::StartsWith("memory/" + name + " is damaged")));
    EXPECT_EQ(Prune(store, {.now = absl::Now()}).value().freed_bytes, 0U) << name;
    store.objects() = sound;
  }
}

TEST(BackupRepository, NothingExpiresInFavourOfAGenerationThatLacksAPack) {
  MemoryStore store = TwoGenerationsAndARemnant();
  store.objects().erase(PackName(PacksOf(store, *ReadHistory(store)->Latest())->begin()->first));
  EXPECT_TRUE(absl::IsDataLoss(KeepOne(store).status()));
  ASSERT_TRUE(Prune(store, {.forget = {2}, .now = absl::Now()}).ok());
  EXPECT_THAT(Letters(store), ElementsAre("ab"));
}

TEST(BackupRepository, NothingExpiresInFavourOfARottenLastCopy) {
  MemoryStore store = TwoGenerationsAndARemnant();
  store.objects()[PackName(PacksOf(store, *ReadHistory(store)->Latest())->begin()->first)].content[0] ^= 1;
  const Manifest after_drop = Manifest::Begin(store, GenerationOf(0, {"berries"}));
  ASSERT_TRUE(Publish(after_drop, *Lease::Take(store, 0).value(), ShowNothing, [](const ChunkRef&) {}).ok());
  EXPECT_TRUE(absl::IsDataLoss(KeepOne(store).value().damage));
  EXPECT_EQ(Letters(store).front(), "ab");
}

TEST(BackupRepository, AnInterruptedRestoreKeepsItsGenerationForAWeek) {
  MemoryStore store = TwoGenerationsAndARemnant();
  store.objects()[kRestores + PlaceName(7)] = {
      EncodePlace({.manifest = ToHex(ReadHistory(store)->Find(1)->manifest)})};
  EXPECT_THAT(KeepOne(store, absl::Hours(6 * 24)).value().in_use, ElementsAre(1));
  EXPECT_THAT(KeepOneLater(store, kAYear).value().in_use, ElementsAre(1)) << "the clock may be wrong";
  EXPECT_THAT(KeepOne(store, absl::Hours(8 * 24)).value().removed, ElementsAre(1));
}

TEST(BackupRepository, LaterBackupsShowThatAVeryOldRestoreWasGivenUp) {
  MemoryStore store = TwoGenerationsAndARemnant();
  store.objects()[kRestores + PlaceName(7)] = {
      EncodePlace({.manifest = ToHex(ReadHistory(store)->Find(1)->manifest)}), absl::Now() - kAYear};
  Generation later = GenerationOf(2);
  later.made_at_ms += Retention().age_ms;
  ASSERT_TRUE(Publish(Manifest::Begin(store, later), *Lease::Take(store, 0).value(), ShowNothing,
                      [](const ChunkRef&) {})
                  .ok());
  EXPECT_THAT(KeepOne(store).value().removed, ElementsAre(1, 2));
}

TEST(BackupRepository, LeasesAgeByTheClockOfTheStorage) {
  for (const absl::Duration error : {kAYear, -kAYear}) {
    MemoryStore store;
    const auto lease = Lease::Take(store, 5);
    EXPECT_THAT(LeasedManifests(store, absl::Now() + error, DeadLeases::kEnd).value(), ElementsAre(5));
    store.ahead = absl::Hours(2);
    EXPECT_THAT(LeasedManifests(store, absl::Now() + error, DeadLeases::kEnd).value(), ElementsAre());
    EXPECT_EQ(store.objects().size(), 0U);
  }
}

TEST(BackupRepository, APruneOfFullStorageEndsOnlyDeadLeases) {
  for (const absl::Status& refusal :
       {absl::ResourceExhaustedError("full"), absl::PermissionDeniedError("may only remove")}) {
    MemoryStore store = TwoGenerationsAndARemnant();
    const auto lease = Lease::Take(store, 5).value();
    store.refusal = refusal;
    for (const bool shows_clock : {false, true}) {
      store.shows_clock = shows_clock;
      EXPECT_EQ(KeepOne(store, kAYear).value().freed_bytes, 0U);
      EXPECT_EQ(lease->Check(), absl::OkStatus());
    }
    store.ahead = absl::Hours(2);
    EXPECT_EQ(KeepOne(store, kAYear).value().postponed, "");
    EXPECT_TRUE(absl::IsAborted(lease->Check()));
    EXPECT_THAT(Letters(store), ElementsAre("cd"));
    EXPECT_EQ(ChunksStored(store), 2U);
  }
}

// A local directory has the clock of its machine.
TEST(BackupRepository, ALeaseOfThisMachineLastsAsLongAsItsProcess) {
  const pid_t holder = fork();
  ASSERT_GE(holder, 0);
  if (holder == 0) _exit(static_cast<int>(sleep(600)));
  MemoryStore store;
  const auto lease = Lease::Take(store, 5);
  std::string& text = store.objects().begin()->second.content;
  text = text.substr(0, text.rfind(' ') + 1) + std::to_string(holder);
  store.ahead = kAYear;
  EXPECT_THAT(LeasedManifests(store, absl::Now() + kAYear, DeadLeases::kEnd).value(), ElementsAre(5));
  kill(holder, SIGKILL);
  waitpid(holder, nullptr, 0);
  EXPECT_THAT(LeasedManifests(store, absl::Now(), DeadLeases::kEnd).value(), ElementsAre());
}

TEST(BackupRepository, ANodeThatHangsCountsAsAwayAndItsChunksAreKept) {
  MemoryStore store;
  ChunkIndex index;
  LetterNode node("ab!");
  const Manifest manifest = Manifest::Begin(store, GenerationOf(1));
  const FetchInto into = {manifest, index, true, [](uint64_t) { return true; }, absl::Milliseconds(1)};
  EXPECT_TRUE(absl::IsCancelled(FetchNode(into, node, {}).value().broken));
  EXPECT_EQ(ChunksStored(store), 2U);
}

TEST(BackupRepository, NeitherALostHeadNorAForeignListMakesAPruneRemovePacks) {
  MemoryStore store = TwoGenerationsAndARemnant();
  const History history = ReadHistory(store).value();
  store.objects()[PackListName(history.Find(2)->manifest)] =
      store.objects()[PackListName(history.Find(1)->manifest)];
  store.objects().erase(GenerationName(1));
  ASSERT_TRUE(Prune(store, {.now = absl::Now()}).ok());
  EXPECT_THAT(Letters(store), ElementsAre("ab", "cd"));
  store.objects()[GenerationName(1, kSpares)] = {};
  EXPECT_TRUE(KeepOne(store).value().blocked);
  std::erase_if(store.objects(), [](const auto& each) { return GenerationOfName(each.first).has_value(); });
  EXPECT_TRUE(absl::IsFailedPrecondition(KeepOne(store).status()));
  EXPECT_EQ(ChunksStored(store), 4U);
}

TEST(BackupRepository, ABackupThatWasOvertakenIsNotAdded) {
  MemoryStore store = TwoGenerationsAndARemnant();
  const auto publish_older = [&](uint64_t highest_at_start) {
    Generation older = GenerationOf(highest_at_start);
    older.made_at_ms = 1;
    return Publish(Manifest::Begin(store, older), *Lease::Take(store, 0).value(), ShowNothing,
                   [](const ChunkRef&) {});
  };
  EXPECT_TRUE(absl::IsAborted(publish_older(1).status()));
  EXPECT_EQ(publish_older(2).value().number, 3U) << "a clock that was set back is no reason";
}

TEST(BackupRepository, TheNextReplicaIsOfferedTheMarksOfOneThatWasJustRead) {
  MemoryStore store;
  ChunkIndex index;
  LetterNode node("abc");
  const Manifest manifest = Manifest::Begin(store, {.manifest = 1});
  ASSERT_TRUE(FetchNode({manifest, index, true, [](uint64_t) { return true; }}, node, {}).ok());
  EXPECT_EQ(index.OfferFor("n2", std::vector{Stretch()}).value().marked.size(), 3U);
}

TEST(BackupRepository, RotEndsWithAVerifyingBackupOrAfterTenOthers) {
  for (const BackupKind kind : {BackupKind::kVerifying, BackupKind::kUsual}) {
    MemoryStore store;
    ASSERT_TRUE(BackUp(store, "abc").ok());
    auto& [pack, object] = *store.objects().lower_bound(kPacks);
    object.content[object.content.size() / 2] ^= 1;
    const DamagedRange b = {"apples", 'b', 'b', "memory/" + pack + " is damaged"};
    const uint64_t last = kind == BackupKind::kVerifying ? 2 : 11;
    for (uint64_t number = 2; number <= last; ++number) ASSERT_TRUE(BackUp(store, "abc", kind).ok());
    const auto found = Check(store, {}).value().generations;
    EXPECT_EQ(found.at(1), std::vector{b});
    EXPECT_TRUE(found.at(last).empty());
  }
}

}  // namespace
}  // namespace gyre::backup
