// The words that DynamoDB does not take as attribute names in an expression.
//
// Gyre's grammar needs few of them. It refuses all, so that a program that was tested here also runs on
// DynamoDB.
#pragma once

#include <string_view>

namespace gyre::dynamodb {

// In upper or lower case.
bool IsReservedWord(std::string_view word);

}  // namespace gyre::dynamodb
