// The chain of keyed hashes over a canonical request.
#include "client/aws/sigv4.h"

#include <algorithm>
#include <initializer_list>
#include <map>
#include <utility>

#include "storage/format/sha256.h"

namespace gyre::aws {
namespace {

std::string Concat(std::initializer_list<std::string_view> pieces) {
  size_t bytes = 0;
  for (const std::string_view piece : pieces) bytes += piece.size();
  std::string text;
  text.reserve(bytes);
  for (const std::string_view piece : pieces) text += piece;
  return text;
}

// RFC 2104. OpenSSL's HMAC() looks up the algorithm each time, which costs more than hashing a small request.
std::string Hmac(std::string_view key, std::string_view text) {
  constexpr size_t kBlockBytes = 64;
  std::string pad = key.size() > kBlockBytes ? Sha256(key) : std::string(key);
  pad.resize(kBlockBytes);
  for (char& byte : pad) byte ^= 0x36;
  const std::string inner = Sha256(Concat({pad, text}));
  for (char& byte : pad) byte ^= 0x36 ^ 0x5c;
  return Sha256(Concat({pad, inner}));
}

// Cached, because it is the same for a whole day, and takes four keyed hashes.
const std::string& SigningKey(std::string_view secret, std::string_view scope) {
  constexpr size_t kKeptMax = 1024;
  thread_local std::map<std::string, std::string> kept;
  if (kept.size() > kKeptMax) kept.clear();
  std::string& key = kept[Concat({secret, " ", scope})];
  if (!key.empty()) return key;
  std::string derived = Concat({"AWS4", secret});
  for (size_t begin = 0; begin <= scope.size();) {
    const size_t end = std::min(scope.find('/', begin), scope.size());
    derived = Hmac(derived, scope.substr(begin, end - begin));
    begin = end + 1;
  }
  return key = std::move(derived);
}

}  // namespace

std::string Signature(const SignedParts& parts, std::string_view secret) {
  const std::string canonical = Concat({parts.method, "\n", parts.path, "\n", parts.query, "\n",
                                        parts.headers, "\n", parts.header_names, "\n", parts.body_sha256});
  const std::string text =
      Concat({kAlgorithm, "\n", parts.time, "\n", parts.scope, "\n", Sha256Hex(canonical)});
  return ToHexDigits(Hmac(SigningKey(secret, parts.scope), text));
}

std::string Authorization(const SignedParts& parts, std::string_view access_key, std::string_view secret) {
  return Concat({kAlgorithm, " Credential=", access_key, "/", parts.scope,
                 ", SignedHeaders=", parts.header_names, ", Signature=", Signature(parts, secret)});
}

}  // namespace gyre::aws
