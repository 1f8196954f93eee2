// Which sloppy keyspaces of a backup are restored as strict.
#include "client/backup/restore/saved_quorums.h"

#include <gtest/gtest.h>

namespace gyre::backup {
namespace {

Generation WithSloppyCarts(bool default_is_strict) {
  Generation saved;
  saved.keyspaces = {{{.id = 1, .name = "default", .strict = default_is_strict}},
                     {{.id = 2, .name = "carts", .strict = false}},
                     {{.id = 3, .name = "locks", .conflict = "linearizable", .strict = false}}};
  return saved;
}

TEST(SavedQuorums, OnlyARecentBackupShowsThatSloppyWasChosen) {
  for (const bool default_is_strict : {false, true}) {
    Generation saved = WithSloppyCarts(default_is_strict);
    EXPECT_FALSE(SloppyIsChosen(saved)) << "0.7";
    saved.stops_old_prunes = true;
    EXPECT_EQ(SloppyIsChosen(saved), default_is_strict) << "0.8";
    for (const bool chosen : {false, true}) {
      saved.sloppy_is_chosen = chosen;
      EXPECT_EQ(SloppyIsChosen(saved), chosen);
    }
  }
}

TEST(SavedQuorums, LinearizableKeyspacesStayAsTheyAre) {
  Generation saved = WithSloppyCarts(/*default_is_strict=*/false);
  EXPECT_EQ(MakeStrict(saved.keyspaces), (std::vector<std::string>{"default", "carts"}));
  EXPECT_TRUE(saved.keyspaces[1].strict);
  EXPECT_FALSE(saved.keyspaces[2].strict);
}

}  // namespace
}  // namespace gyre::backup
