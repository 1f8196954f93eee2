// The watermarks by which a node decides what it may erase, refuse and write. Each is a timestamp (dot.h).
// CutMarks holds some of them on disk, and peer::CutReport in heartbeats.
//
// These orders always hold:
//
//   gc_watermark <= forgotten <= highest      cut <= highest      full <= highest      cut <= heard_of
//
// A member with a complete store also has gc_watermark <= cut <= confirmed. But a node that joins or refills
// takes its cut from others, so no code may rely on that.
//
// While a process runs, they only rise, with two exceptions. `full` follows the replicas that are up. And
// `cut` is set once at the end of a refill, because the cut of the lost store says nothing about the new one.
// A restart keeps `confirmed`, `cut`, `gc_watermark` and `vouched`, unless the store must refill.
#pragma once

#include <cstdint>
#include <string_view>

#include "storage/causal/timestamp.h"

namespace gyre {

struct Cuts {
  // This node stamps no write at or below it, and stores no hint with such a value.
  Timestamp confirmed;
  // This node's stable cut: as a complete replica, it has seen every write and delete up to it.
  Timestamp cut;
  // Every member has held this cut. This node erases the tombstones and expired values up to it.
  Timestamp gc_watermark;
  // This node erases the values that have expired up to it, even above the GC watermark, but keeps their
  // version vectors. Every member has confirmed it. It rises only while a disk is full (gc/stable_cut.h).
  Timestamp expired;
  // The highest GC watermark that any member has reported. Tombstones up to it may be gone somewhere.
  Timestamp forgotten;
  // The highest `cut` that any member has reported. Every complete replica has seen all writes up to it.
  Timestamp highest;
  // The highest `confirmed` or `cut` that any member has reported, or that this node is about to confirm.
  // This node stamps its writes above it.
  Timestamp heard_of;
  // While this node refills or has pending ranges: in each of its ranges, a complete replica holds this cut.
  Timestamp full;
  // No row on this disk, in whatever range, holds a value that was deleted up to it.
  Timestamp vouched;
  // False while `heard_of` may be below what this node has confirmed with a lost store, or below what the
  // members have confirmed before it joined. It stamps no write then.
  bool known = true;

  // The first order above that does not hold. Empty if all do.
  std::string_view BrokenOrder() const {
    if (gc_watermark > forgotten) return "gc_watermark <= forgotten";
    if (forgotten > highest) return "forgotten <= highest";
    if (cut > highest) return "cut <= highest";
    if (full > highest) return "full <= highest";
    return cut > heard_of ? "cut <= heard_of" : "";
  }

  // The first watermark that is below its value in `before`, and may not be. Empty if there is none.
  std::string_view FallenSince(const Cuts& before, bool refill_has_ended) const {
    if (confirmed < before.confirmed) return "confirmed";
    if (cut < before.cut && !refill_has_ended) return "cut";
    if (gc_watermark < before.gc_watermark) return "gc_watermark";
    if (expired < before.expired) return "expired";
    if (forgotten < before.forgotten) return "forgotten";
    if (highest < before.highest) return "highest";
    if (heard_of < before.heard_of) return "heard_of";
    return vouched < before.vouched ? "vouched" : "";
  }
};

}  // namespace gyre
