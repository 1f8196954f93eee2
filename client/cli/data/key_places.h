// locate and inspect: which nodes are a key's replicas, and what each of them holds.
#pragma once

#include <string>

#include "client/cli/base/session.h"

namespace gyre::cli {

void Locate(Session& session, const std::string& key);
void Inspect(Session& session, const std::string& key);

}  // namespace gyre::cli
