// The best places for further tokens, and which tokens to give up. Internal to the `balanced` allocator.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "ring/balance/token_board.h"
#include "ring/balance/unevenness.h"

namespace gyre {

// Chooses tokens one by one, each for the most even shares.
class Placing {
 public:
  // `tokens` will be placed in all: the more there are, the less is spent on each. REQUIRES: `board` and
  // `unevenness` outlive this, and the best share of each member that gets or gives up tokens is positive.
  Placing(TokenBoard& board, const Unevenness& unevenness, size_t replicas, size_t tokens);

  // REQUIRES: the board has a slot.
  void Add(MemberIndex member, size_t count);
  // REQUIRES: the member has more tokens than this.
  void Remove(MemberIndex member, size_t count);

 private:
  struct Loss {
    MemberIndex member;
    Units width;
  };
  struct Choice {
    UnitsSquared value = 0;
    Token token;
  };

  // What a token of the member that is being placed would take from others if it had the arc of a slot: known
  // again only between the member's tokens next to one that came or went.
  struct Reach {
    bool known = false;
    bool has = false;                   // the member is among the primaries of the arc itself
    MemberIndex displaced = kNoMember;  // by it, there
    uint32_t steps = 0;                 // arcs looked at
    Units gain = 0;                     // of the arcs before
    std::vector<Loss> losses;           // there
  };
  // A token that may be given up, and what that would change.
  struct Removal {
    Token token;
    std::vector<TokenBoard::ShareChange> changes;
  };

  void FindReach(size_t slot, MemberIndex member);
  void ForgetAround(size_t slot, MemberIndex member);
  Choice TryArc(size_t slot, MemberIndex member, Units wanted, Units wanted_first);
  Token Place(MemberIndex member, size_t left);
  void RemoveOne(MemberIndex member, size_t left, std::vector<Removal>& removals);

  TokenBoard& board_;
  const Unevenness& unevenness_;
  const std::span<const Units> best_;
  const size_t rounds_;
  const size_t steps_max_;
  size_t next_ = 0;           // the slot from which arcs are tried
  std::vector<Units> fair_;   // by member: of the arcs of which it is the first replica
  std::vector<Reach> reach_;  // by slot, for the member that is being placed
  size_t steps_ = 0;          // arcs looked at for the token that is being placed
};

}  // namespace gyre
