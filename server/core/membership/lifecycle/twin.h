// Another process of this very node, of which peers tell: its twin.
//
// Peers believe the process that started last, by its generation, and drop what an older one says. That is
// wrong for the only process there is, when its clock was set back and its store, which remembers the
// generations before, was lost or is an old copy; and when a clone of the node ran and was stopped. So a node
// that is told of a later generation of itself asks how its heartbeat goes on: a twin that lives is right,
// and this process must keep away from clients; one that is silent is over, and this one begins anew above
// its generation.
#pragma once

#include <cstdint>
#include <optional>

#include "server/core/base/time.h"

namespace gyre {

class Twin {
 public:
  // The heartbeat of a node that lives is news everywhere long before.
  static constexpr Duration kGoneAfter = Seconds(5);

  // A peer knows this generation and heartbeat of this node, which themselves are later than its own. True
  // when no peer has said anything newer for kGoneAfter: then the twin has ended. That somebody has to say so
  // keeps a node that hears of nobody from concluding it.
  bool Heard(Instant now, uint64_t generation, uint64_t heartbeat);

  bool known() const { return newest_.has_value(); }

 private:
  struct Beat {
    uint64_t generation = 0;
    uint64_t heartbeat = 0;
    auto operator<=>(const Beat&) const = default;
  };
  std::optional<Beat> newest_;
  Instant rose_at_;
};

}  // namespace gyre
