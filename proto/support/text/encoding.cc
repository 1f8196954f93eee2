// Calls iconv.
#include "proto/support/text/encoding.h"

#include <array>
#include <cerrno>

namespace gyre {

std::string_view MarkedEncoding(std::string_view start) {
  using std::literals::operator""sv;
  if (start.starts_with("\xff\xfe\0\0"sv) || start.starts_with("\0\0\xfe\xff"sv)) return "UTF-32";
  return start.starts_with("\xff\xfe") || start.starts_with("\xfe\xff") ? "UTF-16" : "";
}

absl::StatusOr<std::string> DecodeText(std::string_view bytes) {
  std::string text;
  if (const std::string encoding(MarkedEncoding(bytes)); encoding.empty()) {
    text = bytes.substr(bytes.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0);
  } else if (Decoder decoder(encoding); !decoder.Convert(bytes, text) || !decoder.Finish(text)) {
    return absl::InvalidArgumentError("is not valid " + encoding + "; save it as UTF-8");
  }
  if (!text.contains('\0')) return text;
  return absl::InvalidArgumentError("is not text, because it has zero bytes; unpack it, or save it as UTF-8");
}

Decoder::~Decoder() {
  if (knows_encoding()) iconv_close(handle_);
}

bool Decoder::knows_encoding() const {
  return handle_ != reinterpret_cast<iconv_t>(-1);  // NOLINT(performance-no-int-to-ptr)
}

bool Decoder::Convert(std::string_view part, std::string& text) {
  if (!knows_encoding()) return false;
  rest_.append(part);
  char* in = rest_.data();
  size_t left = rest_.size();
  while (left > 0) {
    std::array<char, 1 << 14> out;
    char* to = out.data();
    size_t room = out.size();
    const int error = iconv(handle_, &in, &left, &to, &room) == static_cast<size_t>(-1) ? errno : 0;
    text.append(out.data(), out.size() - room);
    if (error == EINVAL) break;  // cut off
    if (error != 0 && error != E2BIG) return false;
  }
  rest_.erase(0, rest_.size() - left);
  return true;
}

// iconv may have held back a letter, because an accent might have followed.
bool Decoder::Finish(std::string& text) {
  std::array<char, 64> out;
  char* to = out.data();
  size_t room = out.size();
  iconv(handle_, nullptr, nullptr, &to, &room);
  text.append(out.data(), out.size() - room);
  return rest_.empty();
}

}  // namespace gyre
