// DynamoDB's numbers: decimals of up to 38 digits, from 1e-130 to below 1e126.
//
// A number is always held packed, as README.md describes. Equal numbers have equal bytes, and
// the bytes sort as the numbers do. So 1, 1.0 and 10e-1 are one key and one member of a set, and nothing
// needs to be unpacked to be compared.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace gyre::dynamodb {

// Throws a ValidationException for what is no number, or is beyond the limits. Takes time linear in the text.
std::string PackNumber(std::string_view text);
// Whether PackNumber can return these bytes. The other functions require it.
bool IsPackedNumber(std::string_view bytes);
// The canonical text: no exponent, no plus sign and no needless zero.
std::string NumberText(std::string_view packed);
// Exact. Throws a ValidationException if the result is beyond the limits; it is never rounded.
std::string AddNumbers(std::string_view left, std::string_view right);
std::string SubtractNumbers(std::string_view left, std::string_view right);
// What it counts toward the size of an item.
size_t NumberSize(std::string_view packed);

}  // namespace gyre::dynamodb
