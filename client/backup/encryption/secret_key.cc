// AES-256-GCM with a key of its own for each box. One key with random nonces would be safe for only 2^32
// boxes, and a large cluster writes that many chunks within months.
#include "client/backup/encryption/secret_key.h"

#include <cassert>
#include <climits>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include "storage/format/sha256.h"

namespace gyre::backup {
namespace {

using GcmState = std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)>;

const unsigned char* CipherInput(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}
unsigned char* CipherOutput(char* bytes) { return reinterpret_cast<unsigned char*>(bytes); }

// No input causes such a failure, and a backup may be killed at any moment.
void NeedOpenSsl(bool succeeded) {
  if (succeeded) return;
  std::fputs("gyre: OpenSSL has failed to encrypt or decrypt; check its configuration\n", stderr);
  std::abort();
}

// Writes as many bytes to `out` as `in` has. The tag is left to the caller.
GcmState RunGcm(const std::string& box_key, bool encrypt, std::string_view context, std::string_view in,
                char* out) {
  assert(in.size() <= INT_MAX);
  constexpr unsigned char kNonce[12] = {};
  GcmState gcm(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  NeedOpenSsl(gcm != nullptr);
  NeedOpenSsl(
      EVP_CipherInit_ex(gcm.get(), EVP_aes_256_gcm(), nullptr, CipherInput(box_key), kNonce, encrypt) == 1);
  const auto update = [&](std::string_view bytes, char* to) {
    int written = 0;
    NeedOpenSsl(bytes.empty() || EVP_CipherUpdate(gcm.get(), CipherOutput(to), &written, CipherInput(bytes),
                                                  static_cast<int>(bytes.size())) == 1);
  };
  update(context, nullptr);
  update(in, out);
  return gcm;
}

bool FinishGcm(const GcmState& gcm) {
  unsigned char rest[EVP_MAX_BLOCK_LENGTH];
  int written = 0;
  return EVP_CipherFinal_ex(gcm.get(), rest, &written) == 1;
}

}  // namespace

std::string SecureRandomBytes(size_t count) {
  std::string bytes(count, '\0');
  NeedOpenSsl(RAND_bytes(CipherOutput(bytes.data()), static_cast<int>(count)) == 1);
  return bytes;
}

SecretKey::SecretKey(std::string bytes) : bytes_(std::move(bytes)) { assert(bytes_.size() == kBytes); }

absl::StatusOr<SecretKey> SecretKey::FromPassphrase(std::string_view passphrase, std::string_view salt,
                                                    uint8_t cost) {
  assert(cost >= 1);
  assert(cost <= kCostMax);
  constexpr uint64_t kMemoryBytesMax = uint64_t{1025} << kCostMax;
  std::string bytes(kBytes, '\0');
  if (EVP_PBE_scrypt(passphrase.data(), passphrase.size(), CipherInput(salt), salt.size(),
                     uint64_t{1} << cost,
                     /*r=*/8, /*p=*/1, kMemoryBytesMax, CipherOutput(bytes.data()), kBytes) != 1) {
    return absl::ResourceExhaustedError(
        "cannot derive a key from the passphrase: that needs up to 256 MiB of memory, and an OpenSSL with "
        "scrypt");
  }
  return SecretKey(std::move(bytes));
}

// HKDF-Expand (RFC 5869) for one block.
std::string SecretKey::Derive(std::string_view purpose, std::string_view input) const {
  const std::string info = std::string(purpose).append(input) + '\x01';
  std::string derived(kBytes, '\0');
  NeedOpenSsl(HMAC(EVP_sha256(), bytes_.data(), kBytes, CipherInput(info), info.size(),
                   CipherOutput(derived.data()), nullptr) != nullptr);
  return derived;
}

std::string SecretKey::HiddenName(std::string_view text) const {
  return ToHexDigits(Derive("name", text).substr(0, kIdBytes));
}

std::string SecretKey::Seal(std::string_view content, std::string_view context) const {
  const std::string salt = SecureRandomBytes(kSaltBytes);
  std::string box = salt;
  box.resize(content.size() + kBoxOverheadBytes);
  const GcmState gcm = RunGcm(Derive("box", salt), /*encrypt=*/true, context, content, &box[kSaltBytes]);
  NeedOpenSsl(FinishGcm(gcm));
  NeedOpenSsl(EVP_CIPHER_CTX_ctrl(gcm.get(), EVP_CTRL_GCM_GET_TAG, kTagBytes, &box[box.size() - kTagBytes]) ==
              1);
  return box;
}

std::optional<std::string> SecretKey::Open(std::string_view box, std::string_view context) const {
  if (box.size() < kBoxOverheadBytes || box.size() > INT_MAX) return std::nullopt;
  std::string content(box.size() - kBoxOverheadBytes, '\0');
  std::string tag(box.substr(box.size() - kTagBytes));
  const GcmState gcm = RunGcm(Derive("box", box.substr(0, kSaltBytes)), /*encrypt=*/false, context,
                              box.substr(kSaltBytes, content.size()), content.data());
  NeedOpenSsl(EVP_CIPHER_CTX_ctrl(gcm.get(), EVP_CTRL_GCM_SET_TAG, kTagBytes, tag.data()) == 1);
  if (!FinishGcm(gcm)) return std::nullopt;
  return content;
}

}  // namespace gyre::backup
