// What a program may expect of a cluster. sdk_test.py runs these tests against InMemory, and in each setting
// against the real nodes that CONTRACT_NODE names, which have the same keyspaces.
#include <cstdio>
#include <cstdlib>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <map>
#include <mutex>
#include <poll.h>
#include <set>

#include "client/sdk/admin/admin_backup.h"
#include "gyre/admin.h"
#include "gyre/collections.h"
#include "gyre/lock.h"
#include "gyre/testing/in_memory.h"
#include "gyre/watched_map.h"

namespace {

using namespace std::chrono_literals;
using Code = absl::StatusCode;
using gyre::testing::InMemory;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::UnorderedElementsAre;
using Strings = std::vector<std::string>;

std::optional<gyre::TlsFiles> TlsOfSetting() {
  const char* const directory = std::getenv("CONTRACT_CERTIFICATES");
  if (directory == nullptr) return std::nullopt;
  const std::string in = directory;
  return gyre::TlsFiles{in + "/ca.pem", in + "/admin-root.pem", in + "/admin-root-key.pem"};
}

// A line for the script that runs the nodes.
void AskScript(const char* line) {
  std::puts(line);
  std::fflush(stdout);
}

class Contract : public testing::Test {
 protected:
  Contract() {
    using enum InMemory::Conflict;
    for (const InMemory::Keyspace& keyspace : {InMemory::Keyspace{"exact", kLinearizable},
                                               {"latest", kLastWriteWins},
                                               {"brief", kSiblings, 1h},
                                               {.name = "sorted", .partition_until = "/"}}) {
      EXPECT_TRUE(memory_.CreateKeyspace(keyspace).ok());
    }
  }
  gyre::Client In(const std::string& keyspace) {
    if (node_ == nullptr) return memory_.Connect({.keyspace = keyspace});
    const std::lock_guard lock(mutex_);
    if (!clients_.contains(keyspace))
      clients_.emplace(keyspace, gyre::Client::Connect(OptionsFor(keyspace)).value());
    return clients_.at(keyspace);
  }
  static void TearDownTestSuite() { clients_.clear(); }
  bool in_memory() const { return node_ == nullptr; }
  gyre::Options OptionsFor(const std::string& keyspace) const {
    return {.endpoints = {node_}, .keyspace = keyspace, .timeout = 20s, .tls = TlsOfSetting()};
  }
  gyre::AdminClient Admin() const { return {{node_}, 20s, TlsOfSetting()}; }
  // Lets time pass until the key is gone. False if it is still there after half a minute.
  bool Expires(gyre::Client& client) {
    for (int i = 0; i < 300 && client.Get(key)->found(); ++i)
      node_ == nullptr ? memory_.Advance(100ms) : void(poll(nullptr, 0, 100));
    return !client.Get(key)->found();
  }
  Strings Values(gyre::Client& client) const {
    Strings values;
    for (const absl::StatusOr<gyre::GetResult> got = client.Get(key); const gyre::Value& value : got->values)
      values.push_back(value.bytes);
    return values;
  }
  static Strings KeysOf(gyre::RowStream rows) {
    Strings keys;
    for (const auto& row : rows)
      keys.push_back(row.ok() ? row->key : absl::StatusCodeToString(row.status().code()));
    return keys;
  }

  const std::string key = testing::UnitTest::GetInstance()->current_test_info()->name();

 private:
  const char* const node_ = std::getenv("CONTRACT_NODE");
  InMemory memory_;
  static inline std::mutex mutex_;
  static inline std::map<std::string, gyre::Client> clients_;  // By keyspace. They live through all tests.
};

// It comes first, so that all other tests use clients that have seen the outage.
TEST_F(Contract, WatchesAndWaitersOutlastAnOutage) {
  if (!TlsOfSetting()) GTEST_SKIP();
  const Strings keyspaces = {"default", "exact", "latest", "brief", "sorted"};
  for (const std::string& keyspace : keyspaces) ASSERT_TRUE(In(keyspace).Get(key).ok());
  ASSERT_TRUE(In("exact").Put(key, "another").ok());
  std::promise<void> waits;
  auto waiter = std::async(std::launch::async, [&] {
    return gyre::Lock::Acquire(In("exact"), key,
                               {.wait = 150s, .on_wait = [&](const auto&) { waits.set_value(); }})
        .status();
  });
  ASSERT_EQ(waits.get_future().wait_for(60s), std::future_status::ready);
  bool stopped = false;
  bool warned = false;
  const auto on_freshness = [&](const absl::Status& late) {
    if (late.ok() || !stopped || std::exchange(warned, true)) return;
    std::vector<absl::Status> failures = {late, Admin().ClusterStatus().status()};
    for (const std::string& keyspace : keyspaces) failures.push_back(In(keyspace).Get(key).status());
    for (const absl::Status& failure : failures) {
      EXPECT_EQ(failure.code(), Code::kUnavailable);
      EXPECT_THAT(failure.ToString(), testing::Not(testing::HasSubstr("certificate")));
    }
    AskScript("start the nodes");
  };
  const auto take = [&](const gyre::WatchEvent& event) {
    if (event.kind == gyre::WatchEvent::Kind::kListed && !std::exchange(stopped, true))
      AskScript("kill the nodes");
    return !event.state.found();
  };
  EXPECT_EQ(In("default").Watch({.key = "whole", .on_freshness = on_freshness}, take), absl::OkStatus());
  for (const std::string& keyspace : keyspaces) {  // A client reconnects within about two seconds.
    for (int i = 0; i < 300 && !In(keyspace).Get(key).ok(); ++i) poll(nullptr, 0, 100);
  }
  EXPECT_TRUE(In("exact").Delete(key).ok());
  EXPECT_EQ(waiter.get(), absl::OkStatus());
}

TEST_F(Contract, AClientOutlastsItsCluster) {
  if (std::getenv("CONTRACT_REPLACES") == nullptr) GTEST_SKIP();
  gyre::Options options = OptionsFor("default");
  options.read_your_writes = true;
  gyre::Client client = gyre::Client::Connect(options).value();
  ASSERT_TRUE(client.Put(key, "old").ok());
  bool asked = false;
  const auto take = [&](const gyre::WatchEvent& event) {
    if (event.kind == gyre::WatchEvent::Kind::kListed && !std::exchange(asked, true))
      AskScript("replace the cluster");
    if (event.key == "whole") {
      EXPECT_THAT(Values(client), IsEmpty());
      AskScript("await a poll");
    }
    return event.key != "polled";
  };
  EXPECT_EQ(client.Watch({}, take), absl::OkStatus());
}

TEST_F(Contract, AClientOutlastsItsKeyspace) {
  if (in_memory()) GTEST_SKIP();
  gyre::Options options = OptionsFor("again");
  options.read_your_writes = true;
  gyre::Client client = gyre::Client::Connect(options).value();
  for (const char* conflict : {"siblings", "last-write-wins"}) {
    ASSERT_TRUE(Admin().CreateKeyspace({.name = "again", .n = 3, .conflict = conflict}).ok());
    const auto all_know_it = [&] { return In("again").Put("probe", "", {.w = gyre::Replicas::All()}).ok(); };
    for (int i = 0; i < 300 && !all_know_it(); ++i) poll(nullptr, 0, 100);
    EXPECT_EQ(client.RulesOf("again").value().conflict, conflict);
    ASSERT_EQ(client.Put(key, conflict).status(), absl::OkStatus());
    EXPECT_THAT(Values(client), ElementsAre(conflict));
    const absl::Status end = client.Watch({.from_now = true}, [&](const gyre::WatchEvent& event) {
      return event.kind != gyre::WatchEvent::Kind::kStarted || Admin().DropKeyspace("again").ok();
    });
    EXPECT_EQ(gyre::ReasonOf(end), gyre::Reason::kNoSuchKeyspace) << end;
  }
}

std::string BackedUpRows(gyre::AdminClient& admin) {
  const std::unique_ptr<gyre::NodeBackup> backup = admin.Backup(/*chunk_rows=*/16).value();
  backup->Begin(/*hold=*/true);
  EXPECT_EQ(backup->AwaitHead(), absl::OkStatus());
  backup->GoOn();
  backup->AwaitHeld();
  std::string rows;
  for (gyre::BackupChunk chunk; backup->Next(chunk).value();) rows += chunk.content;
  return rows;
}

TEST_F(Contract, AnOperatorsCallsAreAnswered) {
  if (in_memory()) GTEST_SKIP();
  using gyre::AdminClient;
  AdminClient admin = Admin();
  ASSERT_TRUE(In("default").Put(key, "v", {.w = gyre::Replicas::All()}).ok());
  for (const absl::Status& status :
       {admin.Keyspaces().status(), admin.HiddenKeyspaces().status(), admin.NowMs().status(),
        admin.Locate("default", key).status(), admin.Moves().status(), admin.ControlMoves({.paused = false}),
        admin.Digests("default").status(), admin.Repair(AdminClient::Repairing::kLook).status(),
        admin.Hints(/*wait=*/false).status(), admin.NodeDump("default", key).status(),
        admin.NodeVerify().status(), admin.NodeCompact(/*start=*/true).status(), admin.NodeStats().status(),
        admin.NoteBackup(1s)})
    EXPECT_EQ(status, absl::OkStatus());
  EXPECT_THAT(BackedUpRows(admin), testing::HasSubstr(key));
  EXPECT_EQ(In("default").Region(), "");
  EXPECT_EQ(admin.ClaimStop({.node = "0000000000000001", .holder = "contract"}).code(), Code::kNotFound);
  EXPECT_EQ(admin.ReleaseStop("0000000000000001", "contract").code(), Code::kNotFound);
  // These would change the cluster, so they get as far as the node's refusal.
  EXPECT_EQ(admin.SetKeyspace({.name = "missing"}).status().code(), Code::kNotFound);
  for (const absl::Status& status :
       {admin.Plan({.remove = {"nobody"}}).status(), admin.Apply({}, /*force=*/false).status(),
        admin.AbortMove().status(), admin.AcceptLoss(), admin.AcceptDamage("nobody"),
        admin.GiveUp({"nobody"}, AdminClient::Deciding::kPreview).status(),
        admin.TakeOver({"nobody"}, AdminClient::Deciding::kPreview).status()})
    EXPECT_THAT(status.code(), testing::AnyOf(Code::kInvalidArgument, Code::kFailedPrecondition)) << status;
}

TEST_F(Contract, CallsWithCallbacksAndFuturesDoTheSame) {
  gyre::Client client = In("exact");
  const auto append = [](const Strings& values) { return std::optional(values.at(0) + "0"); };
  Strings seen;
  const auto await = [&] { ASSERT_TRUE(client.Flush(60s).ok()); };
  const auto succeeds = [](const auto& result) { EXPECT_TRUE(result.ok()); };
  client.AsyncPut(key, "1", {}, succeeds);
  await();
  client.AsyncAdd(key, 1, {}, succeeds);
  await();
  client.AsyncUpdate(key, append, {}, succeeds);
  await();
  succeeds(client.StartUpdate(key, append).get());
  succeeds(client.Update(key, append));
  client.AsyncGet(key, {}, [&](const auto& got) { seen.push_back(got.value().values.at(0).bytes); });
  await();
  EXPECT_THAT(seen, ElementsAre("2000"));
  client.AsyncDelete(key, {}, succeeds);
  await();
  EXPECT_FALSE(client.StartGet(key).get().value().found());
  EXPECT_TRUE(client.StartDelete(key).get().value().was_absent);
  EXPECT_EQ(client.ClockDrift(), 2s);
}

TEST_F(Contract, ManyKeysAreReadAndDeletedAtOnce) {
  gyre::Client client = In("sorted");
  const std::string prefix = key + "/";
  for (const char* name : {"a", "b", "c", "d"}) ASSERT_TRUE(client.Put(prefix + name, name).ok());
  ASSERT_TRUE(client.DeleteMany({prefix + "a", prefix + "c"}).ok());
  std::string seen;
  const auto visit = [&](const gyre::ScanRow& row) { return !seen.append(row.values.at(0).bytes).empty(); };
  EXPECT_TRUE(client.Scan({.prefix = prefix}, visit).ok());
  EXPECT_TRUE(client.Range({.prefix = prefix, .reverse = true}, visit).ok());
  EXPECT_EQ(seen, "bddb");
  const auto has_two = [](const auto& page) { EXPECT_EQ(page.value().rows.size(), 2u); };
  client.AsyncScan({.prefix = prefix}, "", has_two);
  client.AsyncRange({.prefix = prefix}, "", has_two);
  ASSERT_TRUE(client.Flush(std::chrono::steady_clock::now() + 60s).ok());
  EXPECT_EQ(client.DeletePrefix(prefix).value(), 2u);
}

TEST_F(Contract, WhatNoClusterServesIsRefused) {
  gyre::Client client = In("default");
  EXPECT_EQ(client.Put(key, "v", {.w = gyre::Replicas::Count(0)}).status().code(), Code::kInvalidArgument);
  EXPECT_EQ(client.Get(key, {.r = gyre::Replicas::Count(9)}).status().code(), Code::kInvalidArgument);
  EXPECT_EQ(In("exact").Get(key, {.r = gyre::Replicas::One()}).status().code(), Code::kInvalidArgument);
  EXPECT_EQ(InMemory().CreateKeyspace({"shop:carts"}).code(), Code::kInvalidArgument);
  const gyre::PutOptions beside = {.w = gyre::Replicas::All(), .context = client.Get(key)->context};
  const std::string large(1'000'000, 'x');
  for (int i = 0; i < 4; ++i) ASSERT_TRUE(client.Put(key, large, beside).ok());
  EXPECT_EQ(client.Put(key, large, beside).status().code(), Code::kResourceExhausted);
}

TEST_F(Contract, AWriteMayBeBoundToTheClustersTime) {
  gyre::Client client = In("exact");
  const uint64_t now_ms = client.Get(key)->now_ms;
  ASSERT_TRUE(client.Put(key, "in time", {.not_after_ms = now_ms + 60'000}).ok());
  for (const absl::Status& late : {client.Put(key, "late", {.not_after_ms = now_ms - 60'000}).status(),
                                   client.Delete(key, {.not_after_ms = now_ms - 60'000}).status()}) {
    EXPECT_EQ(late.code(), Code::kAborted);
    EXPECT_EQ(gyre::ReasonOf(late), gyre::Reason::kTooLate);
  }
  EXPECT_THAT(Values(client), ElementsAre("in time"));
  EXPECT_EQ(In("default").Put(key, "v", {.not_after_ms = now_ms}).status().code(), Code::kInvalidArgument);
  EXPECT_EQ(gyre::ReasonOf(In("missing").Get(key).status()), gyre::Reason::kNoSuchKeyspace);
}

TEST_F(Contract, AScanMayBeDividedAndMayBeginBehindAKey) {
  gyre::Client client = In("exact");
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(client.Put(key + std::to_string(i), "v").ok());
  const Strings all = KeysOf(client.Rows(gyre::ScanOptions{.prefix = key, .settled = true}));
  ASSERT_EQ(all.size(), 40u);
  constexpr uint64_t kHalf = UINT64_MAX / 2;
  const Strings low =
      KeysOf(client.Rows(gyre::ScanOptions{.prefix = key, .page_rows = 3, .last_token = kHalf}));
  const Strings high = KeysOf(client.Rows(gyre::ScanOptions{.prefix = key, .first_token = kHalf + 1}));
  ASSERT_FALSE(low.empty() || high.empty());
  EXPECT_EQ(low, Strings(all.begin(), all.end() - std::ssize(high)));
  EXPECT_EQ(KeysOf(client.Rows(gyre::ScanOptions{.prefix = key, .page_rows = 3, .after_key = low.back()})),
            high);
  EXPECT_THAT(KeysOf(client.Rows(gyre::ScanOptions{.after_key = high.back(), .last_token = kHalf})),
              ElementsAre("INVALID_ARGUMENT"));
}

TEST_F(Contract, CallsThatAreStartedTogetherAreAllAnswered) {
  gyre::Client client = In("default");
  std::vector<std::future<absl::StatusOr<gyre::PutResult>>> puts;
  gyre::Client::Together([&] {
    for (int i = 0; i < 10; ++i) puts.push_back(client.StartPut(key + std::to_string(i), "v"));
    EXPECT_EQ(client.Get(key).status().code(), Code::kFailedPrecondition);
  });
  for (auto& put : puts) EXPECT_TRUE(put.get().ok());
}

TEST_F(Contract, AContextReplacesOnlyWhatItHasSeen) {
  gyre::Client client = In("default");
  const std::string empty = client.Get(key)->context;
  const std::string of_a = client.Put(key, "a", {.context = empty})->context;
  const std::string of_b = client.Put(key, "b", {.context = empty})->context;
  EXPECT_THAT(Values(client), UnorderedElementsAre("a", "b"));
  EXPECT_EQ(client.Put(key, "c", {.context = of_b})->version, 0u);
  EXPECT_THAT(Values(client), UnorderedElementsAre("a", "c"));
  ASSERT_TRUE(client.Delete(key, {.context = of_a}).ok());
  EXPECT_THAT(Values(client), ElementsAre("c"));
  ASSERT_TRUE(client.Put(key, "d", {.context = client.Get(key)->context}).ok());
  EXPECT_THAT(Values(client), ElementsAre("d"));
  EXPECT_FALSE(client.Delete(key)->was_absent);
  EXPECT_TRUE(client.Delete(key)->was_absent);
  EXPECT_EQ(client.Put(key + "2", "v", {.context = of_a}).status().code(), Code::kInvalidArgument);
}

TEST_F(Contract, TheLastWriteWinsWhateverItHasSeen) {
  gyre::Client client = In("latest");
  const std::string empty = client.Get(key)->context;
  for (const char* value : {"a", "b"}) ASSERT_TRUE(client.Put(key, value, {.context = empty}).ok());
  EXPECT_THAT(Values(client), ElementsAre("b"));
}

TEST_F(Contract, SiblingsAreLimited) {
  gyre::Client client = In("default");
  const gyre::PutOptions blind = {.w = gyre::Replicas::All(), .context = client.Get(key)->context};
  for (int i = 0; i < 32; ++i) ASSERT_TRUE(client.Put(key, "v", blind).ok());
  EXPECT_EQ(client.Put(key, "v", blind).status().code(), Code::kResourceExhausted);
}

TEST_F(Contract, ARefusalTellsTheValueOnlyIfAsked) {
  gyre::Client client = In("exact");
  const gyre::PutResult first = client.Put(key, "ada", {.ttl = 1h, .if_absent = true}).value();
  const absl::Status silent = client.Put(key, "bob", {.if_absent = true}).status();
  EXPECT_EQ(gyre::VersionFound(silent), first.version);
  EXPECT_FALSE(gyre::ValueFound(silent));
  const gyre::GetResult found =
      gyre::ValueFound(client.Put(key, "bob", {.if_absent = true, .tell_value_found = true}).status())
          .value();
  EXPECT_EQ(found.values.at(0).bytes, "ada");
  EXPECT_EQ(found.values.at(0).expires_at_ms, first.expires_at_ms);
  EXPECT_GT(client.Put(key, "bob", {.context = found.context})->version, first.version);
  const gyre::DeleteOptions stale = {.if_version = first.version, .tell_value_found = true};
  EXPECT_EQ(gyre::ValueFound(client.Delete(key, stale).status()).value().values.at(0).bytes, "bob");
  ASSERT_TRUE(client.Delete(key).ok());
  EXPECT_FALSE(gyre::ValueFound(client.Delete(key, stale).status()).value().found());
}

TEST_F(Contract, ACounterStaysWithinItsBounds) {
  gyre::Client client = In("exact");
  EXPECT_EQ(client.Add(key, -1, {.lowest = 0}).status().code(), Code::kAborted);
  EXPECT_THAT(Values(client), IsEmpty());
  std::vector<std::future<absl::StatusOr<gyre::PutResult>>> adds(200);
  for (auto& add : adds) add = client.StartAdd(key, 1, {.ttl = 1h, .highest = 150});
  std::set<int64_t> sums;
  std::set<std::optional<uint64_t>> expiries;
  for (auto& add : adds) {
    if (const absl::StatusOr<gyre::PutResult> added = add.get(); added.ok()) {
      sums.insert(added->sum);
      expiries.insert(added->expires_at_ms);
    } else {
      EXPECT_EQ(gyre::ValueFound(added.status()).value().values.at(0).bytes, "150");
    }
  }
  EXPECT_EQ(sums.size(), 150u);
  EXPECT_THAT(expiries, ElementsAre(client.Get(key)->values.at(0).expires_at_ms));
  EXPECT_EQ(client.Add(key, -150, {.lowest = 0})->sum, 0);
  EXPECT_EQ(client.Add(key, 0, {.lowest = 1, .highest = 0}).status().code(), Code::kInvalidArgument);
  ASSERT_TRUE(client.Add(key, 1).ok());
  EXPECT_EQ(client.Add(key, INT64_MAX).status().code(), Code::kOutOfRange);
  ASSERT_TRUE(client.Put(key, "many").ok());
  EXPECT_EQ(client.Add(key, 1).status().code(), Code::kFailedPrecondition);
}

TEST_F(Contract, APutTellsWhenItsValueExpires) {
  EXPECT_EQ(In("default").Put(key + "2", "v")->expires_at_ms, 0u);
  for (const char* keyspace : {"brief", "exact"}) {
    gyre::Client client = In(keyspace);
    const uint64_t first = client.Put(key, "a", {.ttl = 2h})->expires_at_ms.value();
    EXPECT_EQ(client.Get(key)->values.at(0).expires_at_ms, first);
    EXPECT_EQ(client.Put(key, "b", {.keep_expiry = true})->expires_at_ms, first);
    EXPECT_LT(client.Put(key, "c", {.ttl = 1s})->expires_at_ms.value(), first);
    EXPECT_TRUE(Expires(client));
  }
  EXPECT_GT(In("brief").Put(key, "v")->expires_at_ms, 0u);
}

TEST_F(Contract, KeepingAnExpiryNeverExtendsIt) {
  gyre::Client client = In("brief");
  const uint64_t first = client.Put(key, "unread", {.ttl = 2s})->expires_at_ms.value();
  const auto mark = [](const Strings&) { return std::optional<std::string>("marked"); };
  ASSERT_EQ(client.Update(key, mark, {.ttl = 2h, .keep_expiry = true}), absl::OkStatus());
  const gyre::GetResult read = client.Get(key).value();
  EXPECT_EQ(read.values.at(0).expires_at_ms, first);
  ASSERT_TRUE(Expires(client));
  ASSERT_EQ(client.Put(key, "read", {.context = read.context, .keep_expiry = true}).status(),
            absl::OkStatus());
  EXPECT_THAT(Values(client), IsEmpty());
  ASSERT_EQ(client.Update(key, mark, {.ttl = 2h, .keep_expiry = true}), absl::OkStatus());
  EXPECT_GT(client.Get(key)->values.at(0).expires_at_ms, first + 7'000'000);
}

TEST_F(Contract, APutThatIsRepeatedUnderItsIdHappensOnce) {
  for (const char* keyspace : {"default", "exact"}) {
    gyre::Client client = In(keyspace);
    const gyre::PutResult first = client.Put(key, "a", {.ttl = 1h, .write_id = "0123456789abcdef"}).value();
    const gyre::PutOptions again = {.ttl = 2h, .write_id = "0123456789abcdef", .may_have_been_sent = true};
    EXPECT_EQ(client.Put(key, "a", again)->expires_at_ms, first.expires_at_ms);
    EXPECT_THAT(Values(client), ElementsAre("a"));
  }
}

TEST_F(Contract, RangesAreSortedAndScansComplete) {
  gyre::Client client = In("sorted");
  std::vector<gyre::PutEntry> entries;
  Strings keys;
  for (int i = 1000; i < 3500; ++i) entries.push_back({keys.emplace_back("a/" + std::to_string(i)), "v"});
  entries.push_back({"b/1", "v"});
  for (const auto& put : client.PutMany(entries)) ASSERT_TRUE(put.ok());
  EXPECT_EQ(KeysOf(client.Rows(gyre::RangeOptions{.prefix = "a/"})), keys);
  EXPECT_EQ(KeysOf(client.Rows({.prefix = "a/", .limit = 1200, .reverse = true})),
            Strings(keys.rbegin(), keys.rbegin() + 1200));
  EXPECT_THAT(KeysOf(client.Rows({.from = "a/2000", .to = "a/2002"})), ElementsAre("a/2000", "a/2001"));
  EXPECT_THAT(KeysOf(client.Rows({.from = "a"})), ElementsAre("INVALID_ARGUMENT"));
  EXPECT_THAT(KeysOf(client.Rows({.from = "a/1", .to = "b/1"})), ElementsAre("INVALID_ARGUMENT"));
  EXPECT_EQ(KeysOf(client.Rows({.page_rows = 700})).size(), 2501u);
  EXPECT_EQ(client.DeleteRange({.from = "a/1001"}).value(), 2499u);
  const auto got = client.GetMany({"b/1", "", "a/1001"});
  EXPECT_EQ(got.at(0)->values.at(0).bytes, "v");
  EXPECT_EQ(got.at(1).status().code(), Code::kInvalidArgument);
  EXPECT_FALSE(got.at(2)->found());
}

TEST_F(Contract, WrongCallsAreRefused) {
  gyre::Client client = In("default");
  for (const absl::Status& status :
       {client.Put("", "v").status(), client.Get(std::string(4097, 'k')).status(),
        client.Put(key, std::string((1 << 20) + 1, 'v')).status(),
        client.Put(key, "v", {.ttl = 999ms}).status(),
        client.Put(key, "v", {.expires_at_ms = 2'000'000'000}).status(), client.Add(key, 1).status(),
        client.Put(key, "v", {.if_absent = true}).status(), client.Get(key, {.keyspace = "none"}).status(),
        In("exact").Get(key, {.r = gyre::Replicas::One()}).status(),
        gyre::Lock::Acquire(client, key).status(),
        gyre::Lock::Acquire(In("exact"), key, {.ttl = 4999ms}).status()}) {
    EXPECT_EQ(status.code(), Code::kInvalidArgument) << status;
  }
  EXPECT_THAT(Values(client), IsEmpty());
}

TEST_F(Contract, AWatchTellsAllKeysAndThenTheirChanges) {
  using Kind = gyre::WatchEvent::Kind;
  for (const char* keyspace : {"default", "latest", "exact", "sorted"}) {
    gyre::Client client = In(keyspace);
    ASSERT_TRUE(client.Put(key + "/a", "1").ok());
    Strings told;
    const absl::Status end = client.Watch({.prefix = key + "/"}, [&](const gyre::WatchEvent& event) {
      told.push_back(event.kind == Kind::kReset    ? "reset"
                     : event.kind == Kind::kListed ? "listed"
                                                   : event.key.substr(key.size()));
      for (const gyre::Value& value : event.state.values) told.back() += "=" + value.bytes;
      if (told.size() == 3) return client.Put(key, "outside").ok() && client.Put(key + "/b", "2").ok();
      return told.size() == 4 ? client.Delete(key + "/a").ok() : told.size() < 5;
    });
    EXPECT_TRUE(end.ok()) << end;
    EXPECT_THAT(told, ElementsAre("reset", "/a=1", "listed", "/b=2", "/a")) << keyspace;
  }
}

TEST_F(Contract, AWatchOfOneKeyFromNowEndsWhenItIsStopped) {
  gyre::Client client = In("exact");
  ASSERT_TRUE(client.Put(key, "before").ok());
  std::stop_source stop;
  std::future<bool> stopped;
  const auto take = [&](const gyre::WatchEvent& event) {
    if (event.kind == gyre::WatchEvent::Kind::kStarted)
      return client.Put(key + "longer", "other").ok() && client.Put(key, "after").ok();
    EXPECT_EQ(event.key + "=" + event.state.values.at(0).bytes, key + "=after");
    stopped = std::async(std::launch::async, [&] { return stop.request_stop(); });
    return true;
  };
  EXPECT_EQ(client.Watch({.key = key, .from_now = true, .stop = stop.get_token()}, take).code(),
            Code::kCancelled);
}

TEST_F(Contract, AWrongWatchTellsNothing) {
  const auto take = [](const gyre::WatchEvent&) { return false; };
  for (const gyre::WatchOptions& wrong : {gyre::WatchOptions{.key = ""},
                                          {.key = "k", .prefix = "p"},
                                          {.prefix = std::string(4097, 'p')},
                                          {.keyspace = "\xff"}})
    EXPECT_EQ(In("default").Watch(wrong, take).code(), Code::kInvalidArgument);
  EXPECT_EQ(gyre::ReasonOf(In("missing").Watch({}, take)), gyre::Reason::kNoSuchKeyspace);
}

TEST_F(Contract, SetsAndMapsNeedSiblingsAndPartitions) {
  EXPECT_EQ(In("exact").RulesOf("").value().conflict, "linearizable");
  for (const auto& [keyspace, why] : {std::pair("default", "not partitioned"),
                                      {"latest", "last-write-wins"},
                                      {"exact", "linearizable"},
                                      {"missing", "does not exist"}}) {
    const absl::Status refused = gyre::Sets::Open(In("sorted"), {.keyspace = keyspace}).status();
    EXPECT_EQ(refused.code(), Code::kInvalidArgument);
    EXPECT_THAT(std::string(refused.message()),
                testing::ContainsRegex(why + std::string(".*gyre keyspace create .* --partition-until /")));
  }
}

TEST_F(Contract, ASetHoldsAnyBytes) {
  gyre::Client client = In("sorted");
  ASSERT_TRUE(client.Put(key + "2/tea", "").ok());
  gyre::Sets sets = gyre::Sets::Open(client).value();
  const std::string binary("\xff\0/", 3);
  for (const std::string& member : Strings{"milk", "milk", "", "a/b", binary})
    ASSERT_TRUE(sets.Add(key, member).ok());
  EXPECT_TRUE(sets.Contains(key, "milk").value());
  EXPECT_TRUE(sets.Remove(key, "milk").ok() && sets.Remove(key, "never").ok());
  EXPECT_FALSE(sets.Contains(key, "milk").value());
  for (const absl::Status& wrong :
       {sets.Add(key + "/a", "c"), sets.Remove(key + "/a", "b"), sets.Clear(key + "/a"),
        sets.Members(key + "/a").status(), sets.Add(key, std::string(4096, 'm'))})
    EXPECT_EQ(wrong.code(), Code::kInvalidArgument);
  EXPECT_THAT(sets.Members(key).value(), ElementsAre("", "a/b", binary));
  ASSERT_TRUE(sets.Clear(key).ok());
  EXPECT_THAT(sets.Members(key).value(), IsEmpty());
  EXPECT_THAT(sets.Members(key + "2").value(), ElementsAre("tea"));
}

TEST_F(Contract, AMapShowsAndSumsTheLatestSiblings) {
  gyre::Client client = In("sorted");
  gyre::Maps maps = gyre::Maps::Open(client, {.w = gyre::Replicas::All()}).value();
  const gyre::PutOptions beside = {.w = gyre::Replicas::All(), .context = client.Get(key + "/c")->context};
  for (const char* value : {"many", "-3"}) ASSERT_TRUE(client.Put(key + "/c", value, beside).ok());
  ASSERT_TRUE(maps.Put(key, "b", "2").ok());
  EXPECT_EQ(maps.Get(key, "c").value(), "-3");
  EXPECT_EQ(maps.Get(key, "a").value(), std::nullopt);
  EXPECT_THAT(maps.Fields(key).value(), ElementsAre(testing::Pair("b", "2"), testing::Pair("c", "-3")));
  ASSERT_TRUE(maps.Put(key, "a", std::to_string(INT64_MAX)).ok());
  EXPECT_EQ(maps.Sum(key).value(), INT64_MAX - 1);
  ASSERT_TRUE(maps.Remove(key, "c").ok());
  EXPECT_EQ(maps.Sum(key).status().code(), Code::kOutOfRange);
  for (const char* wrong : {"", "1 ", "1.5", "9223372036854775808"}) {
    ASSERT_TRUE(maps.Put(key, "a", wrong).ok());
    EXPECT_EQ(maps.Sum(key).status().code(), Code::kFailedPrecondition) << wrong;
  }
  ASSERT_TRUE(maps.Clear(key).ok());
  EXPECT_EQ(maps.Sum(key).value(), 0);
}

TEST_F(Contract, AWatchedMapFollowsPutsDeletesAndExpiry) {
  gyre::Client client = In("latest");
  ASSERT_TRUE(client.Put(key + "a", "1").ok());
  const gyre::WatchedMap map = gyre::WatchedMap::Open(client, {.prefix = key}).value();
  const auto becomes = [&](const std::map<std::string, std::string>& values) {
    for (auto now = map.Snapshot(); now.values != values || !now.status.ok(); now = map.Snapshot()) {
      if (!map.WaitForChange(now.revision, 20s).ok()) return false;
    }
    return true;
  };
  EXPECT_EQ(map.Get(key + "a"), "1");
  ASSERT_TRUE(client.Put(key, "2").ok() && client.Delete(key + "a").ok());
  EXPECT_TRUE(becomes({{key, "2"}}));
  ASSERT_TRUE(client.Put(key, "3", {.ttl = 1s}).ok());
  ASSERT_TRUE(Expires(client));
  EXPECT_TRUE(becomes({}));
  EXPECT_EQ(gyre::ReasonOf(gyre::WatchedMap::Open(In("missing")).status()), gyre::Reason::kNoSuchKeyspace);
}

TEST_F(Contract, ALockHasOneHolderAtATime) {
  gyre::Lock first = gyre::Lock::Acquire(In("exact"), key, {.ttl = 1min, .holder = "ada"}).value();
  const absl::Status busy = gyre::Lock::Acquire(In("exact"), key, {.wait = 0s}).status();
  EXPECT_EQ(busy.code(), Code::kAborted);
  EXPECT_THAT(std::string(busy.message()), testing::HasSubstr("held by \"ada "));
  auto second = std::async(std::launch::async, [&] { return gyre::Lock::Acquire(In("exact"), key).value(); });
  EXPECT_TRUE(first.Release().ok());
  EXPECT_FALSE(first.held());
  EXPECT_GT(second.get().token(), first.token());
  EXPECT_FALSE(In("exact").Get(key)->found());
}

}  // namespace
