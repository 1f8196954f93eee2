// An import keeps the order of a row's siblings.
#include <deque>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/cli/import/write_row.h"
#include "gyre/mocks/mock_connection.h"

namespace gyre::cli {
namespace {

struct SiblingsOfRow : ::testing::Test {
  SiblingsOfRow() {
    ON_CALL(*mock, Send).WillByDefault([this](auto, auto exchange, auto) {
      sent.push_back(std::move(exchange));
    });
    row.key = "ada/city";
    row.values = {{"Rome", {}}, {"Paris", {}}};
    WriteRow(client, row, std::nullopt, /*again=*/false,
             [this](RowOutcome result) { outcome = std::move(result); });
  }
  void Respond(Reply reply) {
    ASSERT_EQ(sent.size(), 1u);
    std::exchange(sent, {}).front()->Done({.reply = std::move(reply)});
  }
  void ExpectPutsAfter(const GetResult& got) {
    Respond(got);
    for (const RowValue& value : row.values) {
      const auto& put = std::get<PutRequest>(sent.at(0)->request());
      EXPECT_EQ(put.value, value.bytes);
      EXPECT_EQ(put.context, got.context);
      Respond(PutResult{});
    }
  }

  std::shared_ptr<mocks::MockConnection> mock =
      std::make_shared<::testing::NiceMock<mocks::MockConnection>>();
  Client client{mock, {}};
  std::deque<std::shared_ptr<Exchange>> sent;
  Row row;
  std::optional<RowOutcome> outcome;
  const GetResult swapped = {{{"Paris"}, {"Rome"}}, "swapped"};
};

TEST_F(SiblingsOfRow, AreWrittenAgainIfTheyWereSwapped) {
  ExpectPutsAfter({.context = "absent"});
  ExpectPutsAfter(swapped);
  Respond(GetResult{{{"Rome"}, {"Paris"}}});
  EXPECT_EQ(outcome.value().written, 2u);
  EXPECT_EQ(outcome->code, kDone);
}

TEST_F(SiblingsOfRow, DoNotReplaceAConcurrentWrite) {
  ExpectPutsAfter({.context = "absent"});
  Respond(GetResult{{{"Paris"}, {"Oslo"}}});
  EXPECT_EQ(outcome.value().code, kDone);
}

TEST_F(SiblingsOfRow, FailIfTheyStaySwapped) {
  for (int round = 0; round < 4; ++round) ExpectPutsAfter(swapped);
  Respond(swapped);
  EXPECT_EQ(outcome.value().code, kOtherFailure);
}

}  // namespace
}  // namespace gyre::cli
