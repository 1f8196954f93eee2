// The cut for which a node vouches, after its store was used by a release that does not keep it.
#include <gtest/gtest.h>

#include "server/lane/answers.h"
#include "storage/format/meta_codec.h"
#include "tests/storage/memory_engine.h"

namespace gyre {
namespace {

struct VouchedCut : testing::Test {
  void Save(const CutMarks& marks, bool as_release_0_3) {
    std::vector<EngineWrite> facts = FactsOf({.cuts = marks});
    std::erase_if(facts,
                  [&](const EngineWrite& fact) { return as_release_0_3 && fact.key == kMetaVouchedCut; });
    ASSERT_TRUE(engine.Apply(facts, Durability::kDisk, "").ok());
  }
  Timestamp Loaded() {
    Node::Config config;
    std::optional<ActorState> actor;
    EXPECT_TRUE(LoadFacts(engine, config, actor).ok());
    return config.cuts.vouched;
  }
  MemoryEngine engine;
};

TEST_F(VouchedCut, IsTheStableCutAfterAnUpgrade) {
  Save({.cut = Timestamp(50), .excused = Timestamp(40)}, /*as_release_0_3=*/true);
  EXPECT_EQ(Loaded(), Timestamp(50));
}

TEST_F(VouchedCut, IsVoidAfterARefillUnderTheReleaseBefore) {
  Save({.cut = Timestamp(50), .vouched = Timestamp(55)}, /*as_release_0_3=*/false);
  EXPECT_EQ(Loaded(), Timestamp(55));
  Save({.cut = Timestamp(70), .excused = Timestamp(70)}, /*as_release_0_3=*/true);
  EXPECT_EQ(Loaded(), Timestamp());
}

TEST_F(VouchedCut, IsVoidAfterARebuild) {
  Save({.vouched = Timestamp(55)}, /*as_release_0_3=*/false);
  ASSERT_TRUE(engine.Apply(*FactsToFillAnew(engine), Durability::kDisk, "").ok());
  EXPECT_EQ(Loaded(), Timestamp());
}

}  // namespace
}  // namespace gyre
