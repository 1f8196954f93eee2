// The world as a lane sees it. Real: server/lane's threads and server/rpc. Simulated: tests/sim.
#pragma once

#include <absl/status/statusor.h>
#include <optional>
#include <string>
#include <vector>

#include "server/core/base/time.h"
#include "server/core/message/message.h"
#include "server/lane/node_numbers.h"

namespace gyre {

class Clock {
 public:
  virtual ~Clock() = default;
  virtual Now Read() = 0;  // its steady part never runs backwards
};

// Best effort, never blocks.
class Network {
 public:
  virtual ~Network() = default;
  // May be lost, late, overtaken, and all but a Forward doubled. `layout`: what the sender works by.
  virtual void Send(NodeId to, LayoutMark layout, std::vector<Message> batch) = 0;
  virtual void Reply(std::vector<Outbox::Reply> replies) = 0;
  // This peer knows more of the layouts: somebody should ask it.
  virtual void WantLayout(NodeId from) = 0;
  // Whether messages or replies of earlier turns are still being encoded. The next turn may wait for them.
  virtual bool HasBacklog() const { return false; }
};

// What a read of a row counts for where memory is limited.
inline size_t BytesRead(const absl::StatusOr<RecordBytes>& record) {
  return record.ok() && *record != nullptr ? (*record)->size() : 0;
}

// The rows of this node. No method waits for the disk.
class Disk {
 public:
  virtual ~Disk() = default;
  // A row as committed, nullptr for one that is not there. nullopt: it is in no cache.
  virtual std::optional<absl::StatusOr<RecordBytes>> ReadCachedRow(const std::string& row_key) = 0;
  // Whether ReadRows often waits for a device. If not, it serves cached rows with little delay, too.
  virtual bool ReadsWait() const { return true; }
  // Each is answered by a RowRead input of the lane, late and in any order.
  virtual void ReadRows(std::vector<std::string> row_keys) = 0;
  // The lane has dealt with such inputs of so many bytes (BytesRead), so there is room for more.
  virtual void RowsTaken(size_t bytes) = 0;
  // Answered by a PageRead input, late and in any order. Its rows are of one moment between the two.
  virtual void ReadPage(PageRequest request) = 0;
  // Answered by a SumsRead input, late and in any order. It has at least the batches that were begun before.
  virtual void ReadSums(SumRequest request) = 0;

  struct Batch {
    std::vector<RowCommit> rows;
    std::optional<ActorState> actor;
    std::optional<CutMarks> cuts;
    std::optional<std::string> moves;    // storage/format/meta_codec.h, kMetaMoves
    std::optional<std::string> refill;   // the same, kMetaRefill
    std::optional<std::string> orphans;  // kMetaOrphans
    std::optional<VoterState> voter;
    std::vector<std::string> stale;  // collect keys to be erased
    bool filled = false;  // this node is filling no more (storage/format/meta_codec.h, kMetaFilling)
    bool empty() const {
      return rows.empty() && !actor && !cuts && !moves && !refill && !voter && stale.empty() && !filled;
    }
  };
  // Starts to make a batch durable. It ends, well or badly, as a Committed input of the lane. One at a time.
  virtual void Commit(Batch batch) = 0;
};

// Is told what took long. Never blocks.
class SlowWatch {
 public:
  virtual ~SlowWatch() = default;
  virtual void Took(std::vector<SlowWork> work) = 0;
};

struct Runtime {
  Clock& clock;
  Network& network;
  Disk& disk;
  LaneStats& stats;
  SlowWatch& slow;
};

}  // namespace gyre
