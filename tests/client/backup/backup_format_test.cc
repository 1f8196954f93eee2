// The bytes of a backup: as the manual has them, every damage noticed, and no name that leads elsewhere.
#include <absl/strings/str_cat.h>
#include <fstream>

#include "client/backup/format/json.h"
#include "client/backup/format/place.h"
#include "client/backup/repository/check.h"
#include "tests/client/backup/backup_world.h"

namespace gyre::backup {
namespace {

struct FormatSample {
  FormatSample() {
    ChunkWriter writer(64);
    writer.Add(MakeRowKey(1, 5, "k"), "r");
    content = writer.Finish();
    page = {{Sha256(content), 0xc3, 0, content.size(), 1, 1, 300, {1, 5, 5, 9, "sum"}}};
    head.nodes = {node.id};
    head.held = true;
    head.keyspaces[0].keys = 1;
    head.keyspaces[0].strict = false;
    head.bytes = head.added_bytes = packs[0xc3] = content.size();
    head.parts = {Sha256Hex(EncodeNodeManifest(node)), Sha256Hex(EncodePackList(packs))};
  }
  std::string content;
  std::vector<ChunkRef> page;
  NodeManifest node = {"n1",        Timestamp(4),       Timestamp(3),
                       {{1, 0, 0}}, {{{1, 6}, {1, 7}}}, {{"", {{0xb2, {{1, 5}, {1, 5}}}}}}};
  PackList packs;
  Generation head = GenerationOf(1);
};

// As 0.3 writes it, with the chunks "a" and "c" of keyspace 1, and between them "b".
std::string WriteOldBackup(MemoryStore& store) {
  Json chunks;
  for (const char* const key : {"a", "b", "c"}) {
    const std::string content = ContentOf({{key, Put(1, key)}});
    store.objects()[OldChunkName(Sha256(content))] = {content};
    chunks.push_back(absl::StrCat(Sha256Hex(content), " 1 ", content.size()));
  }
  const std::string text =
      R"({"format":1,"cluster":"0000000000000007","made_at_ms":9,"chunk_rows":64,"keyspaces":[{"id":1,)"
      R"("name":"apples","n":3,"r":"quorum","w":2,"conflict":"siblings","ttl_ms":0,"strict":false}]})"
      "\n"
      R"({"node":"n1","stable_cut":"fedcba9876543210","complete":[{"keyspace":1,)"
      R"("begin":"0000000000000000","end":"0000000000000000"}]})"
      "\n" +
      Json{{"hints_for", ""}, {"chunks", chunks}}.dump() + "\n";
  return store.objects()[kOldManifest].content = text + ChecksumLine(Sha256(text));
}

absl::StatusOr<Merged> ReadOldBackup(MemoryStore& store, const std::string& text) {
  store.objects()[kOldManifest] = {text};
  const History history = ReadHistory(store).value();
  if (history.generations.empty()) return absl::DataLossError(history.damaged.at(0));
  const absl::StatusOr<Manifest> manifest = Manifest::Open(store, history.generations[0], StopAtDamage);
  return manifest.ok() ? ReadRows(*manifest) : manifest.status();
}

void ExpectAllDamageIsNoticed(const std::string& bytes,
                              const std::function<bool(const std::string&)>& takes) {
  EXPECT_TRUE(takes(bytes));
  EXPECT_FALSE(takes(bytes + "\n"));
  for (size_t bit = 0; bit < bytes.size() * 8; ++bit) {
    std::string flipped = bytes;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << (bit % 8)));
    EXPECT_FALSE(takes(flipped)) << bit;
  }
  for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(takes(bytes.substr(0, size))) << size;
}

// The text with its checksum made right again, as somebody who forges it would.
std::string Forged(std::string text, const std::string& what, const std::string& by) {
  const size_t last = text.rfind("{\"sha256\"");
  text.resize(last);
  const size_t at = text.find(what);
  EXPECT_NE(at, text.npos);
  text.replace(at, what.size(), by);
  return text + "{\"sha256\":\"" + Sha256Hex(text) + "\"}\n";
}

std::string Nested(size_t depth) { return std::string(depth, '[') + std::string(depth, ']'); }

TEST(BackupFormat, IsAsTheManualSays) {
  const FormatSample sample;
  const auto shown = [](const std::string& name, const std::string& bytes) {
    return name + "\n" + ToHexDigits(bytes) + "\n";
  };
  const std::string vectors = shown(PackName(0xc3), sample.content) +
                              shown(PageName(0xa1, 0xb2), EncodePage(sample.page)) +
                              shown(NodeManifestName(0xa1, 0), EncodeNodeManifest(sample.node)) +
                              shown(PackListName(0xa1), EncodePackList(sample.packs)) + GenerationName(1) +
                              "\n" + EncodeGeneration(sample.head);
  std::stringstream manual;
  manual << std::ifstream(GYRE_SOURCE_DIR "/docs/design/backup-format.md").rdbuf();
  EXPECT_NE(manual.str().find(vectors), std::string::npos) << vectors;
  EXPECT_EQ(DecodePage(EncodePage(sample.page)), sample.page);
  EXPECT_EQ(DecodeNodeManifest(EncodeNodeManifest(sample.node)), sample.node);
  EXPECT_EQ(DecodePackList(EncodePackList(sample.packs)), sample.packs);
  const std::string head = EncodeGeneration(sample.head);
  EXPECT_EQ(EncodeGeneration(DecodeGeneration(head).value()), head);
  EXPECT_TRUE(absl::IsUnimplemented(DecodeGeneration(Forged(head, "\"format\":3", "\"format\":4")).status()));
}

TEST(BackupFormat, NoticesEveryFlippedBitAndEveryCut) {
  const FormatSample sample;
  ExpectAllDamageIsNoticed(EncodePage(sample.page),
                           [](auto& bytes) { return DecodePage(bytes).has_value(); });
  ExpectAllDamageIsNoticed(EncodeNodeManifest(sample.node),
                           [](auto& bytes) { return DecodeNodeManifest(bytes).has_value(); });
  ExpectAllDamageIsNoticed(EncodePackList(sample.packs),
                           [](auto& bytes) { return DecodePackList(bytes).has_value(); });
  ExpectAllDamageIsNoticed(EncodeGeneration(sample.head),
                           [](auto& bytes) { return !absl::IsDataLoss(DecodeGeneration(bytes).status()); });
  MemoryStore store;
  ExpectAllDamageIsNoticed(WriteOldBackup(store), [&](auto& bytes) {
    return !absl::IsDataLoss(ReadOldBackup(store, bytes).status());
  });
}

TEST(BackupFormat, AnOldBackupIsGeneration0) {
  MemoryStore store;
  EXPECT_EQ(ReadOldBackup(store, WriteOldBackup(store)).value(),
            (Merged{{"a", {"a"}}, {"b", {"b"}}, {"c", {"c"}}}));
  const std::string lost = OldChunkName(Sha256(ContentOf({{"b", Put(1, "b")}})));
  store.objects().erase(lost);
  EXPECT_THAT(Check(store, {}).value().generations[0],
              testing::ElementsAre(DamagedRange{"apples", 'a', 'c', "memory/" + lost + " is missing"}));
}

TEST(BackupFormat, AnOldManifestMustBeOfTheRightKindAndLeadNowhereElse) {
  MemoryStore store;
  const std::string text = WriteOldBackup(store);
  const std::string name = Sha256Hex(ContentOf({{"a", Put(1, "a")}}));
  for (const std::string& bad : {std::string("../../etc/passwd"), std::string("/etc/passwd"), name.substr(2),
                                 "../" + name.substr(3), name + "/x", std::string()}) {
    EXPECT_THAT(MessageOf(ReadOldBackup(store, Forged(text, name, bad)).status()),
                testing::HasSubstr("lacks a valid SHA-256"));
  }
  const std::pair<const char*, std::string> kWrong[] = {
      {"\"format\":1", "\"format\":\"1\""},
      {"\"format\":1,", ""},
      {"\"chunk_rows\":64", "\"chunk_rows\":63"},
      {"\"n\":3", "\"n\":-3"},
      {"\"quorum\"", "\"some\""},
      {" 1 ", " "},
      {" 1 ", " 1e2 "},
      {"\"chunks\":[", "\"chunks\":[7,"},
      {"fedcba9876543210", "gedcba9876543210"},
      {"{\"format\"", "[\"format\""},
      {"\"begin\":\"", "\"begin\":\"x"},
      {"\"w\":2", "\"w\":18446744073709551615"},
      {"\"w\":2", "\"w\":" + Nested(1'000'000)},
  };
  for (const auto& [what, by] : kWrong) {
    EXPECT_TRUE(absl::IsDataLoss(ReadOldBackup(store, Forged(text, what, by)).status()))
        << what << " -> " << by;
  }
}

TEST(RestorePlace, ReadsWhatItWroteAndNothingElse) {
  const Place place = {.manifest = Sha256Hex("m"),
                       .overwrite = true,
                       .restore = std::string(16, '\xfe'),
                       .row_key = MakeRowKey(1, 2, std::string("\0\xff", 2)),
                       .keys = 5,
                       .written = 3,
                       .kept = 2};
  const std::string text = EncodePlace(place);
  EXPECT_EQ(DecodePlace(text), place);
  ExpectAllDamageIsNoticed(text, [](auto& bytes) { return DecodePlace(bytes).has_value(); });
  // Nor what is of another kind, under a right hash.
  const std::string json = text.substr(0, text.find('\n') + 1);
  for (const std::string& keys : {std::string("-5"), std::string("5.5"), std::string("1e300"),
                                  std::string("\"5\""), Nested(1'000'000)}) {
    std::string other = json;
    other.replace(other.find("\"keys\":5"), 8, "\"keys\":" + keys);
    EXPECT_EQ(DecodePlace(other + Sha256Hex(other) + "\n"), std::nullopt) << keys.substr(0, 10);
  }
  EXPECT_EQ(PlaceName(0xab), "restore-00000000000000ab.json");
}

}  // namespace
}  // namespace gyre::backup
