// Features of DynamoDB that Gyre lacks, but that tools such as Terraform set on every table.
//
// Switching one off always succeeds. Encryption and point-in-time recovery can be switched on if the operator
// allows it: they are then stored and shown, and have no effect.
#pragma once

#include "client/gateways/dynamodb/api/call.h"

namespace gyre::dynamodb {

// Copies SSESpecification into the table's settings. Returns whether the request has it. Throws Error.
bool ReadEncryption(const Call& call, Fields& request, Table& table);

}  // namespace gyre::dynamodb
