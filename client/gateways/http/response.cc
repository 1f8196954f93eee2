// Statuses, headers and JSON of responses.
#include "client/gateways/http/response.h"

#include <absl/strings/numbers.h>
#include <utility>

#include "client/common/notation/notation.h"
#include "client/gateways/base/strings.h"
#include "client/gateways/http/json_line.h"
#include "gyre/client.h"

namespace gyre::http {
namespace {

using gateway::Join;
using Json = nlohmann::ordered_json;

HttpResponse JsonResponse(int status, const Json& json, const std::string& headers = "") {
  return {.status = status,
          .body = JsonLine(json),
          .content_type = "application/json",
          .headers = Join(kSafetyHeaders, headers)};
}

std::string ETagHeader(uint64_t version) { return version == 0 ? "" : Join("ETag: \"", version, "\"\r\n"); }
std::string ContextHeader(std::string_view context) {
  return Join("Gyre-Context: ", notation::ToBase64(context), "\r\n");
}

Json ErrorJson(absl::StatusCode code, std::string_view message, bool may_have_changed) {
  return {{"error",
           {{"code", absl::StatusCodeToString(code)},
            {"message", message},
            {"outcome", may_have_changed ? "unknown" : "unchanged"}}}};
}

HttpResponse ConditionFailed(std::string_view message, uint64_t version, bool in_doubt = false) {
  Json json = ErrorJson(absl::StatusCode::kAborted, message, in_doubt);
  json["error"]["version"] = version;
  return JsonResponse(412, json, ETagHeader(version));
}

// A client that took one sibling for the key's value would replace the others with its next put.
HttpResponse Conflict(const KeyCall& call, const GetResult& found) {
  Json json =
      ErrorJson(absl::StatusCode::kFailedPrecondition,
                Join("the key has ", found.values.size(),
                     " siblings. Merge the values of this response, and PUT the result with its context "
                     "as the header Gyre-Context"),
                /*may_have_changed=*/false);
  notation::AddKeyState(json, call.key, found);
  return JsonResponse(409, json,
                      Join("Gyre-Siblings: ", found.values.size(), "\r\n", ContextHeader(found.context)));
}

// REQUIRES: the key has at most one value.
HttpResponse RawValue(GetResult found) {
  std::string headers = ContextHeader(found.context);
  if (!found.found()) {
    return JsonResponse(
        404, ErrorJson(absl::StatusCode::kNotFound, "the key has no value", /*may_have_changed=*/false),
        headers);
  }
  Value& value = found.values.front();
  if (value.expires_at_ms != 0) headers += Join("Gyre-Expires-At: ", value.expires_at_ms, "\r\n");
  return {.body = std::move(value.bytes),
          .content_type = "application/octet-stream",
          .headers = Join(kSafetyHeaders, ETagHeader(value.version), headers)};
}

Json WriteJson(const KeyCall& call, const auto& result) {
  Json json;
  notation::AddBytes(json, "key", call.key);
  json["context"] = notation::ToBase64(result.context);
  if (result.version != 0) json["version"] = result.version;
  return json;
}

// For an add that would have passed a bound.
void AddCounter(Json& error, const GetResult& counter) {
  const Value absent = {.bytes = "0"};
  const Value& value = counter.found() ? counter.values.front() : absent;
  if (int64_t number = 0; absl::SimpleAtoi(value.bytes, &number)) error["value"] = number;
  if (value.expires_at_ms != 0) error["expires_at"] = value.expires_at_ms;
}

int HttpStatusOf(const KeyCall& call, const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kInvalidArgument:
      return 400;
    case absl::StatusCode::kPermissionDenied:
    case absl::StatusCode::kUnauthenticated:
      return 403;
    case absl::StatusCode::kAborted:
    case absl::StatusCode::kFailedPrecondition:
    case absl::StatusCode::kOutOfRange:
      return 409;
    case absl::StatusCode::kResourceExhausted:
      return ReasonOf(status) == Reason::kTooManySiblings ? 409 : 429;
    case absl::StatusCode::kUnavailable:
      return 503;
    default:
      return call.is_write() ? 504 : 503;
  }
}

}  // namespace

HttpResponse ResponseToKeyspaces(const std::vector<KeyspaceInfo>& keyspaces) {
  Json json = {{"keyspaces", Json::array()}};
  for (const KeyspaceInfo& keyspace : keyspaces)
    json["keyspaces"].push_back(notation::KeyspaceJson(keyspace));
  return JsonResponse(200, json);
}

HttpResponse ResponseToGet(const KeyCall& call, GetResult found) {
  const bool has_no_tag = found.found() && found.version() == 0;
  const uint64_t version = has_no_tag ? Preconditions::kNoVersion : found.version();
  if (!call.preconditions.MatchHolds(version)) {
    return ConditionFailed(
        has_no_tag ? "only the keys of a linearizable keyspace have ETags, so If-Match does not hold"
                   : "the key does not have the version of If-Match",
        found.version());
  }
  if (!call.preconditions.NoneMatchHolds(version))
    return {.status = 304, .body = "", .headers = Join(kSafetyHeaders, ETagHeader(found.version()))};
  HttpResponse response;
  if (call.as_json) {
    Json json;
    notation::AddKeyState(json, call.key, found);
    response = JsonResponse(200, json, ETagHeader(found.version()) + ContextHeader(found.context));
  } else {
    response = found.values.size() > 1 ? Conflict(call, found) : RawValue(std::move(found));
  }
  response.may_be_dropped = call.is_read();
  return response;
}

HttpResponse ResponseToList(const KeyCall& call, const ScanPage& page) {
  Json json = {{"rows", Json::array()}};
  for (const ScanRow& row : page.rows) {
    std::vector<notation::RowValue> values;
    for (const Value& value : row.values) {
      if (call.keys_only) break;
      values.push_back(
          {value.bytes, value.expires_at_ms != 0 ? std::optional(value.expires_at_ms) : std::nullopt});
    }
    json["rows"].push_back(notation::RowJson(row.key, values));
  }
  if (!page.next_cursor.empty()) json["cursor"] = CursorText(page.next_cursor);
  HttpResponse response = JsonResponse(200, json);
  response.may_be_dropped = true;
  return response;
}

HttpResponse ResponseToWrite(const KeyCall& call, const PutResult& result) {
  Json json = WriteJson(call, result);
  if (call.operation == Operation::kAdd) {
    json["value"] = result.sum;
  } else {
    json["acks"] = result.acks;
    json["fallbacks"] = result.fallbacks;
  }
  if (result.expires_at_ms.value_or(0) != 0) json["expires_at"] = result.expires_at_ms.value_or(0);
  return JsonResponse(200, json, ETagHeader(result.version) + ContextHeader(result.context));
}

HttpResponse ResponseToWrite(const KeyCall& call, const DeleteResult& result) {
  return JsonResponse(200, WriteJson(call, result), ContextHeader(result.context));
}

HttpResponse ResponseToWrite(const KeyCall& call, GetResult touched) {
  return ResponseToGet(call, std::move(touched));
}

HttpResponse ResponseToFailure(const KeyCall& call, const absl::Status& status, bool in_doubt) {
  std::string message(status.message());
  int http_status = HttpStatusOf(call, status);
  if (ReasonOf(status) == Reason::kTooManySiblings) message += " (GET the key, then PUT with Gyre-Context)";
  // An earlier copy may have gone through another gateway, so this one's own refusals say nothing about it.
  const bool has_key = !call.write_id.empty();
  if (has_key && (http_status == 429 || http_status == 503) && ReasonOf(status) != Reason::kPartitionFull)
    http_status = 504;
  if (http_status == 504 && has_key) {
    message += ". The add may have been applied. Repeating it with the same Idempotency-Key is safe";
  } else if (http_status == 504 && call.operation == Operation::kTouch) {
    message += ". The touch may have been applied, and is safe to repeat";
  } else if (http_status == 504) {
    message += ". The write may have been applied, so read the key before you repeat it";
  } else if (in_doubt) {
    message =
        Join("an earlier copy of this request may have been applied, so read the key. This copy failed: ",
             message);
    // Clients that look only at the status would conclude that nothing has changed.
    if (http_status == 429 || http_status == 503) http_status = 504;
  }
  if (const std::optional<uint64_t> version = VersionFound(status);
      version && http_status == 409 && call.operation != Operation::kAdd)
    return ConditionFailed(message, *version, in_doubt);
  Json json = ErrorJson(status.code(), message, http_status == 504 || in_doubt);
  if (const std::optional<GetResult> counter = ValueFound(status)) AddCounter(json["error"], *counter);
  return JsonResponse(http_status, json);
}

HttpResponse Refusal(int http_status, const absl::Status& why) {
  return JsonResponse(http_status,
                      ErrorJson(why.code(), std::string(why.message()), /*may_have_changed=*/false),
                      http_status == 405 ? "Allow: GET, HEAD, PUT, DELETE, POST\r\n" : "");
}

}  // namespace gyre::http
