// cluster status: what is told of each node, and what of that is an estimate.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "client/cli/base/session.h"
#include "client/cli/run.h"
#include "tests/client/sdk/fake_admin.h"

namespace gyre::cli {
namespace {

using testing::HasSubstr;
using testing::Not;

TEST(ClusterStatus, MarksEstimatesAndWhoHoldsOldCopies) {
  FakeAdmin node;
  const auto add = [&](const char* id, uint64_t keys, bool exact) {
    v1::Node& member = *node.status.mutable_topology()->add_nodes();
    member.set_id(id);
    member.set_member(true);
    member.mutable_facts()->set_keys(keys);
    member.mutable_facts()->set_keys_exact(exact);
    member.mutable_facts()->set_dropping(!exact);
  };
  add("000000000000000a", 1234, true);
  add("000000000000000b", 5678, false);
  const auto status = [&](std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), {"gyre", "--endpoints", node.address(), "cluster", "status"});
    std::vector<char*> argv;
    argv.reserve(arguments.size());
    for (std::string& argument : arguments) argv.push_back(argument.data());
    testing::internal::CaptureStdout();
    EXPECT_EQ(cli::Run(static_cast<int>(argv.size()), argv.data()), kDone);
    return testing::internal::GetCapturedStdout();
  };
  const std::string text = status({});
  EXPECT_THAT(text, HasSubstr(" 1234 "));
  EXPECT_THAT(text, HasSubstr(" ~5678 "));
  const size_t second = text.find("000000000000000b");
  EXPECT_THAT(text.substr(0, second), Not(HasSubstr("may hold old copies")));
  EXPECT_THAT(text.substr(second), HasSubstr("may hold old copies"));
  const Json nodes = Json::parse(status({"-o", "json"}))["nodes"];
  for (const bool exact : {true, false}) {
    const Json& json = nodes[exact ? 0 : 1];
    EXPECT_EQ(json["keys"], exact ? 1234 : 5678);
    EXPECT_EQ(json["keys_estimated"], !exact);
    EXPECT_EQ(json["dropping"], !exact);
  }
}

}  // namespace
}  // namespace gyre::cli
