// The sizes of the SDK's public types, which are built into every program that links libgyre.so.0.9.
//
// Once that is released, a change here needs a new GYRE_SOVERSION (deploy/cmake/sdk.cmake). So does one of
// the order of fields or of virtual functions, which no size shows.
#include <gtest/gtest.h>

#include "gyre/admin.h"
#include "gyre/client.h"
#include "gyre/collections.h"
#include "gyre/connection.h"
#include "gyre/lock.h"
#include "gyre/watched_map.h"

namespace gyre {
namespace {

TEST(Abi, PublicTypesKeepTheirSizes) {
  if (sizeof(std::string) != 32) GTEST_SKIP() << "the sizes are those of libstdc++ with 64 bits";
  EXPECT_EQ(sizeof(NodeStatus), 648u);
  EXPECT_EQ(sizeof(KeyspaceInfo), 232u);
  EXPECT_EQ(sizeof(StableCutInfo), 40u);
  EXPECT_EQ(sizeof(Leaver), 664u);
  EXPECT_EQ(sizeof(ClusterInfo), 512u);
  EXPECT_EQ(sizeof(Advice), 120u);
  EXPECT_EQ(sizeof(GiveUpResult), 112u);
  EXPECT_EQ(sizeof(Location), 96u);
  EXPECT_EQ(sizeof(KeyspaceChange), 104u);
  EXPECT_EQ(sizeof(KeyspaceResult), 240u);
  EXPECT_EQ(sizeof(RangeDigest), 112u);
  EXPECT_EQ(sizeof(RepairRange), 16u);
  EXPECT_EQ(sizeof(DumpedVersion), 120u);
  EXPECT_EQ(sizeof(RecordDump), 120u);
  EXPECT_EQ(sizeof(Verification), 56u);
  EXPECT_EQ(sizeof(HotKey), 80u);
  EXPECT_EQ(sizeof(NodeCounters), 136u);
  EXPECT_EQ(sizeof(RepairTotals), 80u);
  EXPECT_EQ(sizeof(HintsHeld), 88u);
  EXPECT_EQ(sizeof(HolderHints), 32u);
  EXPECT_EQ(sizeof(ClusterChanges), 224u);
  EXPECT_EQ(sizeof(PlannedMove), 88u);
  EXPECT_EQ(sizeof(ShareBalance), 16u);
  EXPECT_EQ(sizeof(ClusterPlan), 448u);
  EXPECT_EQ(sizeof(RangeMove), 184u);
  EXPECT_EQ(sizeof(NodeMoves), 112u);
  EXPECT_EQ(sizeof(MovesControl), 24u);
  EXPECT_EQ(sizeof(AdminClient), 136u);
  EXPECT_EQ(sizeof(Options), 248u);
  EXPECT_EQ(sizeof(Client), 56u);
  EXPECT_EQ(sizeof(PutRequest), 368u);
  EXPECT_EQ(sizeof(GetRequest), 120u);
  EXPECT_EQ(sizeof(DeleteRequest), 216u);
  EXPECT_EQ(sizeof(ScanRequest), 264u);
  EXPECT_EQ(sizeof(AttemptResult), 152u);
  EXPECT_EQ(sizeof(Exchange), 8u);
  EXPECT_EQ(sizeof(Connection), 8u);
  EXPECT_EQ(sizeof(TlsFiles), 96u);
  EXPECT_EQ(sizeof(Replicas), 16u);
  EXPECT_EQ(sizeof(PutOptions), 240u);
  EXPECT_EQ(sizeof(GetOptions), 120u);
  EXPECT_EQ(sizeof(AddOptions), 136u);
  EXPECT_EQ(sizeof(TouchOptions), 48u);
  EXPECT_EQ(sizeof(DeleteOptions), 152u);
  EXPECT_EQ(sizeof(ScanOptions), 176u);
  EXPECT_EQ(sizeof(RangeOptions), 200u);
  EXPECT_EQ(sizeof(PartitionStats), 96u);
  EXPECT_EQ(sizeof(UpdateOptions), 136u);
  EXPECT_EQ(sizeof(Acknowledgements), 8u);
  EXPECT_EQ(sizeof(PutResult), 72u);
  EXPECT_EQ(sizeof(DeleteResult), 56u);
  EXPECT_EQ(sizeof(Value), 80u);
  EXPECT_EQ(sizeof(GetResult), 64u);
  EXPECT_EQ(sizeof(ScanRow), 88u);
  EXPECT_EQ(sizeof(ScanPage), 56u);
  EXPECT_EQ(sizeof(KeyspaceRules), 104u);
  EXPECT_EQ(sizeof(CollectionOptions), 120u);
  EXPECT_EQ(sizeof(Maps), 176u);
  EXPECT_EQ(sizeof(Sets), 176u);
  EXPECT_EQ(sizeof(WatchedMapOptions), 80u);
  EXPECT_EQ(sizeof(WatchedMap), 16u);
  EXPECT_EQ(sizeof(WatchedMap::Contents), 64u);
  EXPECT_EQ(sizeof(PutEntry), 104u);
  EXPECT_EQ(sizeof(CallEvent), 88u);
  EXPECT_EQ(sizeof(LockOptions), 144u);
  EXPECT_EQ(sizeof(WatchOptions), 152u);
  EXPECT_EQ(sizeof(WatchEvent), 104u);
  EXPECT_EQ(sizeof(ChangesRequest), 152u);
  EXPECT_EQ(sizeof(ChangesReply), 168u);
}

}  // namespace
}  // namespace gyre
