// A text file gives the same text in each encoding that has a byte order mark.
#include "proto/support/text/encoding.h"

#include <gtest/gtest.h>

#include "proto/support/text/utf8.h"

namespace gyre {
namespace {

using std::literals::operator""sv;

TEST(DecodeText, TheMarkNamesTheEncoding) {
  for (const std::string_view bytes : {"\xc3\xa9!"sv, "\xef\xbb\xbf\xc3\xa9!"sv, "\xff\xfe\xe9\0!\0"sv,
                                       "\xfe\xff\0\xe9\0!"sv, "\xff\xfe\0\0\xe9\0\0\0!\0\0\0"sv})
    EXPECT_EQ(DecodeText(bytes).value_or("refused"), "\xc3\xa9!");
}

TEST(DecodeText, WhatIsNoTextIsRefused) {
  for (const std::string_view bytes : {"[\0n\0"sv, "\xff\xfe!"sv, "\x1f\x8b\x08\0"sv})
    EXPECT_EQ(DecodeText(bytes).status().code(), absl::StatusCode::kInvalidArgument);
}

TEST(Utf8, TextIsCutAndCountedByCharacters) {
  constexpr std::string_view kText = "a\xe6\x9d\xb1z";
  EXPECT_EQ(CountCharacters(kText), 3u);
  EXPECT_EQ(Utf8Prefix(kText, 3), "a");
  EXPECT_EQ(Utf8Prefix(kText, 4), "a\xe6\x9d\xb1");
  EXPECT_EQ(Utf8SequenceBytes(kText.substr(1)), 3u);
  EXPECT_EQ(Utf8SequenceBytes(kText.substr(2)), 0u);
}

}  // namespace
}  // namespace gyre
