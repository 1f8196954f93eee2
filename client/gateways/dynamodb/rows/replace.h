// Puts the row of an item, with all that must be stored before it and tidied after it. Every write of a table
// is made here.
//
//   new index entries ──▶ a number ──▶ the slot ──▶ the row ──▶ delete old entries, confirm the slot
//                    and: confirm the slot that the old row names
//
// Whenever a front dies, the row tells which entries and which slot count.
#pragma once

#include "client/gateways/dynamodb/rows/plans.h"

namespace gyre::dynamodb {

struct Replaced {
  enum class Outcome : uint8_t {
    kDone,
    kOutbid,  // the row has another version than the one that was found
    kAgain,   // the slot was not put, so the row was not tried
  };
  Outcome outcome = Outcome::kAgain;
  uint64_t version = 0;  // the new one

  bool done() const { return outcome == Outcome::kDone; }
};

// Throws an InternalServerError if the row may have been put, and another Error if it was not.
// REQUIRES: the description of `place` was read before `found` was. So its deadline has passed before any
// stub that was put since can expire.
Task<Replaced> Replace(Cluster& cluster, const ItemPlace& place, const FoundRow& found, Replacement plan);

// Puts or deletes without a read, also over a lock. Throws the same. REQUIRES: the table has no index and no
// stream.
Task<> Overwrite(Cluster& cluster, ItemPlace place, std::optional<Item> item, uint64_t floor_ms);

// Gives an absent item a row, and so a version, for a minute. It is outbid if there is a row. A full
// partition refuses it, because a new item could otherwise pass the limit by replacing the stub.
Task<Written> PutStub(Cluster& cluster, const ItemPlace& place);

// A get that finds no row decides nothing: a put may have reached one replica that is down, and appear when
// that returns. This outbids such a put. False if there is a row after all.
Task<bool> StaysAbsent(Cluster& cluster, const ItemPlace& place);

// `expires_at_ms` is the item's. Throws Error.
Task<> PutEntry(Cluster& cluster, const IndexEntry& entry, const std::string& row_key, uint64_t expires_at_ms,
                bool beyond_partition_limit);

}  // namespace gyre::dynamodb
