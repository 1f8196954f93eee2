// Walking over the arcs of before.
#include "ring/balance/balanced_origin.h"

#include <algorithm>
#include <map>
#include <string_view>

#include "ring/balance/best_share.h"

namespace gyre {
namespace {

// Calls `visit` with each arc of before that has keys after `begin` up to `end`, and how many.
template <typename Visit>
void ForArcs(const TokenBoard& before, Token begin, Token end, Visit visit) {
  uint64_t left = end.value - begin.value;
  for (Token at = begin; left > 0;) {
    const size_t arc = before.ArcOf(Token{at.value + 1});
    const uint64_t until = before.slot(arc).token.value - at.value;  // 0: once round
    const uint64_t part = until == 0 ? left : std::min(left, until);
    visit(arc, static_cast<Units>(part >> kPositionBitsPerUnit));
    at.value += part;
    left -= part;
  }
}

}  // namespace

Units Moved(const Origin& origin, const TokenBoard& board) {
  if (origin.board.size() == 0) return 0;
  Units moved = 0;
  for (size_t i = 0; i < board.size(); ++i) {
    const Token end = board.slot(i).token;
    const Token begin = board.size() == 1 ? Token{end.value + 1} : board.slot(board.Before(i)).token;
    ForArcs(origin.board, begin, end, [&](size_t arc, Units width) {
      for (const MemberIndex member : board.PrimariesOf(i).members()) {
        if (!origin.Held(arc, member)) moved += width;
      }
    });
  }
  return moved;
}

Units MovedBetween(const Origin& origin, Token begin, Token end, MemberIndex loser, MemberIndex gainer) {
  Units moved = 0;
  ForArcs(origin.board, begin, end, [&](size_t arc, Units width) {
    if (gainer != kNoMember && !origin.Held(arc, gainer)) moved += width;
    if (loser != kNoMember && !origin.Held(arc, loser)) moved -= width;
  });
  return moved;
}

Movement LeastMovement(const Origin& origin, std::span<const Member> before, std::span<const Member> after,
                       std::span<const Units> best, size_t replicas) {
  struct Zone {
    size_t members = 0;
    Units lacking = 0;
    Units lost = 0;
  };
  std::map<std::string_view, size_t> numbers;
  std::vector<Zone> zones;
  std::vector<size_t> zone_of;  // by member after
  for (size_t i = 0; i < after.size(); ++i) {
    zone_of.push_back(numbers.try_emplace(after[i].zone, numbers.size()).first->second);
    zones.resize(numbers.size());
    if (best[i] > 0) ++zones[zone_of[i]].members;
  }
  std::vector<Units> had(after.size());
  const std::vector<Positions> were = BestShares(before, replicas);
  for (size_t i = 0; i < before.size(); ++i) {
    if (origin.index[i] != kNoMember)
      had[origin.index[i]] = static_cast<Units>(were[i] >> kPositionBitsPerUnit);
  }
  for (size_t i = 0; i < after.size(); ++i) zones[zone_of[i]].lacking += std::max(Units{0}, best[i] - had[i]);

  std::vector<size_t> sizes;
  sizes.reserve(zones.size());
  for (const Zone& zone : zones) sizes.push_back(zone.members);
  const size_t each = DealTo(sizes, replicas).each;
  std::vector<size_t> held(zones.size());
  for (size_t arc = 0; arc < origin.board.size(); ++arc) {
    std::ranges::fill(held, 0);
    for (const MemberIndex was : origin.board.PrimariesOf(arc).members()) {
      if (origin.index[was] != kNoMember) ++held[zone_of[origin.index[was]]];
    }
    for (size_t i = 0; i < zones.size(); ++i) {
      const size_t must = std::min(each, zones[i].members);
      if (held[i] < must) zones[i].lost += static_cast<Units>(must - held[i]) * origin.board.WidthOf(arc);
    }
  }
  Movement least;
  for (const Zone& zone : zones) {
    least.lacking += zone.lacking;
    least.in_zones += std::max(zone.lacking, zone.lost);
  }
  return least;
}

}  // namespace gyre
