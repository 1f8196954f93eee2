// How records merge, and what a put or a delete does to one.
#include "storage/causal/record.h"

#include <algorithm>
#include <cassert>
#include <functional>
#include <utility>

namespace gyre {
namespace {

auto FirstNotBelow(const std::vector<SupersededWrite>& list, const WriteId& id) {
  return std::lower_bound(list.begin(), list.end(), id,
                          [](const SupersededWrite& entry, const WriteId& i) { return entry.write_id < i; });
}

bool IsSuperseded(const std::vector<SupersededWrite>& list, const WriteId& id) {
  if (list.empty() || id.empty()) return false;
  const auto it = FirstNotBelow(list, id);
  return it != list.end() && it->write_id == id;
}

void Supersede(std::vector<SupersededWrite>& list, const WriteId& id, const Dot& by) {
  const auto at = list.begin() + (FirstNotBelow(list, id) - list.cbegin());
  if (at != list.end() && at->write_id == id) {
    at->by = std::max(at->by, by);
  } else {
    list.insert(at, {id, by});
  }
}

// A put can have both a plain attempt and marked ones, if a restarted program repeats it. The plain one may
// come late, and replace the others, and also whatever has replaced them. If the put then counted as
// superseded, its floor would leave the key without any value. So only a later write can supersede a plain
// version, and that must be a write other than the put itself. An entry with the record's highest dot comes
// from a marked attempt that was dropped for its id, because any other write has a dot above its entries.
//
// The stored format cannot keep the id beside the version. Whether the list ends up with that id therefore
// depends on the order of merges. The replicas still converge, on the state that has it.
void ForgetEarlierSupersession(Record& record) {
  const auto plain = std::ranges::find(record.versions, FloorOf(record.seen), &Version::dot);
  if (plain == record.versions.end()) return;
  std::erase_if(record.superseded, [&](const SupersededWrite& entry) {
    if (entry.write_id != plain->write_id) return false;
    // A put of 0.8 lists what it supersedes under its own dot, and so has the last version.
    const bool is_of_attempt = entry.by == record.seen.Highest() && entry.by != record.versions.back().dot;
    return entry.by <= plain->dot || is_of_attempt;
  });
}

// Each retried version that goes leaves its dot, whatever it went for: so `by` does not depend on the order
// of merges.
void DropSuperseded(Record& record) {
  if (record.superseded.empty()) return;
  ForgetEarlierSupersession(record);
  std::erase_if(record.versions, [&](const Version& version) {
    if (!IsSuperseded(record.superseded, version.write_id)) return false;
    if (version.retried) Supersede(record.superseded, version.write_id, version.dot);
    return true;
  });
}

// A retried version leaves its id, because a delayed attempt of that put may get a dot above the floor. A
// write passes its own dot as `by`. With an old dot the id would be due for a collection that has already
// run.
void DropBelowFloor(Record& record, const Dot& by = {}) {
  const Dot floor = FloorOf(record.seen);
  if (record.versions.empty() || record.versions.front().dot >= floor) return;
  std::erase_if(record.versions, [&](const Version& version) {
    if (version.dot >= floor) return false;
    if (version.retried) Supersede(record.superseded, version.write_id, std::max(version.dot, by));
    return true;
  });
  DropSuperseded(record);
}

std::vector<SupersededWrite> Union(const std::vector<SupersededWrite>& a,
                                   const std::vector<SupersededWrite>& b) {
  if (a.empty()) return b;
  if (b.empty()) return a;
  std::vector<SupersededWrite> all;
  all.reserve(a.size() + b.size());
  auto x = a.begin();
  auto y = b.begin();
  while (x != a.end() && y != b.end()) {
    if (x->write_id < y->write_id) {
      all.push_back(*x++);
    } else if (y->write_id < x->write_id) {
      all.push_back(*y++);
    } else {
      all.push_back({x->write_id, std::max(x->by, y->by)});
      ++x;
      ++y;
    }
  }
  all.insert(all.end(), x, a.end());
  all.insert(all.end(), y, b.end());
  return all;
}

void DropReplaced(Record& record, const CausalContext* context, const Dot& write, ConflictRule rule) {
  const Dot by = {write.actor, write.counter.Previous()};  // See ForgetEarlierSupersession.
  const bool last_write_wins = rule == ConflictRule::kLastWriteWins;
  if (!last_write_wins && context != nullptr && context->own && !context->own->write_id.empty() &&
      !record.seen.Covers(context->own->dot)) {
    // It is on its way here, or somewhere that cannot be reached.
    Supersede(record.superseded, context->own->write_id, by);
  }
  std::erase_if(record.versions, [&](const Version& version) {
    if (last_write_wins) return true;
    if (context != nullptr && !context->Covers(version.dot)) return false;
    if (version.retried) Supersede(record.superseded, version.write_id, by);
    return true;
  });
  DropSuperseded(record);
}

void CheckWrite(const Record& record, const Dot& dot, const CausalContext* context) {
  assert(dot.counter > record.seen.Max());
  if (context == nullptr) return;
  assert(dot.counter > context->Max());
}

}  // namespace

Dot FloorOf(const VersionVector& seen) {
  Dot floor;
  for (const VersionVector::Entry& entry : seen.entries()) {
    if (IsPlain(entry.actor)) floor = std::max(floor, Dot{entry.actor, entry.counter});
  }
  return floor;
}

Record Merge(const Record& a, const Record& b, ConflictRule rule) {
  Record merged;
  merged.seen = a.seen;
  merged.seen.Join(b.seen);
  const bool last_write_wins = rule == ConflictRule::kLastWriteWins;
  if (!last_write_wins) merged.superseded = Union(a.superseded, b.superseded);
  const Dot winner = last_write_wins ? merged.seen.Highest() : Dot{};

  if (!a.versions.empty() || !b.versions.empty()) {
    merged.versions.reserve(last_write_wins ? 1 : std::max(a.versions.size(), b.versions.size()));
  }
  const auto take = [&](const Version& version, bool seen_without_it) {
    if (last_write_wins) {
      if (!seen_without_it && version.dot == winner) merged.versions.push_back(version);
    } else if (!seen_without_it) {
      merged.versions.push_back(version);
    } else if (version.retried) {
      // The write that superseded it may never have met it, only a context that covers it.
      Supersede(merged.superseded, version.write_id, version.dot);
    }
  };
  auto x = a.versions.begin();
  auto y = b.versions.begin();
  while (x != a.versions.end() || y != b.versions.end()) {
    if (y == b.versions.end() || (x != a.versions.end() && x->dot < y->dot)) {
      take(*x, b.seen.Covers(x->dot));
      ++x;
    } else if (x == a.versions.end() || y->dot < x->dot) {
      take(*y, a.seen.Covers(y->dot));
      ++y;
    } else {
      take(*x, false);
      // Of one version some may know that it was retried, and others not yet.
      const bool kept = !merged.versions.empty() && merged.versions.back().dot == x->dot;
      if (kept && y->retried && y->write_id == x->write_id) merged.versions.back().retried = true;
      ++x;
      ++y;
    }
  }
  DropSuperseded(merged);
  if (!last_write_wins) DropBelowFloor(merged);
  return merged;
}

void ApplyPut(Record& record, Version version, const CausalContext* context, ConflictRule rule) {
  CheckWrite(record, version.dot, context);
  assert(!version.retried || context != nullptr);
  assert(!version.retried || !version.write_id.empty());
  // A put that was superseded before this attempt of it arrived stays dead. Where it knows of nothing, it
  // then replaces nothing either: what is here came after it.
  const bool dead = IsSuperseded(record.superseded, version.write_id);
  if (!dead || context != nullptr) DropReplaced(record, context, version.dot, rule);
  if (context != nullptr) record.seen.Join(context->seen);
  record.seen.Add(version.dot);
  DropBelowFloor(record, version.dot);
  if (dead) return;
  record.versions.push_back(std::move(version));
  DropSuperseded(record);  // Its context may have covered another attempt of it.
}

bool MayHaveLostToFloor(const VersionVector& seen, const Dot& write) {
  return write.actor.node != 0 && write < FloorOf(seen);
}

bool NoteSuperseded(Record& record, const NamedWrite& write) {
  if (MayHaveLostToFloor(record.seen, write.dot)) return false;
  const bool is_here = std::any_of(record.versions.begin(), record.versions.end(),
                                   [&](const Version& version) { return version.dot == write.dot; });
  if (is_here || !record.seen.Covers(write.dot) || IsSuperseded(record.superseded, write.write_id))
    return false;
  Supersede(record.superseded, write.write_id, write.dot);
  DropSuperseded(record);
  return true;
}

bool MarkRetried(Record& record, const WriteId& id) {
  bool changed = false;
  for (Version& version : record.versions) {
    if (!id.empty() && version.write_id == id) changed |= !std::exchange(version.retried, true);
  }
  return changed;
}

void ApplyDelete(Record& record, const Dot& dot, const CausalContext& context, ConflictRule rule) {
  CheckWrite(record, dot, &context);
  DropReplaced(record, &context, dot, rule);
  record.seen.Join(context.seen);
  record.seen.Add(dot);
  DropBelowFloor(record, dot);
}

CausalContext ContextOf(const Record& record) {
  if (record.seen.entries().size() <= kContextActorsMax) return {.seen = record.seen};
  std::vector<Dot> newest;
  newest.reserve(record.seen.entries().size());
  for (const VersionVector::Entry& each : record.seen.entries()) newest.push_back({each.actor, each.counter});
  std::ranges::nth_element(newest, newest.begin() + kContextActorsMax, std::greater<>());
  newest.resize(kContextActorsMax);
  CausalContext context;
  for (const Dot& dot : newest) context.seen.Add(dot);
  for (const Version& version : record.versions) context.seen.Add(version.dot);
  return context;
}

CausalContext ContextAfterWrite(const Record& record, const Dot& dot, const CausalContext* before) {
  assert(record.seen.Covers(dot));
  const auto own = std::find_if(record.versions.begin(), record.versions.end(),
                                [&](const Version& version) { return version.dot == dot; });
  const bool alone = std::all_of(record.versions.begin(), record.versions.end(), [&](const Version& version) {
    return version.dot == dot ||
           (own != record.versions.end() && !version.write_id.empty() && version.write_id == own->write_id);
  });
  if (alone) return ContextOf(record);
  CausalContext after;
  // An own write of `before` needs no place: whoever has this write knows that the earlier one is superseded.
  if (before != nullptr) after.seen = before->seen;
  after.own = {dot, own == record.versions.end() ? WriteId{} : own->write_id};
  return after;
}

std::vector<const Version*> VisibleVersions(const Record& record, uint64_t now_ms) {
  std::vector<const Version*> visible;
  visible.reserve(record.versions.size());
  for (const Version& version : record.versions) {
    if (version.expires_ms != 0 && version.expires_ms <= now_ms) continue;
    const bool twin = !version.write_id.empty() &&
                      std::any_of(visible.begin(), visible.end(),
                                  [&](const Version* other) { return other->write_id == version.write_id; });
    if (!twin) visible.push_back(&version);
  }
  return visible;
}

}  // namespace gyre
