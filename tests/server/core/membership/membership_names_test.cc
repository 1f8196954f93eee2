// The names in the address book.
#include <gtest/gtest.h>

#include "ring/node_names.h"
#include "server/core/membership/base/address_book.h"

namespace gyre {
namespace {

class NamesInBook : public testing::Test {
 protected:
  std::string AfterHearing(uint64_t generation, uint64_t heartbeat, const std::string& name) {
    book.TakeChanged();
    book.Merge({},
               {.id = NodeId{2},
                .peer_address = "b",
                .generation = generation,
                .heartbeat = heartbeat,
                .name = name},
               /*forming=*/false);
    return book.nodes().at(NodeId{2}).name;
  }

  AddressBook book{{.id = NodeId{1}, .peer_address = "a"}};
};

TEST_F(NamesInBook, ARenamedNodeNeverGetsItsOldNameBack) {
  EXPECT_EQ(AfterHearing(1, 1, "ant"), "ant");
  EXPECT_EQ(AfterHearing(2, 1, ""), "");
  EXPECT_EQ(AfterHearing(1, 9, "ant"), "");
  EXPECT_EQ(AfterHearing(2, 2, "bee"), "bee");
  EXPECT_EQ(AfterHearing(3, 1, "cat"), "cat");
  EXPECT_TRUE(book.TakeChanged());
}

TEST_F(NamesInBook, ABadNameIsDroppedButNotItsNode) {
  uint64_t heartbeat = 0;
  for (const char* name : {"a b", "a:1", "a=b", "-a", "a\n"})
    EXPECT_EQ(AfterHearing(1, ++heartbeat, name), "");
  EXPECT_EQ(AfterHearing(1, ++heartbeat, std::string(65, 'a')), "");
  EXPECT_EQ(book.nodes().at(NodeId{2}).heartbeat, heartbeat);
}

TEST_F(NamesInBook, AnyHostGivesAValidName) {
  EXPECT_EQ(AfterHearing(1, 1, NodeNameForHost("db-1.example.org")), "db-1.example.org");
  EXPECT_EQ(AfterHearing(2, 1, NodeNameForHost("(Ann's laptop")), "Ann-s-laptop");
  EXPECT_EQ(AfterHearing(3, 1, NodeNameForHost(std::string(99, 'a'))), std::string(64, 'a'));
}

}  // namespace
}  // namespace gyre
