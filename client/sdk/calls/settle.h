// Nodes of the previous release do not settle pages. They mark the unsettled keys, which the SDK then gets.
// Internal to the SDK.
#pragma once

#include <memory>

#include "client/sdk/calls/call.h"
#include "gyre/client.h"

namespace gyre {
inline namespace sdk_v1 {

// Takes the page that `request` brings, and gives it to `done` without unsettled rows. If a get fails, the
// page does.
Client::Callback<ScanPage> AfterSettling(std::shared_ptr<Connection> connection, const ScanRequest& request,
                                         Call::Settings settings, Client::Callback<ScanPage> done);

}  // namespace sdk_v1
}  // namespace gyre
