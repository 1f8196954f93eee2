// A key of 256 bits, and authenticated encryption with it.
//
// Threads: any. If OpenSSL lacks AES-GCM or random numbers, the process ends.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace gyre::backup {

std::string SecureRandomBytes(size_t count);

class SecretKey {
 public:
  static constexpr size_t kBytes = 32;
  static constexpr size_t kIdBytes = 8;
  static constexpr size_t kSaltBytes = 24;
  static constexpr size_t kTagBytes = 16;
  static constexpr size_t kBoxOverheadBytes = kSaltBytes + kTagBytes;
  // Deriving a key from a passphrase takes 2^cost KiB of memory, and time in proportion.
  static constexpr uint8_t kCost = 17;
  static constexpr uint8_t kCostMax = 18;

  // REQUIRES: `bytes` has kBytes.
  explicit SecretKey(std::string bytes);
  // RESOURCE_EXHAUSTED if scrypt fails. REQUIRES: 1 <= cost <= kCostMax.
  static absl::StatusOr<SecretKey> FromPassphrase(std::string_view passphrase, std::string_view salt,
                                                  uint8_t cost);

  const std::string& bytes() const { return bytes_; }
  // Tells keys apart, and is no secret.
  std::string id() const { return Derive("id", "").substr(0, kIdBytes); }
  // 16 hexadecimal digits that stand for `text` in an object's name. Testing a guess needs the key.
  std::string HiddenName(std::string_view text) const;

  // Returns a *box*, which opens only with the same `context`. REQUIRES: `content` is below 2 GiB.
  std::string Seal(std::string_view content, std::string_view context) const;
  // nullopt unless Seal of this key has returned `box` for `context`.
  std::optional<std::string> Open(std::string_view box, std::string_view context) const;

 private:
  std::string Derive(std::string_view purpose, std::string_view input) const;

  std::string bytes_;
};

}  // namespace gyre::backup
