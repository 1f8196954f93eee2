// What the operations on descriptions share. All of it blocks, and throws Error.
#pragma once

#include <boost/json/serialize.hpp>
#include <functional>
#include <string>
#include <utility>

#include "client/gateways/dynamodb/api/call.h"

namespace gyre::dynamodb {

inline Table ReadTable(const Call& call, const std::string& name) {
  std::optional<Table> table = call.tables().catalog.Read(name, Catalog::Use::kReading);
  if (!table) throw NoSuchTable(name);
  return *std::move(table);
}

// Changes a table that is active. `change` may be called several times.
inline Table ChangeTable(const Call& call, const std::string& name,
                         const std::function<void(Table&)>& change) {
  return *call.tables().catalog.Change(name, [&](std::optional<Table>& table) {
    if (!table) throw NoSuchTable(name);
    if (table->state != State::kActive)
      throw Error(Error::Kind::kInUse, Join("the table ", Quoted(name),
                                            " is being created or deleted, and cannot be changed now"));
    change(*table);
  });
}

// Replies with an object of one member.
inline void ReplyWith(Call& call, std::string_view name, json::value value) {
  json::object reply;
  reply[name] = std::move(value);
  call.Reply(json::serialize(reply));
}

}  // namespace gyre::dynamodb
