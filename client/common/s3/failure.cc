// The errors of S3 and of the services that imitate it, each with its advice.
#include "client/common/s3/failure.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <algorithm>
#include <array>
#include <pugixml.hpp>

#include "client/common/s3/address.h"

namespace gyre::backup::s3 {
namespace {

using Code = absl::StatusCode;

constexpr size_t kErrorNameBytesMax = 64;

struct Meaning {
  std::array<std::string_view, 8> names;  // error codes of S3, and statuses of HTTP
  Code code;
  const char* what;
  const char* advice;
};

constexpr Meaning kMeanings[] = {
    {{"NoSuchKey"}, Code::kNotFound, "there is no such object", "check the address"},
    {{"412"},
     Code::kAlreadyExists,
     "an object with other content has that name",
     "check who else writes to this prefix"},
    {{"416"}, Code::kOutOfRange, "the object ends before that offset", "check the object"},
    {{"NoSuchBucket", "InvalidBucketName"},
     Code::kFailedPrecondition,
     "there is no such bucket",
     "create it, or correct its name or the endpoint"},
    {{"InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken", "InvalidTokenId", "401"},
     Code::kPermissionDenied,
     "the service refuses the keys",
     "check the access key, the secret key and the session token"},
    {{"ExpiredToken", "TokenRefreshRequired"},
     Code::kUnauthenticated,
     "the session token has expired",
     "renew the keys"},
    {{"403"},
     Code::kPermissionDenied,
     "access is denied",
     "reading needs s3:GetObject and s3:ListBucket, and writing s3:PutObject and s3:DeleteObject too; grant "
     "them to the keys"},
    {{"QuotaExceeded", "XMinioAdminBucketQuotaExceeded"},
     Code::kResourceExhausted,
     "the bucket is full",
     "raise its quota, or remove old backups or exports"},
    {{"XMinioStorageFull", "InsufficientCapacity", "507"},
     Code::kResourceExhausted,
     "the service's disks are full",
     "add space, or remove old backups or exports"},
    {{"RequestTimeTooSkewed"},
     Code::kFailedPrecondition,
     "the clocks of this machine and of the service are too far apart",
     "correct the one that is wrong"},
    {{"InvalidObjectState"},
     Code::kDataLoss,
     "the object is archived",
     "restore it from its storage class first, with `aws s3api restore-object`"},
    {{"ObjectLocked"}, Code::kFailedPrecondition, "the object is locked", "wait until its retention ends"},
    {{"AuthorizationHeaderMalformed", "IllegalLocationConstraintException", "InvalidRegion", "301", "307"},
     Code::kFailedPrecondition,
     "the bucket is in another region or at another endpoint",
     "correct AWS_REGION or AWS_ENDPOINT_URL"},
    {{"EntityTooLarge", "413"},
     Code::kFailedPrecondition,
     "the object is too large for the service or a proxy",
     "raise their limit"},
    {{"NotImplemented", "501"},
     Code::kFailedPrecondition,
     "the service lacks a feature",
     "check that it has ListObjectsV2, and any server-side encryption or storage class that you have set"},
    {{"SecondLevelDomainForbidden", "PathStyleDomainForbidden", "VirtualHostDomainRequired"},
     Code::kFailedPrecondition,
     "the service wants the bucket in the host name",
     "set S3_ADDRESSING_STYLE=virtual"},
    {{"InvalidStorageClass"},
     Code::kFailedPrecondition,
     "the service has no such storage class",
     "correct S3_STORAGE_CLASS or storage_class"},
    {{"KMS.NotFoundException", "KMS.DisabledException", "KMS.KMSInvalidStateException"},
     Code::kFailedPrecondition,
     "the KMS key is missing or disabled",
     "enable it, or correct S3_SSE_KMS_KEY_ID or sse_kms_key_id"},
    {{"SlowDown", "RequestLimitExceeded", "TooManyRequestsException", "BandwidthLimitExceeded",
      "LimitExceededException", "PriorRequestNotComplete", "429", "503"},
     Code::kUnavailable,
     "the service is overloaded or not ready",
     "try again later"},
    {{"ConditionalRequestConflict", "OperationAborted"},
     Code::kUnavailable,
     "another request is changing the object",
     "try again later"},
    {{"RequestTimeout", "RequestTimeoutException", "IncompleteBody", "BadDigest", "XAmzContentSHA256Mismatch",
      "408"},
     Code::kUnavailable,
     "the request did not arrive intact",
     "check the network"},
};
constexpr Meaning kServerError = {
    {}, Code::kUnavailable, "the service fails", "look at its log, or try again later"};
constexpr Meaning kMalformed = {
    {}, Code::kUnavailable, "the reply is malformed", "check that the endpoint speaks S3"};
constexpr Meaning kRefused = {{},
                              Code::kFailedPrecondition,
                              "the service refuses the request",
                              "check that the endpoint speaks S3, and look at its log"};

// The error code decides first: 403 alone can be a wrong key, a wrong clock, a quota or an archived object.
const Meaning& MeaningOf(const std::string& error_name, int status) {
  if (status / 100 == 2 && error_name.empty()) return kMalformed;
  // Throttling has many names, and often the status 400.
  if (absl::StrContains(error_name, "Throttl")) return MeaningOf("SlowDown", status);
  for (const std::string& name : {error_name, std::to_string(status)}) {
    for (const Meaning& meaning : kMeanings) {
      if (!name.empty() && std::ranges::count(meaning.names, name) > 0) return meaning;
    }
  }
  return status >= 500 || status / 100 == 2 ? kServerError : kRefused;
}

bool IsSafeToShow(const std::string& name, const Keys& keys) {
  for (const std::string& key : {keys.id, keys.secret, keys.token}) {
    if (!key.empty() && absl::StrContains(name, key)) return false;
  }
  return !name.empty() && name.size() <= kErrorNameBytesMax &&
         std::ranges::all_of(name, [](char c) { return absl::ascii_isalnum(c) || c == '.'; });
}

Failure DiagnoseAnswer(const Reply& reply, const Keys& keys) {
  pugi::xml_document document;
  document.load_buffer(reply.body.data(),
                       reply.body.size());  // a proxy's page has no code; the status remains
  const pugi::xml_node error = document.child("Error");
  const std::string name = error.child_value("Code");
  // A disk that fills up in the middle of a write is an InternalError to MinIO.
  const bool full = absl::StrContains(error.child_value("Message"), "no space left on device");
  const Meaning& meaning = MeaningOf(full ? "XMinioStorageFull" : name, reply.status);

  Failure failure = {.code = meaning.code,
                     .text = absl::StrCat(meaning.what, " (HTTP ", reply.status,
                                          IsSafeToShow(name, keys) ? " " + name : "", "); ", meaning.advice)};
  if (meaning.code == Code::kPermissionDenied || meaning.code == Code::kUnauthenticated) {
    failure.text += " in " + keys.origin();
  }
  failure.unsupported = reply.status == 501 || name == "NotImplemented";
  const std::string region = reply.bucket_region.empty() ? error.child_value("Region") : reply.bucket_region;
  if ((reply.status / 100 == 3 || reply.status == 400) && IsRegion(region)) failure.region = region;
  return failure;
}

}  // namespace

Failure Diagnose(const Reply& reply, const Keys& keys) {
  switch (reply.breakdown) {
    case Breakdown::kNetwork:
      return {Code::kUnavailable,
              "the service does not answer (" + reply.reason + "); check the endpoint and the network"};
    case Breakdown::kCertificate:
      return {Code::kFailedPrecondition,
              "the service's certificate cannot be verified (" + reply.reason +
                  "); check the endpoint's host name, and set AWS_CA_BUNDLE to the file of its authority"};
    case Breakdown::kBadUrl:
      return {Code::kFailedPrecondition, "the endpoint is malformed; write it as https://HOST[:PORT]"};
    case Breakdown::kTooLong:
      return {Code::kFailedPrecondition,
              "the reply is too long for a part of a backup; check the address and the endpoint"};
    case Breakdown::kNone:
      break;
  }
  return DiagnoseAnswer(reply, keys);
}

}  // namespace gyre::backup::s3
