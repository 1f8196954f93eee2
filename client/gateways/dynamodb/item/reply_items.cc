// Keeps large items of a reply encoded.
#include "client/gateways/dynamodb/item/reply_items.h"

#include "client/gateways/dynamodb/item/item_codec.h"
#include "client/gateways/dynamodb/item/value_json.h"

namespace gyre::dynamodb {

void AppendItem(const Item& item, ReplyText& reply) {
  constexpr size_t kInlineJsonBytesMax = 32 << 10;
  std::string text;
  AppendItemJson(item, text);
  if (text.size() <= kInlineJsonBytesMax) return reply.AppendText(text);
  reply.AppendEncoded(EncodeItem(item, {}), text.size(), [](const std::string& encoded, std::string& json) {
    AppendItemJson(DecodeItem(encoded).item, json);
  });
}

}  // namespace gyre::dynamodb
