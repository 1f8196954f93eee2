// Text of a file or of stdin, as people save it: gzipped or not, in UTF-8 or what else they name.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "client/common/text/file_bytes.h"
#include "proto/support/text/encoding.h"

namespace gyre {

// Where files were joined, each has brought its mark to the beginning of a line.
void DropByteOrderMark(std::string& line);
// Whether it begins or ends with a space, a tab or a no-break space. People seldom mean that in a key.
bool HasStraySpace(std::string_view text);

// For one thread. Its memory does not grow with the text.
class TextInput {
 public:
  // A message to a node is at most half of it, and base64 makes a third more of a value.
  static constexpr size_t kLineBytesMax = size_t{32} << 20;

  // `name` is for messages. `encoding`: a name that iconv knows; empty: UTF-8, or UTF-16 where a byte order
  // mark says so. INVALID_ARGUMENT with a sentence when it is of another kind (an archive, UTF-16 without its
  // mark), or has an encoding that is not known; DATA_LOSS when reading it fails.
  static absl::StatusOr<std::unique_ptr<TextInput>> Open(std::string name, std::unique_ptr<ByteSource> source,
                                                         const std::string& encoding);
  // Reads `text` as it is, without looking for an encoding or compression.
  static std::unique_ptr<TextInput> OfText(std::string text);
  TextInput(const TextInput&) = delete;
  TextInput& operator=(const TextInput&) = delete;
  ~TextInput();

  // For messages.
  const std::string& name() const { return name_; }

  // The next line, with its \n if it has one; empty at the end. Fails, each time, when the rest cannot be
  // read, or a line is longer than kLineBytesMax.
  absl::StatusOr<std::string> NextLine();
  // The same, but at most so many bytes of it: for text that is all in one line.
  absl::StatusOr<std::string> NextPiece(size_t bytes_max);

  // For readers that must look ahead. Offsets count bytes from the first one that was not yet consumed, and
  // all text up to an offset stays in memory. A view is valid until the next call. Line endings are
  // unchanged.
  //
  // Returns the text from `offset` on that has arrived: at least one byte, unless the text ends there.
  absl::StatusOr<std::string_view> Peek(size_t offset);
  // Returns the line that begins at `offset`, or its first `bytes_max` bytes.
  absl::StatusOr<std::string_view> PeekLine(size_t offset, size_t bytes_max);
  // Consumes bytes that a peek has returned.
  void Skip(size_t bytes) { at_ += bytes; }
  // Consumes the byte order mark that each of several joined files may begin with.
  absl::Status SkipByteOrderMarks();

  // Of the file as it lies on the disk: how far it was given out, more or less, and how long it is; 0 where
  // that is not known.
  uint64_t bytes_read() const {
    return file_.taken() - std::min<uint64_t>(file_.taken(), text_.size() - at_);
  }
  uint64_t bytes() const { return bytes_; }

 private:
  TextInput(std::string name, std::unique_ptr<ByteSource> source);
  absl::Status Begin(const std::string& encoding);
  absl::Status Fill();  // appends to text_; sets ended_
  absl::Status Decode(const std::string& bytes);
  absl::Status Wrong(const std::string& what) const;

  std::string name_;
  FileBytes file_;
  std::unique_ptr<Decoder> decoder_;  // null: UTF-8
  std::string text_;                  // decoded, from `at_` on not yet handed out
  size_t at_ = 0;
  bool ended_ = false;
  bool old_ends_ = false;  // its lines end with \r alone, which NextLine and NextPiece turn into \n
  uint64_t bytes_ = 0;
};

}  // namespace gyre
