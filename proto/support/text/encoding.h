// Converts text to UTF-8, by its byte order mark. iconv knows the encodings.
#pragma once

#include <absl/status/statusor.h>
#include <iconv.h>
#include <string>
#include <string_view>

namespace gyre {

inline constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";  // of UTF-8

// "UTF-16" or "UTF-32", as iconv names them, if `start` begins with that byte order mark. Otherwise empty.
std::string_view MarkedEncoding(std::string_view start);

// The text of a whole file, without a byte order mark. INVALID_ARGUMENT, in words that follow the file's
// name, if it does not match its mark or has zero bytes.
absl::StatusOr<std::string> DecodeText(std::string_view bytes);

// Converts text that arrives in parts. For one thread.
class Decoder {
 public:
  explicit Decoder(const std::string& encoding) : handle_(iconv_open("UTF-8", encoding.c_str())) {}
  Decoder(const Decoder&) = delete;
  Decoder& operator=(const Decoder&) = delete;
  ~Decoder();

  bool knows_encoding() const;
  // Both append to `text`, and return false if the input is invalid. A character that is cut off at the end
  // of a part waits for the next one.
  bool Convert(std::string_view part, std::string& text);
  bool Finish(std::string& text);

 private:
  iconv_t handle_;
  std::string rest_;
};

}  // namespace gyre
