// Prints the result of a benchmark.
#pragma once

#include "client/cli/base/session.h"

namespace gyre::cli {

// `report` is the document of `gyre bench -o json`. A terminal gets it as tables, and a pipe as lines.
void PrintBenchReport(const Session& session, const Json& report);

}  // namespace gyre::cli
