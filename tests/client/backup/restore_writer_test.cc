// How a restore writes a key: by what the cluster has, once, and never over what is newer.
#include "client/backup/restore/restore_writer.h"

#include <gtest/gtest.h>

#include "tests/client/sdk/mock_connection.h"

namespace gyre::backup {
namespace {

using Version = RestoreWriter::Version;

const Version kMilk = {.bytes = "milk", .expires_at_ms = 0, .write_id = std::string(16, 'm')};
const Version kBread = {.bytes = "bread", .expires_at_ms = 5, .write_id = std::string(16, 'b')};

struct Case {
  const char* what;
  std::vector<Value> found;
  std::vector<Version> versions;
  bool begun;
  bool overwrite;
  std::vector<std::string> puts;  // values, in order
  bool with_context;
  uint64_t written;
};

const Value kFoundMilk = {.bytes = "milk"};
const Value kFoundBread = {.bytes = "bread", .expires_at_ms = 5};
const Value kFoundOther = {.bytes = "other"};

const Case kCases[] = {
    {"what is not there is written", {}, {kMilk}, false, false, {"milk"}, true, 1},
    {"all siblings", {}, {kMilk, kBread}, false, false, {"milk", "bread"}, true, 1},
    {"what is there is kept", {kFoundOther}, {kMilk}, false, false, {}, false, 0},
    {"also when it is one of the siblings", {kFoundMilk}, {kMilk, kBread}, false, false, {}, false, 0},
    {"another order is another value",
     {kFoundBread, kFoundMilk},
     {kMilk, kBread},
     false,
     true,
     {"milk", "bread"},
     true,
     1},
    {"what is equal needs no write", {kFoundMilk, kFoundBread}, {kMilk, kBread}, false, true, {}, false, 0},
    {"the same bytes with another expiry are another",
     {kFoundBread},
     {{"bread", 6, {}}},
     false,
     false,
     {},
     false,
     0},
    {"overwriting replaces what was read",
     {kFoundOther},
     {kMilk, kBread},
     false,
     true,
     {"milk", "bread"},
     true,
     1},
    {"an interrupted attempt is gone on with",
     {kFoundMilk},
     {kMilk, kBread},
     true,
     false,
     {"bread"},
     false,
     1},
    {"also when overwriting", {kFoundMilk}, {kMilk, kBread}, true, true, {"bread"}, false, 1},
    {"what an interrupted attempt wrote is kept", {kFoundMilk}, {kMilk}, true, false, {}, false, 0},
    {"what came meanwhile is kept", {kFoundOther}, {kMilk}, true, false, {}, false, 0},
    {"what came beside it, too", {kFoundMilk, kFoundOther}, {kMilk}, true, false, {}, false, 0},
    {"equal siblings are counted", {kFoundMilk}, {kMilk, kMilk}, true, false, {"milk"}, false, 1},
    {"an attempt that was not begun", {}, {kMilk}, true, false, {"milk"}, true, 1},
};

TEST(RestoreWriter, WritesByWhatItFinds) {
  for (const Case& c : kCases) {
    auto connection = std::make_shared<MockConnection>(1);
    connection->script.push_back(
        {.fate = Fate::kAnswered, .status = {}, .reply = GetResult{.values = c.found, .context = "context"}});
    for (size_t i = 0; i < c.puts.size(); ++i) {
      connection->script.push_back(
          {.fate = Fate::kAnswered, .status = {}, .reply = PutResult{.expires_at_ms = 0}});
    }
    RestoreWriter writer(Client(connection, {}),
                         c.overwrite ? RestoreWriter::Mode::kOverwrite : RestoreWriter::Mode::kKeep);
    ASSERT_TRUE(writer.Write({.keyspace = "k", .key = "cart", .versions = c.versions, .begun = c.begun}));
    ASSERT_TRUE(writer.Drain().ok()) << c.what;
    EXPECT_EQ(writer.counts().written, c.written) << c.what;
    EXPECT_EQ(writer.counts().kept, 1 - c.written) << c.what;
    ASSERT_EQ(connection->sent.size(), 1 + c.puts.size()) << c.what;
    EXPECT_EQ(std::get<GetRequest>(connection->sent[0].request).r, Replicas::Quorum());
    for (size_t i = 0; i < c.puts.size(); ++i) {
      const auto& put = std::get<PutRequest>(connection->sent[i + 1].request);
      EXPECT_EQ(put.value, c.puts[i]) << c.what;
      EXPECT_EQ(put.keyspace, "k");
      EXPECT_EQ(put.retry, c.begun || (c.overwrite && i > 0)) << c.what;
      EXPECT_EQ(put.context.value_or(""), !c.overwrite     ? "restore"
                                          : c.with_context ? "context"
                                                           : "")
          << c.what;
      EXPECT_EQ(put.write_id, std::string(16, c.puts[i][0])) << c.what;
      EXPECT_EQ(put.expires_at_ms, c.puts[i] == "bread" ? 5u : 0u) << c.what;
      EXPECT_EQ(put.ttl, std::nullopt);
    }
  }
}

TEST(RestoreWriter, AKeyThatIsWrittenAfterTheReadIsKept) {
  auto connection = std::make_shared<MockConnection>(1);
  connection->script = {{.fate = Fate::kAnswered, .status = {}, .reply = GetResult{.context = "absent"}},
                        {.fate = Fate::kAnswered, .status = {}, .reply = PutResult{}}};
  RestoreWriter writer(Client(connection, {}), RestoreWriter::Mode::kKeep);
  ASSERT_TRUE(writer.Write({.keyspace = "k", .key = "cart", .versions = {kMilk}}));
  ASSERT_EQ(writer.Drain(), absl::OkStatus());
  EXPECT_EQ(std::get<PutRequest>(connection->sent.at(1).request).context, "restore");
  EXPECT_EQ(writer.counts().written, 0u);
  EXPECT_EQ(writer.counts().kept, 1u);
}

TEST(RestoreWriter, AResumedPutThatTheClusterWillNotRepeatGetsAnotherId) {
  auto connection = std::make_shared<MockConnection>(1);
  connection->script = {
      {.fate = Fate::kAnswered, .status = {}, .reply = GetResult{}},
      {.fate = Fate::kAnswered, .status = absl::UnknownError("outcome unknown"), .reply = {}},
      {.fate = Fate::kAnswered, .status = {}, .reply = GetResult{}},
      {.fate = Fate::kAnswered, .status = {}, .reply = PutResult{.expires_at_ms = 0}}};
  RestoreWriter writer(Client(connection, {}), RestoreWriter::Mode::kKeep);
  ASSERT_TRUE(writer.Write({.keyspace = "k", .key = "cart", .versions = {kMilk}, .begun = true}));
  ASSERT_EQ(writer.Drain(), absl::OkStatus());
  EXPECT_EQ(writer.counts().written, 1u);
  ASSERT_EQ(connection->sent.size(), 4u);
  const auto& again = std::get<PutRequest>(connection->sent[3].request);
  EXPECT_EQ(again.value, "milk");
  EXPECT_EQ(again.write_id.size(), 16u);
  EXPECT_NE(again.write_id, kMilk.write_id);
}

TEST(RestoreWriter, AFailureNamesItsKeyAndEndsIt) {
  auto connection = std::make_shared<MockConnection>(1);
  connection->script.push_back({.fate = Fate::kAnswered, .status = {}, .reply = GetResult{}});
  connection->script.push_back({.fate = Fate::kAnswered,
                                .status = absl::InvalidArgumentError("value has too many bytes"),
                                .reply = {}});
  RestoreWriter writer(Client(connection, {}), RestoreWriter::Mode::kKeep);
  EXPECT_TRUE(writer.Write({.keyspace = "k", .key = "cart", .versions = {kMilk}}));
  EXPECT_FALSE(writer.Write({.keyspace = "k", .key = "next", .versions = {kMilk}}));
  const absl::Status failure = writer.Drain();
  EXPECT_TRUE(absl::IsInvalidArgument(failure));
  EXPECT_EQ(failure.message(), "key \"cart\" of keyspace k: value has too many bytes");
}

struct RestoreRetries : testing::Test {
  absl::Status Write(std::vector<Version> versions) {
    writer.Write({.keyspace = "k", .key = "cart", .versions = std::move(versions)});
    return writer.Drain();
  }
  const PutRequest& PutAt(size_t i) const { return std::get<PutRequest>(mock->sent.at(i).request); }

  const AttemptResult absent = {.fate = Fate::kAnswered, .reply = GetResult{.context = "absent"}};
  const AttemptResult stored = {.fate = Fate::kAnswered, .reply = PutResult{.expires_at_ms = 0}};
  const AttemptResult busy = {.fate = Fate::kAnswered, .status = absl::ResourceExhaustedError("overloaded")};
  std::shared_ptr<MockConnection> mock = std::make_shared<MockConnection>(1);
  absl::Duration paused;
  RestoreWriter writer{Client(mock, {}),
                       RestoreWriter::Mode::kKeep,
                       nullptr,
                       {.pause = [this](absl::Duration time, const absl::Status&) { paused += time; }}};
};

TEST_F(RestoreRetries, ASiblingWaitsForTheOneBefore) {
  mock->script = {busy, absent, busy, absent, stored, busy, stored};
  ASSERT_EQ(Write({kMilk, kBread}), absl::OkStatus());
  EXPECT_EQ(PutAt(2).value + PutAt(4).value + PutAt(5).value + PutAt(6).value, "milkmilkbreadbread");
  EXPECT_EQ(PutAt(6).context, "restore");
  EXPECT_EQ(writer.counts(), KeyCounts{.written = 1});
}

TEST_F(RestoreRetries, AWriteDuringThePauseStays) {
  mock->script = {absent, busy, {.fate = Fate::kAnswered, .reply = GetResult{.values = {kFoundOther}}}};
  ASSERT_EQ(Write({kMilk}), absl::OkStatus());
  EXPECT_EQ(writer.counts(), (KeyCounts{.kept = 1, .differing = 1}));
}

// Otherwise the restore advises --overwrite, which would undo the writes to a live table.
TEST_F(RestoreRetries, AnIndexEntryThatLosesItsExpiryDoesNotDiffer) {
  mock->script = {{.fate = Fate::kAnswered, .reply = GetResult{.values = {kFoundBread}}}, stored};
  writer.Write(
      {.keyspace = "k", .key = "entry", .versions = {{"bread", 0, kBread.write_id}}, .overwrite = true});
  ASSERT_EQ(writer.Drain(), absl::OkStatus());
  EXPECT_EQ(writer.counts(), KeyCounts{.written = 1});
}

TEST_F(RestoreRetries, APutOfUnknownOutcomeIsRepeatedTwiceWithItsId) {
  mock->script = {absent};
  mock->when_unscripted = {.fate = Fate::kAnswered, .status = absl::UnknownError("outcome unknown")};
  EXPECT_TRUE(absl::IsUnknown(Write({kMilk})));
  ASSERT_EQ(mock->sent.size(), 4U);
  EXPECT_TRUE(PutAt(2).retry);
  EXPECT_EQ(PutAt(2).write_id, kMilk.write_id);
}

TEST_F(RestoreRetries, TheWaitEndsAtItsLimit) {
  mock->when_unscripted = busy;
  EXPECT_TRUE(absl::IsResourceExhausted(Write({kMilk})));
  EXPECT_EQ(paused, absl::Minutes(5));
}

// The first letter of a key is its range.
struct ScriptedSender final : PageSender {
  void Refresh() override { ++refreshes; }
  std::optional<size_t> RangeOf(const std::string&, std::string_view key) const override {
    return static_cast<size_t>(key.front());
  }
  std::future<absl::Status> Send(const std::string&, std::vector<Put> puts) override {
    pages.push_back(puts.size());
    return std::async(std::launch::deferred, [status = answer] { return status; });
  }

  absl::Status answer;
  std::vector<size_t> pages;  // their sizes
  int refreshes = 0;
};

struct RestorePagesTest : testing::Test {
  RestorePagesTest() {
    mock->when_unscripted = {.fate = Fate::kAnswered, .reply = PutResult{.expires_at_ms = 0}};
  }
  void Write(int count, RestoreWriter::Key key = {.key = "a", .versions = {kMilk}}) {
    key.absent = "context";
    for (int i = 0; i < count; ++i) ASSERT_TRUE(writer.Write(key));
  }

  std::shared_ptr<MockConnection> mock = std::make_shared<MockConnection>(1);
  ScriptedSender* sender = new ScriptedSender;
  RestoreWriter writer{Client(mock, {}), RestoreWriter::Mode::kKeep, std::unique_ptr<PageSender>(sender)};
};

TEST_F(RestorePagesTest, APageHasOnlyPlainKeysOfOneRange) {
  Write(1040);
  Write(1, {.key = "a", .versions = {kMilk, kBread}});
  Write(50);
  Write(60, {.key = "b", .versions = {kMilk}});
  Write(40, {.key = "b", .versions = {kMilk}, .begun = true});
  Write(64 + 3, {.key = "b", .versions = {{std::string(4096, 'v'), 0, kMilk.write_id}}});
  ASSERT_TRUE(writer.Drain().ok());
  EXPECT_EQ(sender->pages, (std::vector<size_t>{1000, 40, 50, 60, 64}));
  EXPECT_EQ(mock->sent.size(), 2U + 40 + 3);
  EXPECT_EQ(writer.counts().written, 1258U);
}

TEST_F(RestorePagesTest, TheKeysOfARefusedPageAreReadFirst) {
  sender->answer = absl::FailedPreconditionError("it may have rows");
  mock->when_unscripted.reply = GetResult{.values = {kFoundOther}};
  Write(40);
  ASSERT_TRUE(writer.Drain().ok());
  EXPECT_EQ(writer.counts().kept, 40U);
}

TEST_F(RestorePagesTest, ALostPageIsRetriedKeyByKeyAndPagesPause) {
  sender->answer = absl::UnavailableError("the connection broke");
  Write(40);
  ASSERT_TRUE(writer.Drain().ok());
  ASSERT_EQ(mock->sent.size(), 40U);
  EXPECT_TRUE(std::get<PutRequest>(mock->sent[0].request).retry);
  EXPECT_EQ(std::get<PutRequest>(mock->sent[0].request).write_id, kMilk.write_id);
  sender->answer = absl::OkStatus();
  Write(4096 + 50);
  ASSERT_TRUE(writer.Drain().ok());
  EXPECT_EQ(sender->pages, (std::vector<size_t>{40, 50}));
  EXPECT_EQ(sender->refreshes, 2);
  EXPECT_EQ(writer.counts().written, 40U + 4096 + 50);
}

}  // namespace
}  // namespace gyre::backup
