// JSON as one line of text. A pure function.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

namespace gyre::http {

// Ends with a line end. A message may quote bytes of the request that are not UTF-8, so those are replaced.
std::string JsonLine(const nlohmann::ordered_json& json);

}  // namespace gyre::http
