// Answers what the core asks about stored rows.
#include "server/lane/answers.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "storage/counts/partition_census.h"
#include "storage/format/meta_codec.h"
#include "storage/format/row_key.h"
#include "storage/rescue/damage.h"

namespace gyre {
namespace {

// What one answer may read, as CostOfRow counts. It has to arrive before the asker gives up.
constexpr uint64_t kSumsBudget = 2 * peer::CompareSums::kBlocksMax * RowBlocks::kBlockCost;
// What one page may leave out, by the same count. Pages for clients wait behind it.
constexpr uint64_t kLeftOutMax = 16 * RowBlocks::kBlockCost;

bool HasPrefix(std::string_view row_key, std::string_view prefix) {
  RowKeyParts parts;
  return ParseRowKey(row_key, parts) && parts.key.starts_with(prefix);
}

EngineWrite Fact(std::string_view key, std::string value) {
  return {Table::kMeta, std::string(key), std::make_shared<const std::string>(std::move(value))};
}

// `fact` stays as it is where there is none.
absl::Status LoadFact(Engine& engine, std::string_view key, auto decode, auto& fact) {
  const absl::StatusOr<std::string> bytes = engine.Get(Table::kMeta, key);
  if (!bytes.ok()) return absl::IsNotFound(bytes.status()) ? absl::OkStatus() : bytes.status();
  auto decoded = decode(*bytes);
  if (decoded.ok()) fact = std::move(*decoded);
  return decoded.status();
}

// A span that cannot be read stays one block, without a sum.
void CutIntoBlocks(RowBlocks& blocks, uint64_t budget, SumsRead& read) {
  std::vector<std::string>& edges = read.request.edges;
  auto cut = blocks.Cut({edges.front(), edges.back()}, peer::CompareSums::kBlocksMax, budget);
  if (!cut.ok()) return read.sums.push_back(std::nullopt);
  edges.pop_back();
  for (RowBlocks::Block& block : *cut) {
    edges.push_back(std::move(block.end));
    read.sums.emplace_back(block.sum);
  }
}

}  // namespace

peer::FetchPageReply PageOf(Engine& engine, const peer::FetchPage& page) {
  peer::FetchPageReply reply = {.complete = true};
  size_t bytes = 0;
  uint64_t left_out = 0;
  KeyRange range = {.begin = page.first(), .end = page.end};
  const Table table = IsHintKey(page.after)      ? Table::kHints
                      : IsCollectKey(page.after) ? Table::kCollect
                                                 : Table::kRows;
  // A coordinator reads many ranges at once by asking each for few bytes, so those also limit the search.
  const uint64_t search_max = 4 * (1 + uint64_t{page.bytes_max} / 1024);
  const auto take = [&](std::string_view row_key, std::string_view record) {
    if (!page.key_prefix.empty() && !HasPrefix(row_key, page.key_prefix)) {
      left_out += CostOfRow(record);
      if (left_out <= search_max) return true;
      reply.rows.push_back({std::string(row_key), EmptyRecord()});  // It says how far the search got.
      reply.complete = false;
      return false;
    }
    const bool left_out_enough = left_out > kLeftOutMax;
    if (!page.newer_than.is_zero() && !left_out_enough && NewestCounter(record) <= page.newer_than) {
      left_out += CostOfRow(record);
      if (left_out <= kLeftOutMax) return true;
    }
    if (!reply.rows.empty() &&
        (left_out_enough || reply.rows.size() >= page.rows_max || bytes + record.size() > page.bytes_max)) {
      reply.complete = false;
      return false;
    }
    bytes += row_key.size() + record.size();
    reply.rows.push_back({std::string(row_key),
                          std::make_shared<const std::string>(page.without_values ? WithoutValues(record)
                                                                                  : std::string(record))});
    return true;
  };
  if (page.of_partition) {
    const absl::Status status =
        engine.ReadRange(range, page.reverse ? Direction::kBackward : Direction::kForward, take);
    if (!status.ok()) return {.code = status.code()};
    if (page.reverse) std::ranges::reverse(reply.rows);
    return reply;
  }
  for (absl::Status status = engine.Scan(table, range, take); !status.ok();
       status = engine.Scan(table, range, take)) {
    if (!page.skip_damage || !absl::IsDataLoss(status)) return {.code = status.code()};
    if (!reply.rows.empty()) {  // the next page begins with the damage
      reply.complete = false;
      return reply;
    }
    reply.skipped = true;
    range.begin = BehindDamage(engine, table, range);
    if (range.begin >= range.end) break;
  }
  return reply;
}

BegunSums BeginSums(Store& store, SumRequest request) {
  BegunSums begun = {.read = {.request = std::move(request)}};
  std::vector<std::optional<RowHash>>& sums = begun.read.sums;
  for (const peer::Slice& slice : begun.read.request.slices) {
    absl::StatusOr<RangeSum> sum = store.SumWithoutEdges(slice.keyspace, slice.begin.value, slice.end.value);
    sums.push_back(sum.ok() ? std::optional(sum->inner) : std::nullopt);
    if (!sum.ok()) continue;
    for (KeyRange& edge : sum->edges) begun.unread.emplace_back(sums.size() - 1, std::move(edge));
  }
  const std::vector<std::string>& edges = begun.read.request.edges;
  for (size_t i = 1; i < edges.size() && begun.read.request.asked; ++i) {
    begun.unread.emplace_back(sums.size(), KeyRange{edges[i - 1], edges[i]});
    sums.emplace_back(RowHash{});
  }
  return begun;
}

SumsRead FinishSums(RowBlocks& blocks, BegunSums begun) {
  SumsRead& read = begun.read;
  const bool of_blocks = !read.request.edges.empty();
  if (of_blocks && !read.request.asked) CutIntoBlocks(blocks, kSumsBudget / 2, read);
  uint64_t budget = kSumsBudget;
  for (const auto& [place, span] : begun.unread) {
    std::optional<RowHash>& sum = read.sums[place];
    if (!sum) continue;
    // Where this node has so much more than the peer's block can hold, the rest need not be read to tell.
    const uint64_t share = of_blocks ? std::min(budget, kSumsBudget / 4) : budget;
    uint64_t left = share;
    const absl::StatusOr<RowHash> part = blocks.Sum(span, left);
    budget -= share - left;
    if (part.ok()) {
      *sum += *part;
    } else {
      sum.reset();
    }
  }
  return std::move(read);
}

std::vector<EngineWrite> FactsOf(const Disk::Batch& batch) {
  std::vector<EngineWrite> facts;
  const auto set = [&](std::string_view key, std::string value) {
    facts.push_back(Fact(key, std::move(value)));
  };
  if (batch.actor) set(kMetaActor, EncodeActorState(*batch.actor));
  if (batch.moves) set(kMetaMoves, *batch.moves);
  if (batch.refill) set(kMetaRefill, *batch.refill);
  if (batch.orphans) set(kMetaOrphans, *batch.orphans);
  if (batch.voter) set(kMetaVoter, EncodeVoterState(*batch.voter));
  if (batch.cuts) set(kMetaStableCut, EncodeCutMarks(*batch.cuts));
  if (batch.cuts) set(kMetaCutOfAll, EncodeCutOfAll(*batch.cuts));
  if (batch.cuts) set(kMetaVouchedCut, EncodeVouchedCut(*batch.cuts));
  for (const std::string& key : batch.stale) facts.push_back({Table::kCollect, key, nullptr});
  if (batch.filled) facts.push_back({Table::kMeta, std::string(kMetaFilling), nullptr});
  if (batch.filled) facts.push_back({Table::kMeta, std::string(kMetaRefill), nullptr});
  return facts;
}

EngineWrite FactOfEmptyStore() { return Fact(kMetaRefill, EncodeMoveState({})); }

absl::Status LoadFacts(Engine& engine, NodeConfig& config, std::optional<ActorState>& actor) {
  absl::Status status = LoadFact(engine, kMetaActor, DecodeActorState, actor);
  status.Update(LoadFact(engine, kMetaStableCut, DecodeCutMarks, config.cuts));
  CutMarks of_all;
  status.Update(LoadFact(engine, kMetaCutOfAll, DecodeCutOfAll, of_all));
  config.cuts.all = of_all.all;
  config.cuts.excused = of_all.excused;
  CutMarks vouched;
  status.Update(LoadFact(engine, kMetaVouchedCut, DecodeVouchedCut, vouched));
  // Without the fact, 0.3 has used the store last. A cut above the excuse came by an exchange, and a member
  // announces none while it has rows outside its ranges.
  const Timestamp exchanged = config.cuts.cut > config.cuts.excused ? config.cuts.cut : Timestamp();
  config.cuts.vouched = vouched.cut == config.cuts.cut ? vouched.vouched : exchanged;
  config.restarted = actor.has_value();
  config.damage_accepted = engine.Get(Table::kMeta, kMetaFilling).value_or("") == kDamageAccepted;
  status.Update(LoadFact(engine, kMetaMoves, DecodeMoveState, config.moves));
  status.Update(LoadFact(engine, kMetaOrphans, DecodeOrphans, config.orphans));
  LoadFact(engine, kMetaRefill, DecodeMoveState, config.refill).IgnoreError();  // anti-entropy fills it then
  status.Update(LoadFact(engine, kMetaVoter, DecodeVoterState, config.voter));
  return status;
}

absl::StatusOr<std::vector<EngineWrite>> FactsToFillAnew(Engine& engine) {
  CutMarks marks;
  absl::Status status = LoadFact(engine, kMetaStableCut, DecodeCutMarks, marks);
  if (!status.ok()) return status;
  marks.cut = Timestamp();
  MoveState moves;
  status = LoadFact(engine, kMetaMoves, DecodeMoveState, moves);
  if (!status.ok() && !absl::IsDataLoss(status)) return status;
  // `ready` stays. Without it the node would clear its new ranges again, and they may hold the last copy of a
  // row. It compares them with the old replicas instead, which removes what was deleted.
  std::ranges::fill(moves.progress, MoveProgress{.mixed = true});
  return std::vector{Fact(kMetaStableCut, EncodeCutMarks(marks)), Fact(kMetaVouchedCut, EncodeVouchedCut({})),
                     Fact(kMetaMoves, EncodeMoveState(moves))};
}

}  // namespace gyre
