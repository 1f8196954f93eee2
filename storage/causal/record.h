// A record: everything one replica knows about one key, and how two of them merge.
//
// Pure values: no clock, no I/O. Merge is commutative, associative and idempotent, and equal records have
// equal canonical bytes (storage/format/record_codec.h). Replicas exchange whole records, never a lone
// version: a vector with gaps would break associativity. ForgetEarlierSupersession, in record.cc, is the one
// exception to that law.
//
// A put or delete without a context is *plain*. It replaces every version with a lower dot, even one that its
// coordinator has not seen. To show that, its dot names a *plain actor*. The highest such dot in a record's
// vector is the record's *floor*, and no version below the floor survives. Being part of the vector, the
// floor outlasts the expiry of its value, travels in contexts, and is collected with the tombstone.
//
// Source: the optimised observed-remove set (Bieniusa et al., 2012) over dots (Preguica et al., 2012).
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "storage/causal/dot.h"

namespace gyre {

// Made at random by the client for one put, the same on every retry of it.
struct WriteId {
  uint64_t high = 0;
  uint64_t low = 0;
  auto operator<=>(const WriteId&) const = default;
  bool empty() const { return high == 0 && low == 0; }
};

// One value that a read may return.
struct Version {
  Dot dot;
  WriteId write_id;         // empty when the client gave none
  bool retried = false;     // other attempts of this put may turn up elsewhere; true once anybody knows
  uint64_t expires_ms = 0;  // milliseconds since 1970 from which it reads as absent; 0 = never
  std::string value;
  bool operator==(const Version&) const = default;
};

// Remembers that a put was superseded whose value may still turn up: one that was retried, so that the lost
// first attempt of it stays dead, or one that its writer named and this replica has not met. Never present
// under kLastWriteWins: there the highest dot wins whoever wrote it, and to drop a winner would leave
// nothing.
struct SupersededWrite {
  WriteId write_id;
  // Just below the last write known to supersede it, or else the dot of its last attempt. The entry is
  // forgotten when the stable cut passes this.
  Dot by;
  bool operator==(const SupersededWrite&) const = default;
};

struct Record {
  VersionVector seen;
  std::vector<Version> versions;  // sorted by dot; all covered by `seen`
  // Sorted by write id, each id once and in no version; `by` is covered by `seen`.
  std::vector<SupersededWrite> superseded;

  bool empty() const { return seen.empty(); }  // nothing was ever seen
  bool tombstone() const { return versions.empty() && !seen.empty(); }
  bool operator==(const Record&) const = default;
};

// How a keyspace treats concurrent writes.
enum class ConflictRule : uint8_t {
  kSiblings = 0,       // keep every version that no other supersedes
  kLastWriteWins = 1,  // keep only what has the highest dot
  kLinearizable = 2,   // all dots are of one actor, so none are concurrent (storage/format/register_codec.h)
};

// Where siblings are kept, a node stamps plain writes under this twin of its actor. Other actors reach these
// incarnations only after their node has lost 3,584 stores (FirstIncarnationOf).
inline constexpr uint32_t kFirstPlainIncarnation = 0xE0000000;
inline Actor PlainActorOf(const Actor& actor) {
  return {actor.node, kFirstPlainIncarnation | actor.incarnation};
}
// Restored values have the node 0, and any incarnation.
inline bool IsPlain(const Actor& actor) {
  return actor.incarnation >= kFirstPlainIncarnation && actor.node != 0;
}
// The highest dot of a plain actor; its counter is 0 if there is none.
Dot FloorOf(const VersionVector& seen);

// A write by its two names: replicas know what they have by the dot, and by the id what they have yet to
// meet.
struct NamedWrite {
  Dot dot;
  WriteId write_id;  // empty of a delete: it leaves no value that could turn up
  bool operator==(const NamedWrite&) const = default;
};

// What a writer has seen. `seen` claims everything it covers; `own` is one exact write beyond that: the
// writer's own last one, when that left siblings that the writer has not read.
struct CausalContext {
  VersionVector seen;
  std::optional<NamedWrite> own;
  // When the values that the writer has seen expire. 0: never, or it has seen none. Not encoded beside `own`.
  uint64_t expires_ms = 0;
  bool Covers(const Dot& dot) const { return seen.Covers(dot) || (own && dot == own->dot); }
  Timestamp Max() const { return own ? std::max(seen.Max(), own->dot.counter) : seen.Max(); }
  bool operator==(const CausalContext&) const = default;
};

// Keeps a version that both hold, or that one holds and the other's vector does not cover; joins the vectors;
// drops versions whose write id was superseded (a retried version that the other's vector covers is the news
// of that: its own dot then stands for what superseded it), and those below the floor. Only a later dot can
// supersede the id of a plain version. Under kLastWriteWins only the version with the highest dot of the
// joined vectors survives; if that dot is a delete's, none does.
Record Merge(const Record& a, const Record& b, ConflictRule rule = ConflictRule::kSiblings);

// Adds `version` to `record`, dropping what `context` covers; with context == nullptr drops everything that
// the record holds (a put without a context overwrites). A dropped version that was `retried` leaves its id
// in `superseded`, and with it go all its twins; a version whose id was superseded before is not added, only
// its dot. (So who holds a version with the id of a put answers with it, and does not put it again.)
// A put that is itself a marked retry must be sent with a context, possibly empty, since it supersedes
// nothing, and has a write id.
// What `context` names and the record has not seen leaves its id, too: it may be on its way here.
// REQUIRES: version.dot.counter is above every counter in record.seen and `context`.
void ApplyPut(Record& record, Version version, const CausalContext* context,
              ConflictRule rule = ConflictRule::kSiblings);

// Whether `write` may have lost against a plain write that was acknowledged before it began. It has then not
// taken effect yet, and must get a higher dot. A restored value never does: it is stamped after a read.
bool MayHaveLostToFloor(const VersionVector& seen, const Dot& write);

// For who knows that `write` was carried out: if the value is gone, further attempts stay dead, unless it
// MayHaveLostToFloor. Returns whether `record` is another one now.
bool NoteSuperseded(Record& record, const NamedWrite& write);

// For who answers a marked retry with the version that is here: that version is what the writer goes by, and
// an attempt in between may have been carried out elsewhere. Returns whether `record` is another one now.
bool MarkRetried(Record& record, const WriteId& id);

// Like ApplyPut, but the dot goes to the vector only: a record without versions is a tombstone, as young as
// its delete.
void ApplyDelete(Record& record, const Dot& dot, const CausalContext& context,
                 ConflictRule rule = ConflictRule::kSiblings);

// What a reader of `record` has seen: its vector. After a step of the clock, 0.4 could add an actor with each
// put, until the context was too large to be passed back. So a context keeps only the newest
// kContextActorsMax actors, and those of the record's values. The other actors' values are superseded
// already.
constexpr size_t kContextActorsMax = 256;
CausalContext ContextOf(const Record& record);

// What a writer may claim to have seen after its write `dot` made `record`: everything, if nothing else is
// left in the record but twins of that write; else what it had seen before and its own dot.
CausalContext ContextAfterWrite(const Record& record, const Dot& dot, const CausalContext* before);

// What a read at `now_ms` (milliseconds since 1970) shows: versions that have not expired, by dot, and of
// those with the same non-empty write id only the lowest dot. The pointers live as long as `record` is
// unchanged.
std::vector<const Version*> VisibleVersions(const Record& record, uint64_t now_ms);

}  // namespace gyre
