// The body of a reply, in which large items stay encoded until they are sent.
//
// A DynamoDB item's JSON can be seven times as large as its stored form, and a cancelled transaction may
// return a hundred items. So the gateway holds the JSON of only one of them at a time.
#pragma once

#include <list>
#include <string>
#include <string_view>
#include <utility>

namespace gyre::gateway {

// Threads: one at a time.
class ReplyText {
 public:
  ReplyText() = default;
  // These convert implicitly, because most replies are plain text.
  ReplyText(std::string text) : start_(std::move(text)) {}
  ReplyText(const char* text) : start_(text) {}

  void Append(ReplyText more);
  void AppendText(std::string_view text);
  // Appends a large item. When it is sent, `expand` must append exactly `json_bytes` for it.
  using Expand = void (*)(const std::string& encoded, std::string& json);
  void AppendEncoded(std::string encoded, size_t json_bytes, Expand expand);

  // These describe what is not taken yet.
  bool empty() const { return start_.empty() && items_.empty(); }
  size_t size() const;        // bytes of text
  size_t held_bytes() const;  // the memory that it takes while it is sent

  // The text is `start()`, followed by one piece for each large item. REQUIRES: index < large_items().
  std::string_view start() const { return start_; }
  size_t large_items() const { return items_.size(); }
  std::string PieceOfItem(size_t index) const;

  // Removes and returns the next piece of the text, with at most one large item. Empty at the end.
  std::string TakePiece();

 private:
  struct LargeItem {
    std::string encoded;
    size_t json_bytes = 0;
    Expand expand = nullptr;
    std::string text_after = {};
  };

  std::string start_;
  std::list<LargeItem> items_;
};

}  // namespace gyre::gateway
