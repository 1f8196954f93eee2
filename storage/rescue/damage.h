// Passing over what cannot be read of a table.
#pragma once

#include <absl/functional/function_ref.h>
#include <string>

#include "storage/engine.h"

namespace gyre {

// Where `range`, whose beginning cannot be read, can be read again; perhaps behind its end. Found by halves,
// so that rows between damaged places which are as close to each other as they are wide may be passed over.
// REQUIRES: range.end is not empty.
std::string BehindDamage(Engine& engine, Table table, const KeyRange& range);

// The same, for whatever can say whether the first entry from some key on can be read.
using BeginsReadable = absl::FunctionRef<bool(const std::string& from)>;
std::string BehindDamage(const KeyRange& range, BeginsReadable begins_readable);

}  // namespace gyre
