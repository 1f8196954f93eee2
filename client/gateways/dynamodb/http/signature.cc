// Parses the Authorization header, and puts the request into canonical form.
#include "client/gateways/dynamodb/http/signature.h"

#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>
#include <absl/time/civil_time.h>
#include <algorithm>
#include <openssl/crypto.h>
#include <set>
#include <vector>

#include "client/common/aws/sigv4.h"
#include "client/gateways/dynamodb/item/error.h"
#include "storage/format/sha256.h"

namespace gyre::dynamodb {
namespace {

constexpr int64_t kSkewSecondsMax = int64_t{15} * 60;
constexpr size_t kDayDigits = 8;

std::vector<std::string_view> Split(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (const absl::string_view part : absl::StrSplit(Piece(text), separator))
    parts.emplace_back(part.data(), part.size());
  return parts;
}

// The values of all headers of that name, with each run of white space as one space.
void AppendCanonicalHeader(const HttpRequest& request, std::string_view name, std::string& out) {
  out += name;
  char separator = ':';
  for (const auto& [each, value] : request.headers) {
    if (each != name) continue;
    out += std::exchange(separator, ',');
    for (const char c : value) {
      if ((c != ' ' && c != '\t') || out.back() != ' ') out += c == '\t' ? ' ' : c;
    }
  }
  out += '\n';
}

// REQUIRES: the target is "/".
aws::SignedParts SignedPartsOf(const HttpRequest& request, std::string_view signed_headers,
                               std::string_view scope) {
  std::string headers;
  for (const std::string_view name : Split(signed_headers, ';'))
    AppendCanonicalHeader(request, name, headers);
  return {.method = request.method,
          .path = "/",
          .query = "",
          .headers = std::move(headers),
          .header_names = signed_headers,
          .body_sha256 = Sha256Hex(request.body),
          .time = request.Header("x-amz-date"),
          .scope = scope};
}

template <typename... Parts>
Error BadSignature(const Parts&... parts) {
  return {Error::Kind::kBadSignature, Join(parts...)};
}

// Of "NAME=VALUE" in the Authorization header.
std::string_view PartOf(std::string_view authorization, std::string_view name) {
  const size_t at = authorization.find(name);
  if (at == std::string_view::npos) throw BadSignature("the Authorization header lacks ", name);
  const std::string_view rest = authorization.substr(at + name.size());
  return rest.substr(0, rest.find_first_of(", "));
}

// The SDKs correct their clocks when a message has the words "Signature expired" or "Signature not yet
// current".
void CheckTime(std::string_view date, int64_t now_s) {
  const auto digits = [&](size_t at, size_t count) {
    int number = 0;
    for (const char c : date.substr(at, count)) {
      if (c < '0' || c > '9') throw BadSignature("X-Amz-Date must be a time such as 20260131T235959Z");
      number = number * 10 + c - '0';
    }
    return number;
  };
  if (date.size() != 16)
    throw BadSignature("the request needs the header X-Amz-Date, with a time such as 20260131T235959Z");
  const int64_t ahead = absl::CivilSecond(digits(0, 4), digits(4, 2), digits(6, 2), digits(9, 2),
                                          digits(11, 2), digits(13, 2)) -
                        absl::CivilSecond(1970) - now_s;
  if (ahead < -kSkewSecondsMax)
    throw BadSignature("Signature expired: it is ", -ahead,
                       " seconds old, and the limit is 900; check the clocks of client and gateway");
  if (ahead > kSkewSecondsMax)
    throw BadSignature("Signature not yet current: it is ", ahead,
                       " seconds ahead, and the limit is 900; check the clocks of client and gateway");
}

}  // namespace

std::shared_ptr<const Grants> Authenticate(const HttpRequest& request, const AccessKeys& keys,
                                           int64_t now_s) {
  const std::string_view authorization = request.Header("authorization");
  if (authorization.empty())
    throw Error(Error::Kind::kNoSignature,
                "the request is not signed; give the client an access key and its secret");
  if (!authorization.starts_with(aws::kAlgorithm))
    throw BadSignature("the request must be signed by ", aws::kAlgorithm);
  const std::string_view date = request.Header("x-amz-date");
  CheckTime(date, now_s);

  const std::string_view credential = PartOf(authorization, "Credential=");
  const std::vector<std::string_view> parts = Split(credential, '/');
  if (parts.size() != 5 || parts[1] != date.substr(0, kDayDigits) || parts[3] != "dynamodb" ||
      parts[4] != "aws4_request")
    throw BadSignature(
        "the Credential must be ACCESS_KEY/DAY/REGION/dynamodb/aws4_request, with the day of X-Amz-Date");
  const auto key = keys.find(parts[0]);
  if (key == keys.end())
    throw Error(Error::Kind::kUnknownKey,
                "the access key is unknown; an operator can add it to the gateway's file of access keys");

  // Each once and in order, so that a long header cannot be hashed thousands of times. An operation that is
  // not signed could be swapped for another.
  const std::string_view signed_headers = PartOf(authorization, "SignedHeaders=");
  const std::vector<std::string_view> names = Split(signed_headers, ';');
  if (std::ranges::adjacent_find(names, std::greater_equal<>()) != names.end() ||
      !std::ranges::binary_search(names, "host") || !std::ranges::binary_search(names, "x-amz-target"))
    throw BadSignature("SignedHeaders must be sorted, and must include host and x-amz-target");

  const std::string_view given = PartOf(authorization, "Signature=");
  const std::string right = aws::Signature(
      SignedPartsOf(request, signed_headers, credential.substr(parts[0].size() + 1)), key->second.secret);
  if (given.size() != right.size() || CRYPTO_memcmp(given.data(), right.data(), right.size()) != 0)
    throw BadSignature(
        "the signature is wrong; check the secret, and that no proxy changes Host or another signed header");
  return key->second.grants;
}

std::string Sign(const HttpRequest& request, std::string_view access_key, std::string_view secret) {
  std::set<std::string> names;
  for (const auto& header : request.headers) names.insert(header.first);
  const std::string signed_headers = absl::StrJoin(names, ";");
  const std::string scope =
      Join(request.Header("x-amz-date").substr(0, kDayDigits), "/us-east-1/dynamodb/aws4_request");
  return aws::Authorization(SignedPartsOf(request, signed_headers, scope), access_key, secret);
}

}  // namespace gyre::dynamodb
