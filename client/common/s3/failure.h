// What a failed request means: whether to send it again, and what to tell the operator.
#pragma once

#include <absl/status/status.h>
#include <string>

#include "client/common/s3/http.h"
#include "client/common/s3/settings.h"

namespace gyre::backup::s3 {

struct Failure {
  // One of ObjectStore's, of which UNAVAILABLE is worth another attempt. Besides those, OUT_OF_RANGE for a
  // range behind an object's end, and UNAUTHENTICATED for keys that have expired.
  absl::StatusCode code;
  std::string text;          // what happened, and what to do
  std::string region = {};   // the bucket's, if a wrong one may be the cause
  bool unsupported = false;  // the service lacks a feature that the request uses
};

// Of the reply's body only the error code is shown, because services echo keys and tokens in the rest.
// A reply of success counts as one whose content was malformed, unless it holds an error code.
Failure Diagnose(const Reply& reply, const Keys& keys);

}  // namespace gyre::backup::s3
