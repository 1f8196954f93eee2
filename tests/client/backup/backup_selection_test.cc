// Which chunks and keyspaces a restore takes of a backup with --only and --as.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/backup/selection.h"
#include "tests/client/backup/backup_world.h"

namespace gyre::backup {
namespace {

// The keyspaces default, carts, empty and users. All but `empty` have five chunks.
class BackupSelection : public testing::Test {
 protected:
  BackupSelection() {
    for (const char* name : {"carts", "empty", "users"}) {
      manifest_.keyspaces.push_back(manifest_.keyspaces.back());
      manifest_.keyspaces.back().name = name;
      ++manifest_.keyspaces.back().id;
    }
    for (const uint32_t keyspace : {1, 2, 4}) {
      for (uint64_t token = 0; token < 5; ++token)
        chunks_.push_back(WriteChunkOf(directory_, {{MakeRowKey(keyspace, token, "k"), "record"}}));
    }
    manifest_.nodes[0].runs = {{.hints_for = "", .chunks = chunks_},
                               {.hints_for = "b", .chunks = {chunks_[7]}}};
  }
  std::vector<Manifest::Chunk> Chunks(int first, int behind) const {
    return {chunks_.begin() + first, chunks_.begin() + behind};
  }

  TemporaryDirectory temporary_;
  Directory directory_ = *Directory::Open(temporary_.path().string(), /*create=*/true);
  Manifest manifest_ = ManifestOf({{.id = "a", .stable_cut = 0, .complete = {}, .runs = {}}});
  std::vector<Manifest::Chunk> chunks_;
};

TEST_F(BackupSelection, OneKeyspaceKeepsItsRowsAndHintsUnderTheNewName) {
  const Manifest part = Select(directory_, manifest_, {.only = {"carts"}, .as = "old-carts"}).value();
  ASSERT_EQ(part.keyspaces.size(), 1U);
  EXPECT_EQ(part.keyspaces[0].id, 2U);
  EXPECT_EQ(part.keyspaces[0].name, "old-carts");
  EXPECT_EQ(part.nodes[0].runs[0].chunks, Chunks(5, 10));
  EXPECT_EQ(part.nodes[0].runs[1].chunks, Chunks(7, 8));
}

TEST_F(BackupSelection, SeveralKeyspacesStayInTheOrderOfTheBackup) {
  const Manifest part =
      Select(directory_, manifest_, {.only = {"users", "empty", "carts"}, .as = ""}).value();
  EXPECT_EQ(part.nodes[0].runs[0].chunks, Chunks(5, 15));
  EXPECT_EQ(TotalsOf(Select(directory_, manifest_, {.only = {"empty"}, .as = ""}).value()).files, 0U);
}

TEST_F(BackupSelection, WhatCannotBeMeantIsRefused) {
  const absl::Status unknown = Select(directory_, manifest_, {.only = {"cart"}, .as = ""}).status();
  EXPECT_TRUE(absl::IsInvalidArgument(unknown));
  EXPECT_THAT(std::string(unknown.message()),
              testing::EndsWith("has no keyspace cart; it has: default, carts, empty, users"));
  EXPECT_TRUE(absl::IsInvalidArgument(Select(directory_, manifest_, {.only = {}, .as = "new"}).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(
      Select(directory_, manifest_, {.only = {"carts", "users"}, .as = "new"}).status()));
}

TEST_F(BackupSelection, EachSelectionHasItsOwnId) {
  EXPECT_EQ(IdOfSelection({}), "");
  EXPECT_EQ(IdOfSelection({.only = {"a", "b"}, .as = ""}), IdOfSelection({.only = {"b", "a"}, .as = ""}));
  EXPECT_NE(IdOfSelection({.only = {"a", "b"}, .as = ""}), IdOfSelection({.only = {"a"}, .as = "b"}));
}

}  // namespace
}  // namespace gyre::backup
