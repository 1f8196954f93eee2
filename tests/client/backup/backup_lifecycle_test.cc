// Nightly backups into a bucket whose lifecycle rule removes or archives objects.
#include <random>
#include <regex>

#include "client/backup/prune/prune.h"
#include "client/backup/repository/check.h"
#include "client/backup/restore/selection.h"
#include "client/backup/take/lifecycle.h"
#include "tests/client/backup/fake_cluster.h"
#include "tests/client/backup/ruled_store.h"

namespace gyre::backup {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class BackupLifecycle : public testing::Test {
 protected:
  using Contents = std::map<std::string, Merged>;  // by keyspace
  static constexpr absl::Duration kNight = absl::Hours(24);
  static constexpr size_t kValueBytes = 1000;

  BackupLifecycle() {
    AddKeyspace("default", 40);
    Wait(0);
  }

  // The value cannot be compressed.
  void Write(uint32_t keyspace, uint64_t key) {
    std::string value(kValueBytes, ' ');
    for (char& byte : value) byte = static_cast<char>(random_());
    cluster_->keyspaces.at(keyspace)
        .records[{static_cast<char>('0' + key / 10), static_cast<char>('0' + key % 10)}] = Put(1, value);
  }
  void AddKeyspace(const std::string& name, uint64_t keys) {
    cluster_->keyspaces[++last_id_].name = name;
    for (uint64_t key = 0; key < keys; ++key) Write(last_id_, key);
  }
  void Wait(int nights, const std::string& slow = "none") {
    bucket_.AdvanceTo(now_ += kNight * nights, slow);
  }
  void Archive(const std::string& folder) {
    for (const auto& [name, object] : bucket_.objects()) {
      if (name.starts_with(folder)) bucket_.archived.insert(name);
    }
  }

  std::unique_ptr<ObjectStore> Open() {
    return OpenRepositoryIn(std::make_unique<RuledStore>(bucket_), /*create=*/true, unlocking_).value();
  }

  // The steps of gyre cluster backup.
  TakeResult BackUp(TakeOptions options = {}) {
    if (options.retention == RetentionChange() && ReadHistory(*Open()).value().generations.empty())
      options.retention.count = 7;
    const std::unique_ptr<ObjectStore> store = Open();
    cluster_->now_ms = absl::ToUnixMillis(now_);
    TakeResult taken = cluster_->BackUp(*store, options).value();
    pruned_ = Prune(*store, {.now = now_}).value();
    warnings_ = LifecycleWarnings(*store);
    return taken;
  }

  Contents OfCluster() const {
    Contents contents;
    for (const auto& [id, keyspace] : cluster_->keyspaces) {
      for (const auto& [key, record] : keyspace.records)
        contents[keyspace.name][key] = {record.versions[0].value};
    }
    return contents;
  }

  // The rows that a restore without options selects and reads.
  Contents Restored() {
    const std::unique_ptr<ObjectStore> store = Open();
    history_ = ReadHistory(*store).value();
    const Generation& chosen = *Candidates(*store, history_, {}).value().front();
    Contents contents;
    for (const SavedKeyspace& keyspace : chosen.keyspaces) {
      Generation part = chosen;
      part.KeepOnly({keyspace.name});
      contents[keyspace.name] = ReadRows(Manifest::Open(*store, part, StopAtDamage).value()).value();
    }
    return contents;
  }

  std::mt19937 random_{1};
  absl::Time now_ = absl::FromCivil(absl::CivilHour(2030, 1, 1, 3), absl::UTCTimeZone());
  RuledStore bucket_;
  Unlocking unlocking_;
  std::optional<FakeCluster> cluster_{std::in_place, 7};
  uint32_t last_id_ = 0;
  History history_;  // as the last restore has read it
  PruneResult pruned_;
  std::vector<std::string> warnings_;
};

TEST_F(BackupLifecycle, APackIsSharedOnlyWhileItOutlivesTheGeneration) {
  bucket_.lifetime = 30 * kNight;
  int full = 0;
  for (int night = 0; night < 60; ++night, Wait(1)) {
    full += BackUp().reused == 0 ? 1 : 0;
    ASSERT_THAT(warnings_, IsEmpty()) << night;
    ASSERT_THAT(Check(bucket_, {}).value().generations, testing::Each(testing::Pair(testing::_, IsEmpty())));
  }
  EXPECT_EQ(full, 3);
}

TEST_F(BackupLifecycle, AnArchivedPackIsNotSharedWhetherOrNotTheListingShowsIt) {
  for (const bool listed : {true, false}) {
    bucket_.objects().clear();
    bucket_.lists_archived = listed;
    BackUp();
    Archive(kPacks);
    EXPECT_EQ(CheckHasAllFiles(bucket_, 1).ok(), !listed);
    const TakeResult taken = BackUp();
    EXPECT_EQ(taken.reused, 0u);
    EXPECT_EQ(taken.damaged, 0u);
    EXPECT_EQ(Restored(), OfCluster());
    EXPECT_THAT(warnings_, ElementsAre(HasSubstr("archived objects of generation 1.")));
  }
}

TEST_F(BackupLifecycle, ArchivedHeadsStopNoBackupAndAreNotRemoved) {
  BackUp();
  Archive("");
  Wait(1);
  BackUp({.retention = {.count = 1, .age_ms = 0}});
  EXPECT_EQ(Restored(), OfCluster());
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("archived objects of generation 1.")));
  bucket_.archived.clear();
  EXPECT_EQ(CheckOne(bucket_, {.generation = 1}), absl::OkStatus());
}

TEST_F(BackupLifecycle, ALastCopyIsWarnedOfWhicheverFolderTheRuleTakes) {
  AddKeyspace("dropped", 1);
  BackUp();
  cluster_->keyspaces.erase(last_id_);
  bucket_.lifetime = 30 * kNight;
  for (const char* const folder : {"", kPacks, kManifests, kGenerations}) {
    bucket_.folder = folder;
    BackUp();
    EXPECT_THAT(warnings_,
                ElementsAre(HasSubstr("after 30 days. From 2030-01-31 on it will break generation 1,")))
        << folder;
  }
  bucket_.folder = "elsewhere/";
  BackUp();
  EXPECT_THAT(warnings_, IsEmpty());
}

TEST_F(BackupLifecycle, ARuleThatComesLaterIsWarnedOf) {
  for (int night = 0; night < 28; ++night, Wait(1))
    BackUp({.retention = {.age_ms = absl::ToInt64Milliseconds(7.5 * kNight)}});
  bucket_.lifetime = 30 * kNight;
  EXPECT_EQ(BackUp().reused, 0u);
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("will break generations 24 to 28,")));
}

TEST_F(BackupLifecycle, ARetentionBeyondTheRuleIsWarnedOfAtOnce) {
  bucket_.lifetime = 30 * kNight;
  const RetentionChange changes[] = {{.count = 31},
                                     {.age_ms = absl::ToInt64Milliseconds(31 * kNight)},
                                     {.daily = 31},
                                     {.weekly = 5},
                                     {.monthly = 2}};
  for (const RetentionChange& change : changes) {
    bucket_.objects().clear();
    BackUp({.retention = change});
    EXPECT_THAT(warnings_, ElementsAre(HasSubstr("will break generation 1,"), HasSubstr("all rows again")));
    Wait(1);
    EXPECT_EQ(BackUp().reused, 0u);
  }
}

TEST_F(BackupLifecycle, SevenWeeklyBackupsOutliveAMonth) {
  bucket_.lifetime = 30 * kNight;
  BackUp();
  Wait(7);
  BackUp();
  EXPECT_THAT(warnings_, testing::Contains(HasSubstr("will break generations 1 to 2,")));
}

TEST_F(BackupLifecycle, AnInterruptedBackupResumesOnlyFromYoungPacks) {
  bucket_.lifetime = 30 * kNight;
  for (const int nights : {1, 29}) {
    bucket_.objects().clear();
    BackUp();
    for (const char* const folder : {kGenerations, kSpares})
      bucket_.objects().erase(GenerationName(1, folder));
    Wait(nights);
    EXPECT_EQ(BackUp({.retention = {.monthly = 12}}).reused, nights == 1 ? 4u : 0u);
  }
}

TEST_F(BackupLifecycle, APackOfTwoKeyspacesIsNotShared) {
  AddKeyspace("other", 1);
  BackUp();
  auto& objects = bucket_.objects();
  std::string& mixed = objects[PackName(1)].content;
  for (auto& [name, object] : objects) {
    if (!name.ends_with(kPageSuffix)) continue;
    std::vector<ChunkRef> chunks = DecodePage(object.content).value();
    for (ChunkRef& chunk : chunks) {
      mixed += objects.at(PackName(chunk.pack)).content.substr(chunk.offset, chunk.bytes);
      chunk.pack = 1;
      chunk.offset = mixed.size() - chunk.bytes;
    }
    object.content = EncodePage(chunks);
  }
  const TakeResult taken = BackUp();
  EXPECT_EQ(taken.reused, 0u);
  EXPECT_EQ(taken.damaged, 0u);
  EXPECT_EQ(BackUp().reused, 5u);
}

// Each day has a table, which is dropped after three days. The rule takes every object after 30.
class FourHundredNights : public BackupLifecycle {
 protected:
  static constexpr uint64_t kNights = 400;
  static constexpr uint64_t kLoss = 200;

  void Play(const std::string& name_prefix) {
    bucket_.lifetime = 30 * kNight;
    AddKeyspace("busy", 4);
    const char* const folders[] = {kGenerations, kSpares, kManifests, kPacks, "keys/"};
    uint64_t added_bytes = 0;
    for (uint64_t night = 1; night <= kNights && !HasFailure(); ++night) {
      SCOPED_TRACE(night);
      if (night == kLoss) ReplaceCluster();
      Work(night);
      const TakeResult taken = BackUp({.adopt = night == kLoss});
      ASSERT_EQ(taken.generation.number, night);
      added_bytes += taken.generation.added_bytes;
      NoteWarnings(night);
      CheckSize();
      Wait(1, name_prefix + folders[random_() % std::size(folders)]);
      ASSERT_TRUE(Restored() == OfCluster());
      CheckOlderGenerations(night);
    }
    EXPECT_FALSE(history_.Has(kNights - 40));  // a last copy, which only the rule can have taken
    // A night writes 5 values, and the other 40 are stored again about every three weeks.
    EXPECT_LT(added_bytes, kNights * 8 * kValueBytes);
  }

 private:
  void Work(uint64_t night) {
    std::erase_if(cluster_->keyspaces,
                  [&](const auto& each) { return each.second.name == "day-" + std::to_string(night - 3); });
    AddKeyspace("day-" + std::to_string(night), 1);
    for (const auto& [id, keyspace] : cluster_->keyspaces) {
      if (keyspace.name == "busy") Write(id, night % 4);
    }
  }

  void ReplaceCluster() {
    const Contents lost = OfCluster();
    cluster_.emplace(8);
    last_id_ = 0;
    for (const auto& [name, rows] : Restored()) {
      AddKeyspace(name, 0);
      for (const auto& [key, values] : rows)
        cluster_->keyspaces[last_id_].records[key] = Put(2, values.at(0));
    }
    EXPECT_TRUE(OfCluster() == lost);
    EXPECT_THAT(MessageOf(cluster_->BackUp(*Open()).status()), HasSubstr("--adopt"));
  }

  void NoteWarnings(uint64_t night) {
    sound_.insert(night);
    for (const uint64_t number : pruned_.removed) sound_.erase(number);
    static const std::regex list("will break generations? ([0-9, to]+), which");
    static const std::regex run("([0-9]+)( to ([0-9]+))?");
    for (const std::string& warning : warnings_) {
      std::smatch found;
      if (!std::regex_search(warning, found, list)) continue;
      for (std::sregex_iterator each(found[1].first, found[1].second, run), end; each != end; ++each) {
        const uint64_t last = std::stoull(each->str((*each)[3].matched ? 3 : 1));
        for (uint64_t number = std::stoull(each->str(1)); number <= last; ++number)
          warned_in_.emplace(number, night);
      }
    }
    EXPECT_FALSE(warned_in_.contains(night));
  }

  // Each must have all its objects, unless it was warned of a week ago.
  void CheckOlderGenerations(uint64_t night) {
    std::erase_if(sound_, [&](uint64_t number) {
      return warned_in_.contains(number) && warned_in_[number] + 7 <= night;
    });
    const std::unique_ptr<ObjectStore> store = Open();
    const StoredPacks packs = ListPacks(*store).value();
    for (const uint64_t number : sound_) {
      ASSERT_NE(history_.Find(number), nullptr) << number;
      const Manifest manifest = Manifest::Open(*store, *history_.Find(number), StopAtDamage).value();
      const auto is_stored = [&](const ChunkRef& chunk) { return CheckIsStored(*store, packs, chunk); };
      EXPECT_EQ(WalkChunks(manifest, StopAtDamage, is_stored).status(), absl::OkStatus()) << number;
    }
  }

  // Three copies of `default`: the current one, the one before, and that of the lost cluster. A week of
  // `busy`, and a few nights in which a half-expired generation holds up the prune. The rule's month of
  // dropped tables. Without prunes, `busy` alone would have 120 values.
  void CheckSize() {
    std::map<uint64_t, uint64_t> packs;  // by the number of their values
    uint64_t other_bytes = 0;
    for (const auto& [name, object] : bucket_.objects()) {
      if (name.find(kPacks) == name.npos) {
        other_bytes += object.content.size();
      } else {
        ++packs[std::min<uint64_t>(object.content.size() / kValueBytes, 40)];
      }
    }
    EXPECT_THAT(packs, ElementsAre(testing::Pair(1, testing::Le(35)), testing::Pair(4, testing::Le(15)),
                                   testing::Pair(40, testing::Le(3))));
    EXPECT_LT(other_bytes, 200'000u);
  }

  std::set<uint64_t> sound_;                // generations that the operator counts on
  std::map<uint64_t, uint64_t> warned_in_;  // by generation: the night of its first warning
};

TEST_F(FourHundredNights, Plain) { Play(""); }

TEST_F(FourHundredNights, Encrypted) {
  unlocking_ = {.required = true, .passphrase = [](bool /*is_new*/) { return "a passphrase"; }, .cost = 1};
  Play(std::string(kEncryptedPrefix));
}

}  // namespace
}  // namespace gyre::backup
