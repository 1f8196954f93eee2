// Movement: this node fetches what the newest layout gives it, and says when it has all.
//
// It begins when enough members have acked the layout (layouts.h): from then on every write needs a quorum
// among the replicas by the new layout, too. So what a new replica must still get is what the replica whose
// place it takes has confirmed before, and one pass over that replica's rows finds it: no count of
// confirmations by the new layout rests on the new replica alone for anything older. Where that replica is
// dead, fills, or has not acked, or where the number of replicas falls, nobody's place is taken: then it
// compares with every other replica of before (a repair on demand), after it fetched what it can from one
// of them.
// So does every replica when the copies, the home or the kind of quorum of a keyspace with regions change.
//
// The rows come by streams (streams.h). The place up to which they are durable is durable, too, and a later
// life goes on from there.
//
// A keyspace that is created meanwhile adds tasks, and one that is dropped takes its own away. The others go
// on.
//
// A value driven by its node. A few ranges are under way at a time, mostly from different replicas.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/core/message/message.h"
#include "server/core/message/turn.h"
#include "server/core/movement/dropper.h"
#include "server/core/movement/movement_task.h"
#include "server/core/movement/streams.h"
#include "server/core/repair/exchange/exchange.h"
#include "server/core/replica/replica.h"

namespace gyre {

class Movement {
 public:
  // `state`: what the last life left on disk.
  Movement(Replica& replica, Exchange& exchange, Dropper& dropper, Streams& streams, MoveState state);

  void LayoutsChanged(const Turn& turn);
  void Tick(const Turn& turn);
  std::optional<Micros> next_deadline() const;
  void StreamMoved(const Turn& turn, const Streams::News& news);
  void ErrandEnded(const Turn& turn, OpId id, bool ok);
  // A batch with this state ended.
  void Committed(const Turn& turn, bool ok);
  void Control(const Turn& turn, const ControlMoves& control);

  // What is to be cleared of old is gone, and that is durable: the layout may be acked.
  bool ready() const { return ready_; }
  // All is here that the layouts give this node, durably.
  bool synced() const { return synced_; }

  const std::vector<MoveTask>& tasks() const { return tasks_; }
  const MoveControl& control() const { return state_.control; }
  bool running(size_t task) const { return runs_.contains(task); }
  // False while it waits for acks, or for replicas that are away.
  bool advances() const;

 private:
  static constexpr Micros kSourcePatience = Seconds(30);  // for a replica that is away: it may come back
  static constexpr Micros kRetryAfter = Millis(500);
  static constexpr Micros kSavePausePerTask = {50};

  // A task under way.
  struct Run {
    Streams::Id stream = 0;  // 0: none now
    std::map<OpId, NodeId> errands;
    Micros next_at;  // for a stream or for errands
    bool waits_for_replica = false;
    std::optional<Micros> source_lost_at;
    NodeId bad_giver;  // it fills, or lacks what it cannot read
  };

  bool AllDone() const;
  bool MayFetch() const { return ready_ && can_fetch_ && !state_.control.paused; }
  void PlanTasks(const Turn& turn);
  MoveProgress ProgressOfNewTasks(bool keyspaces_changed) const;
  void FollowKeyspaces(const Turn& turn);
  void DoWithoutGivenUp(const Turn& turn);
  std::vector<KeySpan> SpansGained() const;
  void ClearStrays(const Turn& turn);
  void AdoptOrphans(const Turn& turn);
  void BeginRuns();
  size_t RunsMax(const MoveTask& next) const;
  void Advance(const Turn& turn, MoveTask& task, Run& run);
  void Fetch(const Turn& turn, MoveTask& task, Run& run);
  void Compare(const Turn& turn, MoveTask& task, Run& run);
  bool ChooseSource(const Turn& turn, MoveTask& task, Run& run);
  static bool IsGiver(const Turn& turn, const MoveTask& task, const Run& run);
  bool HasOwnRows(const MoveTask& task) const { return task.stays && !replica_.refilling(); }
  std::vector<NodeId> ToCompare(const Turn& turn, const MoveTask& task, const Run& run) const;
  void StartOver();
  void EndRuns(const Turn& turn);
  void NoteProgress(const Turn& turn);
  void Persist(const Turn& turn);
  void PersistSoon(const Turn& turn);
  void Gain();
  void Settle(const Turn& turn);

  Replica& replica_;
  Exchange& exchange_;
  Dropper& dropper_;
  Streams& streams_;
  MoveState state_;
  std::vector<MoveTask> tasks_;
  KeySpans orphans_;                       // of those tasks
  std::optional<uint64_t> orphans_until_;  // Orphans::until_cut, once they are adopted
  std::map<size_t, Run> runs_;             // by task: the first ones that are not done
  uint64_t epoch_ = 0;                     // of the newest layout that the tasks go by
  size_t given_up_ = 0;                    // how many nodes that one has given up
  Micros persist_at_;                      // progress is not saved before
  bool spans_regions_ = false;
  bool unsaved_ = false;
  bool ready_ = false;
  bool clearing_ = false;  // the dropper was told what has to go before that
  bool ready_on_its_way_ = false;
  bool synced_ = false;
  bool synced_on_its_way_ = false;
  bool can_fetch_ = false;  // enough members have acked
};

}  // namespace gyre
