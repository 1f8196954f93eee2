// The JSON of the state, and the order of exports.
#include "client/gateways/dynamodb/dump/import_state.h"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <utility>

#include "client/gateways/dynamodb/dump/record.h"
#include "client/gateways/dynamodb/item/error.h"
#include "client/gateways/dynamodb/item/fields.h"

namespace gyre::dynamodb {
namespace {

constexpr int64_t kImportStateFormat = 1;

constexpr std::pair<const char*, std::string ImportState::*> kStateTexts[] = {
    {"source", &ImportState::source},
    {"location", &ImportState::location},
    {"run", &ImportState::run},
    {"origin", &ImportState::origin},
    {"full_source", &ImportState::full_source}};
constexpr std::pair<const char*, uint64_t ImportState::*> kStateTimes[] = {
    {"since_ms", &ImportState::since_ms},
    {"as_of_ms", &ImportState::as_of_ms},
    {"quiet_ms", &ImportState::quiet_ms}};
constexpr std::pair<const char*, uint64_t ImportCounts::*> kStateCounts[] = {
    {"added", &ImportCounts::added},     {"replaced", &ImportCounts::replaced},
    {"deleted", &ImportCounts::deleted}, {"unchanged", &ImportCounts::unchanged},
    {"kept", &ImportCounts::kept},       {"rejected", &ImportCounts::rejected},
    {"expired", &ImportCounts::expired}, {"unindexed", &ImportCounts::unindexed},
    {"revived", &ImportCounts::revived}};

// AWS exports to the second, but shows milliseconds. An export may begin in the second in which another
// ended.
uint64_t WholeSecond(uint64_t ms) { return ms - ms % 1000; }

bool ContinuesFrom(uint64_t as_of_ms, const ExportSummary& changes) {
  return WholeSecond(as_of_ms) <= changes.from_ms && changes.from_ms <= as_of_ms && as_of_ms < changes.to_ms;
}

// Empty if the changes begin where the table's last export has ended.
std::string WhyOutOfOrder(const ImportState& state, const ExportSummary& changes) {
  if (state.origin != changes.table_id)
    return "this export is incremental, and the table holds no full export of the same DynamoDB table. "
           "Import that first";
  const std::string times = Join("the table is as of ", ExportTimeText(state.as_of_ms),
                                 ", and this export begins at ", ExportTimeText(changes.from_ms));
  if (changes.from_ms > state.as_of_ms)
    return times + ". The changes in between would be missing. Export again from the table's time";
  // An export need not mention an item that was created and deleted within its period.
  if (!ContinuesFrom(state.as_of_ms, changes))
    return times + ". Old or deleted items could remain. Export again from the table's time";
  return "";
}

bool WasImported(const ImportState& state, const ImportRequest& request) {
  const ExportSummary& summary = *request.summary;
  if (!summary.incremental) return request.source == state.full_source;
  return summary.to_ms <= state.as_of_ms && summary.from_ms >= state.since_ms;
}

}  // namespace

void ImportCounts::operator+=(const ImportCounts& other) {
  for (const auto& [name, count] : kStateCounts) this->*count += other.*count;
  conflicts += other.conflicts;
}

std::string EncodeImportState(const ImportState& state) {
  json::object stored;
  stored["format"] = kImportStateFormat;
  for (const auto& [name, text] : kStateTexts) stored[name] = state.*text;
  for (const auto& [name, time] : kStateTimes) stored[name] = state.*time;
  for (const auto& [name, count] : kStateCounts) stored[name] = state.counts.*count;
  if (state.counts.conflicts > 0) stored["conflicts"] = state.counts.conflicts;
  if (!state.conflicted.empty()) stored["conflicted"] = state.conflicted;
  return json::serialize(stored);
}

ImportState DecodeImportState(std::string_view text) {
  const json::value parsed = ParseJson(text);
  Fields stored(parsed, "the table's checkpoint");
  const auto number = [&](const char* name) {
    stored.Need(name);
    return static_cast<uint64_t>(*stored.Integer(name, 0, INT64_MAX));
  };
  if (number("format") != kImportStateFormat)
    throw Invalid("a later release has imported into this table; use the gyre-dynamodb of that release");
  ImportState state;
  for (const auto& [name, member] : kStateTexts) state.*member = stored.NeedText(name);
  for (const auto& [name, time] : kStateTimes) state.*time = number(name);
  for (const auto& [name, count] : kStateCounts) state.counts.*count = number(name);
  if (stored.Has("conflicts")) state.counts.conflicts = number("conflicts");
  if (stored.Has("conflicted")) state.conflicted = stored.NeedText("conflicted");
  return state;
}

void CheckNoConflicts(const ImportState& state) {
  if (state.conflicted.empty()) return;
  throw Invalid("the export as of ", ExportTimeText(state.as_of_ms),
                " conflicts with items that were written in Gyre, so no later export is applied. Import only "
                "that export "
                "again, with --existing replace to overwrite those items, or with --existing keep. The flag "
                "applies to every export that a command finds");
}

ImportStep NextImportStep(const ImportState& state, const ImportRequest& request) {
  if (!state.conflicted.empty() && state.conflicted == request.source && state.run.empty()) {
    if (!request.resolves_conflicts && !request.again) CheckNoConflicts(state);
    return ImportStep::kBegin;
  }
  if (state.source == request.source) {
    if (request.again) return ImportStep::kBegin;
    if (state.run.empty()) return ImportStep::kSkip;
    if (request.replaces && state.counts.kept > 0)
      throw Invalid("the interrupted import has kept ", state.counts.kept,
                    " existing item(s), which resuming would not replace. Resume it with --existing keep, or "
                    "import only this source with --again --existing replace");
    return ImportStep::kResume;
  }
  const std::optional<ExportSummary>& summary = request.summary;
  const bool is_of_origin = summary && summary->table_id == state.origin;
  if (!request.again) {
    if (is_of_origin && WasImported(state, request)) return ImportStep::kSkip;
    if (is_of_origin && request.is_one_of_several && summary->incremental && summary->to_ms <= state.as_of_ms)
      return ImportStep::kSkipOld;
    if (!state.run.empty())
      throw Invalid("the table has an unfinished import of other content, from ", state.location,
                    ". Run that again to finish it, or give it up with --again");
  }
  if (summary && summary->incremental && !request.ignore_order) {
    CheckNoConflicts(state);
    if (const std::string why = WhyOutOfOrder(state, *summary); !why.empty())
      throw Invalid(why, ", or add --ignore-order");
  }
  return ImportStep::kBegin;
}

void NoteImportBegun(ImportState& state, const ImportRequest& request) {
  const bool is_repeated =
      std::exchange(state.source, request.source) == request.source || state.conflicted == request.source;
  state.counts = {};
  // Files without a manifest leave the order alone, so that rejected lines can be corrected in between.
  if (!request.summary) return;
  const ExportSummary& summary = *request.summary;
  if (state.conflicted != request.source) state.conflicted.clear();
  if (!summary.incremental || summary.table_id != state.origin) {
    state.origin.clear();
  } else if (!is_repeated && !ContinuesFrom(state.as_of_ms, summary)) {
    state.since_ms = std::max(state.as_of_ms, summary.from_ms);  // No period counts until this one is done.
  }
}

void NoteImportFinished(ImportState& state, const ImportRequest& request) {
  state.run.clear();
  if (!request.summary) return;
  if (state.origin.empty()) {
    state.since_ms = request.summary->incremental ? request.summary->from_ms : 0;
    state.full_source = request.summary->incremental ? "" : request.source;
  }
  state.since_ms = std::min(state.since_ms, request.summary->from_ms);
  state.origin = request.summary->table_id;
  state.as_of_ms = request.summary->to_ms;
  state.conflicted = state.counts.conflicts > 0 ? request.source : "";
}

std::vector<size_t> OrderOfChanges(uint64_t as_of_ms, const std::vector<ExportSummary>& changes) {
  std::vector<uint64_t> reach_ms(changes.size());  // where the longest chain ends that begins with each
  const auto rank = [&](size_t i) { return std::pair(reach_ms[i], changes[i].has_old_images); };
  const auto best_after = [&](uint64_t ms) {
    std::optional<size_t> best;
    for (size_t i = 0; i < changes.size(); ++i) {
      if (ContinuesFrom(ms, changes[i]) && (!best || rank(i) >= rank(*best))) best = i;
    }
    return best;
  };
  for (size_t i = changes.size(); i-- > 0;) {
    const std::optional<size_t> next = best_after(changes[i].to_ms);
    reach_ms[i] = next ? reach_ms[*next] : changes[i].to_ms;
  }
  std::vector<size_t> order;
  for (auto next = best_after(as_of_ms); next; next = best_after(changes[*next].to_ms))
    order.push_back(*next);
  for (size_t i = 0; i < changes.size(); ++i) {
    if (!std::ranges::contains(order, i)) order.push_back(i);
  }
  return order;
}

}  // namespace gyre::dynamodb
