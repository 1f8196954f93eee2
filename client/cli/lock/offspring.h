// The processes that belong to a command. It shares the caller's process group, so they are found by descent.
#pragma once

#include <set>
#include <sys/types.h>
#include <vector>

namespace gyre::cli {

// Reads /proc. A *daemon* is a process that has both lost its parent and made a session of its own.
struct Offspring {
  pid_t reaper = 0;                   // the command's parent, which also adopts its orphans
  std::set<pid_t> sessions = {};      // an orphan belongs if it is in one of these
  std::vector<pid_t> strangers = {};  // other children of the reaper
  bool with_daemons = false;          // a signal that ends a parent makes any child look like one

  // Those that have not ended, parents first.
  std::vector<pid_t> Living() const;
  // The same, for who will signal them. They belong from now on, even if the signal ends their parents.
  std::vector<pid_t> Claim();
  // Returns when none that it may kill is left, or after about a second.
  void Kill();
};

}  // namespace gyre::cli
