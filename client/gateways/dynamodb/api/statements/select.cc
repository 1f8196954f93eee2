// Fills one page from a scan, or from gets and queries, one after the other.
#include "client/gateways/dynamodb/api/statements/select.h"

#include <algorithm>
#include <utility>

#include "client/gateways/dynamodb/api/statements/select_spans.h"

namespace gyre::dynamodb {
namespace {

class SelectPage {
 public:
  SelectPage(CallRef call, TableRef table, SelectRequest request)
      : call_(std::move(call)), table_(std::move(table)), request_(std::move(request)) {
    if (!select_.index.empty()) OpenIndex();
    if (!request_.next_token) return;
    std::optional<SelectCursor> cursor = DecodeNextToken(*request_.next_token, TokenBinding());
    if (!cursor)
      throw Invalid(
          "NextToken is damaged, or is that of another statement, other parameters or an earlier table; "
          "repeat the request that returned it, or begin again without it");
    cursor_ = *std::move(cursor);
  }

  Task<std::string> Run() {
    const std::optional<std::vector<PartitionSpan>> spans = Plan();
    if (!spans) {
      call_->grants().Check(Verb::kScan, table_->name,
                            ", which a SELECT needs unless it gives the partition key by = or IN");
      const Span ring = SpanOfScan(*table_, index_, cursor_.after, /*segment=*/0, /*segments=*/1);
      co_await ReadSpan(ring);
      co_return Reply(/*more=*/cursor_.after.has_value());
    }
    if (!spans->empty()) call_->grants().Check(Verb::kRead, table_->name);
    const Instant until = call_->tables().cluster.now() + kScanPageTime;
    while (cursor_.range < spans->size()) {
      const Span span = (*spans)[cursor_.range];
      co_await ReadSpan(span);
      if (cursor_.after) break;
      ++cursor_.range;
      if (visited_ == request_.limit || page_bytes_ >= kPageBytes || call_->tables().cluster.now() > until)
        break;
    }
    co_return Reply(/*more=*/cursor_.range < spans->size());
  }

 private:
  using Span = decltype(PageRequest::span);

  void OpenIndex() {
    index_ = &IndexToRead(*table_, select_.index, select_.consistent);
    for (const Path* const path : PathsIn(select_.where)) CheckProjected(*table_, *index_, *path);
    Condition shown;
    for (const Statement::Column& column : select_.columns) shown.operands.push_back(column.operand);
    needs_whole_items_ = false;
    for (const Path* const path : PathsIn(shown)) {
      CheckProjected(*table_, *index_, *path);
      needs_whole_items_ |= !table_->Projects(*index_, AttributeOf(*path));
    }
  }

  std::string TokenBinding() const {
    return Join(request_.hash, table_->id, index_ == nullptr ? "" : index_->id);
  }

  // Nothing for a scan.
  std::optional<std::vector<PartitionSpan>> Plan() const {
    const std::optional<KeyPlan> plan = PlanQueries(select_, index_ == nullptr ? table_->keys : index_->keys);
    if (!plan) return std::nullopt;
    return SpansOfPlan(*table_, index_, *plan, cursor_);
  }

  // Leaves a key in the cursor if the page is full before the span has ended.
  Task<> ReadSpan(const Span& span) {
    cursor_.after.reset();
    span_bytes_ = 0;
    Awaited<Failure> ended;
    StartReading(span, ended.Callback());
    const Failure failure = co_await ended;
    if (failure) throw Error(*failure);
    request_.capacity.AddRead(span_bytes_, select_.consistent, index_);
  }

  void StartReading(const Span& span, const std::function<void(Failure)>& done) {
    const auto* const partition = std::get_if<PartitionSpan>(&span);
    if (partition != nullptr && IsEmptySpan(*partition)) return done(std::nullopt);
    if (auto row_key = partition == nullptr ? std::nullopt : OnlyRowIn(*table_, index_, *partition)) {
      return ReadItem(call_->tables(), {table_, *std::move(row_key)},
                      [this, done](Failure failure, std::optional<StoredItem> stored) {
                        if (stored) Visit(std::move(stored->item));
                        done(std::move(failure));
                      });
    }
    ReadPage(call_->tables(), {.table = table_,
                               .index = index_,
                               .span = span,
                               .limit = request_.limit - visited_,
                               .bytes = kPageBytes - page_bytes_,
                               .visit = [this](Item item) { return Visit(std::move(item)); },
                               .done =
                                   [this, done](Failure failure, bool more) {
                                     if (more) cursor_.after = last_key_;
                                     done(std::move(failure));
                                   }});
  }

  size_t Visit(Item item) {
    ++visited_;
    last_key_ = PlaceOfItem(*table_, index_, item);
    const bool matches = Holds(select_.where, item);
    if (!needs_whole_items_) item = table_->Projected(*index_, std::move(item));
    size_t bytes = SizeOfItem(item);
    span_bytes_ += bytes;
    if (matches) {
      const Item result = Selected(select_.columns, std::move(item));
      AppendItemJson(result, NextElement(items_));
      bytes = std::max(bytes, SizeOfItem(result));  // computed columns can be larger than their item
    }
    page_bytes_ += bytes;
    return bytes;
  }

  std::string Reply(bool more) const {
    JsonWriter reply;
    reply.List("Items", items_);
    if (more) AppendJsonString(EncodeNextToken(cursor_, TokenBinding()), reply.Member("NextToken"));
    if (more && visited_ > 0) AppendItemJson(last_key_, reply.Member("LastEvaluatedKey"));
    request_.capacity.WriteTo(reply, *table_);
    return reply.Finish();
  }

  const CallRef call_;
  const TableRef table_;
  SelectRequest request_;
  const RequestedStatement& select_ = request_.statement;
  const Index* index_ = nullptr;
  bool needs_whole_items_ = true;  // a local index may be asked for more than it holds

  SelectCursor cursor_;
  std::string items_;
  Item last_key_;
  uint64_t visited_ = 0;
  size_t page_bytes_ = 0;
  size_t span_bytes_ = 0;
};

}  // namespace

Task<std::string> RunSelect(CallRef call, TableRef table, SelectRequest request) {
  SelectPage page(std::move(call), std::move(table), std::move(request));
  co_return co_await page.Run();
}

}  // namespace gyre::dynamodb
