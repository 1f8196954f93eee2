// Nodes whose disks take no writes: how they say so, and how clients are told which they are.
#pragma once

#include <absl/status/status.h>
#include <string>

#include "server/core/message/message.h"
#include "server/lane/cluster_state.h"

namespace gyre {

// What a node says of itself while its disk is not well; empty: it takes writes. Short and printable.
std::string RefusalOf(const absl::Status& health);
// Any text, made as short and printable.
std::string FitForGossip(std::string text);

// Adds to the failure of a write who refuses writes, and why: a refusal travels between nodes as a code only.
void NameWhoRefuses(const ClusterState::Known& known, Outbox::Reply& reply);

}  // namespace gyre
