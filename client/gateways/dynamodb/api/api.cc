// Finds the operation, admits the request, and words its end.
#include "client/gateways/dynamodb/api/api.h"

#include <algorithm>
#include <utility>

#include "client/gateways/dynamodb/api/json_writer.h"
#include "client/gateways/dynamodb/api/operations.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kItemWorkBytes = 256 << 10;

struct Served {
  enum class Kind : uint8_t { kRead, kWrite, kStatements, kBlocking };
  std::string_view name;
  Call::Operation run;
  Kind kind = Kind::kBlocking;
  size_t work_bytes = kItemWorkBytes;  // for what it reads from the cluster
  bool is_per_action = false;          // It is a transaction, and its Seat replaces `work_bytes`.
};
constexpr Served kServed[] = {{"GetItem", GetItem, Served::Kind::kRead},
                              {"PutItem", PutItem, Served::Kind::kWrite},
                              {"UpdateItem", UpdateItem, Served::Kind::kWrite},
                              {"DeleteItem", DeleteItem, Served::Kind::kWrite},
                              {"Query", Query, Served::Kind::kRead, 4 << 20},
                              {"Scan", Scan, Served::Kind::kRead, 4 << 20},
                              {"BatchGetItem", BatchGetItem, Served::Kind::kRead, 24 << 20},
                              {"BatchWriteItem", BatchWriteItem, Served::Kind::kWrite, 2 << 20},
                              {"TransactWriteItems", TransactWriteItems, Served::Kind::kWrite, 0, true},
                              {"TransactGetItems", TransactGetItems, Served::Kind::kRead, 0, true},
                              {"ExecuteStatement", ExecuteStatement, Served::Kind::kStatements},
                              {"BatchExecuteStatement", BatchExecuteStatement, Served::Kind::kStatements},
                              {"ExecuteTransaction", ExecuteTransaction, Served::Kind::kStatements},
                              {"GetShardIterator", GetShardIterator, Served::Kind::kRead, 4 << 20},
                              {"GetRecords", GetRecords, Served::Kind::kRead, 4 << 20},
                              {"ListStreams", ListStreams},
                              {"DescribeStream", DescribeStream},
                              {"CreateTable", CreateTable},
                              {"UpdateTable", UpdateTable},
                              {"DeleteTable", DeleteTable},
                              {"DescribeTable", DescribeTable},
                              {"ListTables", ListTables},
                              {"UpdateTimeToLive", UpdateTimeToLive},
                              {"DescribeTimeToLive", DescribeTimeToLive},
                              {"TagResource", TagResource},
                              {"UntagResource", UntagResource},
                              {"ListTagsOfResource", ListTagsOfResource},
                              {"DescribeEndpoints", DescribeEndpoints},
                              {"DescribeLimits", DescribeLimits},
                              {"DescribeContinuousBackups", DescribeContinuousBackups},
                              {"UpdateContinuousBackups", UpdateContinuousBackups},
                              {"UpdateContributorInsights", UpdateContributorInsights},
                              {"DescribeContributorInsights", DescribeContributorInsights},
                              {"DisableKinesisStreamingDestination", DisableKinesisStreamingDestination},
                              {"DescribeKinesisStreamingDestination", DescribeKinesisStreamingDestination},
                              {"DeleteResourcePolicy", DeleteResourcePolicy}};

constexpr size_t kBytesPerBodyByte = 20;  // as JSON, as values, and as the rows that are sent
constexpr size_t kBlockingBodyBytesMax = 256 << 10;
constexpr size_t kBlockingWorkBytes = 16 << 20;
constexpr std::chrono::seconds kWaitToBeginMax{5};

// What the names of DynamoDB's other operations contain, and what to say of them.
constexpr std::pair<std::string_view, std::string_view> kRefused[] = {
    {"Kinesis", "Kinesis; read the table's own stream"},
    {"Backup", "DynamoDB's backups; use gyre cluster backup"},
    {"Restore", "DynamoDB's backups; use gyre cluster restore"},
    {"Export", "exports by request; run gyre-dynamodb export"},
    {"Import", "imports by request; run gyre-dynamodb import"},
    {"GlobalTable", "global tables; give the cluster nodes in several zones instead"},
    {"Vector", "vector search; keep the vectors in a search engine"}};

Error Unsupported(std::string_view operation) {
  for (const auto& [part, why] : kRefused) {
    if (operation.contains(part))
      return {Error::Kind::kUnknownOperation,
              Join(Quoted(operation), " is refused: Gyre does not support ", why)};
  }
  return {Error::Kind::kUnknownOperation, Join("Gyre has no operation ", Quoted(operation),
                                               "; docs/using/dynamodb.md lists those that it has")};
}

// An upper bound, for a body that is not parsed yet. Each action has the member TableName or Statement, which
// can only be spelled otherwise by an escape.
size_t ActionsIn(std::string_view body) {
  size_t actions = 0;
  for (const std::string_view sign : {"TableName", "\"Statement\"", "\\u004", "\\u005", "\\u006", "\\u007"}) {
    for (size_t at = body.find(sign); at != body.npos && actions < kTransactItemsMax;
         at = body.find(sign, at + 1))
      ++actions;
  }
  return actions;
}

// Text takes its own size once it is parsed, but each value and each part of an expression takes a node.
// Punctuation tells roughly how many those are.
size_t ParsedBytesOf(std::string_view body) {
  constexpr std::string_view kMarks = "{[(,.:=<>";
  constexpr size_t kBytesPerMark = 64;
  size_t marks = 0;
  for (const char mark : kMarks) marks += static_cast<size_t>(std::ranges::count(body, mark));
  return std::min(body.size() + kBytesPerMark * marks, kBytesPerBodyByte * body.size());
}

struct WireError {
  std::string_view prefix;
  std::string_view name;
  int http_status = 400;
};

WireError WireErrorOf(Error::Kind kind) {
  constexpr std::string_view kDynamoDb = "com.amazonaws.dynamodb.v20120810#";
  constexpr std::string_view kService = "com.amazon.coral.service#";
  switch (kind) {
    case Error::Kind::kValidation:
      return {"com.amazon.coral.validate#", "ValidationException"};
    case Error::Kind::kSerialization:
      return {kService, "SerializationException"};
    case Error::Kind::kNotFound:
      return {kDynamoDb, "ResourceNotFoundException"};
    case Error::Kind::kInUse:
      return {kDynamoDb, "ResourceInUseException"};
    case Error::Kind::kLimitExceeded:
      return {kDynamoDb, "LimitExceededException"};
    case Error::Kind::kConditionFailed:
      return {kDynamoDb, "ConditionalCheckFailedException"};
    case Error::Kind::kDuplicateItem:
      return {kDynamoDb, "DuplicateItemException"};
    case Error::Kind::kCollectionFull:
      return {kDynamoDb, "ItemCollectionSizeLimitExceededException"};
    case Error::Kind::kCancelled:
      return {kDynamoDb, "TransactionCanceledException"};
    case Error::Kind::kTokenMismatch:
      return {kDynamoDb, "IdempotentParameterMismatchException"};
    case Error::Kind::kTokenInProgress:
      return {kDynamoDb, "TransactionInProgressException"};
    case Error::Kind::kExpiredIterator:
      return {kDynamoDb, "ExpiredIteratorException"};
    case Error::Kind::kTrimmed:
      return {kDynamoDb, "TrimmedDataAccessException"};
    case Error::Kind::kUnknownOperation:
      return {kService, "UnknownOperationException"};
    case Error::Kind::kNoSignature:
      return {kService, "MissingAuthenticationTokenException"};
    case Error::Kind::kBadSignature:
      return {kService, "InvalidSignatureException"};
    case Error::Kind::kUnknownKey:
      return {kService, "UnrecognizedClientException"};
    case Error::Kind::kAccessDenied:
      return {kService, "AccessDeniedException"};
    case Error::Kind::kThrottled:
    case Error::Kind::kConflict:
      return {"com.amazon.coral.availability#", "ThrottlingException"};
    case Error::Kind::kUnavailable:
    case Error::Kind::kNoKeyspace:
    case Error::Kind::kTooFewMembers:
      return {kService, "ServiceUnavailable", 503};
    case Error::Kind::kInternal:
      break;
  }
  return {kDynamoDb, "InternalServerError", 500};
}

}  // namespace

ApiReply ReplyOf(const Error& error, ReplyText reasons) {
  const WireError wire = WireErrorOf(error.kind());
  JsonWriter json;
  AppendJsonString(Join(wire.prefix, wire.name), json.Member("__type"));
  using enum Error::Kind;
  // DynamoDB's model spells the member so for these three, and some SDKs look for no other.
  const bool is_of_transaction =
      error.kind() == kCancelled || error.kind() == kTokenMismatch || error.kind() == kTokenInProgress;
  AppendJsonString(error.message(), json.Member(is_of_transaction ? "Message" : "message"));
  if (!error.details_json().empty()) json.Member("Item") += error.details_json();
  if (reasons.empty()) return {wire.http_status, json.Finish()};
  ReplyText body(json.Member("CancellationReasons"));
  body.Append(std::move(reasons));
  body.AppendText("}");
  return {.http_status = wire.http_status, .body = std::move(body), .changed_nothing = true};
}

Api::Api(Tables tables, std::function<void(std::function<void()>)> run_blocking, size_t work_bytes)
    : tables_(tables),
      run_blocking_(std::move(run_blocking)),
      of_items_(work_bytes / 2),
      of_many_items_(work_bytes / 2),
      of_transactions_(work_bytes / 4),
      of_streams_(work_bytes / 4),
      of_tables_(kBlockingWorkBytes),
      requests_(prometheus::BuildCounter()
                    .Name("gyre_dynamodb_requests_total")
                    .Help("Requests answered, by operation and by result: OK or the type of the error.")
                    .Register(metrics_)),
      seconds_(prometheus::BuildHistogram()
                   .Name("gyre_dynamodb_request_seconds")
                   .Help("Time from receiving a complete request to its reply, in seconds.")
                   .Register(metrics_)) {}

void Api::Handle(ApiRequest request, std::function<void(ApiReply)> done) {
  const auto arrived = std::chrono::steady_clock::now();
  const Served* const served = std::ranges::find(kServed, request.operation, &Served::name);
  const std::string_view counted_as = served == std::end(kServed) ? "other" : served->name;
  const bool blocks = served != std::end(kServed) && served->kind == Served::Kind::kBlocking;
  if (served == std::end(kServed) || (blocks && request.body.size() > kBlockingBodyBytesMax)) {
    const Error refusal = blocks ? Invalid("a request that manages a table may have at most 256 KB")
                                 : Unsupported(request.operation);
    Count(counted_as, refusal, {});
    return done(ReplyOf(refusal));
  }
  const Served* const admitted =
      std::ranges::find(kServed, AdmittedAs(served->name, request.body), &Served::name);
  const bool reads_stream = served->run == GetRecords || served->run == GetShardIterator;
  Turnstile& turnstile = blocks                                  ? of_tables_
                         : admitted->is_per_action               ? of_transactions_.seats()
                         : reads_stream                          ? of_streams_
                         : admitted->work_bytes > kItemWorkBytes ? of_many_items_
                                                                 : of_items_;
  const bool has_statements = served->kind == Served::Kind::kStatements;
  const size_t literal_bytes = has_statements ? LiteralBytesIn(request.body) : 0;
  std::optional<Seat> seat;
  if (admitted->is_per_action)
    seat.emplace(of_transactions_, ActionsIn(request.body), ParsedBytesOf(request.body) + literal_bytes);
  const size_t bytes =
      seat ? seat->bytes() : admitted->work_bytes + kBytesPerBodyByte * request.body.size() + literal_bytes;
  const auto only_reads = request.only_reads = has_statements ? std::make_shared<bool>() : nullptr;
  request.always_reads = served->kind == Served::Kind::kRead;
  auto call = std::make_shared<Call>(
      tables_, served->run, std::move(request),
      [=, this, &turnstile, done = std::move(done)](const Failure& failure, ReplyText json) {
        Count(counted_as, failure, std::chrono::steady_clock::now() - arrived);
        const bool is_of_read = only_reads ? *only_reads : served->kind == Served::Kind::kRead;
        done(failure ? ReplyOf(*failure, std::move(json))
                     : ApiReply{.body = std::move(json), .changed_nothing = is_of_read});
        turnstile.Leave(bytes);
      },
      seat);
  std::function<void()> begin = [call = std::move(call), arrived, blocks] {
    // Writes of items and transactions check their caller later, just before they take effect.
    if (blocks && call->caller().HasLeft()) return call->Fail(CallerHasLeft(call->tables().cluster));
    if (std::chrono::steady_clock::now() - arrived < kWaitToBeginMax) return call->Run();
    call->Fail({Error::Kind::kThrottled,
                "this gateway had no room for the request within five seconds; nothing was changed. Send "
                "fewer at a time, or run more gateways"});
  };
  if (blocks) begin = [this, begin] { run_blocking_(begin); };
  turnstile.Enter(bytes, std::move(begin));
}

void Api::Tick() {
  for (Turnstile* const turnstile :
       {&of_items_, &of_many_items_, &of_transactions_.seats(), &of_streams_, &of_tables_})
    turnstile->Overrun(std::chrono::steady_clock::now() - kWaitToBeginMax);
  of_transactions_.turns().Expire(tables_.cluster.now());
}

ApiReply Api::Refuse(const Error& error) {
  Count("other", error, {});
  return ReplyOf(error);
}

void Api::Count(std::string_view operation, const Failure& failure,
                std::chrono::steady_clock::duration took) {
  static const prometheus::Histogram::BucketBoundaries kBounds = {0.001, 0.0025, 0.005, 0.01, 0.025,
                                                                  0.05,  0.1,    0.25,  1,    5};
  prometheus::Labels labels = {{"operation", std::string(operation)}};
  seconds_.Add(labels, kBounds).Observe(std::chrono::duration<double>(took).count());
  labels.emplace("result", failure ? WireErrorOf(failure->kind()).name : "OK");
  requests_.Add(labels).Increment();
}

}  // namespace gyre::dynamodb
