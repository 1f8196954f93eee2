// One request on its way through an operation.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/gateways/base/caller.h"
#include "client/gateways/dynamodb/api/grants.h"
#include "client/gateways/dynamodb/item/fields.h"
#include "client/gateways/dynamodb/item/reply_items.h"
#include "client/gateways/dynamodb/protocol/admission.h"
#include "client/gateways/dynamodb/rows/item_writer.h"
#include "client/gateways/dynamodb/table/catalog.h"

namespace gyre::dynamodb {

// What the operator has chosen, by flags of the same names.
struct Policy {
  bool stores_settings_without_effect = false;
  uint8_t stream_shards = 4;
  uint32_t stream_shard_seconds = 0;
};

struct ApiRequest {
  std::string operation;  // such as "PutItem"
  std::string body;
  std::shared_ptr<const Grants> grants;
  std::string host = {};  // as the client calls this front
  Policy policy = {};
  gateway::Caller caller = {};
  // For the operations that can read or write: set to true once the request is known to change nothing.
  std::shared_ptr<bool> only_reads = {};
  bool always_reads = false;  // The operation cannot write.
};

// An operation ends its call exactly once: by Reply, Fail, Cancel or EndWith, or by throwing from a function
// that the call runs.
class Call : public std::enable_shared_from_this<Call> {
 public:
  using Operation = void (*)(const std::shared_ptr<Call>& call, Fields& request);
  // With a failure, `json` is empty or the reasons of a cancellation.
  using Done = std::function<void(Failure, ReplyText json)>;

  Call(Tables tables, Operation operation, ApiRequest request, Done done,
       std::optional<Seat> seat = std::nullopt)
      : tables_(tables),
        operation_(operation),
        request_(std::move(request)),
        done_(std::move(done)),
        seat_(seat) {}

  // Parses the body, and runs the operation. The JSON lives only until that returns. A transaction gets
  // only its outline (item/outline.h).
  void Run();

  void Reply(ReplyText json) { done_(std::nullopt, std::move(json)); }
  // The operation has changed nothing, unless it is an InternalServerError.
  void Fail(Error error);
  // Fails a transaction. `reasons` is a JSON list.
  void Cancel(Error error, ReplyText reasons) { done_(std::move(error), std::move(reasons)); }
  // Returns true if it has begun the operation again, because this run went by a cached description.
  bool RunAgainIfOutdated();
  // REQUIRES: the request has `only_reads`.
  void NoteThatItOnlyReads() const { *request_.only_reads = true; }
  // Ends the call with what `task` returns or throws.
  void EndWith(Task<std::string> task);

  // As Catalog::Fetch, but at once if the description is cached.
  void FindTable(const std::string& name, std::function<void(Failure, TableRef)> done);
  // Runs `then` with the descriptions of these active tables, at once if they are cached. It may throw Error.
  void WithTables(const std::vector<std::string>& names, std::function<void(std::vector<TableRef>)> then);
  template <typename Then>
  void WithTable(const std::string& name, Then then) {
    if (TableRef table = CachedTable(name)) return then(table);
    WithTables({name}, [then = std::move(then)](const std::vector<TableRef>& tables) mutable {
      then(tables.front());
    });
  }

  const Tables& tables() const { return tables_; }
  // REQUIRES: the request was admitted as a transaction.
  Seat& seat() { return *seat_; }
  std::string_view body() const { return request_.body; }
  const Grants& grants() const { return *request_.grants; }
  gateway::Caller caller() const { return request_.caller; }
  const Policy& policy() const { return request_.policy; }
  const std::string& host() const { return request_.host; }

 private:
  TableRef CachedTable(const std::string& name);

  const Tables tables_;
  const Operation operation_;
  const ApiRequest request_;
  const Done done_;
  std::optional<Seat> seat_;
  bool used_cache_ = false;
  bool avoids_cache_ = false;
};
using CallRef = std::shared_ptr<Call>;

// The name of a table or an index; throws a ValidationException if none can be called so. `what` names the
// parameter.
std::string CheckedName(std::string_view name, std::string_view what);
// From a name or an ARN. It is checked that the caller may do `verb` there.
std::string TableNamed(const Call& call, std::string_view name_or_arn, Verb verb);
std::string ArnOfTable(std::string_view name);

}  // namespace gyre::dynamodb
