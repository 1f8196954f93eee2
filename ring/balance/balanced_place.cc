// Trying arcs, and weighing what a token there would take from whom.
#include "ring/balance/balanced_place.h"

#include <algorithm>
#include <numeric>

namespace gyre {
namespace {

constexpr size_t kRounds = 2;                    // of placing each token again
constexpr size_t kPlacedOnce = 1024;             // tokens: so many even each other out
constexpr size_t kStepsOfAll = size_t{1} << 23;  // a tenth of a second
constexpr size_t kStepsMost = size_t{1} << 16;   // for a token
constexpr size_t kStepsLeast = size_t{1} << 10;
constexpr Units kWidthLeast = 8;  // of an arc that is split

}  // namespace

Placing::Placing(TokenBoard& board, const Unevenness& unevenness, size_t replicas, size_t tokens)
    : board_(board),
      unevenness_(unevenness),
      best_(unevenness.best()),
      rounds_(tokens < kPlacedOnce ? kRounds : 0),
      steps_max_(std::clamp(kStepsOfAll / ((1 + rounds_) * tokens + 1), kStepsLeast, kStepsMost)) {
  for (const Units share : best_) fair_.push_back(share / static_cast<Units>(replicas));
}

void Placing::Add(MemberIndex member, size_t count) {
  reach_.assign(board_.size(), Reach());
  std::vector<Token> placed;
  for (size_t left = count; left > 0; --left) placed.push_back(Place(member, left));
  // Again, one by one: only now is it known where the others are.
  for (size_t round = 0; round < rounds_; ++round) {
    for (Token& token : placed) {
      const size_t slot = board_.ArcOf(token);
      ForgetAround(slot, member);
      board_.Erase(slot);
      reach_.erase(reach_.begin() + static_cast<ptrdiff_t>(slot));
      token = Place(member, 1);
    }
  }
}

void Placing::Remove(MemberIndex member, size_t count) {
  std::vector<Removal> removals;
  for (const Token token : board_.TokensOf(member))
    removals.push_back({token, board_.ChangesWithout(board_.ArcOf(token))});
  for (size_t left = count; left > 0; --left) RemoveOne(member, left, removals);
}

void Placing::FindReach(size_t slot, MemberIndex member) {
  const Primaries& here = board_.PrimariesOf(slot);
  Primaries with = board_.WithFirst(member, here);
  Reach& reach = reach_[slot];
  reach = {.known = true, .has = here.Has(member), .displaced = here.NotIn(with)};
  for (size_t i = board_.Before(slot); i != slot; i = board_.Before(i)) {
    ++reach.steps;
    with = board_.WithFirst(board_.slot(i).member, with);
    const Primaries& was = board_.PrimariesOf(i);
    if (with == was) break;
    if (was.Has(member)) continue;
    const Units width = board_.WidthOf(i);
    reach.gain += width;
    const MemberIndex loser = was.NotIn(with);
    if (loser == kNoMember) continue;
    const auto found = std::ranges::find(reach.losses, loser, &Loss::member);
    if (found == reach.losses.end()) {
      reach.losses.push_back({loser, width});
    } else {
      found->width += width;
    }
  }
}

// A token reaches no further back than to the one before of the same member.
void Placing::ForgetAround(size_t slot, MemberIndex member) {
  reach_[slot].known = false;
  for (size_t i = board_.After(slot); i != slot; i = board_.After(i)) {
    reach_[i].known = false;
    if (board_.slot(i).member == member) break;
  }
  for (size_t i = board_.Before(slot); i != slot && board_.slot(i).member != member; i = board_.Before(i))
    reach_[i].known = false;
}

// The best token for `member` in the arc of a slot, if it is to bring that much of all replicas and of the
// first ones.
Placing::Choice Placing::TryArc(size_t slot, MemberIndex member, Units wanted, Units wanted_first) {
  if (!reach_[slot].known) FindReach(slot, member);
  const Reach& reach = reach_[slot];
  steps_ += reach.steps;
  Units gain = reach.gain;
  // Of the arc itself it takes as much as it lacks, but leaves no splinters.
  const Units width = board_.WidthOf(slot);
  Units part = width / 2;
  Loss displaced{kNoMember, 0};
  if (!reach.has) {
    part = std::clamp(wanted - gain, width / 8, width - width / 8);
    gain += part;
    displaced = {reach.displaced, part};
  }
  UnitsSquared value = -unevenness_.Relief(member, gain - wanted, gain - wanted);
  const auto lose = [&](const Loss& loss) {
    value += unevenness_.Relief(loss.member, board_.ShareOf(loss.member) - best_[loss.member], loss.width);
  };
  for (const Loss& loss : reach.losses) {
    if (loss.member == displaced.member) {
      displaced.width += loss.width;
    } else {
      lose(loss);
    }
  }
  if (displaced.member != kNoMember) lose(displaced);
  // Even owned shares count too, an eighth: they keep the arcs alike, which helps the next newcomer as well.
  const MemberIndex owner = board_.slot(slot).member;
  const Units lack = wanted_first - part;
  value += (unevenness_.Relief(owner, board_.OwnedBy(owner) - fair_[owner], part) -
            unevenness_.Relief(member, lack, lack)) /
           8;
  const Token begin = board_.slot(board_.Before(slot)).token;
  return {value, Token{begin.value + (static_cast<uint64_t>(part) << kPositionBitsPerUnit)}};
}

// A token with which, and `left` - 1 more, the member would reach its share. Arcs are tried in an order that
// scatters, until all were or it is enough.
Token Placing::Place(MemberIndex member, size_t left) {
  const size_t arcs = board_.size();
  size_t stride = arcs * 5 / 8 | 1;
  while (std::gcd(stride, arcs) != 1) stride += 2;
  stride %= arcs;
  const auto tokens = static_cast<Units>(left);
  const Units wanted = (best_[member] - board_.ShareOf(member)) / tokens;
  const Units wanted_first = (fair_[member] - board_.OwnedBy(member)) / tokens;
  std::optional<Choice> best;
  steps_ = 0;
  const auto after = [&](size_t slot) { return slot + stride < arcs ? slot + stride : slot + stride - arcs; };
  size_t slot = next_ < arcs ? next_ : 0;
  size_t tried = 0;
  for (; tried < arcs && (steps_ < steps_max_ || !best); ++tried, slot = after(slot)) {
    // They lie far apart: what the next ones need is asked for while this one is weighed.
    const size_t next = after(slot);
    __builtin_prefetch(reach_[next].losses.data());
    __builtin_prefetch(&reach_[after(after(next))]);
    if (board_.WidthOf(slot) < kWidthLeast) continue;
    const Choice choice = TryArc(slot, member, wanted, wanted_first);
    if (!best || choice.value > best->value) best = choice;
  }
  // If it could not try them all, the next token goes on from there: else some arcs would get all tokens.
  next_ = tried < arcs ? slot : 0;
  board_.Insert(best->token, member);
  const size_t at = board_.ArcOf(best->token);
  reach_.insert(reach_.begin() + static_cast<ptrdiff_t>(at), Reach());
  ForgetAround(at, member);
  return best->token;
}

void Placing::RemoveOne(MemberIndex member, size_t left, std::vector<Removal>& removals) {
  const Units wanted = (board_.ShareOf(member) - best_[member]) / static_cast<Units>(left);
  const Units had = board_.ShareOf(member);
  std::vector<UnitsSquared> was_off;
  for (size_t i = 0; i < best_.size(); ++i) {
    const auto each = static_cast<MemberIndex>(i);
    was_off.push_back(unevenness_.Of(each, board_.ShareOf(each)));
  }
  std::optional<size_t> best;
  UnitsSquared most = 0;
  for (size_t i = 0; i < removals.size(); ++i) {
    // How uneven it is, but for the member itself: it is on its way, and this is to be one step of it.
    Units is = had;
    UnitsSquared value = 0;
    for (const auto& [other, by] : removals[i].changes) {
      const Units share = board_.ShareOf(other) + by;
      if (other == member) {
        is = share;
      } else {
        value += was_off[other] - unevenness_.Of(other, share);
      }
    }
    const Units off = had - is - wanted;
    value -= unevenness_.Relief(member, off, off);
    if (best && value <= most) continue;
    best = i;
    most = value;
  }
  board_.Erase(board_.ArcOf(removals[*best].token));
  removals.erase(removals.begin() + static_cast<ptrdiff_t>(*best));
  if (left == 1) return;
  // For its other tokens nothing changed.
  const size_t after = *best == removals.size() ? 0 : *best;
  const size_t before = *best == 0 ? removals.size() - 1 : *best - 1;
  for (const size_t i : {before, after})
    removals[i].changes = board_.ChangesWithout(board_.ArcOf(removals[i].token));
}

}  // namespace gyre
