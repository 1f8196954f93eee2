// Items as JSON, for the tests of the DynamoDB front.
#pragma once

#include <algorithm>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <string>

#include "client/gateways/dynamodb/item/error.h"
#include "client/gateways/dynamodb/item/value_json.h"

namespace gyre::dynamodb {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// Tests write ' for ", and get it back so.
inline std::string Requoted(std::string text, char from, char to) {
  std::ranges::replace(text, from, to);
  return text;
}

inline json::value JsonOf(const std::string& text) { return ParseJson(Requoted(text, '\'', '"')); }

inline Item ItemOf(const std::string& text) { return ItemFromJson(JsonOf(text), "item"); }

inline std::string TextOf(const Item& item) {
  std::string text;
  AppendItemJson(item, text);
  return Requoted(text, '"', '\'');
}

// The message that `step` throws; "no error" if it throws none.
template <typename Step>
std::string RefusalOf(Step step) {
  try {
    step();
  } catch (const Error& error) {
    return error.message();
  }
  return "no error";
}

}  // namespace gyre::dynamodb
