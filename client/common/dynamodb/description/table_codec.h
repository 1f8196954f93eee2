// Descriptions as the rows of the catalog. README.md has the format.
//
// Errors: UNIMPLEMENTED for the format of a later release, and DATA_LOSS for anything else.
#pragma once

#include <absl/status/statusor.h>

#include "client/common/dynamodb/description/description.h"

namespace gyre::dynamodb {

// REQUIRES: all `settings` are JSON objects.
std::string EncodeTable(const TableDescription& table);
absl::StatusOr<TableDescription> ParseTable(std::string_view text);

std::string EncodeStream(const Stream& stream);
absl::StatusOr<Stream> ParseStream(std::string_view text);

}  // namespace gyre::dynamodb
