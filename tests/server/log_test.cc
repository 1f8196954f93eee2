// What a line of the log looks like, for people and for programs.
#include "server/observe/log.h"

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>
#include <spdlog/spdlog.h>
#include <string>

namespace gyre {
namespace {

// What goes to stderr while `log` runs.
std::string Said(LogFormat format, const std::function<void()>& log) {
  testing::internal::CaptureStderr();
  SetUpLog(LogLevel::kInfo, format);
  log();
  spdlog::default_logger()->flush();
  return testing::internal::GetCapturedStderr();
}

const std::vector<LogField> kFields = {{"key", LogBytes("a \"b\"\n\\")}, {"took_ms", int64_t{12}}};

TEST(Log, FieldsFollowTheSentence) {
  const std::string line = Said(LogFormat::kText, [] { LogWarning("a put took 12 ms", kFields); });
  EXPECT_TRUE(line.ends_with(" warning a put took 12 ms key=\"a \\\"b\\\"\\\\x0a\\\\x5c\" took_ms=12\n"))
      << line;
}

TEST(Log, FieldsAreMembersOfTheJson) {
  const std::string line = Said(LogFormat::kJson, [] { LogWarning("a put took 12 ms", kFields); });
  const nlohmann::json json = nlohmann::json::parse(line);
  EXPECT_EQ(json["level"], "warning");
  EXPECT_EQ(json["message"], "a put took 12 ms");
  EXPECT_EQ(json["key"], "a \"b\"\\x0a\\x5c");
  EXPECT_EQ(json["took_ms"], 12);
  EXPECT_EQ(json.size(), 5u);
}

TEST(Log, ANameFollowsTheIdExceptInACommand) {
  NameNodeInLog(NodeId{0xa616ad2500000001}, "ant");
  for (const LogFormat format : {LogFormat::kText, LogFormat::kJson}) {
    const std::string line =
        Said(format, [] { spdlog::info("node a616ad2500000001: gyre cluster give-up a616ad2500000001"); });
    EXPECT_NE(line.find("node a616ad2500000001 (ant): gyre cluster give-up a616ad2500000001"), line.npos);
    EXPECT_EQ(line.find("(ant)"), line.rfind("(ant)")) << line;
  }
}

TEST(Log, OtherLinesHaveNoFields) {
  const auto plain = [] {
    LogWarning("first", kFields);
    spdlog::info("second");
  };
  const std::string lines = Said(LogFormat::kText, plain);
  EXPECT_TRUE(lines.ends_with("info    second\n")) << lines;
}

TEST(Log, BytesAreCutShortAndPrintable) {
  EXPECT_EQ(LogBytes(std::string("\0\xff z", 4)), "\\x00\\xff z");
  EXPECT_EQ(LogBytes(std::string(kLogBytesMax, 'k')), std::string(kLogBytesMax, 'k'));
  EXPECT_EQ(LogBytes(std::string(kLogBytesMax + 1, 'k')), std::string(kLogBytesMax, 'k') + "...");
}

}  // namespace
}  // namespace gyre
