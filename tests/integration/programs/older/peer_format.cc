// In place of server/rpc/peer/peer_format.cc: makes gyred_older, a node that claims to be of before format 2.
#include "server/rpc/peer/peer_format.h"

namespace gyre {

uint32_t PeerFormatNewest() { return kPeerFormatOldest; }

}  // namespace gyre
