// The files of exports and scans, an import's checkpoint, and the order of imports.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/gateways/dynamodb/dump/import_state.h"
#include "client/gateways/dynamodb/dump/record.h"
#include "client/gateways/dynamodb/dump/splitter.h"

namespace gyre::dynamodb::dump_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// What `work` returns, or the message of its Error.
std::string Outcome(const std::function<std::string()>& work) {
  try {
    return work();
  } catch (const Error& error) {
    return error.message();
  }
}

std::string SplitBy(const std::function<std::string()>& read) {
  return Outcome([&] {
    Splitter splitter("f", read, Splitter::Form::kAny);
    std::string all;
    while (const auto record = splitter.Next()) all += Join(record->line, "=", record->json, ";");
    return all + splitter.WhyPartial();
  });
}

std::string Split(const std::string& text) {
  size_t at = 0;
  return SplitBy([&] { return text.substr(std::min(at++, text.size()), 1); });
}

TEST(DumpSplitter, FindsItemsInEachForm) {
  EXPECT_EQ(Split("{\"Item\":1}\n\n{broken\n{}"), "1={\"Item\":1};3={broken;4={};");
  EXPECT_EQ(Split(R"({"Count":{"N":"1"}})"), R"(1={"Count":{"N":"1"}};)");
  EXPECT_EQ(Split("{\n \"Count\": 2, \"Items\": [\n {\n \"a\": \"] \\\"\\\\\"},\n {}], \"NextToken\": null}"),
            R"(3={"a":"] \"\\"};5={};)");
  EXPECT_EQ(
      Split("{\"Items\":[{}],\"Count\":9,\"NextToken\":\"x\"}\n\xef\xbb\xbf{\"Items\":[{}],\"Count\":0}"),
      "1={};2={};");
  EXPECT_EQ(Split("[[tr  ue]] []"), "1=[tr ue];");
}

TEST(DumpSplitter, NoticesAPartOfAScan) {
  EXPECT_THAT(Split(R"({"Items":[],"LastEvaluatedKey":{"a":{"S":"b"}}})"),
              HasSubstr("the scan was not over"));
  EXPECT_THAT(Split(R"({"NextToken":"x","Items":[]})"), HasSubstr("the scan was not over"));
  EXPECT_EQ(Split(R"({"Items":[],"Count":2})"), "its Count is '2', but it has 0 items");
  EXPECT_EQ(Split(R"({"Items":[],"LastEvaluatedKey":{"a":{"S":"b"}}} {"Items":[],"Count":5})"),
            "its Count is '5', but it has 0 items");
  EXPECT_EQ(Split(R"({"Items":[],"Count":5,"NextToken":"x"} {"Items":[],"Count":5})"), "");
  EXPECT_THAT(Split(R"({"Count":2})"), HasSubstr("has no Items"));
  EXPECT_EQ(Split(" \n"), "it is empty");
  const std::string whole = "{\n\"Items\": [{\"a\": {\"S\": \"b\"}}, {}], \"Count\": 2}";
  for (size_t length = 2; length < whole.size(); ++length)
    EXPECT_THAT(Split(whole.substr(0, length)), HasSubstr("ends in the middle")) << length;
}

TEST(DumpSplitter, RefusesEndlessInputAtItsLimit) {
  const auto pieces_until = [](const char* refusal, const char* start, char filler) {
    size_t pieces = 0;
    const auto read = [&] { return ++pieces == 1 ? start : std::string(pieces < 20 ? 1 << 20 : 0, filler); };
    EXPECT_THAT(SplitBy(read), HasSubstr(refusal));
    return pieces;
  };
  EXPECT_EQ(pieces_until("too deeply", R"({"Items":)", '['), 2U);
  EXPECT_EQ(pieces_until("over 8 MiB", R"({"Items":[")", 'x'), 9U);
  EXPECT_EQ(pieces_until("over 8 MiB", R"({"Item":)", 'x'), 9U);
}

TEST(DumpRecords, OnlyAChangeWithoutAnyNewImageDeletes) {
  const auto kind = [](const std::string& more) {
    return Outcome([&] {
      return ParseDumpRecord(R"({"Keys":{"a":{"S":"b"}})" + more + "}", true).item ? "put" : "delete";
    });
  };
  EXPECT_EQ(kind(R"(,"Metadata":{},"OldImage":{})"), "delete");
  EXPECT_EQ(kind(R"(,"NewImage":{},"Later":1)"), "put");
  EXPECT_THAT(kind(R"(,"newImage":{})"), HasSubstr("'newImage'"));
  EXPECT_THAT(kind(R"(,"NewImage":)" + std::string(1 << 20, '[')), HasSubstr("nested too deeply"));
}

TEST(DumpVectors, Manifests) {
  const ExportPlace place = {"b", "p/", "1-a"};
  const ListedFile file = {"0-0.json.gz", "0123456789abcdef", 2};
  const std::string line = R"({"itemCount":2,"md5Checksum":"MDEyMzQ1Njc4OWFiY2RlZg==",)"
                           R"("etag":"30313233343536373839616263646566",)"
                           R"("dataFileS3Key":"p/AWSDynamoDB/1-a/data/0-0.json.gz"})";
  EXPECT_EQ(EncodeListedFile(file, place), line + "\n");
  EXPECT_EQ(ParseListedFile(line), file);
  EXPECT_EQ(EncodeExportSummary({.table_arn = "arn:table/abc", .table_id = "t", .from_ms = 1001, .items = 2},
                                place, 2000),
            R"({"version":"2020-06-30","exportArn":"arn:table/abc/export/1-a",)"
            R"("startTime":"1970-01-01T00:00:01.001Z","endTime":"1970-01-01T00:00:02.000Z",)"
            R"("tableArn":"arn:table/abc","tableId":"t","exportTime":"1970-01-01T00:00:01.001Z",)"
            R"("s3Bucket":"b","s3Prefix":"p","s3SseAlgorithm":null,"s3SseKmsKeyId":null,)"
            R"("manifestFilesS3Key":"p/AWSDynamoDB/1-a/manifest-files.json","billedSizeBytes":0,)"
            R"("itemCount":2,"outputFormat":"DYNAMODB_JSON","exportType":"FULL_EXPORT"})");
}

TEST(DumpVectors, Checkpoint) {
  const ImportState state = {"ab", "s3://b/p", "r", {1, 2, 3, 4, 5, 6, 7, 8, 9}, 3000, "t", "cd", 1000, 2000};
  const std::string text =
      R"({"format":1,"source":"ab","location":"s3://b/p","run":"r","origin":"t","full_source":"cd",)"
      R"("since_ms":1000,"as_of_ms":2000,"quiet_ms":3000,"added":1,"replaced":2,"deleted":3,)"
      R"("unchanged":4,"kept":5,"rejected":6,"expired":7,"unindexed":8,"revived":9})";
  EXPECT_EQ(EncodeImportState(state), text);
  EXPECT_EQ(DecodeImportState(text), state);
  EXPECT_EQ(state.counts.records(), 21U);
  EXPECT_THAT(Outcome([] { return DecodeImportState(R"({"format":2})").source; }),
              HasSubstr("later release"));
}

class DumpOrder : public ::testing::Test {
 protected:
  // Equal times make a full export.
  static ImportRequest Export(uint64_t from_ms, uint64_t to_ms, const std::string& table = "t") {
    return {Join(table, from_ms, "-", to_ms),
            ExportSummary{
                .table_id = table, .incremental = from_ms != to_ms, .from_ms = from_ms, .to_ms = to_ms}};
  }

  std::string Import(const ImportRequest& request, bool finishes = true) {
    return Outcome([&]() -> std::string {
      const ImportStep step = NextImportStep(state_, request);
      if (step == ImportStep::kSkip) return "skipped";
      if (step == ImportStep::kSkipOld) return "old";
      state_.run = "run";
      if (step == ImportStep::kBegin) NoteImportBegun(state_, request);
      if (finishes) NoteImportFinished(state_, request);
      return step == ImportStep::kBegin ? "begun" : "resumed";
    });
  }

  ImportState state_;
};

TEST_F(DumpOrder, EachExportBeginsWhereTheLastHasEnded) {
  EXPECT_THAT(Import(Export(1000, 3000)), HasSubstr("no full export"));
  EXPECT_EQ(Import(Export(1028, 1028)), "begun");
  EXPECT_THAT(Import(Export(1000, 3000, "other")), HasSubstr("no full export"));
  EXPECT_THAT(Import(Export(1029, 3000)), HasSubstr("would be missing"));
  EXPECT_THAT(Import(Export(999, 3000)), HasSubstr("deleted items could remain"));
  EXPECT_EQ(Import(Export(1000, 3000)), "begun");
  EXPECT_EQ(Import({.source = "corrected lines"}), "begun");
  EXPECT_EQ(Import(Export(3000, 4000)), "begun");
  for (const ImportRequest& old : {Export(1028, 1028), Export(1000, 3000), Export(3000, 4000)})
    EXPECT_EQ(Import(old), "skipped");
}

TEST_F(DumpOrder, AnUnfinishedImportComesFirst) {
  Import(Export(1000, 1000));
  Import(Export(1000, 2000), /*finishes=*/false);
  EXPECT_THAT(Import(Export(1000, 3000)), HasSubstr("unfinished"));
  EXPECT_EQ(Import(Export(1000, 1000)), "skipped");
  EXPECT_EQ(Import(Export(1000, 2000)), "resumed");
}

TEST_F(DumpOrder, AGapThatWasIgnoredDoesNotCountAsImported) {
  Import(Export(1000, 1000));
  ImportRequest forced = Export(2000, 3000);
  forced.ignore_order = true;
  EXPECT_EQ(Import(forced), "begun");
  EXPECT_THAT(Import(Export(1000, 2000)), HasSubstr("Old or deleted items"));
  EXPECT_EQ(Import(Export(3000, 4000)), "begun");
}

TEST_F(DumpOrder, AWholePrefixCanBeRepeatedAfterAGap) {
  std::vector<ImportRequest> all = {Export(1000, 1000), Export(1000, 2000), Export(3000, 4000)};
  for (ImportRequest& each : all) {
    each.ignore_order = each.is_one_of_several = true;
    EXPECT_EQ(Import(each, /*finishes=*/&each != &all.back()), "begun");
  }
  for (const char* const last : {"resumed", "skipped"}) {
    EXPECT_EQ(Import(all[0]), "skipped");
    EXPECT_EQ(Import(all[1]), "old");
    EXPECT_EQ(Import(all[2]), last);
  }
}

TEST_F(DumpOrder, AFullExportThatWasNeverImportedIsNotSkipped) {
  for (ImportRequest each : {Export(2000, 3000), Export(1000, 1000)}) {
    each.ignore_order = each.is_one_of_several = true;
    EXPECT_EQ(Import(each), "begun");
  }
}

TEST_F(DumpOrder, TheChainThatLeadsFurthestComesFirst) {
  const auto period = [](uint64_t from, uint64_t to) { return *Export(1000 * from, 1000 * to).summary; };
  EXPECT_THAT(OrderOfChanges(1028, {period(2, 3), period(0, 3), period(1, 4)}), ElementsAre(2U, 0U, 1U));
  EXPECT_THAT(OrderOfChanges(1000, {period(1, 2), period(1, 3), period(2, 4)}), ElementsAre(0U, 2U, 1U));
  EXPECT_THAT(OrderOfChanges(1000, {period(1, 2), period(1, 3), period(3, 4)}), ElementsAre(1U, 2U, 0U));
  std::vector<ExportSummary> twins(2, period(1, 2));
  EXPECT_THAT(OrderOfChanges(1000, twins), ElementsAre(1U, 0U));
  twins[0].has_old_images = true;
  EXPECT_THAT(OrderOfChanges(1000, twins), ElementsAre(0U, 1U));
}

}  // namespace
}  // namespace gyre::dynamodb::dump_test
