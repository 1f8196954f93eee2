// Items in the body of a reply.
#pragma once

#include "client/gateways/base/reply_text.h"
#include "client/gateways/dynamodb/item/value.h"

namespace gyre::dynamodb {

using gateway::ReplyText;

// Appends what AppendItemJson would. A large item stays encoded until it is sent. REQUIRES: it has at most
// kLevelsMax levels.
void AppendItem(const Item& item, ReplyText& reply);

}  // namespace gyre::dynamodb
