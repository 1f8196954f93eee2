// The conditions, projections and updates of one request, whether it gives them as expressions or as the old
// parameters.
#pragma once

#include <optional>
#include <string_view>

#include "client/gateways/dynamodb/expression/placeholders.h"
#include "client/gateways/dynamodb/expression/update.h"

namespace gyre::dynamodb {

// All methods throw Error.
class Clauses {
 public:
  // Refuses a request that mixes the two styles. `request` outlives this.
  explicit Clauses(Fields& request);

  // For example "FilterExpression" and "ScanFilter". Nothing if the request has neither.
  std::optional<Condition> ReadCondition(std::string_view expression, std::string_view old_parameter);
  Condition ReadKeyCondition();
  std::optional<Projection> ReadProjection();
  Update ReadUpdate();

  size_t placeholder_bytes() const { return placeholders_.bytes(); }

  // Refuses placeholders and parameters that nothing has used.
  void End() const;

 private:
  Fields& request_;
  Placeholders placeholders_;
};

}  // namespace gyre::dynamodb
