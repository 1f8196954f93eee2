// The words of DynamoDB that are part of its protocol.
//
// Many errors share one type, so some programs tell them apart by a phrase of the message. Add one here only
// if a public program matches it. All other messages are our own.
#pragma once

#include <string>
#include <string_view>

namespace gyre::dynamodb::phrases {

// Programs compare the whole message with these, so nothing may be added.
inline constexpr char kConditionFailed[] = "The conditional request failed";
inline constexpr char kPathHasNoParent[] =
    "The document path provided in the update expression is invalid for update";
inline constexpr char kExpiryIsOn[] = "TimeToLive is already enabled";
inline std::string NoTable(std::string_view name) {
  return "Requested resource not found: Table: " + std::string(name) + " not found";
}

// Programs parse what follows these: the word; the codes of the reasons, in brackets.
inline constexpr char kReservedWord[] = "Attribute name is a reserved keyword; reserved keyword: ";
inline constexpr char kCancelled[] =
    "Transaction cancelled, please refer cancellation reasons for specific reasons ";

// Programs search for these, so our own explanation follows.
inline constexpr char kItemTooLarge[] = "Item size has exceeded the maximum allowed size";
inline constexpr char kDuplicateItem[] = "Duplicate primary key exists in table";
inline constexpr char kNotFound[] = "Requested resource not found";

}  // namespace gyre::dynamodb::phrases
