// The newest format of links that this version speaks: alone in this file, see the header.
#include "server/rpc/peer/peer_format.h"

namespace gyre {

uint32_t PeerFormatNewest() { return kPeerFormatWithStored; }

}  // namespace gyre
