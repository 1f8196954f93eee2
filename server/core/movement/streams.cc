// Pages of rows: asked for, merged, and told when they are durable.
#include "server/core/movement/streams.h"

#include <algorithm>
#include <cassert>
#include <span>
#include <utility>

#include "storage/format/row_key.h"

namespace gyre {
namespace {

constexpr size_t kRowsExpected = 32;

// During a transfer the row table outgrows the processor's caches, so each look-up would wait for memory.
// So would each row, which another thread has parsed. This prefetches both for the first kRowsExpected of
// `rows`, all at once.
void ExpectRows(RowTable& table, std::span<const Row> rows) {
  rows = rows.first(std::min(kRowsExpected, rows.size()));
  std::vector<std::string_view> row_keys;
  row_keys.reserve(kRowsExpected);
  for (const Row& row : rows) {
    row_keys.push_back(row.row_key);
    Prefetch(row.row_key.data(), kRowKeyPrefixBytes);
    PrefetchHandle(row.record);
  }
  for (const Row& row : rows) PrefetchRecord(*row.record);
  table.Expect(row_keys);
}

}  // namespace

Streams::Id Streams::Begin(NodeId source, std::string after, std::string end) {
  const Id id = ids_.Next();
  streams_[id] = {source, std::move(after), std::move(end)};
  return id;
}

void Streams::End(Id id) { streams_.erase(id); }

void Streams::Fail(Id id, News::Kind kind) {
  news_.push_back({.id = id, .kind = kind});
  streams_.erase(id);
}

std::optional<Instant> Streams::next_ask(Id id) const {
  const auto found = streams_.find(id);
  if (found == streams_.end() || found->second.asked || found->second.asked_all) return std::nullopt;
  const NodeId source = found->second.source;
  const auto known = sources_.find(source);
  const bool measured = known != sources_.end() && known->second.measured;
  size_t held = 0;
  for (const auto& [other, stream] : streams_) {
    if (stream.asked && stream.source == source && !measured) return std::nullopt;
    held += stream.pages.size();
  }
  if (held >= kPagesHeldMax || replica_.disk_is_behind() || !replica_.disk().takes_repairs())
    return std::nullopt;
  return pace_.next_at();
}

void Streams::AskMore(const Turn& turn, Id id, Timestamp cut) {
  const std::optional<Instant> due = next_ask(id);
  if (!due || turn.now.steady < *due) return;
  Stream& stream = streams_.at(id);
  assert(!stream.asked);  // each page begins where the one before it ended
  peer::FetchPage page = {.after = stream.after, .end = stream.end, .move = true};
  page.rows_max = peer::FetchPage::kMovedRowsMax;
  page.bytes_max = peer::FetchPage::kBytesMax;
  LimitCost(page, sources_[stream.source].page_cost);
  pace_.Begin(turn.now.steady, page);
  stream.asked = {.op = ids_.Next(),
                  .at = turn.now.steady,
                  .check_at = turn.now.steady + kPatience,
                  .cut = cut,
                  .cost_max = CostLimitOf(page)};
  turn.Send(stream.source, stream.asked->op, std::move(page));
}

void Streams::Resize(Source& source, Duration took, bool full) const {
  source.quickest = std::min(source.quickest, took);
  const Duration delay = took - source.quickest;
  if (delay > 4 * kQuick) source.page_cost /= 2;
  if (delay < kQuick && full) source.page_cost *= 2;
  source.page_cost = std::clamp(source.page_cost, TransferPace::kPageCostMin, TransferPace::kPageCostMax);
}

void Streams::OnPageReply(const Turn& turn, NodeId from, OpId op, peer::FetchPageReply& reply) {
  const auto found = std::ranges::find_if(streams_, [&](const auto& each) {
    return each.second.asked && each.second.asked->op == op && each.second.source == from;
  });
  if (found == streams_.end()) return;
  const Id id = found->first;
  Stream& stream = found->second;
  const Question asked = *std::exchange(stream.asked, std::nullopt);
  pace_.End(turn.now.steady, asked.cost_max, reply.rows);
  if (reply.code == absl::StatusCode::kUnavailable) return Fail(id, News::Kind::kSourceFills);
  if (reply.code != absl::StatusCode::kOk)
    return Fail(id, News::Kind::kFailed);  // another layout, which passes
  const bool within = reply.rows.empty() ? reply.complete
                                         : reply.rows.front().row_key > stream.after &&
                                               reply.rows.back().row_key < stream.end;
  if (!within) return Fail(id, News::Kind::kFailed);
  Source& source = sources_[from];
  source.measured = true;
  Resize(source, turn.now.steady - asked.at, !reply.complete && asked.cost_max >= source.page_cost);

  Page page = {.op = ids_.Next(),
               .rows = std::move(reply.rows),
               .cut = std::max(reply.cut, asked.cut),
               .news = {.id = id, .kind = News::Kind::kComplete, .skipped = reply.skipped}};
  page.unconfirmed = page.news.keys = page.rows.size();
  for (const Row& row : page.rows) page.news.bytes += row.row_key.size() + row.record->size();
  keys_received_ += page.news.keys;
  bytes_received_ += page.news.bytes;
  if (!page.rows.empty()) {
    const auto rows_max = static_cast<uint32_t>(2 * page.rows.size());
    replica_.ReadPage(turn, {.asked_by = turn.self,
                             .op = page.op,
                             .use = PageRequest::Use::kStream,
                             .page = {stream.after, page.rows.back().row_key + '\0', rows_max,
                                      peer::FetchPage::kBytesMax}});
  }
  stream.asked_all = reply.complete;
  if (!reply.complete) {
    page.news.kind = News::Kind::kDurable;
    stream.after = page.news.after = page.rows.back().row_key;
  }
  stream.pages.push_back(std::move(page));
  EndPages(id);
}

// A scan that is under way may have missed such a row, and the row table may forget it before the scan is
// here. A row whose commit has not ended is still in the row table.
void Streams::Committed(const gyre::Committed& batch) {
  for (auto& [id, stream] : streams_) {
    for (Page& page : stream.pages) {
      if (page.rows.empty()) continue;
      for (const RowCommit& row : batch.rows) {
        if (row.row_key >= page.rows.front().row_key && row.row_key <= page.rows.back().row_key)
          page.changed.insert(row.row_key);
      }
    }
  }
}

std::pair<Streams::Id, Streams::Page*> Streams::FindPage(OpId op) {
  for (auto& [id, stream] : streams_) {
    const auto page = std::ranges::find(stream.pages, op, &Page::op);
    if (page != stream.pages.end()) return {id, &*page};
  }
  return {0, nullptr};
}

void Streams::OnPageRead(const Turn& turn, OpId op, peer::FetchPageReply& own) {
  if (Page* const page = FindPage(op).second) StorePage(turn, *page, own);
}

// What the scan does not tell, because it failed or ended early, is looked up row by row.
void Streams::StorePage(const Turn& turn, Page& page, const peer::FetchPageReply& own) {
  const LayoutMark layout = turn.layouts.mark();
  auto ours = own.rows.begin();
  std::vector<Row> rows = std::exchange(page.rows, {});
  for (size_t i = 0; i < rows.size(); ++i) {
    if (i % kRowsExpected == 0) ExpectRows(replica_.rows(), std::span(rows).subspan(i));
    Row& row = rows[i];
    while (ours != own.rows.end() && ours->row_key < row.row_key) ++ours;
    const bool scanned = own.code == absl::StatusCode::kOk && (own.complete || ours != own.rows.end());
    if (scanned && !page.changed.contains(row.row_key)) {
      const bool there = ours != own.rows.end() && ours->row_key == row.row_key;
      replica_.rows().Preload(row.row_key, there ? ours->record : nullptr);
    }
    peer::StoreRow store = {
        .row_key = std::move(row.row_key), .record = std::move(row.record), .cut = page.cut, .repair = true};
    replica_.StoreRow(turn, {turn.self, layout, {page.op, std::move(store)}});
  }
}

void Streams::OnStoreReply(const Turn& turn, NodeId from, OpId op, const peer::StoreReply& reply) {
  const auto [id, page] = FindPage(op);
  if (page == nullptr || from != turn.self) return;
  if (reply.code == absl::StatusCode::kDataLoss) met_own_damage_ = true;
  // That includes OUT_OF_RANGE: this node has heard of a higher cut since it asked. It does not have the row,
  // and under that cut a missing row counts as deleted. So it must ask again.
  if (reply.code != absl::StatusCode::kOk)
    return Fail(id, replica_.disk().takes_repairs() ? News::Kind::kFailed : News::Kind::kNoRoom);
  assert(page->unconfirmed >= reply.rows);
  page->unconfirmed -= reply.rows;
  if (page->unconfirmed == 0) EndPages(id);
}

// In their order: the place up to which all is durable moves on.
void Streams::EndPages(Id id) {
  Stream& stream = streams_.at(id);
  while (!stream.pages.empty() && stream.pages.front().unconfirmed == 0) {
    news_.push_back(std::move(stream.pages.front().news));
    stream.pages.pop_front();
  }
  if (stream.asked_all && stream.pages.empty()) streams_.erase(id);
}

void Streams::OnPeerLost(const Turn&, NodeId node) {
  sources_.erase(node);
  std::vector<Id> lost;
  for (const auto& [id, stream] : streams_) {
    if (stream.asked && stream.source == node) lost.push_back(id);
  }
  for (const Id id : lost) Fail(id, News::Kind::kFailed);
}

void Streams::Tick(const Turn& turn) {
  std::vector<Id> late;
  for (auto& [id, stream] : streams_) {
    if (!stream.asked || turn.now.steady < stream.asked->check_at) continue;
    stream.asked->check_at = turn.now.steady + Links::kProbeEvery;
    sources_[stream.source].page_cost = TransferPace::kPageCostMin;
    if (turn.IsLost(stream.source, stream.asked->at)) late.push_back(id);
  }
  for (const Id id : late) Fail(id, News::Kind::kFailed);
}

std::optional<Instant> Streams::next_deadline() const {
  std::optional<Instant> next;
  for (const auto& [id, stream] : streams_) {
    if (stream.asked) next = Earlier(next, stream.asked->check_at);
  }
  return next;
}

}  // namespace gyre
