// The key files of an encrypted repository, with a kill or another command before each request in turn.
#include <absl/cleanup/cleanup.h>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "client/backup/encryption/encrypted_store.h"
#include "client/backup/prune/prune.h"
#include "client/backup/restore/bookmark.h"
#include "tests/client/backup/fake_cluster.h"

namespace gyre::backup {
namespace {

class PartlyUnreadableStore final : public MemoryStore {
 public:
  PartlyUnreadableStore(const MemoryStore& real, std::set<std::string> names)
      : MemoryStore(real), names_(std::move(names)) {}
  absl::StatusOr<std::string> Read(const std::string& name, uint64_t offset, uint64_t bytes_max) override {
    if (names_.contains(name)) return absl::DataLossError(name + " is archived");
    return MemoryStore::Read(name, offset, bytes_max);
  }

 private:
  const std::set<std::string> names_;
};

class BackupKeys : public testing::Test {
 protected:
  using Hook = std::function<absl::Status()>;
  using Opened = absl::StatusOr<std::unique_ptr<ObjectStore>>;

  Opened Open(const std::string& passphrase, const Hook& hook = absl::OkStatus) {
    auto store = std::make_unique<PartlyUnreadableStore>(real_, unreadable_);
    store->before = hook;
    return OpenRepositoryIn(std::move(store), /*create=*/true,
                            {.required = true, .passphrase = [&](bool) { return passphrase; }, .cost = 1});
  }
  static absl::Status AddHead(const Opened& store) {
    const absl::StatusOr<History> history = store.ok() ? ReadHistory(**store) : store.status();
    if (!history.ok()) return history.status();
    Generation head = GenerationOf(history->highest_number() + 1);
    head.parts = {ToHex(RandomId())};
    return (*store)->Create(GenerationName(head.number), EncodeGeneration(head));
  }
  static absl::Status Change(const Opened& store, const std::string& to) {
    return store.ok() ? dynamic_cast<EncryptedStore&>(**store).ChangePassphrase(to, 1) : store.status();
  }
  size_t HeadsFor(const std::string& passphrase) {
    const Opened store = Open(passphrase);
    return store.ok() ? ReadHistory(**store).value().generations.size() : 0;
  }
  std::vector<std::string> KeyFiles() {
    std::vector<std::string> names;
    for (const auto& [name, object] : real_.objects()) {
      if (name.starts_with(kKeyFolder)) names.push_back(name);
    }
    return names;
  }
  // Plays from the present objects, with a hook that calls `event` before the first request, then before the
  // second, and at last never. After an error of `event`, all requests fail.
  void AtEachRequest(const Hook& event, const std::function<void(const Hook&)>& play) {
    const auto objects = real_.objects();
    for (int at = 1, requests = 0; requests >= at - 1; ++at) {
      SCOPED_TRACE(at);
      real_.objects() = objects;
      requests = 0;
      absl::Status status;
      play([&] {
        if (++requests == at) status = event();
        return status;
      });
    }
  }
  static absl::Status Kill() { return absl::UnavailableError("killed"); }

  MemoryStore real_;
  std::set<std::string> unreadable_;  // applies to the stores that Open returns from then on
};

TEST_F(BackupKeys, AKilledFirstBackupCanBeRepeated) {
  AtEachRequest(Kill, [&](const Hook& hook) {
    const bool lived = AddHead(Open("old", hook)).ok();
    ASSERT_EQ(AddHead(Open("old")), absl::OkStatus());
    EXPECT_EQ(HeadsFor("old"), lived ? 2U : 1U);
    EXPECT_EQ(KeyFiles().size(), 2U);
  });
}

TEST_F(BackupKeys, AKilledChangeLeavesAPassphrase) {
  ASSERT_TRUE(AddHead(Open("old")).ok());
  real_.objects()[KeyFiles()[0] + ".7.part"] = real_.objects()[KeyFiles()[0]];
  AtEachRequest(Kill, [&](const Hook& hook) {
    Change(Open("old", hook), "new").IgnoreError();
    if (HeadsFor("old") + HeadsFor("new") == 2) {
      EXPECT_THAT(Open("new").value()->warnings(),
                  testing::Contains(testing::HasSubstr("another passphrase")));
    }
    ASSERT_EQ(Change(Open(HeadsFor("old") == 1 ? "old" : "new"), "new"), absl::OkStatus());
    EXPECT_EQ(HeadsFor("new"), 1U);
    EXPECT_TRUE(absl::IsPermissionDenied(Open("old").status()));
    EXPECT_EQ(KeyFiles().size(), 2U);
  });
}

TEST_F(BackupKeys, TwoChangesAtOnceLeaveAPassphrase) {
  ASSERT_TRUE(AddHead(Open("old")).ok());
  const Opened other = Open("old");
  AtEachRequest([&] { return Change(other, "theirs"); },
                [&](const Hook& hook) {
                  Change(Open("old", hook), "ours").IgnoreError();
                  EXPECT_GE(HeadsFor("ours") + HeadsFor("theirs"), 1U);
                  EXPECT_EQ(HeadsFor("old"), 0U);
                });
}

TEST_F(BackupKeys, OfTwoFirstBackupsEachThatSucceedsCanBeRead) {
  for (const char* const ours : {"theirs", "another"}) {
    real_.objects().clear();
    std::map<std::string, size_t> added;
    const auto back_up = [&](const std::string& passphrase, const Hook& hook) {
      if (AddHead(Open(passphrase, hook)).ok()) ++added[passphrase];
      return absl::OkStatus();
    };
    AtEachRequest([&] { return back_up("theirs", absl::OkStatus); },
                  [&](const Hook& hook) {
                    added.clear();
                    back_up(ours, hook).IgnoreError();
                    ASSERT_EQ(added.size(), 1U);
                    EXPECT_EQ(HeadsFor(added.begin()->first), added.begin()->second);
                  });
  }
}

TEST_F(BackupKeys, ABackupDoesNotUndoAChange) {
  const Opened early = Open("old");
  ASSERT_TRUE(AddHead(early).ok());
  AtEachRequest([&] { return Change(early, "new"); },
                [&](const Hook& hook) {
                  const std::vector<std::string> before = KeyFiles();
                  const absl::Status status = AddHead(Open("old", hook));
                  if (KeyFiles() == before) return;
                  EXPECT_EQ(HeadsFor("new"), absl::IsPermissionDenied(status) ? 1U : 2U) << status;
                  EXPECT_EQ(Open("new").value()->warnings().size(), Open("old").ok() ? 1U : 0U);
                });
  ASSERT_TRUE(Change(Open("old"), "new").ok());
  ASSERT_TRUE(AddHead(early).ok());
  EXPECT_EQ(HeadsFor("old"), 0U);
}

TEST_F(BackupKeys, EachBackupRenewsBothCopies) {
  const Opened running = Open("old");
  const std::vector<std::string> names = KeyFiles();
  for (const std::string& name : names) real_.objects()[name].written = absl::UnixEpoch();
  real_.objects()[names[0]].content.pop_back();
  EXPECT_THAT(Open("old").value()->warnings(), testing::ElementsAre(testing::HasSubstr(names[0])));
  ASSERT_TRUE(AddHead(running).ok());
  EXPECT_THAT(Open("old").value()->warnings(), testing::IsEmpty());
  for (const std::string& name : names) {
    EXPECT_GT(real_.objects()[name].written, absl::UnixEpoch());
    real_.objects().erase(name);  // as a lifecycle rule may, during a long backup
  }
  ASSERT_TRUE(AddHead(running).ok());
  EXPECT_EQ(HeadsFor("old"), 2U);
}

TEST_F(BackupKeys, StorageThatGarblesWritesDoesNotGetTheLastCopy) {
  ASSERT_TRUE(AddHead(Open("old")).ok());
  const auto objects = real_.objects();
  const Hook garble = [&] {
    for (auto& [name, object] : real_.objects()) {
      if (object.written != absl::UnixEpoch()) object.content = "garbled";
    }
    return absl::OkStatus();
  };
  for (const std::string& lost : KeyFiles()) {
    real_.objects() = objects;
    real_.objects().erase(lost);
    for (auto& [name, object] : real_.objects()) object.written = absl::UnixEpoch();
    EXPECT_THAT(MessageOf(AddHead(Open("old", garble))), testing::HasSubstr("check the storage"));
    EXPECT_FALSE(Change(Open("old", garble), "new").ok());
    EXPECT_EQ(HeadsFor("old"), 1U);
  }
}

TEST_F(BackupKeys, NoRemainsGetANewKeyOrPlainText) {
  for (const std::string& name : {GenerationName(1), GenerationName(1, kSpares), PackName(1), PageName(1, 1),
                                  std::string("keys/a.key")}) {
    real_.objects() = {{EncryptedName(name), {"remains"}}};
    EXPECT_FALSE(Open("old").ok()) << name;
    EXPECT_FALSE(OpenRepositoryIn(std::make_unique<MemoryStore>(real_), /*create=*/true, {}).ok()) << name;
    EXPECT_EQ(real_.objects().size(), 1U);
  }
}

TEST_F(BackupKeys, TheKeyOfAnotherRepositoryIsNeitherUsedNorRemoved) {
  ASSERT_TRUE(Open("old").ok());
  const auto foreign = std::exchange(real_.objects(), {});
  ASSERT_TRUE(AddHead(Open("old")).ok());
  real_.objects().insert(foreign.begin(), foreign.end());
  ASSERT_TRUE(Change(Open("old"), "new").ok());
  EXPECT_EQ(HeadsFor("new"), 1U);
  for (const std::string& name : KeyFiles()) {
    if (!foreign.contains(name)) real_.objects().erase(name);
  }
  EXPECT_THAT(MessageOf(Open("old").status()), testing::HasSubstr("belong to different repositories"));
}

// The whole repository is archived, and the operator puts the wrong copy of the key files back.
TEST_F(BackupKeys, AChangeKeepsAnUnreadableFileThatMayHoldAnotherKey) {
  ASSERT_TRUE(Open("old").ok());
  const auto foreign = std::exchange(real_.objects(), {});
  ASSERT_TRUE(AddHead(Open("old")).ok());
  for (const auto& [name, object] : real_.objects()) unreadable_.insert(name);
  real_.objects().insert(foreign.begin(), foreign.end());
  EXPECT_THAT(MessageOf(Change(Open("old"), "new")), testing::HasSubstr("a key file that stays"));
  unreadable_.clear();
  EXPECT_EQ(HeadsFor("old"), 1U);
}

TEST_F(BackupKeys, AChangeRemovesAnUnreadableCopyOfItsOwnKeyFile) {
  ASSERT_TRUE(AddHead(Open("old")).ok());
  unreadable_ = {KeyFiles()[0]};
  EXPECT_EQ(Change(Open("old"), "new"), absl::OkStatus());
  EXPECT_EQ(KeyFiles().size(), 2U);
}

TEST_F(BackupKeys, AnUnreadableCheckpointStopsAPruneButADamagedOneDoesNot) {
  const std::unique_ptr<ObjectStore> store = Open("old").value();
  FakeCluster cluster(7);
  cluster.keyspaces[1] = {"default", {{"key", Put(1, "v")}}};
  for (int i = 0; i < 2; ++i, cluster.now_ms += 1000)
    ASSERT_TRUE(cluster.BackUp(*store, {.retention = {.count = 1, .age_ms = 0}}).ok());
  ASSERT_TRUE(
      Bookmark(*store, PlaceName(7)).Save({.manifest = ToHex(ReadHistory(*store)->Find(1)->manifest)}));
  const PruneOptions keep_one = {.now = absl::Now()};
  const std::string name = EncryptedName(kRestores + PlaceName(7));

  unreadable_ = {name};
  EXPECT_THAT(MessageOf(Prune(*Open("old").value(), keep_one).status()),
              testing::HasSubstr("delete the file"));
  EXPECT_THAT(Prune(*store, keep_one).value().in_use, testing::ElementsAre(1));

  real_.objects()[name].content.pop_back();
  const PruneResult pruned = Prune(*store, keep_one).value();
  EXPECT_THAT(pruned.removed, testing::ElementsAre(1));
  EXPECT_THAT(pruned.warnings, testing::ElementsAre(testing::HasSubstr(name + " is damaged")));
  real_.objects().erase(name);
  EXPECT_THAT(Prune(*Open("old").value(), keep_one).value().warnings, testing::IsEmpty());
}

TEST_F(BackupKeys, BoundsTheNumberOfKeyFiles) {
  for (int i = 0; i < 65; ++i) real_.objects()[kKeyFolder + std::to_string(i) + ".key"] = {};
  EXPECT_THAT(MessageOf(Open("old").status()), testing::HasSubstr("more than 64 key files"));
}

TEST_F(BackupKeys, PlainBackupsAreNotTakenForEncryptedOnes) {
  ASSERT_TRUE(Open("old").ok());
  real_.objects()[PackName(1)] = {"plain"};
  const auto says_so = testing::HasSubstr("also holds plain backups");
  EXPECT_THAT(Open("old").value()->warnings(), testing::ElementsAre(says_so));
  EXPECT_THAT(MessageOf(Open("wrong").status()), says_so);
  for (const std::string& name : KeyFiles()) real_.objects().erase(name);
  EXPECT_THAT(MessageOf(Open("old").status()), testing::HasSubstr("is not encrypted"));
}

TEST_F(BackupKeys, TheStoreKeepsItsContract) {
  const std::unique_ptr<ObjectStore> store = Open("old").value();
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(store->Create("a/b", "hello").ok());
  EXPECT_TRUE(absl::IsAlreadyExists(store->Create("a/b", "hell")));
  EXPECT_EQ(store->Read("a/b", 1, 3).value(), "ell");
  EXPECT_EQ(store->Read("a/b", 9, 3).value(), "");
  std::string names;
  EXPECT_TRUE(
      store->List("", [&](const ObjectInfo& object) { return !(names += object.name).empty(); }).ok());
  EXPECT_EQ(names, "a/b");
}

TEST_F(BackupKeys, ACheckpointOnThisMachineIsEncrypted) {
  const std::string home = testing::TempDir() + "gyre-state-" + ToHex(RandomId());
  setenv("XDG_STATE_HOME", home.c_str(), 1);
  const absl::Cleanup clean = [&] {
    unsetenv("XDG_STATE_HOME");
    std::filesystem::remove_all(home);
  };
  auto read_only = std::make_unique<MemoryStore>();
  read_only->refusal = absl::PermissionDeniedError("read-only");
  const std::unique_ptr<ObjectStore> store = EncryptedLike(*Open("old").value(), std::move(read_only));
  const Place place = {.row_key = "a secret key"};
  ASSERT_TRUE(Bookmark(*store, PlaceName(7)).Save(place));
  EXPECT_EQ(Bookmark(*store, PlaceName(7)).Load().value(), place);
  std::ostringstream saved;
  saved << std::ifstream(std::filesystem::directory_iterator(home + "/gyre")->path()).rdbuf();
  EXPECT_EQ(saved.str().find(ToHexDigits(place.row_key)), std::string::npos);
}

}  // namespace
}  // namespace gyre::backup
