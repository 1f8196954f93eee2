// An ObjectStore in a bucket of any service that speaks S3.
#pragma once

#include <absl/status/statusor.h>
#include <memory>
#include <string>

#include "client/common/store/object_store.h"

namespace gyre::backup {

// Opens s3://BUCKET[/PREFIX] with the settings in the variables and files of AWS. It sends no request, so
// wrong keys and a missing bucket show in the first call. An object has at most 1 GiB. A call blocks for
// about two minutes before it gives up on a failing service.
//
// Errors: INVALID_ARGUMENT for a malformed `url`, PERMISSION_DENIED if there are no keys, and
// FAILED_PRECONDITION for a wrong setting.
absl::StatusOr<std::unique_ptr<ObjectStore>> OpenS3(const std::string& url);

}  // namespace gyre::backup
