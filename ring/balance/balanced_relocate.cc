// Trying each arc for the tokens that a member could best do without.
#include "ring/balance/balanced_relocate.h"

#include <algorithm>
#include <array>
#include <functional>
#include <utility>

namespace gyre {
namespace {

constexpr size_t kStepsMax = size_t{1} << 19;  // some hundredths of a second
constexpr size_t kTokensWeighed = 64;          // of a member
constexpr size_t kTokensTried = 2;             // of these
constexpr Units kPieceLeast = 1024;            // of an arc that is split

}  // namespace

void Relocating::Level(Units goal, Order order) {
  for (const Units worth : {400, 200, 100, 50, 25, 0}) {
    worth_ = worth;
    for (bool relocated = true; relocated;) {
      relocated = false;
      std::vector<bool> tried(unevenness_.best().size());
      for (MemberIndex member = Next(tried, order); member != kNoMember; member = Next(tried, order)) {
        if (steps_ >= kStepsMax || !AnyFullerThan(goal)) return;
        tried[member] = true;
        if (RelocateOneOf(member)) relocated = true;
      }
    }
  }
}

bool Relocating::AnyFullerThan(Units goal) const {
  const std::span<const Units> best = unevenness_.best();
  for (size_t i = 0; i < best.size(); ++i) {
    if (UnitsSquared{board_.ShareOf(static_cast<MemberIndex>(i))} * 1000 > UnitsSquared{best[i]} * goal)
      return true;
  }
  return false;
}

MemberIndex Relocating::Next(const std::vector<bool>& without, Order order) const {
  const std::span<const Units> best = unevenness_.best();
  MemberIndex next = kNoMember;
  for (size_t i = 0; i < best.size(); ++i) {
    const auto member = static_cast<MemberIndex>(i);
    if (without[i] || best[i] == 0) continue;
    if (next != kNoMember) {
      const UnitsSquared fullness = UnitsSquared{board_.ShareOf(member)} * best[next];
      const UnitsSquared of_next = UnitsSquared{board_.ShareOf(next)} * best[i];
      if (order == Order::kFullestFirst ? fullness <= of_next : fullness >= of_next) continue;
    }
    next = member;
  }
  return next;
}

bool Relocating::RelocateOneOf(MemberIndex member) {
  std::vector<Token> tokens = board_.TokensOf(member);
  // Tokens that two members share, as hashed ones may, are left alone: a slot is found by its token.
  std::erase_if(tokens, [&](Token token) {
    const size_t slot = board_.ArcOf(token);
    return board_.slot(slot).member != member || board_.slot(board_.After(slot)).token == token;
  });
  if (tokens.size() < 2) return false;
  std::vector<Choice> worst;
  const size_t stride = (tokens.size() + kTokensWeighed - 1) / kTokensWeighed;
  for (size_t i = 0; i < tokens.size(); i += stride) worst.push_back(AsItIs(tokens[i], member));
  std::ranges::stable_sort(worst, std::ranges::greater(), &Choice::cost);
  if (worst.size() > kTokensTried) worst.resize(kTokensTried);

  UnitsSquared most = unevenness_.Worth(kAllUnits / 10000, worth_);  // less is not worth it
  std::optional<std::pair<Choice, Choice>> chosen;
  std::vector<Choice> choices;
  for (const Choice& was : worst) {
    board_.Erase(board_.ArcOf(was.token));
    for (size_t slot = 0; slot < board_.size(); ++slot) {
      const Units width = board_.WidthOf(slot);
      if (width < kPieceLeast) continue;
      choices.clear();
      TryArc(slot, member, std::array{width / 1000, width / 2, width - width / 1000}, choices);
      for (const Choice& is : choices) {
        if (is.moved - was.moved > left_ || was.cost - is.cost <= most) continue;
        most = was.cost - is.cost;
        chosen = {was, is};
      }
    }
    board_.Insert(was.token, member);
  }
  if (!chosen) return false;
  const auto& [was, is] = *chosen;
  board_.Erase(board_.ArcOf(was.token));
  board_.Insert(is.token, member);
  left_ -= is.moved - was.moved;
  return true;
}

// What follows from a token that is there.
Relocating::Choice Relocating::AsItIs(Token token, MemberIndex member) {
  const size_t slot = board_.ArcOf(token);
  const Units width = board_.WidthOf(slot);
  board_.Erase(slot);
  std::vector<Choice> choices;
  TryArc(board_.ArcOf(token), member, {&width, 1}, choices);
  board_.Insert(token, member);
  return {token, choices.front().cost, choices.front().moved};
}

void Relocating::Change(MemberIndex member, Units by) {
  if (member == kNoMember) return;
  const auto found = std::ranges::find(changes_, member, &TokenBoard::ShareChange::member);
  if (found == changes_.end()) {
    changes_.push_back({member, by});
  } else {
    found->by += by;
  }
}

// Appends what would follow from a token of `member` that takes the first part of the arc of a slot, for each
// of `parts`.
void Relocating::TryArc(size_t slot, MemberIndex member, std::span<const Units> parts,
                        std::vector<Choice>& choices) {
  changes_.clear();
  const auto begin_of = [&](size_t i) { return board_.slot(board_.Before(i)).token; };
  const Primaries& here = board_.PrimariesOf(slot);
  const Primaries first = board_.WithFirst(member, here);
  Primaries with = first;
  Units moved = 0;
  ++steps_;
  for (size_t i = board_.Before(slot); i != slot; i = board_.Before(i)) {
    ++steps_;
    with = board_.WithFirst(board_.slot(i).member, with);
    const Primaries& was = board_.PrimariesOf(i);
    if (with == was) break;
    const MemberIndex loser = was.NotIn(with);
    const MemberIndex gainer = with.NotIn(was);
    const Units width = board_.WidthOf(i);
    if (loser == gainer || width == 0) continue;
    Change(loser, -width);
    Change(gainer, width);
    moved += MovedBetween(origin_, begin_of(i), board_.slot(i).token, loser, gainer);
  }
  const MemberIndex loser = here.NotIn(first);
  const MemberIndex gainer = first.NotIn(here);
  Change(loser, 0);
  Change(gainer, 0);
  const auto uneven = [&](const TokenBoard::ShareChange& change, Units more) {
    const Units share = board_.ShareOf(change.member);
    return unevenness_.Of(change.member, share + change.by + more) - unevenness_.Of(change.member, share);
  };
  UnitsSquared others = 0;
  for (const auto& change : changes_) {
    if (change.member != loser && change.member != gainer) others += uneven(change, 0);
  }
  for (const Units part : parts) {
    Choice choice{Token{begin_of(slot).value + (static_cast<uint64_t>(part) << kPositionBitsPerUnit)}, others,
                  moved};
    for (const auto& change : changes_) {
      if (change.member == gainer) choice.cost += uneven(change, part);
      if (change.member == loser) choice.cost += uneven(change, -part);
    }
    if (loser != gainer && part > 0)
      choice.moved += MovedBetween(origin_, begin_of(slot), choice.token, loser, gainer);
    choice.cost += unevenness_.Worth(choice.moved, worth_);
    choices.push_back(choice);
  }
}

}  // namespace gyre
