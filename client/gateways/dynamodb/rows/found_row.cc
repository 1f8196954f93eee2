// Gets and decodes.
#include "client/gateways/dynamodb/rows/found_row.h"

#include <utility>

namespace gyre::dynamodb {

FoundRow RowIn(std::vector<sdk_v1::Value> values) {
  if (values.empty()) return {};
  std::optional<Row> row = DecodeRow(std::move(values.front().bytes));
  if (!row)
    throw Error(
        Error::Kind::kInternal,
        "a row of the table has an unknown format. A newer gyre-dynamodb wrote it, or another program did");
  return {*std::move(row), values.front().version, values.front().expires_at_ms};
}

Task<FoundRow> ReadRow(Cluster& cluster, std::string keyspace, std::string row_key) {
  GetResult got = co_await GetKey(cluster, std::move(keyspace), std::move(row_key));
  co_return RowIn(std::move(got.values));
}

}  // namespace gyre::dynamodb
