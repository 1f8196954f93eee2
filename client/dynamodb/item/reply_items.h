// Items in the body of a reply.
#pragma once

#include "client/dynamodb/item/value.h"
#include "client/gateway/reply_text.h"

namespace gyre::dynamodb {

using gateway::ReplyText;

// Appends what AppendItemJson would. A large item stays encoded until it is sent. REQUIRES: it has at most
// kLevelsMax levels.
void AppendItem(const Item& item, ReplyText& reply);

}  // namespace gyre::dynamodb
