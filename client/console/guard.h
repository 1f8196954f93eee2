// Who is answered: the console tells other users of the machine, and other web pages, nothing.
#pragma once

#include <absl/status/statusor.h>
#include <string>

#include "proto/support/http/listener.h"

namespace gyre {

// What is asked for, without the token and the slash before it. PERMISSION_DENIED with a sentence for who
// asked. `token`: as in Console::Options.
absl::StatusOr<std::string> AdmittedPath(const HttpRequest& request, const std::string& token);

}  // namespace gyre
