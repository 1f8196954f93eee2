// The parsers of gyre-dynamodb import. The first byte chooses one: f(ile of a scan or of lines), c(hange),
// s(ummary), l(isted file), d(escribe-table) or (check)p(oint).
#include <cassert>
#include <vector>

#include "client/gateways/dynamodb/dump/definition.h"
#include "client/gateways/dynamodb/dump/import_state.h"
#include "client/gateways/dynamodb/dump/record.h"
#include "client/gateways/dynamodb/dump/splitter.h"

namespace gyre::dynamodb {
namespace {

// What is written again must be taken, so an Error in `check` ends the process.
void MustHold(const std::function<bool()>& check) noexcept {  // NOLINT(bugprone-exception-escape)
  assert(check());
}

void TryRecord(std::string_view text, bool incremental) {
  const DumpRecord record = ParseDumpRecord(text, incremental);
  if (!record.item) return;
  std::string line;
  AppendDumpLine(*record.item, line);
  MustHold([&] { return ParseDumpRecord(line, false).item == record.item; });
}

// The records, and then how the text has ended.
std::vector<std::string> Split(std::string_view text, size_t piece_bytes) {
  const auto read = [&] {
    std::string piece(text.substr(0, piece_bytes));
    text.remove_prefix(piece.size());
    return piece;
  };
  Splitter splitter("file", read, Splitter::Form::kAny);
  std::vector<std::string> records;
  try {
    while (const std::optional<RecordText> record = splitter.Next()) records.push_back(record->json);
    records.push_back(splitter.WhyPartial());
  } catch (const Error& error) {
    records.push_back(error.message());
  }
  return records;
}

void TryFile(std::string_view input) {
  const std::vector<std::string> records = Split(input, input.size());
  assert(records == Split(input, 1));
  if (input.starts_with('[')) {
    const json::value whole = ParseJson(input);
    assert(records.size() == whole.as_array().size() + 1);
    for (size_t i = 0; i + 1 < records.size(); ++i)
      MustHold([&] { return ParseJson(records[i]).kind() == whole.at(i).kind(); });
  }
  for (const std::string& record : records) TryRecord(record, false);
}

void TryDump(char parser, std::string_view input) {
  if (parser == 'f') TryFile(input);
  if (parser == 'c') TryRecord(input, true);
  if (parser == 's') {
    const ExportSummary summary = ParseExportSummary(input);
    MustHold(
        [&] { return ParseExportSummary(EncodeExportSummary(summary, {}, 0)).from_ms == summary.from_ms; });
  }
  if (parser == 'l') {
    const ListedFile file = ParseListedFile(input);
    assert(file.name.find('/') == std::string::npos && file.name != "..");
    MustHold([&] { return ParseListedFile(EncodeListedFile(file, {})) == file; });
  }
  if (parser == 'd') assert(ParseTableDefinition(input).request.contains("KeySchema"));
  if (parser == 'p') {
    const ImportState state = DecodeImportState(input);
    MustHold([&] { return DecodeImportState(EncodeImportState(state)) == state; });
  }
}

}  // namespace
}  // namespace gyre::dynamodb

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  try {
    if (!input.empty()) gyre::dynamodb::TryDump(input[0], input.substr(1));
  } catch (const gyre::dynamodb::Error& refusal) {
    assert(!refusal.message().empty());
  }
  return 0;
}
