// The bytes of a file or pipe, unpacked where they are gzipped.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <zlib.h>

namespace gyre {

// A file, a pipe or an object in a bucket, which is read once from its start.
class ByteSource {
 public:
  virtual ~ByteSource() = default;
  // Returns how many bytes it has put into `room`; 0 only at the end.
  virtual absl::StatusOr<size_t> Read(std::span<char> room) = 0;
  // Its whole size; 0 if that is not known.
  virtual uint64_t bytes() const { return 0; }
};

// Gives them as soon as they come, for who writes into a pipe may wait. For one thread; its memory does not
// grow with the file.
class FileBytes {
 public:
  explicit FileBytes(std::unique_ptr<ByteSource> source) : source_(std::move(source)) {}
  ~FileBytes();
  FileBytes(const FileBytes&) = delete;
  FileBytes& operator=(const FileBytes&) = delete;

  // Appends what comes next; nothing at the end. DATA_LOSS, with the cause alone, when it cannot be read.
  absl::Status Read(std::string& bytes);
  // So many bytes were read from the file, as it lies there.
  uint64_t taken() const { return taken_; }

 private:
  absl::Status Load();
  absl::Status Unpack(std::string& bytes);

  const std::unique_ptr<ByteSource> source_;
  std::string packed_;  // read, and not yet given
  uint64_t taken_ = 0;
  bool at_end_ = false;
  enum class Form : uint8_t { kUnknown, kPlain, kGzip } form_ = Form::kUnknown;
  z_stream unpacker_ = {};
  bool whole_ = false;  // what was unpacked so far ends here
};

}  // namespace gyre
