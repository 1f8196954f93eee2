// The format of the links between nodes.
//
// The node that opens a link names the oldest format that it speaks, and the other answers with its newest.
// That lets a later release add a format, and use it only with the peers that know it.
#pragma once

#include <cstdint>

namespace gyre {

// Every release speaks this format, so a node that is too old is refused for its version.
constexpr uint32_t kPeerFormat = 2;

}  // namespace gyre
