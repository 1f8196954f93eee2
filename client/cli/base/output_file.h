// A file that is whole or not there: written beside its place, and put there at the end.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <string_view>

namespace gyre::cli {

// For one thread. Errors are sentences that name the file.
class OutputFile {
 public:
  // Changes nothing yet that has the name `path`. Where something else than a file stands there, as
  // /dev/null, a pipe or stdout, or a file that may be written in a directory that may not, that is written
  // itself, from the first Write on. FAILED_PRECONDITION when another program writes the same file now;
  // PERMISSION_DENIED when nobody can.
  static absl::StatusOr<std::unique_ptr<OutputFile>> Create(const std::string& path);
  // Goes on with what an OutputFile of that path had written when its program ended early: with its first
  // `bytes`. FAILED_PRECONDITION when that much is not there.
  static absl::StatusOr<std::unique_ptr<OutputFile>> GoOn(const std::string& path, uint64_t bytes);
  OutputFile(const OutputFile&) = delete;
  OutputFile& operator=(const OutputFile&) = delete;
  // Without a Finish `path` is as it was.
  ~OutputFile();

  // Fails once for all: what Finish returns says it, too.
  absl::Status Write(std::string_view bytes);
  // After this a GoOn finds what was written; returns how much that is.
  absl::StatusOr<uint64_t> Flush();
  // Puts the file in its place; durable when it returns. Nothing can be written any more.
  absl::Status Finish();
  // Leaves what was written for a GoOn.
  void Leave();

 private:
  OutputFile(std::string path, std::string part, std::FILE* file, bool shared)
      : path_(std::move(path)), part_(std::move(part)), shared_(shared), file_(file) {}
  static absl::StatusOr<std::unique_ptr<OutputFile>> Open(const std::string& path, int flags);
  absl::Status Failed(int error);

  const std::string path_;  // no link
  std::string part_;        // where it is written; empty: at path_
  const bool shared_;       // written at path_, to which others write as well
  std::FILE* file_;
  uint64_t bytes_ = 0;
  int error_ = 0;  // the first of a Write or Flush
};

// All of a file at once.
absl::Status WriteWhole(const std::string& path, std::string_view bytes);

}  // namespace gyre::cli
