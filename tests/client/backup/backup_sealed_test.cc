// The bytes of an encrypted repository.
#include <fstream>
#include <random>

#include "client/backup/encryption/sealed.h"
#include "client/backup/repository/chunks.h"
#include "tests/client/backup/backup_world.h"

namespace gyre::backup {
namespace {

// backup_encryption_test.py computes these vectors with another implementation.
std::string SealedVector(const std::string& name) {
  std::ifstream manual(GYRE_SOURCE_DIR "/docs/design/backup-format.md");
  std::string bytes;
  for (std::string line; std::getline(manual, line);) {
    if (line == name && std::getline(manual, line) && FromHexDigits(line, bytes)) break;
  }
  return bytes;
}

class BackupSealed : public testing::Test {
 protected:
  const SecretKey key_ = OpenKeyFile(SealedVector("key file"), "correct horse").value();
  const std::string content_ = SealedVector("packs/00/00000000000000c3");
  ChunkRef chunk_ = {.sha256 = Sha256(content_), .plain_bytes = content_.size()};
};

TEST_F(BackupSealed, ReadsTheVectorsOfTheManual) {
  EXPECT_EQ(ToHexDigits(key_.bytes()), "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f");
  EXPECT_EQ(OpenObject(key_, "restores/a", SealedVector("object")), "hello");
  EXPECT_EQ(OpenChunk(key_, SealedVector("chunk"), chunk_), content_);
  EXPECT_EQ(key_.HiddenName("hello"), ToHexDigits(SealedVector("hidden name")));
}

TEST_F(BackupSealed, NoticesEveryFlippedBitAndEveryCut) {
  const auto sweep = [](const std::string& name, auto is_refused) {
    const std::string sound = SealedVector(name);
    EXPECT_FALSE(is_refused(sound)) << name;
    EXPECT_TRUE(is_refused(sound + '\0')) << name;
    for (size_t bit = 0; bit < 8 * sound.size(); ++bit) {
      std::string flipped = sound;
      flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ 1 << bit % 8);
      ASSERT_TRUE(is_refused(flipped)) << name << " " << bit;
      ASSERT_TRUE(is_refused(sound.substr(0, bit / 8))) << name << " " << bit;
    }
  };
  sweep("key file", [](const std::string& bytes) { return absl::IsDataLoss(CheckKeyFile(bytes)); });
  sweep("object", [&](const std::string& bytes) { return !OpenObject(key_, "restores/a", bytes); });
  sweep("chunk", [&](const std::string& bytes) { return !OpenChunk(key_, bytes, chunk_); });
}

TEST_F(BackupSealed, OpensNothingInAnotherPlace) {
  EXPECT_EQ(OpenObject(key_, "a", SealObject(key_, "a", "")), "");
  EXPECT_FALSE(OpenObject(key_, "b", SealObject(key_, "a", "hello")));
  chunk_.sha256 = Sha256("another");
  EXPECT_FALSE(OpenChunk(key_, SealedVector("chunk"), chunk_));
}

TEST_F(BackupSealed, GivesEachBoxAKeyOfItsOwn) {
  const auto sealed = [&] { return key_.Seal(content_, "").substr(SecretKey::kSaltBytes, content_.size()); };
  const std::string first = sealed();
  EXPECT_NE(sealed(), first);
}

TEST_F(BackupSealed, BoundsTheCostOfAKeyFile) {
  const auto forged = [](size_t at, int byte) {
    std::string file = SealedVector("key file");
    file.resize(file.size() - kSha256Bytes);
    file[at] = static_cast<char>(byte);
    return OpenKeyFile(file + Sha256(file), "correct horse").status();
  };
  for (const int cost : {0, SecretKey::kCostMax + 1, 64, 255})
    EXPECT_TRUE(absl::IsDataLoss(forged(kSealedHeaderBytes, cost))) << cost;
  EXPECT_TRUE(absl::IsPermissionDenied(forged(kSealedHeaderBytes, SecretKey::kCostMax)));
  EXPECT_TRUE(absl::IsUnimplemented(forged(4, 5)));
}

TEST_F(BackupSealed, BoundsWhatItDecompresses) {
  const std::string bomb = SealChunk(key_, std::string(kChunkBytesMax + 1, 'x'), chunk_);
  EXPECT_FALSE(DecodePage(EncodePage({&chunk_, 1})));
  chunk_.plain_bytes = kChunkBytesMax;
  EXPECT_FALSE(OpenChunk(key_, bomb, chunk_));
  // A reader gathers chunks by the memory that they will take, however small they are in their pack.
  MemoryStore store;
  int read = 0;
  ChunkVerifier verifier(store, [&](const ChunkRef&, const absl::Status&) {
    ++read;
    return absl::OkStatus();
  });
  for (int i = 0; i < 2; ++i) ASSERT_TRUE(verifier.Add(chunk_).ok());
  EXPECT_EQ(read, 2);
}

TEST_F(BackupSealed, TakesTheLargestChunkOfRandomBytes) {
  std::minstd_rand random(1);
  std::string content(kChunkBytesMax, '\0');
  for (char& byte : content) byte = static_cast<char>(random());
  const std::string sealed = SealChunk(key_, content, chunk_);
  EXPECT_GT(chunk_.bytes, kChunkBytesMax);
  EXPECT_EQ(DecodePage(EncodePage({&chunk_, 1})), std::vector{chunk_});
  EXPECT_TRUE(OpenChunk(key_, sealed, chunk_) == content);
}

}  // namespace
}  // namespace gyre::backup
