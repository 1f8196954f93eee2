// Whole commands against a node in this process: exact bytes, JSON documents, exit codes.
#include <gtest/gtest.h>

#include "tests/client/cli/command_test.h"
#include "tests/client/sdk/fake_kv.h"

namespace gyre::cli {
namespace {

class RunTest : public CommandTest {
 protected:
  RunTest() { endpoint = node.address(); }

  bool Answer(const v1::SessionBatch& batch, v1::SessionReplies& replies) {
    for (const v1::SessionRequest& request : batch.requests()) {
      v1::SessionReply& reply = *replies.add_replies();
      reply.set_id(request.id());
      if (request.has_put()) {
        values = {request.put().value()};
        reply.mutable_put()->set_context("ctx");
        reply.mutable_put()->set_acks(2);
      } else if (request.has_scan()) {
        v1::ScanRow& row = *reply.mutable_scan()->add_rows();
        row.set_key("k");
        for (const std::string& value : values) row.add_values()->set_value(value);
      } else if (request.has_get()) {
        reply.mutable_get()->set_context("ctx");
        for (const std::string& value : values) reply.mutable_get()->add_values()->set_value(value);
      } else {
        values = {};
        reply.mutable_delete_()->set_context("ctx");
      }
    }
    return true;
  }

  std::vector<std::string> values;
  FakeKv node{
      [this](const v1::SessionBatch& batch, v1::SessionReplies& replies) { return Answer(batch, replies); }};
};

TEST_F(RunTest, BytesAreExact) {
  for (const char* value : {"v", "", "{}", "[1,2]", "a b\n"}) {
    ASSERT_EQ(Gyre({"put", "k", value}), kDone) << err;
    EXPECT_EQ(Gyre({"get", "k"}), kDone) << err;
    EXPECT_EQ(out, value);
  }
  EXPECT_EQ(Gyre({"put", "--key-base64", "AGs=", "--value-base64", "AP8="}), kDone) << err;
  EXPECT_EQ(Gyre({"get", "k"}), kDone);
  EXPECT_EQ(out, std::string("\0\xff", 2));
  EXPECT_EQ(Gyre({"put", "--", "-k", "-v"}), kDone) << err;
  EXPECT_EQ(values[0], "-v");
}

TEST_F(RunTest, JsonDocuments) {
  EXPECT_EQ(Gyre({"-o", "json", "put", "k", "v"}), kDone);
  EXPECT_EQ(out, "{\"key\":\"k\",\"context\":\"Y3R4\",\"acks\":2,\"fallbacks\":0}\n");
  EXPECT_EQ(Gyre({"get", "k", "-o", "json"}), kDone);
  EXPECT_EQ(out,
            "{\"key\":\"k\",\"context\":\"Y3R4\",\"found\":true,"
            "\"values\":[{\"value\":\"v\",\"dot\":\"\",\"expires_at\":null}]}\n");
  EXPECT_EQ(Gyre({"export"}), kDone);
  EXPECT_EQ(out, "{\"key\":\"k\",\"value\":\"v\"}\n");
  EXPECT_EQ(Gyre({"scan", "--keys-only"}), kDone);
  EXPECT_EQ(out, "k\n");
  EXPECT_EQ(Gyre({"delete", "k", "-o", "json"}), kDone);
  EXPECT_EQ(out, "{\"key\":\"k\",\"context\":\"Y3R4\"}\n");
}

TEST_F(RunTest, ExitCodes) {
  EXPECT_EQ(Gyre({"get", "k"}), kKeyNotFound);
  values = {"a", "b"};
  EXPECT_EQ(Gyre({"get", "k"}), kConflict);
  EXPECT_EQ(out, "");
  EXPECT_EQ(Gyre({"get", "k", "--siblings"}), kDone);
  EXPECT_EQ(out, "a\nb\n");
  EXPECT_EQ(Gyre({"get", "k", "-r", "x", "-o", "json"}), kUsage);
  EXPECT_EQ(err.find("{\"error\":{\"code\":\"INVALID_ARGUMENT\",\"message\":\"-r: "), 0u) << err;
  EXPECT_EQ(Gyre({"put", "k"}), kUsage);
  EXPECT_EQ(Gyre({"nonsense"}), kUsage);
  EXPECT_EQ(err.find("gyre: unknown command \"nonsense\""), 0u) << err;
  EXPECT_EQ(Gyre({"cluster", "nonsense"}), kUsage);
  EXPECT_EQ(err.find("gyre: unknown command \"nonsense\""), 0u) << err;
  EXPECT_EQ(Gyre({"--timeout", "5", "get", "k"}), kUsage);
}

TEST_F(RunTest, UnknownWordsAreToldWhatWasMeant) {
  const std::pair<std::vector<std::string>, const char*> typed[] = {
      {{"ls"}, "unknown command \"ls\" (did you mean scan?); see gyre --help"},
      {{"set", "a", "1"}, "unknown command \"set\" (did you mean put?); see gyre --help"},
      {{"rm", "a"}, "unknown command \"rm\" (did you mean delete?); see gyre --help"},
      {{"gte", "a"}, "unknown command \"gte\" (did you mean get?); see gyre --help"},
      {{"status"}, "unknown command \"status\" (did you mean cluster status?); see gyre --help"},
      {{"nodes"}, "unknown command \"nodes\" (did you mean cluster status?); see gyre --help"},
      {{"cluster", "stauts"},
       "unknown command \"stauts\" (did you mean cluster status?); see gyre cluster --help"},
      {{"keyspace", "ls"}, "unknown command \"ls\" (did you mean keyspace list?); see gyre keyspace --help"},
      {{"node", "add"}, "unknown command \"add\" (did you mean cluster plan --add?); see gyre node --help"},
      {{"scan", "--prefix"}, "--prefix needs a value; see gyre scan --help"},
      {{"xyzzy"}, "unknown command \"xyzzy\"; see gyre --help"},
      {{"get", "a", "--keyspac=b"},
       "unknown option --keyspac (did you mean --keyspace?); see gyre get --help"},
      {{"locate", "a", "--siblings"}, "unknown option --siblings (get takes it); see gyre locate --help"},
      {{"scan", "-n"}, "unknown option -n; see gyre scan --help"},
      {{"scan", "a"}, "unexpected argument \"a\"; see gyre scan --help"},
      {{"help", "gte"}, "unknown command \"gte\" (did you mean get?); see gyre --help"},
  };
  for (const auto& [words, message] : typed) {
    EXPECT_EQ(Gyre(words), kUsage) << message;
    EXPECT_EQ(err, "gyre: " + std::string(message) + " (INVALID_ARGUMENT)\n");
  }
  EXPECT_EQ(Gyre({"get", "--prefix", "a"}), kUsage);
  EXPECT_NE(err.find("unknown option --prefix ("), std::string::npos) << err;
  EXPECT_NE(err.find("scan"), std::string::npos) << err;
}

TEST_F(RunTest, AnEmptyValueDoesNotTakeTheNextWord) {
  values = {"v"};
  EXPECT_EQ(Gyre({"scan", "--prefix=", "--keys-only"}), kDone) << err;
  EXPECT_EQ(out, "k\n");
  const std::pair<std::vector<std::string>, std::string> refused[] = {
      {{"delete", "--prefix=", "--yes"}, "--prefix: must not be empty"},
      {{"delete", "--prefix=k", "--yes="}, "--yes: takes no value"},
      {{"delete", "--keyspace=", "a", "k"}, "--keyspace: must not be empty"},
      {{"scan", "--limit=", "--keys-only"}, "--limit: must be a whole number"}};
  for (const auto& [words, message] : refused) {
    EXPECT_EQ(Gyre(words), kUsage) << message;
    EXPECT_TRUE(err.starts_with("gyre: " + message)) << err;
  }
  const std::pair<std::vector<std::string>, std::string> written[] = {
      {{"put", "--value-base64=", "k"}, ""},
      {{"put", "k", "--value-base64=YQ=="}, "a"},
      {{"put", "--", "k", "--ttl="}, "--ttl="},
      {{"put", "--", "k", "--ttl=\x01"}, "--ttl=\x01"}};
  for (const auto& [words, value] : written) {
    EXPECT_EQ(Gyre(words), kDone) << err;
    EXPECT_EQ(values, std::vector{value});
  }
}

TEST_F(RunTest, AGroupAloneListsItsCommands) {
  ASSERT_EQ(Gyre({"help", "keyspace"}), kDone);
  const std::string help = out;
  EXPECT_EQ(Gyre({"keyspace"}), kUsage);
  EXPECT_EQ(err, help + "\ngyre: a command is required; see gyre keyspace --help (INVALID_ARGUMENT)\n");
  EXPECT_EQ(Gyre({"keyspace", "-o", "json"}), kUsage);
  EXPECT_TRUE(err.starts_with("{\"error\"")) << err;
}

TEST_F(RunTest, HelpIsACommandToo) {
  ASSERT_EQ(Gyre({"cluster", "plan", "--help"}), kDone);
  const std::string help = out;
  ASSERT_EQ(Gyre({"help", "cluster", "plan"}), kDone) << err;
  EXPECT_EQ(out, help);
  ASSERT_EQ(Gyre({"--help"}), kDone);
  const std::string all = out;
  ASSERT_EQ(Gyre({"help"}), kDone) << err;
  EXPECT_EQ(out, all);
}

TEST_F(RunTest, ANumberIsWhatItSays) {
  const std::string limit = " must be a whole number from 0 to 9223372036854775807, not \"";
  for (const char* wrong : {"-1", "9223372036854775808", "18446744073709551616", "99999999999999999999999",
                            "1.5", "0x10", "1 "}) {
    EXPECT_EQ(Gyre({"scan", "--limit", wrong}), kUsage) << wrong;
    EXPECT_EQ(err.find("gyre: --limit:" + limit + wrong + "\""), 0u) << err;
  }
  EXPECT_EQ(Gyre({"scan", "--limit", "010"}), kDone) << err;
  const std::vector<std::vector<std::string>> commands = {
      {"bench", "--op", "get", "--keys", "18446744073709551617"},
      {"bench", "--op", "get", "--value-bytes", "-1"},
      {"bench", "--op", "get", "--in-flight", "0"},
      {"bench", "--op", "get", "--seconds", "nan"},
      {"bench", "--op", "get", "--rate", "-0"},
      {"node", "hotkeys", "--limit", "4294967297"},
      {"keyspace", "create", "a", "--n", "4294967299"},
      {"keyspace", "create", "a", "--n", "-18446744073709551613"},
      {"get", "a", "-r", "9223372036854775808"},
      {"get", "a", "--timeout", "9223372036854775s"},
      {"put", "a", "b", "--ttl", "9223372036854775808ms"},
      {"cluster", "moves", "rate", "18446744073709551616"},
  };
  for (const std::vector<std::string>& command : commands) {
    EXPECT_EQ(Gyre(command), kUsage) << command.back();
    EXPECT_NE(err.find("must be "), std::string::npos) << err;
  }
}

TEST_F(RunTest, AnAddressIsCheckedBeforeAnybodyIsAsked) {
  const std::string wrong = "endpoint \"http://h:1\" is not HOST:PORT: write h:1;";
  const std::vector<std::vector<std::string>> commands = {{"get", "a"},
                                                          {"scan"},
                                                          {"bench", "--op", "get"},
                                                          {"cluster", "status"},
                                                          {"cluster", "backup", "/nowhere"}};
  for (std::vector<std::string> command : commands) {
    command.insert(command.end(), {"--endpoints", "127.0.0.1:1, http://h:1"});
    EXPECT_EQ(Run(command), kUsage) << command.front();
    EXPECT_EQ(err, "gyre: --endpoints: " + wrong + " see gyre --help (INVALID_ARGUMENT)\n");
  }
  for (const std::vector<std::string>& command : std::vector<std::vector<std::string>>{
           {"node", "stats", "--node", "http://h:1"}, {"cluster", "can-restart", "http://h:1"}}) {
    EXPECT_EQ(Gyre(command), kUsage);
    EXPECT_NE(err.find(wrong), std::string::npos) << err;
  }
  EXPECT_EQ(Gyre({"cluster", "plan", "--remove", "http://h:1"}), kUsage);
  EXPECT_NE(err.find("write h:1 ("), std::string::npos) << err;
  EXPECT_EQ(Run({"put", "k", "v", "--endpoints", " " + endpoint + ", ,"}), kDone) << err;
}

TEST_F(RunTest, WhatCannotBeReadIsNoEmptyInput) {
  const std::string directory = testing::TempDir();
  EXPECT_EQ(Gyre({"put", "k", "--file", directory}), kUsage);
  EXPECT_NE(err.find("cannot read " + directory), std::string::npos) << err;
  EXPECT_EQ(Gyre({"cluster", "apply", directory}), kUsage);
  EXPECT_NE(err.find("cannot read " + directory), std::string::npos) << err;
  EXPECT_EQ(Gyre({"import", directory}), kOtherFailure);
  EXPECT_NE(err.find("cannot read " + directory), std::string::npos) << err;
  EXPECT_TRUE(values.empty());
}

TEST_F(RunTest, AnEmptyFlagIsNotOneThatWasNotGiven) {
  const std::vector<std::pair<std::string, std::vector<std::string>>> commands = {
      {"-w", {"put", "k", "v", "-w", ""}},
      {"--context", {"put", "k", "v", "--context", ""}},
      {"--ttl", {"put", "k", "v", "--ttl", ""}},
      {"--file", {"put", "k", "--file", ""}},
      {"--key-base64", {"put", "k", "v", "--key-base64", ""}},
      {"-r", {"get", "k", "-r", ""}},
      {"-w", {"delete", "k", "-w", ""}},
      {"--context", {"delete", "k", "--context", ""}},
      {"--r", {"keyspace", "set", "a", "--r", ""}},
      {"--w", {"keyspace", "create", "a", "--w", ""}},
      {"--ttl", {"keyspace", "set", "a", "--ttl", ""}},
      {"--node", {"node", "stats", "--node", ""}},
      {"--keyspace", {"get", "k", "-k", ""}},
      {"--timeout", {"get", "k", "--timeout", ""}},
      {"--output", {"get", "k", "--output", ""}},
  };
  for (const auto& [flag, command] : commands) {
    EXPECT_EQ(Gyre(command), kUsage) << flag;
    EXPECT_EQ(err.find("gyre: " + flag + ": must not be empty"), 0u) << err;
  }
  EXPECT_EQ(Gyre({"put", "k", "v", "--context="}), kUsage);
  EXPECT_EQ(err.find("gyre: --context: "), 0u) << err;
  EXPECT_EQ(Gyre({"-o", "json", "put", "k", "v", "-w", ""}), kUsage);
  EXPECT_EQ(err.find("{\"error\":{\"code\":\"INVALID_ARGUMENT\",\"message\":\"-w: "), 0u) << err;
  EXPECT_TRUE(values.empty());
  EXPECT_EQ(Gyre({"put", "k", ""}), kDone) << err;
  EXPECT_EQ(Gyre({"put", "k", "--value-base64", ""}), kDone) << err;
}

TEST_F(RunTest, BenchCounts) {
  for (const char* op : {"put", "get", "mixed"}) {
    ASSERT_EQ(Gyre({"bench", "--op", op, "--seconds", "0.05", "--in-flight", "8", "-o", "json"}), kDone)
        << err;
    const Json report = Json::parse(out);
    EXPECT_EQ(report["op"], op);
    EXPECT_GE(report["operations"], 8);
    EXPECT_EQ(report["errors"], Json::object());
  }
  ASSERT_EQ(Gyre({"bench", "--op", "get", "--seconds", "0.05", "--rate", "200", "-o", "json"}), kDone) << err;
  EXPECT_EQ(Json::parse(out)["operations"], 10);
}

}  // namespace
}  // namespace gyre::cli
