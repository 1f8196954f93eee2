// What goes to a node next, how much of it, and how long the node gets for it.
#include "client/sdk/transport/send_queue.h"

#include <gtest/gtest.h>

#include "client/sdk/transport/failover/patience.h"

namespace gyre {
namespace {

using std::chrono::seconds;

class Calling final : public Exchange {
 public:
  explicit Calling(Request request) : request_(std::move(request)) {}
  const Request& request() const override { return request_; }
  void Done(AttemptResult) override {}

 private:
  Request request_;
};

constexpr TimePoint At(int second) { return TimePoint(seconds(second)); }

// A call of 9 seconds, of which an attempt gets 3.
Outstanding::Entry QueuedCall(int added, size_t bytes, Request request = PutRequest{}) {
  return {.exchange = std::make_shared<Calling>(std::move(request)),
          .options = {.deadline = At(added + 3), .time_allowed = seconds(9)},
          .added_at = At(added),
          .patience = seconds(3),
          .last = At(added + 9),
          .stream = 0,
          .sent_at = {},
          .bytes = bytes};
}

class SendQueueTest : public testing::Test {
 protected:
  using Ids = std::vector<Outstanding::Id>;

  Outstanding::Id Add(int added, size_t bytes) {
    const Outstanding::Id id = calls_.Add(QueuedCall(added, bytes));
    queue_.Add(id);
    return id;
  }
  Ids Send(int now) {
    const Ids batch = queue_.Take(At(now));
    for (const Outstanding::Id id : batch) calls_.NoteSent(*calls_.Find(id), 1, At(now));
    return batch;
  }

  // Queues `count` small calls, and sends as many of the queued ones as may go.
  Ids Offer(size_t count) {
    for (size_t i = 0; i < count; ++i) Add(0, 100);
    Ids sent;
    while (queue_.Ready()) {
      for (const Outstanding::Id id : Send(0)) sent.push_back(id);
    }
    return sent;
  }
  void Answer(Outstanding::Id id) { queue_.NoteAnswered(calls_.Take(id)); }
  void TimeOutAllSent() {
    queue_.NoteTimedOut(calls_.TakeIf([](const Outstanding::Entry& call) { return call.stream != 0; }),
                        At(0));
  }

  static constexpr size_t kLarge = 1 << 20;
  Outstanding calls_{std::make_shared<std::atomic<size_t>>(0)};
  SendQueue queue_{calls_};
};

TEST_F(SendQueueTest, TimeoutsLimitTheBacklogAndAnswersRaiseTheLimit) {
  EXPECT_EQ(Offer(5000).size(), 5000U);
  TimeOutAllSent();
  const Ids sent = Offer(5000);
  EXPECT_EQ(sent.size(), 256U);
  for (const Outstanding::Id id : sent) Answer(id);
  EXPECT_EQ(Offer(0).size(), 256U + 16);
  TimeOutAllSent();
  EXPECT_EQ(Offer(0).size(), 256U);
}

TEST_F(SendQueueTest, TheLimitEndsAfterTenSecondsWithoutATimeout) {
  Offer(5000);
  TimeOutAllSent();
  for (int i = 0; i < 500; ++i) Add(10, 100);
  EXPECT_EQ(Send(10).size(), 500U);
}

TEST_F(SendQueueTest, TimeoutsWithoutABacklogSetNoLimit) {
  Offer(256);
  TimeOutAllSent();
  EXPECT_EQ(Offer(5000).size(), 5000U);
}

TEST_F(SendQueueTest, CallsThatALaterAnswerHasOvertakenDoNotHoldUpOthers) {
  Offer(5000);
  TimeOutAllSent();
  Answer(Offer(5000).back());
  EXPECT_EQ(Offer(0).size(), 256U);
}

TEST_F(SendQueueTest, LargeRequestsWaitForAnswersAndSmallOnesDoNot) {
  Ids sent;
  for (int i = 0; i < 10; ++i) Add(0, kLarge);
  while (queue_.Ready()) sent.push_back(Send(0).at(0));
  EXPECT_EQ(sent.size(), SendQueue::kWindowBytes / kLarge);
  const Outstanding::Id small = Add(0, 100);
  ASSERT_TRUE(queue_.Ready());
  EXPECT_EQ(Send(0), Ids{small});
  EXPECT_FALSE(queue_.Ready());
  calls_.Take(sent[0]);
  ASSERT_TRUE(queue_.Ready());
  Send(0);
  EXPECT_FALSE(queue_.Ready());
  EXPECT_FALSE(queue_.empty());
}

TEST_F(SendQueueTest, SmallAndLargeRequestsTakeTurns) {
  const Outstanding::Id large = Add(0, kLarge);
  const Outstanding::Id other = Add(0, kLarge);
  const Outstanding::Id small = Add(0, 100);
  EXPECT_EQ(Send(0), Ids{large});
  EXPECT_EQ(Send(0), Ids{small});
  EXPECT_EQ(Send(0), Ids{other});
  EXPECT_TRUE(queue_.empty());
}

TEST_F(SendQueueTest, ABatchEndsBeforeItIsTooLong) {
  Ids ids;
  for (int i = 0; i < 5; ++i) ids.push_back(Add(0, SendQueue::kBatchBytesMax / 4));
  EXPECT_EQ(Send(0), Ids(ids.begin(), ids.begin() + 4));
  EXPECT_EQ(Send(0), Ids{ids[4]});
  for (size_t i = 0; i < SendQueue::kBatchRequestsMax + 1; ++i) Add(0, 10);
  EXPECT_EQ(Send(0).size(), SendQueue::kBatchRequestsMax);
  EXPECT_EQ(Send(0).size(), 1u);
}

TEST_F(SendQueueTest, TheLastGoesFirstWhileTheFirstIsNearlyLate) {
  const Outstanding::Id first = Add(0, kLarge);
  const Outstanding::Id second = Add(4, kLarge);
  const Outstanding::Id third = Add(5, kLarge);
  EXPECT_EQ(Send(7), Ids{third});  // of the first one's time less than a third is left
  calls_.Take(first);              // it expired
  EXPECT_EQ(Send(9), Ids{second});
  EXPECT_FALSE(queue_.Ready());
}

TEST_F(SendQueueTest, LargeRequestsThatWaitedForHalfOfTheirTimeAreShed) {
  const Outstanding::Id late = Add(0, kLarge);
  const Outstanding::Id small = Add(0, 100);
  const Outstanding::Id timely = Add(1, kLarge);
  EXPECT_TRUE(queue_.Shed(At(4)).empty());
  EXPECT_EQ(queue_.Shed(At(5)).size(), 1u);
  EXPECT_EQ(calls_.Find(late), nullptr);
  EXPECT_EQ(Send(5), Ids{timely});
  EXPECT_EQ(Send(5), Ids{small});
}

TEST(PatienceTest, ANodeThatAnswersOthersGetsMoreTime) {
  Patience patience;
  Outstanding::Entry call = QueuedCall(0, 10);
  EXPECT_FALSE(patience.Grant(call, At(0), At(3)));  // it has said nothing since
  EXPECT_TRUE(patience.Grant(call, At(2), At(3)));
  EXPECT_EQ(call.options.deadline, At(5));
  EXPECT_TRUE(patience.Grant(call, At(8), At(8)));
  EXPECT_EQ(call.options.deadline, At(9));  // when the whole call ends
  EXPECT_FALSE(patience.Grant(call, At(9), At(9)));
}

TEST(PatienceTest, ACallThatIsPassedOverIsNotLateForTheLoad) {
  Patience patience;
  Outstanding::Entry call = QueuedCall(0, 10);
  call.stream = 1;
  call.sent_at = At(0);
  Outstanding::Entry later = QueuedCall(4, 10, GetRequest{});
  later.sent_at = At(4);
  patience.NoteAnswered(later);  // which says nothing of writes
  EXPECT_TRUE(patience.Grant(call, At(5), At(5)));
  later.exchange = call.exchange;
  patience.NoteAnswered(later);
  EXPECT_FALSE(patience.Grant(call, At(5), At(5)));
}

}  // namespace
}  // namespace gyre
