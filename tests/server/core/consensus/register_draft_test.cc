// What commands make of a register, and its bytes.
#include "server/core/consensus/register_draft.h"

#include <gtest/gtest.h>

#include "storage/causal/stable_cut.h"

namespace gyre {
namespace {

struct RegisterDraftTest : testing::Test {
  using enum WriteOutcome::Kind;

  RegisterCommand Put(std::string value, std::optional<uint64_t> if_version = {}) {
    return {.kind = RegisterCommand::Kind::kPut,
            .value = std::move(value),
            .if_version = if_version,
            .id = {1, ++ids},
            .stamp_ms = now_ms};
  }
  RegisterCommand Add(int64_t delta) {
    return {.kind = RegisterCommand::Kind::kAdd,
            .delta = delta,
            .keeps_expiry = true,
            .id = {1, ++ids},
            .stamp_ms = now_ms};
  }
  static RegisterCommand Retry(RegisterCommand command) {
    command.retry = true;
    return command;
  }
  // A round of its own, a millisecond later.
  WriteOutcome Do(RegisterCommand command) {
    const Timestamp ballot = Timestamp::FromMillis(++now_ms);
    RegisterDraft draft(*DecodeRegister(row), {ballot, now_ms, now_ms - 1000, 500});
    const WriteOutcome outcome = draft.Write(command);
    state = draft.Finish();
    row = EncodeRegister(state, ballot);
    EXPECT_EQ(*DecodeRegister(row), state);
    return outcome;
  }
  void ForgetAll() {
    for (size_t i = 0; i < Register::kRememberedMax; ++i) Do(Put("0"));
  }

  uint64_t now_ms = 1'800'000'000'000;
  uint64_t ids = 0;
  Register state;
  RecordBytes row;
};

TEST_F(RegisterDraftTest, AVersionIsOfItsWriteAndNotOfLaterRounds) {
  const uint64_t version = Do(Put("a", 0)).version;
  EXPECT_LT(version, uint64_t{1} << 53);
  EXPECT_EQ(Do(Put("b", 0)), (WriteOutcome{kNotSo, version}));
  EXPECT_EQ(Do(Put("c", version)).kind, kDone);
  EXPECT_EQ(state.value, "c");
}

TEST_F(RegisterDraftTest, AddTakesWholeDecimalNumbersOnly) {
  EXPECT_EQ(Do(Add(INT64_MIN)).sum, INT64_MIN);
  EXPECT_EQ(Do(Add(-1)).kind, kOverflow);
  EXPECT_EQ(Do(Add(INT64_MAX)).sum, -1);
  for (const char* value : {"", " 1", "1\n", "1.0", "0x1", "+1", "9223372036854775808"}) {
    Do(Put(value));
    EXPECT_EQ(Do(Add(1)).kind, kNoNumber) << value;
  }
}

TEST_F(RegisterDraftTest, ACounterKeepsItsExpiry) {
  RegisterCommand first = Add(5);
  first.expires_ms = now_ms + 3;
  Do(first);
  EXPECT_EQ(Do(Add(1)).sum, 6);
  EXPECT_EQ(Do(Add(1)).sum, 1);
}

TEST_F(RegisterDraftTest, ARetryIsToldWhatItsFirstAttemptDid) {
  const RegisterCommand add = Add(5);
  const WriteOutcome first = Do(add);
  Do(Add(1));
  EXPECT_EQ(Do(Retry(add)), first);
  EXPECT_EQ(Do(Retry(Add(1))).sum, 7);
}

TEST_F(RegisterDraftTest, ForgottenIsJudgedBeforeTheCondition) {
  RegisterCommand put = Put("a", 0);
  Do(put);
  ForgetAll();
  EXPECT_EQ(Do(Retry(put)).kind, kForgotten);
  put.proposed_ms = put.stamp_ms;  // in a further round of its coordinator
  EXPECT_EQ(Do(put).kind, kForgotten);
}

TEST_F(RegisterDraftTest, ABusyKeyTakesFirstAttemptsUnlessTheirRetryMayBeForgotten) {
  const RegisterCommand slow = Add(1);
  ForgetAll();
  ForgetAll();
  EXPECT_EQ(Do(slow).kind, kDone);
  const RegisterCommand overtaken = Add(1);
  Do(Retry(overtaken));
  ForgetAll();
  EXPECT_EQ(Do(overtaken).kind, kWrongStamp);
}

TEST_F(RegisterDraftTest, ARefusedRetryRefusesItsFirstAttempt) {
  Do(Put("a"));
  const RegisterCommand put = Put("b", 0);
  EXPECT_EQ(Do(Retry(put)).kind, kNotSo);
  Do({.kind = RegisterCommand::Kind::kDelete, .id = {2, 2}});
  EXPECT_EQ(Do(put).kind, kNotSo);
}

TEST_F(RegisterDraftTest, AStampOfAWrongClockIsRefused) {
  RegisterCommand put = Put("a");
  put.stamp_ms += 1000;
  EXPECT_EQ(Do(put).kind, kWrongStamp);
  put.stamp_ms -= 7000;
  EXPECT_EQ(Do(put).kind, kWrongStamp);
}

TEST_F(RegisterDraftTest, ACollectedRowMayHaveKnownARetry) {
  RegisterCommand put = Put("a");
  put.expires_ms = now_ms + 1000;
  Do(put);
  EXPECT_EQ(CollectibleFrom(*row).millis(), put.stamp_ms + Register::kRememberedMs);
  now_ms = put.stamp_ms + Register::kRememberedMs + 999;
  row = nullptr;
  EXPECT_EQ(Do(Retry(put)).kind, kForgotten);
}

TEST_F(RegisterDraftTest, AFullPartitionTakesNoNewKey) {
  RegisterCommand put = Put("a");
  put.may_create = false;
  EXPECT_EQ(Do(put).kind, kPartitionFull);
  Do(Put("b"));
  EXPECT_EQ(Do(put).kind, kDone);
}

TEST_F(RegisterDraftTest, ARowAtRestIs41BytesLargerThanOneOfSiblings) {
  ForgetAll();
  now_ms += Register::kRememberedMs;
  Do(Put(std::string(100, 'v')));
  Record siblings;
  ApplyPut(siblings,
           {.dot = {{1, 1}, Timestamp::FromMillis(now_ms)}, .write_id = {1, 1}, .value = state.value},
           nullptr);
  EXPECT_EQ(row->size() - EncodeRecord(siblings).size(), 41U);
}

TEST_F(RegisterDraftTest, NoPartOfARegisterIsOne) {
  Do(Put("a"));
  Record record = *DecodeRecord(*row);
  for (std::string& bytes = record.versions[0].value; !bytes.empty();) {
    bytes.pop_back();
    EXPECT_TRUE(absl::IsDataLoss(ShownRecord(record).status())) << bytes.size();
  }
}

}  // namespace
}  // namespace gyre
