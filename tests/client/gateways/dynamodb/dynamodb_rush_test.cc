// Who gets through when many want one item, in simulated time. A write takes about 5 ms, and a read under 1.
#include "client/gateways/dynamodb/rows/reservation.h"
#include "tests/client/gateways/dynamodb/play.h"

namespace gyre::dynamodb {
namespace {

class Rush {
 public:
  struct Score {
    int done = 0;
    int failed = 0;
    uint64_t slowest_ms = 0;
  };

  explicit Rush(const Play::Setting& setting, uint64_t seed = 1) : world(seed), play(world, setting) {
    world.on_call = [this](const World::Front&, const Request& request) {
      const auto* const get = std::get_if<GetRequest>(&request);
      if (get != nullptr && get->key.ends_with(kEndOfPartition)) ++item_reads;
      const auto* const put = std::get_if<PutRequest>(&request);
      if (put != nullptr && put->key.size() == 2) on_row(put->key[0], *DecodeRow(put->value));
      return get != nullptr ? 0ms : 4ms;
    };
  }

  // So many clients send the request again and again for that time, and at least once.
  const Score& Repeat(World::Front& front, int clients, std::chrono::milliseconds time,
                      const std::map<char, Deed>& deeds) {
    Score& score = scores_.emplace_back();
    const Asked asked = {Play::kNoToken, deeds, deeds.size() > 1};
    for (int i = 0; i < clients; ++i) Spawn(Loop(front, asked, front.cluster.now() + time, score));
    return score;
  }

  World world;
  Play play;
  World::Front& a = world.AddFront();
  World::Front& b = world.AddFront();
  int item_reads = 0;
  std::function<void(char key, const Row&)> on_row = [](char, const Row&) {};  // sees each put of an item

 private:
  Task<> Loop(World::Front& front, Asked asked, Instant until, Score& score) {
    do {
      const uint64_t begun_ms = world.now_ms();
      Task<> asking = play.Ask(front, asked);
      asking.Begin();
      const Asked& noted = play.history().back();
      co_await asking;
      ++(noted.answer == Asked::Answer::kDone ? score.done : score.failed);
      score.slowest_ms = std::max(score.slowest_ms, world.now_ms() - begun_ms);
      co_await Pause(front.cluster, 200us);
    } while (front.cluster.now() < until && !front.is_dead);
  }

  std::list<Score> scores_;
};

std::map<char, Deed> Purchase() { return {{'x', Deed::kPut}, {'y', Deed::kAppend}}; }
std::map<char, Deed> Elsewhere() { return {{'p', Deed::kAppend}, {'q', Deed::kAppend}}; }

TEST(DynamoDbRush, BuyersOfOneItemTakeTurnsAndHoldUpNobodyElse) {
  Rush rush({"xy"});
  const auto& buyers = rush.Repeat(rush.a, 100, 1s, Purchase());
  const auto& bystander = rush.Repeat(rush.a, 1, 1s, Elsewhere());
  ASSERT_TRUE(rush.world.Run());
  EXPECT_EQ(buyers.failed + bystander.failed, 0);
  EXPECT_LT(bystander.slowest_ms, 30U);
  EXPECT_EQ(rush.a.cluster.counts->transaction_attempts, static_cast<uint64_t>(buyers.done + bystander.done));
}

TEST(DynamoDbRush, WaitersForADeadGatewayHoldUpNobodyElse) {
  Rush rush({"xy"});
  rush.on_row = [&](char, const Row&) { rush.b.mishap = [] { return Mishap{Mishap::Kind::kFrontDies}; }; };
  rush.Repeat(rush.b, 1, 0s, {{'x', Deed::kAppend}, {'y', Deed::kIsFirst}});
  const Rush::Score* readers = nullptr;
  rush.a.cluster.after(
      50ms, [&] { readers = &rush.Repeat(rush.a, 100, 0s, {{'x', Deed::kGet}, {'y', Deed::kGet}}); });
  const Rush::Score* bystander = nullptr;
  rush.a.cluster.after(60ms, [&] { bystander = &rush.Repeat(rush.a, 1, 1s, Elsewhere()); });
  ASSERT_TRUE(rush.world.Run());
  EXPECT_EQ(readers->done, 100);
  EXPECT_GT(readers->slowest_ms, 1900U);
  EXPECT_LT(bystander->slowest_ms, 30U);
}

TEST(DynamoDbRush, BuyersOfTwoGatewaysShareTheItem) {
  for (const bool has_stream : {false, true}) {
    Rush rush({.present = "xy", .has_stream = has_stream});
    const auto& at_a = rush.Repeat(rush.a, 10, 3s, Purchase());
    const auto& at_b = rush.Repeat(rush.b, 10, 3s, Purchase());
    ASSERT_TRUE(rush.world.Run());
    EXPECT_EQ(at_a.failed + at_b.failed, 0);
    EXPECT_GT(2 * std::min(at_a.done, at_b.done), std::max(at_a.done, at_b.done));
  }
}

TEST(DynamoDbRush, ReadersOfAbsentItemsLockNothing) {
  Rush rush({"x"});
  const uint64_t begun_ms = rush.world.now_ms();
  rush.on_row = [&](char, const Row& row) {
    EXPECT_FALSE(row.lock);
    EXPECT_LT(rush.world.now_ms(), begun_ms + 10) << "later readers find the stubs";
  };
  const auto& gets = rush.Repeat(rush.a, 24, 50ms, {{'x', Deed::kGet}, {'y', Deed::kGet}, {'z', Deed::kGet}});
  const auto& checks = rush.Repeat(rush.b, 24, 50ms, {{'y', Deed::kIsAbsent}, {'z', Deed::kIsAbsent}});
  ASSERT_TRUE(rush.world.Run());
  EXPECT_EQ(rush.a.cluster.counts->transaction_attempts, static_cast<uint64_t>(gets.done));
  EXPECT_EQ(rush.b.cluster.counts->transaction_attempts, static_cast<uint64_t>(checks.done));
}

TEST(DynamoDbRush, ReadersOfAnAbsentItemLeaveAFullPartitionFull) {
  Rush rush({"x"});
  rush.world.full_key = {'y', kEndOfPartition};
  const auto& readers = rush.Repeat(rush.a, 24, 50ms, {{'x', Deed::kGet}, {'y', Deed::kGet}});
  ASSERT_TRUE(rush.world.Run());
  EXPECT_EQ(readers.failed, 0);
  const auto& insert = rush.Repeat(rush.a, 1, 0s, {{'y', Deed::kInsert}});
  ASSERT_TRUE(rush.world.Run());
  EXPECT_EQ(insert.failed, 1);
}

TEST(DynamoDbRush, ReadersOfABusyItemCancelNobody) {
  for (const auto& writes : {Purchase(), {{'y', Deed::kAppend}}}) {
    Rush rush({"xy"});
    rush.on_row = [](char key, const Row& row) { EXPECT_FALSE(key == 'z' && row.lock); };
    const auto& writer = rush.Repeat(rush.b, 1, 150ms, writes);
    const auto& readers = rush.Repeat(rush.a, 30, 100ms, {{'y', Deed::kGet}, {'z', Deed::kGet}});
    ASSERT_TRUE(rush.world.Run());
    EXPECT_EQ(writer.failed + readers.failed, 0);
    EXPECT_LT(std::max(writer.slowest_ms, readers.slowest_ms), 100U);
  }
}

TEST(DynamoDbRush, ReadersGetPastTheirOwnGatewaysUpdatesOnASlowNetwork) {
  Rush rush({"xy"});
  rush.a.latency = 40ms;
  const auto& writer = rush.Repeat(rush.a, 4, 6s, {{'y', Deed::kAppend}});
  const auto& readers = rush.Repeat(rush.a, 20, 1s, {{'y', Deed::kGet}, {'z', Deed::kGet}});
  ASSERT_TRUE(rush.world.Run());
  EXPECT_EQ(writer.failed + readers.failed, 0);
}

TEST(DynamoDbRush, TransactionsStarveNoUpdate) {
  for (uint64_t seed = 0; seed < 8; ++seed) {
    SCOPED_TRACE(seed);
    Rush rush({.present = "xy", .has_index = (seed & 1) != 0, .has_stream = (seed & 2) != 0}, seed);
    const auto& transactions = rush.Repeat(rush.b, 1, 2s, Purchase());
    const auto& updates = rush.Repeat((seed & 4) != 0 ? rush.a : rush.b, 1, 2s, {{'y', Deed::kAppend}});
    ASSERT_TRUE(rush.world.Run());
    EXPECT_EQ(transactions.failed + updates.failed, 0);
    EXPECT_GE(10 * updates.done, 9 * transactions.done);
    EXPECT_LT(updates.slowest_ms, 200U);
    EXPECT_GE(transactions.done, 10);
  }
}

// Gateway A's puts are so slow that it loses every race. Once it aborts a transaction, B's client stops.
TEST(DynamoDbRush, AnUpdateAbortsAYoungTransactionAfterTwoSecondsOfWaitingForOthers) {
  Rush rush({"xy"});
  const uint64_t begun_ms = rush.world.now_ms();
  uint64_t aborted_ms = 0;
  rush.world.on_call = [&](const World::Front& front, const Request& request) {
    if (&front == &rush.a && std::holds_alternative<DeleteRequest>(request) && aborted_ms == 0) {
      aborted_ms = rush.world.now_ms() - begun_ms;
      rush.b.is_dead = true;
    }
    return !std::holds_alternative<PutRequest>(request) ? 0ms : &front == &rush.a ? 130ms : 50ms;
  };
  rush.Repeat(rush.b, 1, 6s, Purchase());
  const auto& update = rush.Repeat(rush.a, 1, 0s, {{'y', Deed::kAppend}});
  ASSERT_TRUE(rush.world.Run());
  EXPECT_EQ(update.done, 1);
  EXPECT_GE(aborted_ms, 2000U);
  EXPECT_LT(aborted_ms, 2300U);
}

// Reading z takes so long that y always has another version in step 3.
TEST(DynamoDbRush, ASlowReaderLocksAnItemThatOthersChangeOrWhoseStubTheyRemove) {
  for (const bool is_absent : {false, true}) {
    Rush rush({is_absent ? "z" : "yz"});
    rush.world.on_call = [](const World::Front&, const Request& request) {
      const auto* const get = std::get_if<GetRequest>(&request);
      return get != nullptr && get->key[0] == 'z' ? 200ms : 0ms;
    };
    for (auto time = 0ms; time < 6s; time += 70ms) {
      rush.b.cluster.after(time, [&] {
        if (is_absent) Spawn(rush.play.LockIfAbsent(rush.b, 'y'));
        if (!is_absent) rush.Repeat(rush.b, 1, 0s, {{'y', Deed::kAppend}});
      });
    }
    const auto& reader = rush.Repeat(rush.a, 1, 0s, {{'y', Deed::kGet}, {'z', Deed::kGet}});
    ASSERT_TRUE(rush.world.Run());
    EXPECT_EQ(reader.done, 1);
    EXPECT_EQ(rush.a.cluster.counts->transaction_attempts, is_absent ? 6U : 3U);
  }
}

TEST(DynamoDbRush, ReservationsEndWithTheTransactions) {
  Rush rush({.present = "xy", .has_stream = true});
  const uint64_t begun_ms = rush.world.now_ms();
  uint64_t last_ms = 0;
  rush.on_row = [&](char, const Row& row) {
    if (row.lock && IsReservation(*row.lock)) last_ms = rush.world.now_ms() - begun_ms;
  };
  rush.Repeat(rush.a, 1, 200ms, Purchase());
  for (World::Front* const front : {&rush.a, &rush.b}) rush.Repeat(*front, 1, 1s, {{'y', Deed::kAppend}});
  ASSERT_TRUE(rush.world.Run());
  EXPECT_GT(last_ms, 0U);
  EXPECT_LT(last_ms, 400U);
}

TEST(DynamoDbRush, AConsumerPassesTheSlotOfAWriterThatDiedWithAReservation) {
  Rush rush({.present = "xy", .has_stream = true});
  bool has_reserved = false;
  rush.on_row = [&](char, const Row& row) {
    rush.a.is_dead |= has_reserved;
    has_reserved |= row.lock && IsReservation(*row.lock);
  };
  rush.Repeat(rush.b, 1, 0s, Purchase());
  rush.a.cluster.after(14ms, [&] { rush.Repeat(rush.a, 1, 0s, {{'y', Deed::kAppend}}); });
  Spawn(rush.play.Consume(rush.b, 700ms));
  ASSERT_TRUE(rush.world.Run());
  ASSERT_TRUE(rush.a.is_dead);
  EXPECT_EQ(rush.b.cluster.counts->stream_slots_voided, 1U);
}

TEST(DynamoDbRush, LargeLocksArePutAFewAtATimeAndNotKept) {
  Rush rush({});
  rush.play.filler_bytes = 400'000;
  std::map<char, Deed> deeds;
  for (char key = 'a'; key < 'a' + 20; ++key) deeds[key] = Deed::kAppend;
  std::multiset<uint64_t> sent_ms;
  ptrdiff_t most_at_once = 0;
  rush.on_row = [&](char, const Row&) {
    sent_ms.insert(rush.world.now_ms());
    most_at_once =
        std::max(most_at_once, std::distance(sent_ms.lower_bound(rush.world.now_ms() - 3), sent_ms.end()));
  };
  const auto& score = rush.Repeat(rush.a, 1, 0s, deeds);
  ASSERT_TRUE(rush.world.Run());
  EXPECT_EQ(score.done, 1);
  EXPECT_EQ(most_at_once, 7) << "24 MiB, for eight copies of each";
  EXPECT_EQ(rush.item_reads, 4 * 20) << "for its size, the lock, the check and the release";
}

TEST(DynamoDbTurns, OnlyThoseThatAreNextCannotBeOvertaken) {
  using enum Turns::Standing;
  Turns turns;
  const Turns::Uses reads_1 = {{1, false}};
  const Turns::Uses next = {{1, true}, {2, true}};
  const Turns::Uses later = {{1, true}, {3, true}};
  EXPECT_EQ(turns.TryToTake(reads_1), kTaken);
  EXPECT_EQ(turns.TryToTake(reads_1), kTaken);
  EXPECT_EQ(turns.TryToTake(next), kNext);
  std::optional<bool> ends[2];
  Spawn(Into(ends[0], turns.Await(next, Instant(5s))));
  Spawn(Into(ends[1], turns.Await(later, Instant(5s))));
  EXPECT_EQ(turns.TryToTake(reads_1), kInCrowd);
  EXPECT_EQ(turns.TryToTake({{2, true}}), kInCrowd);
  EXPECT_EQ(turns.TryToTake({{3, true}}), kTaken);
  turns.Leave(reads_1, Instant(1s));
  EXPECT_THAT(ends, ElementsAre(std::nullopt, std::nullopt));
  turns.Leave(reads_1, Instant(1s));
  EXPECT_THAT(ends, ElementsAre(true, std::nullopt));
  turns.Expire(Instant(5s));
  EXPECT_THAT(ends, ElementsAre(true, false));
}

TEST(DynamoDbAdmission, ACrowdLeavesRoomForOtherWaiters) {
  World world(1);
  World::Front& front = world.AddFront();
  Seat seat(front.admission, 0, 1 << 20);
  seat.Weigh(255 << 10);  // It counts as just under 1 MiB.
  for (int round = 0; round < 2; ++round) {
    std::string ends;
    for (const char who : std::string_view("cccccccooo")) {
      front.admission.seats().Enter(seat.bytes(), [] {});
      Spawn(seat.StepAside(Pause(front.cluster, 1s), who == 'c'), [&, who](const Failure& failure) {
        ends += failure ? '-' : who;
        front.admission.seats().Leave(seat.bytes());
      });
    }
    ASSERT_TRUE(world.Run());
    EXPECT_EQ(ends, "--ccccccoo");
  }
}

TEST(DynamoDbAdmission, AWaiterReturnsBeforeNewcomersAndIsNeverOverrun) {
  Turnstile turnstile(1);
  std::string begun;
  for (const char name : {'a', 'b'}) turnstile.Enter(1, [&, name] { begun += name; });
  for (const char name : {'c', 'd'}) turnstile.Reenter(1, [&, name] { begun += name; });
  turnstile.Leave(1);
  turnstile.Overrun(std::chrono::steady_clock::now() + 1h);
  EXPECT_EQ(begun, "acb");
}

}  // namespace
}  // namespace gyre::dynamodb
