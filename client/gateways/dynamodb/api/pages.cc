// Query and Scan.
#include <algorithm>
#include <utility>

#include "client/gateways/dynamodb/api/capacity.h"
#include "client/gateways/dynamodb/api/clauses.h"
#include "client/gateways/dynamodb/api/operations.h"
#include "client/gateways/dynamodb/api/spans.h"

namespace gyre::dynamodb {
namespace {

constexpr int64_t kSegmentsMax = 1'000'000;

// What a query and a scan have in common: their parameters, and the page as it grows.
class Page : public std::enable_shared_from_this<Page> {
 public:
  Page(CallRef call, Fields& request, Clauses& clauses, std::string_view old_filter)
      : call_(std::move(call)),
        capacity_(request),
        filter_(clauses.ReadCondition("FilterExpression", old_filter)),
        projection_(clauses.ReadProjection()),
        select_(request.Choice(
            "Select", {"ALL_ATTRIBUTES", "ALL_PROJECTED_ATTRIBUTES", "SPECIFIC_ATTRIBUTES", "COUNT"})),
        consistent_(request.Flag("ConsistentRead").value_or(false)),
        limit_(static_cast<uint64_t>(request.Integer("Limit", 1, INT64_MAX).value_or(INT64_MAX))) {
    if (const std::optional<std::string_view> name = request.Text("IndexName"))
      index_name_ = CheckedName(*name, "IndexName");
    if (const json::value* const start = request.Find("ExclusiveStartKey"))
      start_ = ItemFromJson(*start, "ExclusiveStartKey");
    if (!select_.empty() && projection_.has_value() != (select_ == "SPECIFIC_ATTRIBUTES"))
      throw Invalid(
          "Select must be SPECIFIC_ATTRIBUTES if, and only if, there is a ProjectionExpression or "
          "AttributesToGet");
    if (select_ == "ALL_PROJECTED_ATTRIBUTES" && index_name_.empty())
      throw Invalid("Select is ALL_PROJECTED_ATTRIBUTES, which needs an IndexName");
  }

  void Query(const TableRef& table, const Condition& key_condition, bool reverse) {
    Open(table);
    PartitionSpan span = SpanOfQuery(*table, index_, key_condition, start_, reverse);
    const KeySchema& keys = index_ == nullptr ? table->keys : index_->keys;
    for (const Path* const path : filter_ ? PathsIn(*filter_) : std::vector<const Path*>()) {
      if (keys.Has(AttributeOf(*path)))
        throw Invalid("the filter of a query cannot name the key attribute ", ToString(*path),
                      "; that belongs in the part that picks the keys");
    }
    if (index_ != nullptr || !keys.sort.empty()) return Read(std::move(span));
    if (start_)
      throw Invalid(
          "a query of a table without a sort key finds one item at most, and takes no ExclusiveStartKey");
    ReadItem(call_->tables(), {table, std::move(span.prefix)},
             [self = shared_from_this()](Failure failure, std::optional<StoredItem> stored) {
               if (stored) self->Visit(std::move(stored->item));
               self->End(std::move(failure), /*more=*/false);
             });
  }

  void Scan(const TableRef& table, uint64_t segment, uint64_t segments) {
    Open(table);
    Read(SpanOfScan(*table, index_, start_, segment, segments));
  }

 private:
  void Open(const TableRef& table) {
    table_ = table;
    if (index_name_.empty()) return;
    index_ = &IndexToRead(*table, index_name_, consistent_);
    if (!index_->global) return;
    if (select_ == "ALL_ATTRIBUTES" && index_->projects != Index::Projects::kAll)
      throw Invalid("Select is ALL_ATTRIBUTES, but the global index ", Quoted(index_name_),
                    " does not project all attributes");
    const auto check = [&](const Path& path) { CheckProjected(*table, *index_, path); };
    for (const Path* const path : filter_ ? PathsIn(*filter_) : std::vector<const Path*>()) check(*path);
    for (const Path& path : projection_ ? projection_->paths() : std::vector<Path>()) check(path);
  }

  void Read(std::variant<PartitionSpan, RingSpan> span) {
    ReadPage(call_->tables(),
             {.table = table_,
              .index = index_,
              .span = std::move(span),
              .limit = limit_,
              .visit = [this](Item item) { return Visit(std::move(item)); },
              .done = [self = shared_from_this()](Failure failure,
                                                  bool more) { self->End(std::move(failure), more); }});
  }

  // Otherwise a page counts only what its index holds. A local index may be asked for more than that.
  bool NeedsWholeItems() const {
    if (index_ == nullptr || select_ == "ALL_ATTRIBUTES") return true;
    return projection_ && !std::ranges::all_of(projection_->paths(), [&](const Path& path) {
             return table_->Projects(*index_, AttributeOf(path));
           });
  }

  size_t Visit(Item item) {
    const bool passes = !filter_ || Holds(*filter_, item);
    last_ = NeedsWholeItems() ? std::move(item) : table_->Projected(*index_, std::move(item));
    ++scanned_;
    if (passes) ++count_;
    if (passes && projection_) AppendItemJson(projection_->Of(last_), NextElement(items_));
    if (passes && !projection_ && select_ != "COUNT") AppendItemJson(last_, NextElement(items_));
    const size_t size = SizeOfItem(last_);
    bytes_ += size;
    return size;
  }

  void End(Failure failure, bool more) {
    if (failure) return call_->Fail(*std::move(failure));
    JsonWriter reply;
    if (select_ != "COUNT") reply.List("Items", items_);
    reply.Member("Count") += Join(count_);
    reply.Member("ScannedCount") += Join(scanned_);
    if (more) AppendItemJson(PlaceOfItem(*table_, index_, last_), reply.Member("LastEvaluatedKey"));
    capacity_.AddRead(bytes_, consistent_, index_);
    capacity_.WriteTo(reply, *table_);
    call_->Reply(reply.Finish());
  }

  const CallRef call_;
  Capacity capacity_;
  const std::optional<Condition> filter_;
  const std::optional<Projection> projection_;
  const std::string_view select_;
  const bool consistent_;
  const uint64_t limit_;
  std::string index_name_;
  std::optional<Item> start_;

  TableRef table_;
  const Index* index_ = nullptr;

  std::string items_;
  Item last_;
  uint64_t count_ = 0;
  uint64_t scanned_ = 0;
  size_t bytes_ = 0;
};

}  // namespace

void Query(const CallRef& call, Fields& request) {
  const std::string name = TableNamed(*call, request.NeedText("TableName"), Verb::kRead);
  Clauses clauses(request);
  Condition key_condition = clauses.ReadKeyCondition();
  const auto page = std::make_shared<Page>(call, request, clauses, "QueryFilter");
  const bool reverse = !request.Flag("ScanIndexForward").value_or(true);
  clauses.End();
  call->WithTable(name, [page, key_condition = std::move(key_condition), reverse](const TableRef& table) {
    page->Query(table, key_condition, reverse);
  });
}

void Scan(const CallRef& call, Fields& request) {
  const std::string name = TableNamed(*call, request.NeedText("TableName"), Verb::kScan);
  Clauses clauses(request);
  const auto page = std::make_shared<Page>(call, request, clauses, "ScanFilter");
  if (request.Has("Segment") != request.Has("TotalSegments"))
    throw Invalid("Segment and TotalSegments must be given together");
  const int64_t segments = request.Integer("TotalSegments", 1, kSegmentsMax).value_or(1);
  const int64_t segment = request.Integer("Segment", 0, segments - 1).value_or(0);
  clauses.End();
  call->WithTable(name, [page, segment, segments](const TableRef& table) {
    page->Scan(table, static_cast<uint64_t>(segment), static_cast<uint64_t>(segments));
  });
}

}  // namespace gyre::dynamodb
