// What membership wants done: the output of each of its steps.
#pragma once

#include <absl/status/status.h>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/core/membership/base/messages.h"

namespace gyre {

// Everything membership wants done, in order. Filled by its methods, emptied by the control loop.
struct MembershipOutbox {
  struct Send {
    std::string to_address;
    control::Message message;
  };
  // Keys begin with kMetaMembership. Decisions must be durable, in order, before anything else in this outbox
  // is acted on and before the next input. What is none may become so later: who is known must not keep a
  // node from speaking while its disk takes no writes.
  struct Persist {
    std::string key;
    std::string value;
    bool decision = true;
  };
  struct Answer {
    uint64_t ticket;
    absl::Status status;
    std::shared_ptr<const View> view;  // when OK: one that holds the change
  };
  std::vector<Persist> persists;
  std::vector<Send> sends;
  std::vector<Answer> answers;
  std::vector<std::string> log;        // sentences for the log: what changed, what it waits for
  std::vector<std::string> warnings;   // the same of what is wrong, and what an operator must do
  std::optional<Layouts> new_layouts;  // set when something about the active layouts has changed
  std::string removed;                 // not empty: this node must end, and why
  // Not 0: another process of this node had this generation, and has ended. The store may lack what that one
  // confirmed, so this node must begin anew: with a store that fills, and a later generation. Said until
  // then.
  uint64_t outlived = 0;
  // Not empty: the store is an older copy, and this is how that showed. This node must begin anew with a
  // store that fills. Until then membership does nothing.
  std::string older_copy;
};

}  // namespace gyre
