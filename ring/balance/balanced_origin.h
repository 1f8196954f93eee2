// Where keys were before a change, so that what moves can be counted. Internal to the `balanced` allocator.
#pragma once

#include <span>
#include <vector>

#include "ring/balance/token_board.h"

namespace gyre {

struct Origin {
  TokenBoard board;
  std::vector<MemberIndex> index;  // of each member of `board` in the board after; kNoMember if it leaves

  // Whether a member, of the board after, held the keys of an arc of `board`.
  bool Held(size_t arc, MemberIndex member) const {
    for (const MemberIndex was : board.PrimariesOf(arc).members()) {
      if (index[was] == member) return true;
    }
    return false;
  }
};

// The replicas that are on other members than in `origin`: 2^48 are one whole ring of keys.
Units Moved(const Origin& origin, const TokenBoard& board);

// How much more, or less, has moved when `gainer` has the keys after `begin` up to `end` in place of `loser`.
// Either may be kNoMember. REQUIRES: `origin` has tokens, and begin != end.
Units MovedBetween(const Origin& origin, Token begin, Token end, MemberIndex loser, MemberIndex gainer);

// What must move at least by a change, were members at the best shares before.
struct Movement {
  Units lacking = 0;  // what members lack of the best
  // The same, but a zone that lost more with its leavers than its members lack gets that back: each key has
  // its replicas there. What they then have too much goes to other zones, besides.
  Units in_zones = 0;
};
// REQUIRES: `origin` is of `before`, all are ordered by id, and `best` are the best shares of `after`.
Movement LeastMovement(const Origin& origin, std::span<const Member> before, std::span<const Member> after,
                       std::span<const Units> best, size_t replicas);

}  // namespace gyre
