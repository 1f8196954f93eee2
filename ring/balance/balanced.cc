// Who needs tokens and how many; the best places for a newcomer's.
#include "ring/balance/balanced.h"

#include <algorithm>
#include <cassert>
#include <numeric>
#include <optional>

#include "ring/balance/allocator.h"
#include "ring/balance/balanced_place.h"
#include "ring/balance/balanced_relocate.h"
#include "ring/balance/balanced_shift.h"
#include "ring/balance/balanced_start.h"
#include "ring/balance/best_share.h"
#include "ring/balance/token_board.h"

namespace gyre {
namespace {

// Tokens for a unit of weight, as the ring has them now: a newcomer with far fewer tokens than the others
// could not reach its share.
size_t PerWeight(std::span<const Member> before) {
  size_t tokens = 0;
  size_t weights = 0;
  for (const Member& member : before) {
    if (member.tokens.empty() || member.tokens.size() >= Ring::kTokensPerMemberMax) continue;
    tokens += member.tokens.size();
    weights += member.weight;
  }
  return weights == 0 ? kBalancedTokensPerWeight : std::max(size_t{1}, (tokens + weights / 2) / weights);
}

// REQUIRES: `members` is ordered by id.
const Member* Find(std::span<const Member> members, NodeId id) {
  const auto found = std::ranges::lower_bound(members, id, {}, &Member::id);
  return found == members.end() || found->id != id ? nullptr : &*found;
}

std::vector<size_t> CountsOf(std::span<const Member> before, std::span<const Member> after) {
  const size_t per_weight = PerWeight(before);
  std::vector<size_t> counts;
  for (const Member& member : after) {
    const Member* const was = Find(before, member.id);
    const bool as_it_is =
        member.weight > 0 && !member.tokens.empty() && (was == nullptr || was->weight == member.weight);
    counts.push_back(as_it_is ? member.tokens.size() : TokensOfWeight(member.weight, per_weight));
  }
  return counts;
}

// Some of a whole, in thousandths.
Units Thousandths(Units whole, Units thousandths) {
  return static_cast<Units>(UnitsSquared{whole} * thousandths / 1000);
}

// A change of the members that have tokens and keep some. REQUIRES: all are ordered by id.
class Change {
 public:
  Change(std::span<const Member> before, std::span<Member> after, std::span<const Units> best,
         size_t replicas)
      : before_(before),
        after_(after),
        best_(best),
        replicas_(replicas),
        unevenness_(best),
        board_(after, replicas) {
    for (const Member& was : before) {
      const Member* const is = Find(after, was.id);
      index_.push_back(is == nullptr ? kNoMember : static_cast<MemberIndex>(is - after.data()));
    }
  }

  void Make(std::span<const size_t> counts) {
    size_t to_place = 0;
    bool gives_up = std::ranges::count(index_, kNoMember) > 0;
    for (size_t i = 0; i < after_.size(); ++i) {
      const size_t has = after_[i].tokens.size();
      if (has < counts[i]) to_place += counts[i] - has;
      if (has > counts[i]) gives_up = true;
    }
    Placing placing(board_, unevenness_, replicas_, to_place);
    for (size_t i = 0; i < after_.size(); ++i) {
      const size_t has = after_[i].tokens.size();
      if (has > counts[i]) placing.Remove(static_cast<MemberIndex>(i), has - counts[i]);
    }
    for (size_t i = 0; i < after_.size(); ++i) {
      const size_t has = after_[i].tokens.size();
      if (has < counts[i]) placing.Add(static_cast<MemberIndex>(i), counts[i] - has);
    }
    Even(gives_up);
    for (size_t i = 0; i < after_.size(); ++i)
      after_[i].tokens = board_.TokensOf(static_cast<MemberIndex>(i));
  }

 private:
  // The largest share, in thousandths of the best for its member, rounded up.
  Units Fullest(const TokenBoard& board) const {
    Units fullest = 0;
    for (size_t i = 0; i < best_.size(); ++i) {
      if (best_[i] == 0) continue;
      const UnitsSquared share = board.ShareOf(static_cast<MemberIndex>(i));
      fullest = std::max(fullest, static_cast<Units>((share * 1000 + best_[i] - 1) / best_[i]));
    }
    return fullest;
  }
  bool FullerThan(Units thousandths) const { return Fullest(board_) > thousandths; }

  // What the tokens of those who come or go leave uneven.
  void Even(bool gives_up) {
    if (before_.empty() || !FullerThan(gives_up ? kNearEnough : kFull)) return;
    const Origin origin{TokenBoard(before_, replicas_), index_};
    const Movement least = LeastMovement(origin, before_, after_, best_, replicas_);
    const auto plus = [](Units whole, Units thousandths) { return whole + Thousandths(whole, thousandths); };
    if (!gives_up) return Shift(origin, plus(least.lacking, 80));
    // Which token goes first decides how far the next ones get, so another try may end elsewhere.
    struct Try {
      Units moved_max;
      Relocating::Order order;
    };
    const TokenBoard torn = board_;
    std::optional<TokenBoard> best;
    for (const auto& [moved_max, order] :
         {Try{plus(least.lacking, 80), Relocating::Order::kFullestFirst},
          Try{plus(least.lacking, 250), Relocating::Order::kFullestFirst},
          Try{plus(least.in_zones, 150), Relocating::Order::kFullestFirst},
          Try{plus(least.in_zones, 150), Relocating::Order::kEmptiestFirst},
          Try{plus(least.in_zones, 300), Relocating::Order::kFullestFirst},
          Try{plus(least.in_zones, 300), Relocating::Order::kEmptiestFirst}}) {
      board_ = torn;
      if (FullerThan(kFull)) Relocating(board_, unevenness_, origin, moved_max).Level(kFull, order);
      Shift(origin, moved_max);
      if (!best || Fullest(board_) < Fullest(*best)) best = board_;
      if (Fullest(*best) <= kTooFull || board_.size() > kTokensTriedAgain) break;
    }
    board_ = *std::move(best);
  }

  void Shift(const Origin& origin, Units moved_max) {
    Shifting shifting(board_, best_, origin, moved_max);
    for (const Units goal : {1100, 1050, 1030, 1020, 1010}) shifting.Level(goal, 0);
    for (const Units goal : {1100, 1080, 1060, 1050, 1040, 1030}) shifting.Level(goal, 1);
  }

  static constexpr Units kNearEnough = 1010;
  static constexpr Units kFull = 1030;
  static constexpr Units kTooFull = 1045;
  static constexpr size_t kTokensTriedAgain = 2048;  // more of them are even enough, and take long

  const std::span<const Member> before_;
  const std::span<Member> after_;
  const std::span<const Units> best_;
  const size_t replicas_;
  const Unevenness unevenness_;
  TokenBoard board_;
  std::vector<MemberIndex> index_;  // of each member before in `after_`; kNoMember if it leaves
};

}  // namespace

std::vector<Member> BalancedTokens(std::span<const Member> before, std::vector<Member> after,
                                   size_t replicas) {
  assert(replicas >= 1);
  assert(replicas <= Ring::kPreferencesMax);
  std::vector<Member> sorted_before(before.begin(), before.end());
  std::ranges::sort(sorted_before, {}, &Member::id);
  std::vector<size_t> order(after.size());
  std::iota(order.begin(), order.end(), size_t{0});
  std::ranges::sort(order, {}, [&](size_t i) { return after[i].id; });
  std::vector<Member> members;
  for (const size_t i : order) members.push_back(std::move(after[i]));

  const std::vector<size_t> counts = CountsOf(sorted_before, members);
  const size_t holders = members.size() - static_cast<size_t>(std::ranges::count(counts, size_t{0}));
  const size_t balanced = std::max(size_t{1}, std::min(replicas, holders == 0 ? 0 : holders - 1));
  std::vector<Units> best;
  for (const Positions share : BestShares(members, balanced)) {
    best.push_back(static_cast<Units>(share >> kPositionBitsPerUnit));
  }
  bool new_ring = true;
  for (size_t i = 0; i < members.size(); ++i) {
    if (counts[i] > 0 && !members[i].tokens.empty()) new_ring = false;
  }
  if (!new_ring) {
    Change(sorted_before, members, best, balanced).Make(counts);
  } else {
    for (Member& member : members) member.tokens.clear();
    if (holders > 0) PlaceFirstTokens(members, counts, best, balanced);
  }
  for (size_t i = 0; i < order.size(); ++i) after[order[i]] = std::move(members[i]);
  return after;
}

}  // namespace gyre
