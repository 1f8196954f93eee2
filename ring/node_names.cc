// Checks the names of nodes, and finds their ids in sentences.
#include "ring/node_names.h"

#include <algorithm>

namespace gyre {
namespace {

bool MayBeginName(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}
bool MayBeInName(char c) { return MayBeginName(c) || c == '-' || c == '_' || c == '.'; }

}  // namespace

bool IsNodeName(std::string_view name) {
  return !name.empty() && name.size() <= kNodeNameBytesMax && MayBeginName(name.front()) &&
         std::ranges::all_of(name, MayBeInName);
}

std::string NodeNameForHost(std::string_view host) {
  while (!host.empty() && !MayBeginName(host.front())) host.remove_prefix(1);
  std::string name(host.substr(0, kNodeNameBytesMax));
  std::ranges::replace_if(name, std::not_fn(MayBeInName), '-');
  return name;
}

std::string ReplaceNodeIds(std::string_view text,
                           const std::function<std::string(const std::string& id)>& replacement) {
  constexpr size_t kDigits = 16;
  std::string replaced;
  while (!text.empty()) {
    const size_t end = std::min(text.find_first_of(" \n=(),;"), text.size() - 1) + 1;
    std::string_view word = text.substr(0, end);
    text.remove_prefix(end);
    const size_t digits = std::min(word.find_first_not_of("0123456789abcdef"), word.size());
    if (digits == kDigits && std::ranges::none_of(word.substr(kDigits), MayBeginName)) {
      replaced += replacement(std::string(word.substr(0, kDigits)));
      word.remove_prefix(kDigits);
    }
    replaced += word;
  }
  return replaced;
}

}  // namespace gyre
