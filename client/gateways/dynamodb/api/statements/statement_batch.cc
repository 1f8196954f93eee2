// BatchExecuteStatement. Each statement succeeds or fails by itself.
//
// An SDK repeats a request that fails as a whole, and `SET n = n + 1` would then count twice. So once any
// statement may have written, all errors go into the list of responses.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "client/gateways/dynamodb/api/operations.h"
#include "client/gateways/dynamodb/api/statements/item_statement.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kBatchStatementsMax = 25;

// Nothing was changed, and the same statement may succeed later.
bool IsTransient(const Error& error) {
  using enum Error::Kind;
  return error.kind() == kThrottled || error.kind() == kConflict || error.kind() == kUnavailable ||
         error.kind() == kNoKeyspace || error.kind() == kTooFewMembers;
}

std::string_view CodeInBatch(const Error& error) {
  switch (error.kind()) {
    case Error::Kind::kValidation:
    case Error::Kind::kSerialization:
      return "ValidationError";
    case Error::Kind::kNotFound:
      return "ResourceNotFound";
    case Error::Kind::kAccessDenied:
      return "AccessDenied";
    case Error::Kind::kConditionFailed:
      return "ConditionalCheckFailed";
    case Error::Kind::kDuplicateItem:
      return "DuplicateItem";
    case Error::Kind::kCollectionFull:
      return "ItemCollectionSizeLimitExceeded";
    default:
      return IsTransient(error) ? "ThrottlingError" : "InternalServerError";
  }
}

class StatementBatch : public std::enable_shared_from_this<StatementBatch> {
 public:
  StatementBatch(CallRef call, Fields& request) : call_(std::move(call)), none_(request) {
    bool reads = false;
    bool writes = false;
    for (const json::value& given : ListOfStatements(request, "Statements", kBatchStatementsMax)) {
      Member& member = members_.emplace_back();
      member.failure = Caught([&] {
        Fields fields(given, "a statement");
        member.statement = ReadStatement(*call_, fields, SentIn::kBatch);
        fields.End();
      });
      if (member.failure) continue;
      (member.statement.is_select() ? reads : writes) = true;
      tables_.emplace(member.statement.table, nullptr);
    }
    request.End();
    if (reads && writes) throw Invalid("a batch cannot mix SELECT with writes; send two batches");
    if (!writes) call_->NoteThatItOnlyReads();
  }

  void Start() {
    if (tables_.empty()) return End();
    const auto each_done = AfterAll(tables_.size(), [self = shared_from_this()](Failure failure) {
      if (!failure) failure = Caught([&] { self->Run(); });
      if (failure) self->call_->Fail(*std::move(failure));
    });
    for (auto& [name, table] : tables_) {
      call_->FindTable(name, [&place = table, each_done](const Failure& failure, TableRef found) {
        place = std::move(found);
        each_done(failure && failure->kind() == Error::Kind::kNotFound ? std::nullopt : failure);
      });
    }
  }

 private:
  struct Member {
    RequestedStatement statement;
    std::unique_ptr<ItemStatement> run;  // nullptr if it is refused before it runs
    Failure failure;
  };

  // Throws only before any statement has begun.
  void Run() {
    std::set<std::pair<const Table*, std::string_view>> items;
    for (Member& member : members_) {
      if (member.failure) continue;
      const TableRef& table = tables_.at(member.statement.table);
      member.failure = Caught([&] {
        if (table == nullptr) throw NoSuchTable(member.statement.table);
        member.run =
            std::make_unique<ItemStatement>(std::move(member.statement), table, none_, &reply_bytes_);
      });
      if (member.failure && table != nullptr && call_->RunAgainIfOutdated()) return;
      if (member.run && !items.emplace(table.get(), member.run->row_key()).second)
        throw Invalid("the keys for the table ", Quoted(table->name),
                      " contain duplicates; send one statement for each item");
    }
    if (items.empty()) return End();
    const auto each_done =
        AfterAll(items.size(), [self = shared_from_this()](const Failure&) { self->End(); });
    for (Member& member : members_) {
      if (!member.run) continue;
      member.run->Run(*call_, [&member, each_done](Failure failure) {
        member.failure = std::move(failure);
        each_done(std::nullopt);
      });
    }
  }

  void End() const {
    const auto is_transient = [](const Member& member) {
      return member.failure && IsTransient(*member.failure);
    };
    if (std::ranges::all_of(members_, is_transient)) return call_->Fail(*members_.front().failure);
    std::string responses;
    for (const Member& member : members_) NextElement(responses) += ResponseTo(member);
    JsonWriter reply;
    reply.List("Responses", responses);
    if (none_.is_wanted()) reply.List("ConsumedCapacity", Capacities());
    call_->Reply(reply.Finish());
  }

  static std::string ResponseTo(const Member& member) {
    JsonWriter response;
    if (member.run) AppendJsonString(member.run->table().name, response.Member("TableName"));
    if (member.failure) {
      JsonWriter error;
      AppendJsonString(CodeInBatch(*member.failure), error.Member("Code"));
      AppendJsonString(member.failure->message(), error.Member("Message"));
      if (!member.failure->details_json().empty()) error.Member("Item") += member.failure->details_json();
      response.Member("Error") += error.Finish();
    } else if (!member.run->item_json().empty()) {
      response.Member("Item") += member.run->item_json();
    }
    return response.Finish();
  }

  // One for each table, in the order of the statements.
  std::string Capacities() const {
    std::set<const Table*> listed;
    std::string list;
    for (const Member& first : members_) {
      if (!first.run || !listed.insert(&first.run->table()).second) continue;
      Capacity sum = none_;
      for (const Member& member : members_) {
        if (!member.failure && &member.run->table() == &first.run->table()) sum.Add(member.run->consumed());
      }
      NextElement(list) += sum.Json(first.run->table());
    }
    return list;
  }

  const CallRef call_;
  const Capacity none_;
  ItemStatement::ReplyBytes reply_bytes_ = 0;
  std::vector<Member> members_;
  std::map<std::string, TableRef> tables_;  // nullptr: there is no such table
};

}  // namespace

void BatchExecuteStatement(const CallRef& call, Fields& request) {
  std::make_shared<StatementBatch>(call, request)->Start();
}

}  // namespace gyre::dynamodb
