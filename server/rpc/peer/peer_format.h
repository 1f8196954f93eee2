// Formats of the links between nodes.
//
// A node speaks all formats from kPeerFormatOldest to PeerFormatNewest(), and a link the newest that both of
// its ends speak. So nodes go to the next release one after the other, in any order; what a format adds is
// used between two nodes as soon as both know it.
//
//   1  the first
//   2  Frame.stored: what was stored is confirmed by a list of numbers
#pragma once

#include <cstdint>

namespace gyre {

constexpr uint32_t kPeerFormatOldest = 1;
constexpr uint32_t kPeerFormatWithStored = 2;

// Not a constant in this header, so that a test links a node of before (tests/integration/programs/older).
uint32_t PeerFormatNewest();

}  // namespace gyre
