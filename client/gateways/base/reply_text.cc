// Collects a reply's text, and turns its large items into JSON when they are asked for.
#include "client/gateways/base/reply_text.h"

#include <algorithm>
#include <iterator>

namespace gyre::gateway {

void ReplyText::Append(ReplyText more) {
  AppendText(more.start_);
  items_.splice(items_.end(), more.items_);
}

void ReplyText::AppendText(std::string_view text) {
  (items_.empty() ? start_ : items_.back().text_after) += text;
}

void ReplyText::AppendEncoded(std::string encoded, size_t json_bytes, Expand expand) {
  items_.push_back({std::move(encoded), json_bytes, expand});
  items_.back().encoded.shrink_to_fit();
}

size_t ReplyText::size() const {
  size_t bytes = start_.size();
  for (const LargeItem& item : items_) bytes += item.json_bytes + item.text_after.size();
  return bytes;
}

size_t ReplyText::held_bytes() const {
  size_t bytes = start_.size();
  size_t largest_json = 0;
  for (const LargeItem& item : items_) {
    bytes += item.encoded.size() + item.text_after.size();
    largest_json = std::max(largest_json, item.json_bytes);
  }
  return bytes + largest_json;
}

std::string ReplyText::PieceOfItem(size_t index) const {
  const LargeItem& item = *std::next(items_.begin(), static_cast<ptrdiff_t>(index));
  std::string piece;
  piece.reserve(item.json_bytes + item.text_after.size());
  item.expand(item.encoded, piece);
  piece += item.text_after;
  return piece;
}

std::string ReplyText::TakePiece() {
  if (!start_.empty() || items_.empty()) return std::exchange(start_, {});
  std::string piece = PieceOfItem(0);
  items_.pop_front();
  return piece;
}

}  // namespace gyre::gateway
