// Calls are found by id, once; ids of calls that ended find nothing.
#include "client/sdk/transport/failover/outstanding.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

class Nothing final : public Exchange {
 public:
  const Request& request() const override { return request_; }
  void Done(AttemptResult) override {}

 private:
  Request request_ = GetRequest{};
};

Outstanding::Entry Entry(int deadline_s, size_t bytes = 10) {
  return {.exchange = std::make_shared<Nothing>(),
          .options = {.deadline = TimePoint(std::chrono::seconds(deadline_s)), .time_allowed = {}},
          .stream = 0,
          .sent_at = {},
          .bytes = bytes};
}

TEST(Outstanding, WritesWaitUntilALaterOneEndsWhateverBecomesOfGets) {
  Outstanding calls(std::make_shared<std::atomic<size_t>>(0));
  const auto add = [&](int second, bool is_write) {
    Outstanding::Entry entry = Entry(99);
    entry.added_at = TimePoint(std::chrono::seconds(second));
    entry.is_write = is_write;
    return calls.Add(std::move(entry));
  };
  const auto seconds_waited = [&] {
    return calls.WritesWaitFor(TimePoint(std::chrono::seconds(10))) / std::chrono::seconds(1);
  };
  const Outstanding::Id first = add(2, /*is_write=*/true);
  const Outstanding::Id second = add(3, /*is_write=*/true);
  calls.Take(add(4, /*is_write=*/false));
  EXPECT_EQ(seconds_waited(), 8);
  calls.Take(second);
  EXPECT_EQ(seconds_waited(), 7);
  calls.Take(first);
  EXPECT_EQ(seconds_waited(), 0);
}

TEST(Outstanding, AnIdIsGoodOnce) {
  Outstanding calls(std::make_shared<std::atomic<size_t>>(0));
  const Outstanding::Id first = calls.Add(Entry(1));
  EXPECT_NE(first, 0u);
  EXPECT_NE(calls.Find(first), nullptr);
  EXPECT_NE(calls.Take(first).exchange, nullptr);
  EXPECT_EQ(calls.Take(first).exchange, nullptr);
  const Outstanding::Id second = calls.Add(Entry(1));  // in the same slot
  EXPECT_NE(first, second);
  EXPECT_EQ(calls.Find(first), nullptr);
  EXPECT_EQ(calls.Find(12345), nullptr);
}

TEST(Outstanding, CountsCallsAndBytes) {
  Outstanding calls(std::make_shared<std::atomic<size_t>>(0));
  calls.Add(Entry(1, 7));
  const Outstanding::Id id = calls.Add(Entry(1, 5));
  EXPECT_EQ(calls.size(), 2u);
  EXPECT_EQ(calls.bytes(), 12u);
  calls.Take(id);
  EXPECT_EQ(calls.size(), 1u);
  EXPECT_EQ(calls.bytes(), 7u);
}

TEST(Outstanding, SeveralCountTogether) {
  const auto all = std::make_shared<std::atomic<size_t>>(0);
  Outstanding some(all);
  Outstanding others(all);
  const Outstanding::Id id = some.Add(Entry(1));
  others.Add(Entry(1));
  EXPECT_EQ(*all, 2u);
  some.Take(id);
  EXPECT_EQ(*all, 1u);
}

TEST(Outstanding, TakesOnlyTheChosenCalls) {
  Outstanding calls(std::make_shared<std::atomic<size_t>>(0));
  calls.Add(Entry(5));
  calls.Add(Entry(3));
  const auto late = calls.TakeIf([](const Outstanding::Entry& entry) {
    return entry.options.deadline <= TimePoint(std::chrono::seconds(3));
  });
  ASSERT_EQ(late.size(), 1u);
  EXPECT_EQ(late[0].options.deadline, TimePoint(std::chrono::seconds(3)));
  EXPECT_EQ(calls.size(), 1u);
}

}  // namespace
}  // namespace gyre
