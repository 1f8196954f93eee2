// Tokens that go to other places after members left. Internal to the `balanced` allocator.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "ring/balance/balanced_origin.h"
#include "ring/balance/token_board.h"
#include "ring/balance/unevenness.h"

namespace gyre {

// What a leaver held falls to whoever is next, and the order of tokens decides who that is: shifts alone
// cannot make every order even. So a token that does its member little good goes to where it does more, token
// by token. What must move anyway, as the leaver held it, costs nothing there.
class Relocating {
 public:
  // At most `moved_max` is to be moved from `origin` in all. REQUIRES: all outlive this.
  Relocating(TokenBoard& board, const Unevenness& unevenness, const Origin& origin, Units moved_max)
      : board_(board), unevenness_(unevenness), origin_(origin), left_(moved_max - Moved(origin, board)) {}

  // Whose tokens go first.
  enum class Order : uint8_t { kFullestFirst, kEmptiestFirst };

  // Goes on until no member is fuller than `goal` thousandths of the best, or no token is worth it: first
  // those that make the shares most even for what they move.
  void Level(Units goal, Order order);

 private:
  // A token to place, and what follows from it.
  struct Choice {
    Token token;
    UnitsSquared cost = 0;  // unevenness, and what the movement would have to bring
    Units moved = 0;
  };

  bool AnyFullerThan(Units goal) const;
  MemberIndex Next(const std::vector<bool>& without, Order order) const;
  bool RelocateOneOf(MemberIndex member);
  Choice AsItIs(Token token, MemberIndex member);
  void TryArc(size_t slot, MemberIndex member, std::span<const Units> parts, std::vector<Choice>& choices);
  void Change(MemberIndex member, Units by);

  TokenBoard& board_;
  const Unevenness& unevenness_;
  const Origin& origin_;
  Units left_;
  Units worth_ = 0;   // by how many thousandths of the best giver and taker must differ for a movement
  size_t steps_ = 0;  // arcs looked at
  std::vector<TokenBoard::ShareChange> changes_;  // by the token that is tried
};

}  // namespace gyre
