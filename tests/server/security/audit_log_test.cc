// The audit trail sums repetitions, loses no count, and keeps a caller's text within its line.
#include "server/security/audit_log.h"

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

namespace gyre {
namespace {

struct AuditLogTest : testing::Test {
  AuditLogTest() {
    log.WriteTo([this](std::string_view line) {
      EXPECT_EQ(line.find_first_of("\r\n"), line.size() - 1);
      if (has_room) lines.push_back(nlohmann::json::parse(line));
      return has_room;
    });
  }
  std::vector<uint64_t> Counts() const {
    std::vector<uint64_t> counts;
    counts.reserve(lines.size());
    for (const nlohmann::json& line : lines) counts.push_back(line.at("count").get<uint64_t>());
    return counts;
  }

  const AuditRecord scan = {.event = AuditEvent::kScan, .caller = "admin ada", .keyspace = "carts"};
  bool has_room = true;
  std::vector<nlohmann::json> lines;
  AuditLog log;
};

TEST_F(AuditLogTest, TheFirstIsWrittenAtOnceAndRepetitionsAreSummed) {
  log.Add(scan);
  log.Add(scan);
  log.Add(scan, 5);
  ASSERT_EQ(Counts(), std::vector<uint64_t>({1}));
  lines[0].erase("time");
  EXPECT_EQ(
      lines[0].dump(),
      R"({"caller":"admin ada","count":1,"event":"scan","keyspace":"carts","level":"info","message":"audit"})");
  log.Flush();
  log.Flush();
  log.Add(scan);
  EXPECT_EQ(Counts(), std::vector<uint64_t>({1, 6, 1}));
}

TEST_F(AuditLogTest, WhatABlockedLogRefusesIsWrittenLater) {
  has_room = false;
  log.Add(scan);
  log.Flush();
  log.Add(scan);
  has_room = true;
  log.Flush();
  EXPECT_EQ(Counts(), std::vector<uint64_t>({2}));
}

TEST_F(AuditLogTest, AFloodOfDenialsIsCountedInFewLinesAndHidesNothing) {
  constexpr uint64_t kCalls = 100'000;
  for (uint64_t i = 0; i < kCalls; ++i) {
    log.Add({.event = AuditEvent::kDenied,
             .caller = "client " + std::to_string(i % 1000),
             .keyspace = std::to_string(i)});
  }
  log.Flush();
  uint64_t counted = 0;
  for (const uint64_t count : Counts()) counted += count;
  EXPECT_EQ(counted, kCalls);
  EXPECT_EQ(lines.size(), 3 * AuditLog::kDenialsMax + 2);
  log.Add(scan);
  EXPECT_EQ(lines.back().at("keyspace"), "carts");
}

TEST_F(AuditLogTest, ManyOthersHideNeitherAChangeNorTheKeyspaceOfAScan) {
  for (size_t i = 0; i < AuditLog::kRecordsMax; ++i) {
    log.Add({.event = AuditEvent::kChange, .request = std::to_string(i)});
    log.Add({.event = AuditEvent::kScan, .address = std::to_string(i)});
  }
  log.Add({.event = AuditEvent::kChange, .request = "drop"});
  EXPECT_EQ(lines.back().at("request"), "drop");
  log.Add(scan);
  EXPECT_EQ(lines.back().at("keyspace"), "carts");
}

TEST_F(AuditLogTest, ACallersTextStaysText) {
  const std::string forged = "a\"}\n{\"event\":\"change\r";
  log.Add({.event = AuditEvent::kDenied, .keyspace = forged});
  log.Add({.event = AuditEvent::kDenied, .keyspace = "\xff" + std::string(1 << 20, 'k')});
  ASSERT_EQ(lines.size(), 2u);
  EXPECT_EQ(lines[0].at("keyspace"), forged);
  EXPECT_EQ(lines[1].at("keyspace"), "\xef\xbf\xbd" + std::string(255, 'k'));
}

}  // namespace
}  // namespace gyre
