// A put or delete that this node coordinates, and the stages that it goes through:
//
//   Preparing ──▶ Replicating ──▶ Lingering
//     ▲    │
//     │    ▼
//     Reading ──▶ AwaitingLayout
//
// Before Replicating it has changed nothing, and may fail or begin anew. From there on it may take effect
// whatever happens.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "server/core/coordinator/gather.h"
#include "server/core/coordinator/origin.h"

namespace gyre {

struct WriteOp {
  // It waits for its row, or for the clock that mints its dot.
  struct Preparing {
    CutRecord found;  // by Reading; without a record until it has been there
    Gather::Recall recall;
  };
  // It reads a quorum, for this node's row may lack what it has to build on.
  struct Reading {
    std::unique_ptr<Gather> gather;             // large, and few writes need one
    std::optional<Micros> optional_until = {};  // set: the write can do without it, and does from then on
    std::shared_ptr<const View> view = {};      // For a put that restores: the layout by which it reads.
  };
  // It begins anew in a moment. A replica knows a later layout, or what was read does not fit the own row
  // yet.
  struct AwaitingLayout {};

  // The record that went to the replicas, and what they said.
  struct Sent {
    RecordBytes record;
    Quorum quorum;
    // The row's cut when the record was made. A copy may leave later, when the cut covers a delete that this
    // record has not seen.
    uint64_t cut = 0;
  };
  // It waits for W confirmations.
  struct Replicating {
    Sent sent;
    std::string context_after;    // for the reply, encoded
    Quorum::Slots to_resend = 0;  // A new layout sends to these: they know it already, or were left out.
    Quorum::Slots spared = 0;  // They count, but their link is late. They get it only if the near ones fail.
  };
  // It was replied to, and waits for the other replicas: who does not confirm is owed a hint.
  struct Lingering {
    Sent sent;
  };

  // `asked` is a PutCall or a DeleteCall.
  template <typename Write>
  WriteOp(const Origin& from, std::shared_ptr<const View> layout, const KeyspaceSpec& in, Write&& asked,
          Micros until)
      : origin(from),
        view(std::move(layout)),
        keyspace(&in),
        w(asked.w),
        strict(asked.strict),
        call(std::forward<Write>(asked)),
        deadline(until) {}

  // nullptr: it is a delete.
  PutCall* put() { return std::get_if<PutCall>(&call); }
  const PutCall* put() const { return std::get_if<PutCall>(&call); }
  const std::string& key() const {
    return std::visit([](const auto& each) -> const std::string& { return each.key; }, call);
  }
  // Deletes are never retries here: only linearizable keyspaces recognise them again.
  bool is_retry() const { return put() != nullptr && put()->retry; }

  // The stage, or nullptr while it is in another.
  template <typename Stage>
  Stage* In() {
    return std::get_if<Stage>(&stage);
  }
  // nullptr while it has changed nothing.
  Sent* sent() {
    if (auto* const replicating = In<Replicating>()) return &replicating->sent;
    if (auto* const lingering = In<Lingering>()) return &lingering->sent;
    return nullptr;
  }

  Origin origin;
  std::shared_ptr<const View> view;  // keeps `keyspace` alive
  const KeyspaceSpec* keyspace = nullptr;
  std::optional<ReplicaCount> w;  // these two as the call has them
  bool strict = false;
  bool restores = false;    // It puts a value from a backup (restored.h).
  bool was_absent = false;  // it found no value to delete
  std::variant<PutCall, DeleteCall> call;
  Token token;
  std::string row_key;
  std::string own_key;       // of what this node changes: the row, or as a fallback its hint
  ReplicaSet replicas;       // and who stands in for them
  Quorum::Group need;        // by the newest layout
  Quorum::Group need_other;  // and while data moves, by the other one
  Micros deadline;
  std::optional<uint64_t> expires_ms;  // of a put; unset for a retry whose value was replaced
  std::optional<CausalContext> context;
  uint64_t floor_before_read = 0;  // For a put that restores.
  std::variant<Preparing, Reading, AwaitingLayout, Replicating, Lingering> stage;
};

}  // namespace gyre
