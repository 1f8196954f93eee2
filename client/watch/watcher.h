// The watcher's half of a watch: from the lists of all replicas to events.
#pragma once

#include <absl/status/statusor.h>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/watch/open_gaps.h"
#include "client/watch/owed_gets.h"
#include "client/watch/told_keys.h"
#include "gyre/connection.h"
#include "gyre/watch.h"

namespace gyre {
inline namespace sdk_v1 {

// Its driver makes the calls that Advance returns, and hands each answer to Answered, once. It takes all
// events before it calls Advance again, so a slow program slows the calls. Not thread-safe.
class Watcher {
 public:
  static constexpr std::chrono::seconds kQuestionWait{10};
  static constexpr std::chrono::seconds kSilentAfter{10};  // an answer that is so long overdue
  static constexpr std::chrono::seconds kDoubtMax{30};  // so long it may be unable to follow, until a reset
  static constexpr size_t kGetsMax = 64;                // under way
  static constexpr size_t kOwedMax = 4096;              // beyond, entries are left in the nodes' lists
  static constexpr int kOverrunsMax = 3;                // resets in a row
  static constexpr int kRefusalsMax = 12;               // in a row by one node, which takes eight seconds

  struct Settings {
    std::string keyspace = {};
    std::string prefix = {};
    bool whole_key = false;
    bool from_now = false;
    std::chrono::milliseconds patience{5000};  // for the very first answer
    std::chrono::milliseconds gather{20};      // as in OwedGets
    bool repeats = false;                      // every get is told, also if it shows nothing new
  };

  using CallId = uint64_t;
  struct Calls {
    struct Question {
      CallId id = 0;
      ChangesRequest request;
    };
    struct Get {
      CallId id = 0;
      GetRequest request;
    };
    struct Page {
      CallId id = 0;
      ScanRequest request;  // the driver settles its rows
    };
    std::vector<Question> questions;
    std::vector<Get> gets;
    std::optional<Page> page;
    TimePoint again = TimePoint::max();  // when Advance has more to do, if no answer comes before
  };

  Watcher(Settings settings, TimePoint now);

  Calls Advance(TimePoint now);
  void Answered(TimePoint now, CallId id, absl::StatusOr<ChangesReply> reply);
  void Answered(TimePoint now, CallId id, absl::StatusOr<GetResult> got);
  void Answered(TimePoint now, CallId id, absl::StatusOr<ScanPage> page);
  std::optional<WatchEvent> TakeEvent();

  // Not OK: the watch has failed, and makes no more calls.
  const absl::Status& status() const { return status_; }

 private:
  // A reset notes the ends of the lists, and then scans. No list is read during the scan, or else an older
  // page could be told after a newer get.
  enum class Phase : uint8_t { kNoting, kScanning, kFollowing };
  struct Source {
    std::string position;  // empty: it has never answered
    bool given_up = false;
    bool silent = false;
    bool noted = false;  // in this reset it has told its end, or has failed to
    bool asked = false;
    TimePoint ask_at;
    TimePoint due;     // the answer that it has owed for longest
    int failures = 0;  // these two in a row
    int refusals = 0;
    CallId read_to_end_by = 0;
  };

  void AdvancePhase(TimePoint now);
  void AskSources(TimePoint now, Calls& calls);
  void LookUp(TimePoint now, Calls& calls);
  void Scan(TimePoint now, Calls& calls);
  void GetOwed(TimePoint now, Calls& calls);
  ChangesRequest QuestionFor(uint64_t node, bool waits) const;
  GetRequest GetOf(std::string key) const;

  void LookedUp(TimePoint now, const absl::StatusOr<ChangesReply>& reply);
  void Heard(TimePoint now, CallId id, uint64_t node, ChangesReply reply);
  void NotHeard(TimePoint now, uint64_t node, const absl::Status& why);
  void ReadFailed(const absl::Status& why);
  void Follow(const ChangesReply::Sources& sources, uint64_t newest_counter);
  void Gap(uint64_t node, uint64_t counter);
  void CloseGaps(uint64_t cut_of_all);
  void Reset();
  void Tell(std::string key, GetResult state);
  size_t SilentSources() const;

  const Settings settings_;
  const TimePoint begun_;
  absl::Status status_;
  std::deque<WatchEvent> events_;
  CallId next_call_ = 1;

  std::map<uint64_t, Source> sources_;    // by node
  std::map<CallId, uint64_t> questions_;  // under way, with their nodes
  uint64_t sources_version_ = 0;          // these four as in ChangesReply::Sources
  uint64_t placement_ = 0;
  uint32_t keyspace_id_ = 0;
  uint32_t replicas_ = 0;
  // Any node is asked for the sources at the start, and after a failure: all known ones may be gone.
  bool wants_look_up_ = true;
  CallId look_up_ = 0;  // under way; 0: none
  TimePoint look_up_at_;

  Phase phase_ = Phase::kNoting;
  bool skips_scan_ = settings_.from_now;
  std::string cursor_;
  CallId page_ = 0;  // under way; 0: none
  TimePoint page_at_;
  TimePoint listed_at_;
  CallId listed_before_ = 0;  // the first call after the scan
  int overruns_ = 0;          // resets since it last caught up

  OpenGaps gaps_;
  OwedGets owed_{settings_.gather};
  std::map<CallId, std::string> gets_;  // under way, with their keys
  ToldKeys told_{/*complete=*/!settings_.from_now};
};

}  // namespace sdk_v1
}  // namespace gyre
