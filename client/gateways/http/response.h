// From the result of a call to its HTTP response. Pure functions.
//
// Status 504 means that a write may have been applied. After any other error, this request has changed
// nothing.
#pragma once

#include <absl/status/status.h>
#include <string_view>
#include <vector>

#include "client/gateways/http/request.h"
#include "gyre/admin.h"
#include "gyre/types.h"

namespace gyre::http {

// A browser must not take a stored value for a page, and nobody may cache one.
inline constexpr std::string_view kSafetyHeaders =
    "X-Content-Type-Options: nosniff\r\nCache-Control: no-store\r\n";

HttpResponse ResponseToKeyspaces(const std::vector<KeyspaceInfo>& keyspaces);
HttpResponse ResponseToGet(const KeyCall& call, GetResult found);
HttpResponse ResponseToList(const KeyCall& call, const ScanPage& page);
HttpResponse ResponseToWrite(const KeyCall& call, const PutResult& result);  // A put or an add.
HttpResponse ResponseToWrite(const KeyCall& call, const DeleteResult& result);
HttpResponse ResponseToWrite(const KeyCall& call, GetResult touched);

// For an error of the SDK. `in_doubt`: an earlier copy of this request may have been applied, or may still
// be.
HttpResponse ResponseToFailure(const KeyCall& call, const absl::Status& status, bool in_doubt = false);
// For a request that has not reached the cluster.
HttpResponse Refusal(int http_status, const absl::Status& why);

}  // namespace gyre::http
