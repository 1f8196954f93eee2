// A change of a row, as a store commits it.
#pragma once

#include <string>

#include "storage/format/record_codec.h"

namespace gyre {

// One change of one row. Several changes of one row in one commit are applied in order.
struct RowWrite {
  std::string row_key;
  RecordBytes before;  // nullptr: there was no row
  RecordBytes after;   // nullptr: the row is erased
};

}  // namespace gyre
