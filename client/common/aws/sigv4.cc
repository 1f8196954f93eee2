// The chain of keyed hashes over a canonical request.
#include "client/common/aws/sigv4.h"

#include <algorithm>
#include <cstdlib>
#include <initializer_list>
#include <map>
#include <memory>
#include <openssl/evp.h>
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

// OpenSSL's HMAC() looks up the algorithms each time, which costs more than hashing a small request.
std::string Hmac(std::string_view key, std::string_view text) {
  using Context = std::unique_ptr<EVP_MAC_CTX, decltype(&EVP_MAC_CTX_free)>;
  thread_local const Context context = [] {
    EVP_MAC* const mac = EVP_MAC_fetch(nullptr, "HMAC", nullptr);
    Context made(EVP_MAC_CTX_new(mac), EVP_MAC_CTX_free);
    EVP_MAC_free(mac);
    char digest[] = "SHA256";
    const OSSL_PARAM parameters[] = {OSSL_PARAM_construct_utf8_string("digest", digest, 0),
                                     OSSL_PARAM_construct_end()};
    EVP_MAC_CTX_set_params(made.get(), parameters);
    return made;
  }();
  const auto bytes = [](std::string_view of) { return reinterpret_cast<const unsigned char*>(of.data()); };
  std::string hash(EVP_MAX_MD_SIZE, '\0');
  size_t size = 0;
  // A signature that anybody could predict must never be accepted.
  if (EVP_MAC_init(context.get(), bytes(key), key.size(), nullptr) != 1 ||
      EVP_MAC_update(context.get(), bytes(text), text.size()) != 1 ||
      EVP_MAC_final(context.get(), reinterpret_cast<unsigned char*>(hash.data()), &size, hash.size()) != 1)
    std::abort();
  hash.resize(size);
  return hash;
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
