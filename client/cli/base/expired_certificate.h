// Finds out whether a TLS handshake has failed because the node's certificate has expired. gRPC reports only
// that the certificate could not be verified.
#pragma once

#include <string>
#include <vector>

namespace gyre::cli {

// Connects to the first few of `endpoints`, and returns a sentence about the first that shows an expired
// certificate, or an empty string. It sends no credentials and trusts nobody, so the result is fit only for a
// message. It blocks for up to a second in each step of a connection.
std::string DescribeExpiredCertificate(const std::vector<std::string>& endpoints);

}  // namespace gyre::cli
