// Follows quotes and brackets. The JSON parser checks what lies between them.
#include "client/gateways/dynamodb/dump/splitter.h"

#include <absl/strings/numbers.h>
#include <algorithm>
#include <utility>

namespace gyre::dynamodb {
namespace {

constexpr size_t kBracketsMax = 200;  // far beyond any item, so that one of 33 levels is only rejected
constexpr size_t kLookAheadBytes = 256;
constexpr char kCutShort[] = "the file ends in the middle of its JSON; copy it again, or repeat the scan";
constexpr char kTooLong[] = "this record has over 8 MiB, which no item has; is it the right file?";

// How a page may begin. An item's first attribute may have such a name, but its value is an object.
constexpr std::string_view kPageMembers[] = {R"({"Items":)", R"({"Count":)", R"({"ScannedCount":)",
                                             R"({"NextToken":)"};
constexpr std::string_view kPageObjects[] = {R"({"ConsumedCapacity":)", R"({"LastEvaluatedKey":)",
                                             R"({"ResponseMetadata":)", R"({"$metadata":)"};

bool IsJsonSpace(char c) { return c == ' ' || c == '\n' || c == '\r' || c == '\t'; }

}  // namespace

std::optional<RecordText> Splitter::Next() {
  if (form_ == Form::kAny) form_ = Recognise();
  return form_ == Form::kLines ? NextLine() : NextOfDocuments();
}

std::string Splitter::WhyPartial() const {
  return ends_with_token_ ? "its last page has a LastEvaluatedKey or NextToken, so the scan was not over"
                          : why_partial_;
}

Splitter::Form Splitter::Recognise() {
  SkipByteOrderMark();
  if (PeekPastSpace() == kEnd) {
    why_partial_ = "it is empty";
    return Form::kLines;
  }
  Have(kLookAheadBytes);
  std::string start = text_.substr(at_, kLookAheadBytes);
  const bool is_indented = start.starts_with("{\n") || start.starts_with("{\r");
  std::erase_if(start, IsJsonSpace);
  if (start.starts_with("$ion") || start.starts_with("{Item:") || start.starts_with("{Record:"))
    throw Fault("this is Amazon Ion, which Gyre does not read; export with --export-format DYNAMODB_JSON");
  if (start[0] != '{' && start[0] != '[')
    throw Fault(
        "this is not DynamoDB JSON; save the output of aws dynamodb scan --output json, and only that");
  const auto begins = [&](std::string_view member) { return start.starts_with(member); };
  const auto begins_plainly = [&](std::string_view member) {
    return begins(member) && start[member.size()] != '{';
  };
  return is_indented || start[0] == '[' || std::ranges::any_of(kPageObjects, begins) ||
                 std::ranges::any_of(kPageMembers, begins_plainly)
             ? Form::kDocuments
             : Form::kLines;
}

std::optional<RecordText> Splitter::NextLine() {
  SkipByteOrderMark();
  if (PeekPastSpace() == kEnd) return std::nullopt;
  RecordText record = {.line = line_};
  while (Have(1) && text_[at_] != '\n') {
    const size_t end = std::min(text_.find('\n', at_), text_.size());
    if (record.json.size() + end - at_ > kRecordTextMax) throw Fault(kTooLong);
    record.json.append(text_, at_, end - at_);
    at_ = end;
  }
  return record;
}

std::optional<RecordText> Splitter::NextOfDocuments() {
  for (;;) {
    if (in_items_) {
      in_items_ = HasElement(']');
      if (!in_items_) continue;
      if (page_) ++page_->items;
      PeekPastSpace();
      return RecordText{line_, ++items_, TakeValue()};
    }
    if (page_) {
      HasElement('}') ? ReadMember() : EndPage();
      continue;
    }
    SkipByteOrderMark();
    const int first = PeekPastSpace();
    if (first == kEnd) return std::nullopt;
    in_items_ = first == '[';
    Expect(in_items_ ? '[' : '{');
    if (!in_items_) page_ = Page();
    needs_comma_ = false;
  }
}

void Splitter::ReadMember() {
  if (PeekPastSpace() != '"') Expect('"');
  const std::string name = TakeValue();
  Expect(':');
  if (name == R"("Items")") {
    Expect('[');
    in_items_ = page_->has_items = true;
    needs_comma_ = false;
    return;
  }
  std::string value = TakeValue();
  const bool is_given = value != "null" && value != "{}" && value != R"("")";
  if (is_given && name == R"("LastEvaluatedKey")") page_->has_token = true;
  if (is_given && name == R"("NextToken")") page_->has_token = had_next_token_ = true;
  if (name == R"("Count")") page_->count = std::move(value);
}

void Splitter::EndPage() {
  const Page page = *std::exchange(page_, std::nullopt);
  if (!page.has_items)
    throw Fault("this object has no Items; give the output of aws dynamodb scan, or one item on each line");
  ends_with_token_ = page.has_token;
  // With --max-items, the AWS command line adds a NextToken, and counts also items that it does not print.
  double count = 0;
  if (!had_next_token_ && absl::SimpleAtod(page.count, &count) && count != static_cast<double>(page.items))
    why_partial_ = Join("its Count is ", Quoted(page.count), ", but it has ", page.items, " items");
}

// Goes to the next element of an array or an object, or past its end.
bool Splitter::HasElement(char closer) {
  const bool needs_comma = std::exchange(needs_comma_, true);
  const bool is_over = PeekPastSpace() == closer;
  if (is_over || needs_comma) Expect(is_over ? closer : ',');
  return !is_over;
}

std::string Splitter::TakeValue() {
  PeekPastSpace();
  std::string value;
  size_t depth = 0;
  bool in_string = false;
  bool escaped = false;
  for (; at_ < text_.size() || Have(1); ++at_) {
    const char c = text_[at_];
    if (in_string) {
      if (c == '\n') throw Fault("this is not valid JSON: a string lacks its closing quote");
      in_string = escaped || c != '"';
      escaped = !escaped && c == '\\';
    } else if (depth == 0 && (IsJsonSpace(c) || c == ',' || c == ':' || c == '}' || c == ']')) {
      if (value.empty()) throw Fault("this is not valid JSON: a value is missing");
      return value;
    } else if (IsJsonSpace(c)) {
      line_ += c == '\n' ? 1 : 0;
      // One space stays between words, or "tr ue" would become valid.
      if (std::string_view(" {}[]:,\"").find(value.back()) == std::string_view::npos) value += ' ';
      continue;
    } else {
      in_string = c == '"';
      if (c == '{' || c == '[') ++depth;
      if (c == '}' || c == ']') --depth;
      if (depth > kBracketsMax) throw Fault("this is nested too deeply; an item may have 32 levels");
    }
    value += c;
    if (value.size() > kRecordTextMax) throw Fault(kTooLong);
  }
  throw Fault(kCutShort);
}

void Splitter::Expect(char wanted) {
  const int found = PeekPastSpace();
  if (found == kEnd) throw Fault(kCutShort);
  if (found != wanted) throw Fault(Join("this is not the JSON of a scan: expected ", Quoted({&wanted, 1})));
  ++at_;
}

int Splitter::PeekPastSpace() {
  for (; Have(1); ++at_) {
    if (!IsJsonSpace(text_[at_])) return static_cast<unsigned char>(text_[at_]);
    if (text_[at_] == '\n') ++line_;
  }
  return kEnd;
}

// Each of several files that were joined may have brought one.
void Splitter::SkipByteOrderMark() {
  while (PeekPastSpace() == 0xef && Have(3) && text_.compare(at_, 3, "\xef\xbb\xbf") == 0) at_ += 3;
}

bool Splitter::Have(size_t bytes) {
  while (text_.size() - at_ < bytes) {
    const std::string piece = read_();
    if (piece.empty()) return false;
    text_.erase(0, std::exchange(at_, 0));
    text_ += piece;
  }
  return true;
}

Error Splitter::Fault(std::string_view what) const { return Invalid(name_, ":", line_, ": ", what); }

}  // namespace gyre::dynamodb
