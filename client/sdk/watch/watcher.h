// The watcher's half of a watch: from the lists of all replicas to events.
#pragma once

#include <absl/status/statusor.h>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/sdk/watch/expiries.h"
#include "client/sdk/watch/open_gaps.h"
#include "client/sdk/watch/owed_gets.h"
#include "client/sdk/watch/told_keys.h"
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
  // A get of an unreadable key lasts for its whole timeout, so there are more while some may be unreadable.
  static constexpr size_t kGetsInOutageMax = 512;
  static constexpr std::chrono::seconds kLateAfter{3};  // Then the program is warned.
  static constexpr size_t kOwedMax = 4096;              // beyond, entries are left in the nodes' lists
  static constexpr size_t kExpiryBytesMax = 64 << 20;
  static constexpr int kOverrunsMax = 3;   // resets in a row
  static constexpr int kRefusalsMax = 12;  // in a row by one node, which takes eight seconds

  struct Settings {
    std::string keyspace = {};
    std::string prefix = {};
    bool whole_key = false;
    bool from_now = false;
    std::chrono::milliseconds patience{5000};  // for the very first answer
    std::chrono::milliseconds gather{20};      // as in OwedGets
    bool repeats = false;                      // every get is told, also if it shows nothing new
    size_t expiry_bytes = 0;                   // The limit for Expiries. 0: an expiry causes no event.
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
      ScanRequest request;
    };
    std::vector<Question> questions;
    std::vector<CallId> cancelled;  // Earlier questions, whose answers are no longer needed.
    std::vector<Get> gets;
    std::optional<Page> page;
    TimePoint again = TimePoint::max();  // when Advance has more to do, if no answer comes before
  };

  Watcher(Settings settings, TimePoint now);

  // `cluster_ms` is the cluster's time at `now`. Only expiries need it.
  Calls Advance(TimePoint now, uint64_t cluster_ms = 0);
  void Answered(TimePoint now, CallId id, absl::StatusOr<ChangesReply> reply);
  void Answered(TimePoint now, CallId id, absl::StatusOr<GetResult> got);
  void Answered(TimePoint now, CallId id, absl::StatusOr<ScanPage> page);
  std::optional<WatchEvent> TakeEvent();

  // Not OK: the watch has failed, and makes no more calls.
  const absl::Status& status() const { return status_; }
  // Not OK: changes may be late. The program is to learn that before the next event, but OK only after the
  // last.
  const absl::Status& freshness() const { return freshness_; }

 private:
  // A reset notes the ends of the lists, and then scans. No list is read during the scan, unless it is
  // stalled: a page that cannot be read must not hold up the changes of other keys.
  enum class Phase : uint8_t { kNoting, kScanning, kStalled, kFollowing };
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
    TimePoint unread_since = TimePoint::max();  // The end of its list has been due since then.
    absl::Status failure = {};                  // How its last question ended.
  };

  bool ReadsLists() const { return phase_ >= Phase::kStalled; }
  void SkipStraggler(TimePoint now, Calls& calls);
  void AdvancePhase(TimePoint now, Calls& calls);
  TimePoint JudgeFreshness(TimePoint now);
  TimePoint UnreadSince() const;
  std::string WhyUnread(TimePoint since) const;
  void AskSources(TimePoint now, Calls& calls);
  void LookUp(TimePoint now, Calls& calls);
  void Scan(TimePoint now, Calls& calls);
  void OweExpired(TimePoint now, Calls& calls);
  void GetOwed(TimePoint now, Calls& calls);
  ChangesRequest QuestionFor(uint64_t node, bool waits) const;
  GetRequest GetOf(std::string key) const;

  void LookedUp(TimePoint now, const absl::StatusOr<ChangesReply>& reply);
  void CheckForSetBack(TimePoint now, const ChangesReply::Sources& sources, uint64_t newest_counter);
  void Heard(TimePoint now, CallId id, uint64_t node, ChangesReply reply);
  void NotHeard(TimePoint now, uint64_t node, const absl::Status& why);
  void ReadFailed(const absl::Status& why);
  void Follow(const ChangesReply::Sources& sources, uint64_t newest_counter);
  void Gap(uint64_t node, uint64_t counter);
  void CloseGaps(uint64_t cut_of_all);
  void Reset();
  void ForgetCluster();
  void CancelQuestions(auto of_node);
  void AbandonGets(auto of_key);
  void NoteExpiry(const std::string& key, const GetResult& state);
  void Tell(std::string key, GetResult state);
  size_t SilentSources() const;

  const Settings settings_;
  const TimePoint begun_;
  absl::Status status_;
  absl::Status freshness_;
  absl::Status read_failure_;  // The last error of a get or a page, until the watch has caught up.
  std::deque<WatchEvent> events_;
  bool reset_came_last_ = false;  // Of all events so far. Another one would say nothing new.
  CallId next_call_ = 1;
  std::vector<CallId> cancelled_;

  std::map<uint64_t, Source> sources_;    // by node
  std::map<CallId, uint64_t> questions_;  // under way, with their nodes
  uint64_t sources_version_ = 0;          // these five as in ChangesReply::Sources
  uint64_t placement_ = 0;
  uint64_t first_cluster_id_ = 0;
  uint32_t keyspace_id_ = 0;
  uint32_t replicas_ = 0;
  // Any node is asked for the sources at the start, and after a failure: all known ones may be gone.
  bool wants_look_up_ = true;
  CallId look_up_ = 0;  // under way; 0: none
  TimePoint look_up_at_;
  bool confirms_drop_ = false;  // The last look-up found no such keyspace, but its node may just lag.
  std::optional<TimePoint> behind_since_;  // Since then every look-up has shown older sources.

  Phase phase_ = Phase::kNoting;
  bool skips_scan_ = settings_.from_now;
  std::string cursor_;
  CallId page_ = 0;  // under way; 0: none
  TimePoint page_at_;
  TimePoint stall_at_ = TimePoint::max();  // Set by the first request for each page.
  TimePoint scan_begun_;
  TimePoint scan_advanced_;               // The time of its last page, or else of its start.
  std::set<std::string> got_since_page_;  // The page that is under way may have older states of these keys.
  TimePoint rescan_at_;                   // It counts only while most sources are silent.
  CallId listed_before_ = 0;              // the first call after the scan, or of it while it runs
  int overruns_ = 0;                      // resets since it last caught up

  OpenGaps gaps_;
  OwedGets owed_{settings_.gather};
  std::map<CallId, std::string> gets_;  // under way, with their keys
  Expiries expiries_{settings_.expiry_bytes};
  uint64_t cluster_ms_ = 0;  // at the last Advance
  ToldKeys told_{/*complete=*/!settings_.from_now};
};

}  // namespace sdk_v1
}  // namespace gyre
