// What a program may expect of a cluster. sdk_test.py runs these tests twice: against InMemory, and against
// the real nodes that CONTRACT_NODE names, which have the same keyspaces.
#include <cstdlib>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <set>

#include "gyre/lock.h"
#include "gyre/testing/in_memory.h"

namespace {

using namespace std::chrono_literals;
using Code = absl::StatusCode;
using gyre::testing::InMemory;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::UnorderedElementsAre;
using Strings = std::vector<std::string>;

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
    return gyre::Client::Connect({.endpoints = {node_}, .keyspace = keyspace, .timeout = 20s}).value();
  }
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
};

TEST_F(Contract, WhatNoClusterServesIsRefused) {
  gyre::Client client = In("default");
  EXPECT_EQ(client.Put(key, "v", {.w = gyre::Replicas::Count(0)}).status().code(), Code::kInvalidArgument);
  EXPECT_EQ(client.Get(key, {.r = gyre::Replicas::Count(9)}).status().code(), Code::kInvalidArgument);
  const auto go_on = [](const gyre::ScanRow&) { return true; };
  EXPECT_EQ(In("exact").Scan({.r = gyre::Replicas::One()}, go_on).code(), Code::kInvalidArgument);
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
