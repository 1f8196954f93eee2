// Decodes text and takes its lines apart.
#include "client/common/text/text_input.h"

#include <absl/strings/str_cat.h>
#include <algorithm>
#include <utility>
#include <vector>

#include "proto/support/text/encoding.h"

namespace gyre {
namespace {

constexpr size_t kSignatureBytesMax = 8;

}  // namespace

void DropByteOrderMark(std::string& line) {
  while (line.starts_with(kByteOrderMark)) line.erase(0, kByteOrderMark.size());
}

bool HasStraySpace(std::string_view text) {
  constexpr std::string_view kSpaces[] = {" ", "\t", "\xc2\xa0"};
  return std::ranges::any_of(
      kSpaces, [&](std::string_view space) { return text.starts_with(space) || text.ends_with(space); });
}

TextInput::TextInput(std::string name, std::unique_ptr<ByteSource> source)
    : name_(std::move(name)), file_(std::move(source)) {}

TextInput::~TextInput() = default;

absl::StatusOr<std::unique_ptr<TextInput>> TextInput::Open(std::string name,
                                                           std::unique_ptr<ByteSource> source,
                                                           const std::string& encoding) {
  const uint64_t bytes = source->bytes();
  std::unique_ptr<TextInput> input(new TextInput(std::move(name), std::move(source)));
  input->bytes_ = bytes;
  if (absl::Status status = input->Begin(encoding); !status.ok()) return status;
  return input;
}

std::unique_ptr<TextInput> TextInput::OfText(std::string text) {
  std::unique_ptr<TextInput> input(new TextInput("the text", nullptr));
  input->text_ = std::move(text);
  input->ended_ = true;
  return input;
}

absl::Status TextInput::Wrong(const std::string& what) const {
  return absl::InvalidArgumentError(name_ + " " + what);
}

// Looks at the first bytes: whether this is text, and in which encoding.
absl::Status TextInput::Begin(const std::string& encoding) {
  while (text_.size() < kSignatureBytesMax && !text_.contains('\n') && !ended_) {
    if (absl::Status status = Fill(); !status.ok()) return status;
  }
  if (const std::string name(encoding.empty() ? MarkedEncoding(text_) : encoding); !name.empty()) {
    decoder_ = std::make_unique<Decoder>(name);
    if (!decoder_->knows_encoding())
      return absl::InvalidArgumentError("there is no encoding \"" + name +
                                        "\"; iconv --list shows which there are");
    if (absl::Status status = Decode(std::exchange(text_, {})); !status.ok()) return status;
  } else if (text_.contains('\0')) {
    return Wrong(
        "is not text, because it has zero bytes. Unpack an archive, and save a spreadsheet as CSV. If it is "
        "UTF-16 without a byte order mark, convert it with iconv -f UTF-16LE, or import it with --encoding "
        "UTF-16LE");
  }
  if (text_.starts_with(kByteOrderMark)) at_ = kByteOrderMark.size();
  // The first line says how all end: a line feed may still stand in a cell, or at the end of the file.
  old_ends_ = text_.find('\r') < std::min(text_.find('\n'), text_.size() - 1) && !text_.contains("\r\n");
  return absl::OkStatus();
}

absl::Status TextInput::Fill() {
  std::string bytes;
  if (absl::Status status = file_.Read(bytes); !status.ok())
    return absl::DataLossError("cannot read " + name_ + " to its end: " + std::string(status.message()));
  ended_ = bytes.empty();
  return Decode(bytes);
}

absl::Status TextInput::Decode(const std::string& bytes) {
  if (decoder_ == nullptr) {
    text_ += bytes;
  } else if (!decoder_->Convert(bytes, text_) || (ended_ && !decoder_->Finish(text_))) {
    return Wrong("has bytes that are invalid in its encoding");
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string_view> TextInput::Peek(size_t offset) {
  while (at_ + offset >= text_.size()) {
    if (ended_) return std::string_view();
    text_.erase(0, std::exchange(at_, 0));
    if (absl::Status status = Fill(); !status.ok()) return status;
  }
  return std::string_view(text_).substr(at_ + offset);
}

absl::StatusOr<std::string_view> TextInput::PeekLine(size_t offset, size_t bytes_max) {
  size_t length = 0;
  for (bool whole = false; !whole && length < bytes_max;) {
    const absl::StatusOr<std::string_view> more = Peek(offset + length);
    if (!more.ok()) return more.status();
    const size_t end = old_ends_ ? more->find_first_of("\r\n") : more->find('\n');
    whole = end != std::string_view::npos || more->empty();
    length += end == std::string_view::npos ? more->size() : end + 1;
  }
  return std::string_view(text_).substr(at_ + offset, std::min(length, bytes_max));
}

absl::Status TextInput::SkipByteOrderMarks() {
  for (;; Skip(kByteOrderMark.size())) {
    for (size_t i = 0; i < kByteOrderMark.size(); ++i) {
      const absl::StatusOr<std::string_view> text = Peek(i);
      if (!text.ok() || !text->starts_with(kByteOrderMark[i])) return text.status();
    }
  }
}

absl::StatusOr<std::string> TextInput::NextPiece(size_t bytes_max) {
  const absl::StatusOr<std::string_view> line = PeekLine(0, bytes_max);
  if (!line.ok()) return line.status();
  std::string piece(*line);
  Skip(piece.size());
  if (old_ends_ && piece.ends_with('\r')) piece.back() = '\n';
  return piece;
}

absl::StatusOr<std::string> TextInput::NextLine() {
  absl::StatusOr<std::string> line = NextPiece(kLineBytesMax);
  if (line.ok() && line->size() == kLineBytesMax && line->back() != '\n') {
    return Wrong(absl::StrCat("has a line longer than ", kLineBytesMax >> 20, " MiB"));
  }
  return line;
}

}  // namespace gyre
