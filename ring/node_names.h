// The names that people give nodes. They are for display only: the cluster tells nodes apart by their ids.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

namespace gyre {

inline constexpr size_t kNodeNameBytesMax = 64;  // as for the name of a Linux host

// ASCII letters, digits, '-', '_' and '.', beginning with a letter or digit. So a name needs no quotes in a
// shell, and cannot be taken for an option, for HOST:PORT or for OLD=NEW.
bool IsNodeName(std::string_view name);
// The nearest thing to `host` that IsNodeName accepts. Empty if it has no letter or digit.
std::string NodeNameForHost(std::string_view host);

// `text` with `replacement(id)` in place of each word of 16 hexadecimal digits. An id in quotes, in a path or
// in the name of a certificate is no such word.
std::string ReplaceNodeIds(std::string_view text,
                           const std::function<std::string(const std::string& id)>& replacement);

}  // namespace gyre
