// Messages whose types in the core differ from those on the wire have the bytes that release 0.6 sends and
// expects. The simulator cannot check that, because it passes the core's values.
#include <absl/strings/escaping.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/rpc/peer/convert_peer.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

std::string HexOf(Message message) {
  v1::PeerMessage wire;
  FromMessage(std::move(message), wire);
  return absl::BytesToHexString(wire.SerializeAsString());
}

// Checks both directions, and returns what was read.
template <typename Body>
Body ExpectBytes(const Body& body, const std::string& hex, OpId op = 7) {
  EXPECT_EQ(HexOf({op, body}), hex);
  v1::PeerMessage wire;
  EXPECT_TRUE(wire.ParseFromString(absl::HexStringToBytes(hex)));
  const Message read = ToMessage(std::move(wire)).value();
  EXPECT_EQ(HexOf(read), hex);
  EXPECT_TRUE(std::holds_alternative<Body>(read.body)) << hex;
  return std::holds_alternative<Body>(read.body) ? std::get<Body>(read.body) : Body{};
}

TEST(PeerBytes, OfAHeartbeat) {
  ExpectBytes(peer::Heartbeat{{.ready = Timestamp(1),
                               .confirmed = Timestamp(2),
                               .exchanged = Timestamp(3),
                               .cut = Timestamp(4),
                               .gc_watermark = Timestamp(5),
                               .incomplete = true,
                               .kept_cut = Timestamp(6)},
                              {.wall_ms = 7,
                               .steady = Instant(Duration(8)),
                               .echo = Instant(Duration(9)),
                               .ahead = Timestamp(10),
                               .checked_least_ms = 11,
                               .checked_most_ms = 12}},
              "0807724c09010000000000000011020000000000000019030000000000000021040000000000000029050000000000"
              "00003001380741060000000000000048085009710a00000000000000780b80010c");
  ExpectBytes(peer::Heartbeat{.notices = {.stopping = true}}, "080772025801");
  ExpectBytes(peer::Heartbeat{.notices = {.releases = true}}, "080772026001");
  ExpectBytes(peer::Heartbeat{.notices = {.owes_hints = true}}, "080772026801");
  ExpectBytes(peer::Heartbeat{.condition = {peer::Condition::Disk::kRefusesDeletes, Millis(5)}},
              "08077206880102900105");
}

TEST(PeerBytes, OfAPing) {
  ExpectBytes(peer::Ping{}, "08075200");
  ExpectBytes(peer::Pong{}, "08075a00");
  // The probe of a link differs from a ping only by the kind of its id.
  ExpectBytes(peer::CompareSums{}, "08878080808080808080015200", OfKind(OpKind::kHandoff, 7));
  ExpectBytes(peer::CompareSumsReply{}, "08878080808080808080015a00", OfKind(OpKind::kHandoff, 7));
}

TEST(PeerBytes, OfEachVote) {
  using enum peer::VoteResult;
  const std::pair<peer::VoteResult, std::string> votes[] = {
      {kGranted, "0807820109110300000000000000"},         {kOutbid, "080782010b0806110300000000000000"},
      {kAbstains, "080782010b0810110300000000000000"},    {kNoRoom, "080782010b0807110300000000000000"},
      {kOtherLayout, "080782010b080a110300000000000000"}, {kBusy, "080782010b0808110300000000000000"},
      {kFailed, "080782010b080f110300000000000000"}};
  for (const auto& [result, hex] : votes) {
    const peer::Vote vote = {.result = result, .ballot = Timestamp(3), .error = absl::StatusCode::kDataLoss};
    EXPECT_EQ(ExpectBytes(vote, hex).result, result);
  }
}

// Returns the message on the wire, and expects that it is read as it was sent.
template <typename Request>
v1::PeerMessage WireOf(const Request& request) {
  v1::PeerMessage wire;
  FromMessage({7, peer::Propose{MakeRowKey(1, 2, "k"), request}}, wire);
  Message read = ToMessage(v1::PeerMessage(wire)).value();
  EXPECT_TRUE(std::holds_alternative<Request>(std::get<peer::Propose>(read.body).request));
  v1::PeerMessage again;
  FromMessage(std::move(read), again);
  EXPECT_EQ(again.SerializeAsString(), wire.SerializeAsString());
  return wire;
}

TEST(PeerBytes, TellTheRequestsOfPaxosApart) {
  const RecordBytes record = EncodeRegister({}, Timestamp(kBallotStep));
  const auto fields = [](const v1::Propose& wire) {
    return std::tuple(wire.ballot(), wire.known(), wire.record(), wire.room());
  };
  EXPECT_THAT(fields(WireOf(peer::Read{Timestamp(3)}).propose()), testing::FieldsAre(0U, 3U, "", 0U));
  EXPECT_THAT(
      fields(WireOf(peer::Prepare{Timestamp(kBallotStep), Timestamp(3), peer::Room::kDeletes}).propose()),
      testing::FieldsAre(4096U, 3U, "", 1U));
  EXPECT_THAT(fields(WireOf(peer::Accept{record}).propose()), testing::FieldsAre(0U, 0U, *record, 2U));

  v1::PeerMessage wire = WireOf(peer::Offer{.ballot = Timestamp(kBallotStep),
                                            .base = Timestamp(3),
                                            .record = record,
                                            .token = 4,
                                            .cut = Timestamp(5)});
  EXPECT_THAT(fields(wire.offer().proposal()), testing::FieldsAre(4096U, 3U, *record, 2U));
  EXPECT_EQ(wire.offer().token(), 4U);
  EXPECT_EQ(wire.offer().cut(), 5U);
  wire.mutable_offer()->clear_token();
  EXPECT_FALSE(ToMessage(std::move(wire)).ok());
}

}  // namespace
}  // namespace gyre
