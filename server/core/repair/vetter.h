// Decides whether an old value on a store that refills was deleted, by asking all full replicas.
//
// B is started on an older copy of its disk, with `milk`. The full replica C has no such row. Either `milk`
// was deleted and its tombstone is gone, or C has silently lost it. So B asks A, too. It drops `milk` only if
// both lack it. If A has it, B sends it to C.
//
// A value driven by its node. If a replica does not answer, the row stays, and the next comparison disputes
// it again.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/core/message/request_router.h"
#include "server/core/replica/replica.h"

namespace gyre {

class Vetter final : public BackgroundJob {
 public:
  // Its ids are of anti-entropy's kind, by which replicas tell its reads from those of clients.
  Vetter(Replica& replica, RequestRouter& router)
      : replica_(replica), ids_(router.Register(*this, OpKind::kExchange)) {}

  void Tick(const Turn& turn) override;
  std::optional<Instant> next_deadline() const override;
  void OnFetchReply(const Turn& turn, NodeId from, OpId op, peer::FetchReply& reply) override;
  void OnErased(const Turn&, const RowErased& answer) override { cases_.erase(answer.op); }

 private:
  static constexpr size_t kCasesMax = 256;
  static constexpr Duration kPatience = Seconds(3);

  struct Case {
    std::string row_key;
    ConflictRule rule = ConflictRule::kSiblings;
    uint64_t state_version = 0;  // as in EraseRow
    Instant asked_at;
    std::vector<NodeId> awaited = {};
    std::map<NodeId, CutRecord> answers = {};  // of the full replicas
  };

  void Begin(const Turn& turn, std::string row_key);
  void DropLost(const Turn& turn);
  bool Decide(const Turn& turn, OpId op, const Case& vetted);

  Replica& replica_;
  OpSequence ids_;
  Instant check_at_;  // DropLost does not run again before.
  std::map<OpId, Case> cases_;
};

}  // namespace gyre
