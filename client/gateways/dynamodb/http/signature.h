// Checks a request's signature, which is AWS Signature Version 4 in the Authorization header.
#pragma once

#include <cstdint>
#include <memory>

#include "client/gateways/base/message.h"
#include "client/gateways/dynamodb/http/access_keys.h"

namespace gyre::dynamodb {

using gateway::HttpRequest;

// Returns what the signer may do, or throws Error. Any region will do. The signature must be from within 15
// minutes of `now_s`, in seconds since 1970. Threads: any.
std::shared_ptr<const Grants> Authenticate(const HttpRequest& request, const AccessKeys& keys, int64_t now_s);

// The Authorization header that Authenticate accepts for this request, which has X-Amz-Date. All its headers
// are signed.
std::string Sign(const HttpRequest& request, std::string_view access_key, std::string_view secret);

}  // namespace gyre::dynamodb
