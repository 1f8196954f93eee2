// Cuts text into the JSON of single items, without parsing them.
//
// The output of a scan is one JSON document of any size, so it cannot be parsed whole.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "client/gateways/dynamodb/item/error.h"

namespace gyre::dynamodb {

// Two images of 400 KB of the smallest values fit. The indentation of a scan's output does not count.
inline constexpr size_t kRecordTextMax = 8 << 20;

struct RecordText {
  uint64_t line = 0;    // where it begins, from 1
  uint64_t number = 0;  // among the items of a scan, which may share a line; 0 in a file of lines
  std::string json;
};

// For one thread.
class Splitter {
 public:
  enum class Form : uint8_t {
    kAny,        // The beginning of the text decides.
    kLines,      // One record on each line that is not blank.
    kDocuments,  // Pages of a scan, or arrays of items, one after another.
  };

  // `read` returns the next piece of the text, which is empty at the end. `name` begins each message.
  Splitter(std::string name, std::function<std::string()> read, Form form)
      : name_(std::move(name)), read_(std::move(read)), form_(form) {}

  // Nothing at the end. Throws Error if no further record can be told from the next one: the text is cut
  // short, of another format, too deep, or has a record of over kRecordTextMax.
  std::optional<RecordText> Next();

  // At the end: why the text seems to hold only a part of a scan. Empty if nothing says so.
  std::string WhyPartial() const;

 private:
  static constexpr int kEnd = -1;
  struct Page {
    bool has_items = false;
    bool has_token = false;
    uint64_t items = 0;
    std::string count;
  };

  Form Recognise();
  std::optional<RecordText> NextLine();
  std::optional<RecordText> NextOfDocuments();
  void ReadMember();
  void EndPage();
  bool HasElement(char closer);
  std::string TakeValue();
  void Expect(char wanted);
  int PeekPastSpace();
  void SkipByteOrderMark();
  bool Have(size_t bytes);
  Error Fault(std::string_view what) const;

  const std::string name_;
  const std::function<std::string()> read_;
  Form form_;
  std::string text_;
  size_t at_ = 0;
  uint64_t line_ = 1;
  uint64_t items_ = 0;
  std::optional<Page> page_;
  bool in_items_ = false;
  bool needs_comma_ = false;
  bool had_next_token_ = false;
  bool ends_with_token_ = false;
  std::string why_partial_;
};

}  // namespace gyre::dynamodb
