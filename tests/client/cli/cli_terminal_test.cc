// Tables, sentences and numbers as a terminal shows them.
#include <gtest/gtest.h>

#include "client/cli/base/terminal.h"
#include "client/cli/base/text.h"
#include "client/cli/cluster/node_summary.h"

namespace gyre::cli {
namespace {

TEST(Terminal, NumbersAlignToTheRightAndColourTakesNoRoom) {
  const Table table{{{"STATE"}, {"KEYS"}, {""}},
                    {{{"up", Colour::kGreen}, CountCell(1'234'567), ""}, {"\x1b\n", "2", "x"}}};
  EXPECT_EQ(Rendered(table, {}), "STATE          KEYS\nup        1,234,567\n\\x1b\\x0a          2  x\n");
  EXPECT_EQ(Rendered(table, {.colour = true}),
            "STATE          KEYS\n\x1b[32mup\x1b[0m        1,234,567\n\\x1b\\x0a          2  x\n");
}

TEST(Terminal, APipeGetsItsOwnColumnsAndExactNumbers) {
  const Table table{{{"NODE"},
                     {"ID", Shown::kAlways, kNotPiped},
                     {"SIZE", Shown::kIfWide, "BYTES"},
                     {"BAR", Shown::kOnlyInPipe}},
                    {{TextCell("ant", "0123456789abcdef"), "01234567", BytesCell(1536), "#"}}};
  EXPECT_EQ(Rendered(table, {.terminal = false}),
            "NODE              BYTES  BAR\n0123456789abcdef  1536   #\n");
  EXPECT_EQ(Rendered(table, {.wide = true}), "NODE  ID           SIZE\nant   01234567  1.5 KiB\n");
}

TEST(Terminal, OptionalColumnsGoBeforeTextIsCut) {
  using enum Shown;
  const auto row = [](size_t length, bool wide) {
    const std::string lines = Rendered({{{"A"}, {"B", kIfItFits}, {"C", kIfItFits}, {"D", kIfWide}},
                                        {{std::string(length, 'a'), "1", "2", "3"}}},
                                       {.wide = wide});
    return lines.substr(lines.find('\n') + 1);
  };
  EXPECT_EQ(row(94, false), std::string(94, 'a') + "  1  2\n");
  EXPECT_EQ(row(95, false), std::string(95, 'a') + "  1\n");
  EXPECT_EQ(row(100, false), std::string(100, 'a') + "\n");
  EXPECT_EQ(row(101, false), std::string(49, 'a') + "..." + std::string(48, 'a') + "\n");
  EXPECT_EQ(row(101, true), std::string(101, 'a') + "  1  2  3\n");
}

TEST(Terminal, ACutSplitsNoCharacter) {
  std::string key;
  for (int i = 0; i < 200; ++i) key += "\u20ac";
  for (const std::string ends : {"", "a", "ab"})
    EXPECT_TRUE(
        IsUtf8(Rendered({{Column{"KEY"}}, {{Cell(std::string(ends).append(key).append(ends))}}}, {})));
}

TEST(Terminal, SentencesBreakBetweenWords) {
  const std::string word(96, 'w');
  EXPECT_EQ(Wrapped("  " + word + " a b", 4), "  " + word + " a\n    b");
  EXPECT_EQ(Wrapped(word + word + " a"), word + word + "\na");
  EXPECT_EQ(Wrapped(""), "");
}

TEST(Terminal, Units) {
  EXPECT_EQ(HumanBytes(0), "0 B");
  EXPECT_EQ(HumanBytes(1023), "1023 B");
  EXPECT_EQ(HumanBytes(1536), "1.5 KiB");
  EXPECT_EQ(HumanBytes(10'239), "10 KiB");
  EXPECT_EQ(HumanBytes((1 << 20) - 1), "1.0 MiB");
  EXPECT_EQ(HumanBytes(UINT64_MAX), "16 EiB");
  EXPECT_EQ(HumanCount(999), "999");
  EXPECT_EQ(HumanCount(1, "key"), "1 key");
  EXPECT_EQ(HumanCount(1'234'567, "key"), "1,234,567 keys");
  EXPECT_EQ(HumanDuration(250), "250ms");
  EXPECT_EQ(HumanDuration(200'999), "3m20s");
  EXPECT_EQ(HumanDuration(86'400'000), "1d");
}

TEST(Terminal, TheSummaryOfANodeAddsUpItsSeries) {
  const Table table =
      NodeSummary({.counters = {{R"(gyre_requests_total{code="OK",operation="get"})", 1000},
                                {R"(gyre_requests_total{code="UNAVAILABLE",operation="get"})", 2},
                                {R"(gyre_requests_total{code="OK",operation="put"})", 1},
                                {"gyre_hints_held", 3},
                                {"gyre_hints_held_bytes", 2048}}});
  EXPECT_EQ(table.rows.at(0).at(1).text, "1,002 gets, 1 put");
  EXPECT_EQ(table.rows.at(3).at(1).text, "0 rows (with tombstones and internal rows), 0 B to compact");
  EXPECT_EQ(table.rows.at(7).at(1).text, "3 held (2.0 KiB), 0 delivered");
}

}  // namespace
}  // namespace gyre::cli
