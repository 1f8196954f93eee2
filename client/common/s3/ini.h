// The format of ~/.aws/config and ~/.aws/credentials.
#pragma once

#include <absl/status/statusor.h>
#include <map>
#include <string>
#include <string_view>

namespace gyre::backup::s3 {

// Names are in lower case. An `endpoint_url` that is indented below "s3 =" is named "s3.endpoint_url".
using IniSection = std::map<std::string, std::string>;
using Ini = std::map<std::string, IniSection>;

// Accepts byte order marks, any line ends, comments and quotes. A value may go on in indented lines, which
// are joined by spaces. An error has the number of the line and never its text, which may be a key.
absl::StatusOr<Ini> ParseIni(std::string_view bytes);

// A file that is absent counts as empty.
absl::StatusOr<Ini> ReadIni(const std::string& path);

}  // namespace gyre::backup::s3
