// The bulk path of a rebalance and of a refill: spans of rows, fetched from other replicas in sorted pages.
//
// Each row is merged like one that a peer asks this node to store, because clients write to it meanwhile. A
// merge needs this node's own row. To look each of them up would cost more than all the rest, and nearly all
// are not there. So the own rows of a page's span are read in one scan. A row that is committed during that
// scan is looked up after all.
//
// A page grows while its source answers quickly, and shrinks when it takes long. So a slow link never has
// seconds of rows waiting in front of the clients' writes.
//
// Pages are asked for by operations of this life alone, so that what was sent for an earlier one is ignored.
// A value driven by its node.
#pragma once

#include <absl/container/flat_hash_set.h>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/core/base/headroom.h"
#include "server/core/message/message.h"
#include "server/core/message/request_router.h"
#include "server/core/message/turn.h"
#include "server/core/movement/transfer_pace.h"
#include "server/core/replica/replica.h"

namespace gyre {

class Streams final : public BackgroundJob {
 public:
  static constexpr size_t kAtOnce = 4;  // so many are worth having
  using Id = OpId;

  Streams(Replica& replica, RequestRouter& router, TransferPace& pace)
      : replica_(replica), ids_(router.Register(*this, OpKind::kMovement)), pace_(pace) {}

  // The rows behind `after` that are below `end`. Nothing is asked for before AskMore.
  Id Begin(NodeId source, std::string after, std::string end);
  // What is under way is forgotten. 0, or one that has ended: nothing happens.
  void End(Id id);
  // Asks for the next page if it is due. Its rows count as read under `cut` at least.
  void AskMore(const Turn& turn, Id id, Timestamp cut);
  // When AskMore has something to do. nullopt: not before another input.
  std::optional<Instant> next_ask(Id id) const;

  // Pages are told in their order. With any kind but kDurable the stream has ended. kNoRoom: this node's disk
  // takes no rows now.
  struct News {
    enum class Kind : uint8_t { kDurable, kComplete, kSourceFills, kNoRoom, kFailed };
    bool failed() const { return kind != Kind::kDurable && kind != Kind::kComplete; }

    Id id = 0;
    Kind kind = Kind::kDurable;
    std::string after = {};  // row key up to which all rows are durable now; with kDurable only
    bool skipped = false;    // the source passed over something that it cannot read
    uint64_t keys = 0;       // of the page
    uint64_t bytes = 0;
  };
  // A row could not be stored, because this node cannot read the one that it has.
  bool met_own_damage() const { return met_own_damage_; }
  bool has_news() const { return !news_.empty(); }
  std::vector<News> TakeNews() { return std::exchange(news_, {}); }

  void OnPageReply(const Turn& turn, NodeId from, OpId op, peer::FetchPageReply& reply) override;
  void OnPageRead(const Turn& turn, OpId op, peer::FetchPageReply& own) override;
  void OnStoreReply(const Turn& turn, NodeId from, OpId op, const peer::StoreReply& reply) override;

  void Committed(const gyre::Committed& batch);
  void OnPeerLost(const Turn&, NodeId node) override;
  void Tick(const Turn& turn) override;
  std::optional<Instant> next_deadline() const override;

  // Since the start; rising.
  uint64_t keys_received() const { return keys_received_; }
  uint64_t bytes_received() const { return bytes_received_; }

 private:
  static constexpr Duration kPatience = Seconds(5);  // Then it checks whether the page is lost.
  static constexpr size_t kPagesHeldMax = 12;        // that have arrived and are not durable yet
  // Beyond the quickest answer of its source, a page that took less than this grows, and one that took four
  // times as long shrinks.
  static constexpr Duration kQuick = Millis(50);

  struct Page {
    OpId op = 0;
    std::vector<Row> rows;  // until the own ones are read
    Timestamp cut;
    absl::flat_hash_set<std::string> changed = {};  // of `rows`, committed since the own ones were asked for
    size_t unconfirmed = 0;
    News news;
  };
  struct Question {
    OpId op = 0;
    Instant at;
    Instant check_at;
    Timestamp cut;
    uint64_t cost_max = 0;
  };
  struct Stream {
    NodeId source;
    std::string after;  // row key behind which the next page begins
    std::string end;
    std::optional<Question> asked = {};
    bool asked_all = false;  // the last page is here
    std::deque<Page> pages = {};
  };
  struct Source {
    uint64_t page_cost = 128 << 10;
    Duration quickest = kPatience;
    bool measured = false;  // Until a page has shown how fast the link is, only one is requested.
  };

  void Resize(Source& source, Duration took, bool full) const;
  void StorePage(const Turn& turn, Page& page, const peer::FetchPageReply& own);
  void EndPages(Id id);
  void Fail(Id id, News::Kind kind);
  std::pair<Id, Page*> FindPage(OpId op);

  Replica& replica_;
  OpSequence ids_;
  TransferPace& pace_;
  std::map<Id, Stream> streams_;
  std::map<NodeId, Source> sources_;  // until its link breaks
  std::vector<News> news_;
  bool met_own_damage_ = false;
  uint64_t keys_received_ = 0;
  uint64_t bytes_received_ = 0;
};

}  // namespace gyre
