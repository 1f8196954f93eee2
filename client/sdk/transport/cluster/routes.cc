// Endpoints follow the members everywhere, because behind a forwarded port no member can be reached.
#include "client/sdk/transport/cluster/routes.h"

#include <utility>

namespace gyre {
inline namespace sdk_v1 {
namespace {

constexpr size_t kAsked = 4;  // So many members are tried before the endpoints.
// With more calls in flight, the batches of all nodes are full anyway, and one node would be the limit.
constexpr size_t kAtOneNodeMax = 256;
// With more members, the gets of one coordinator go to so many replicas that they share few messages.
constexpr size_t kStarMembersMax = 8;

const std::string& KeyspaceNameOf(const Request& request) {
  return std::visit([](const auto& r) -> const std::string& { return r.keyspace; }, request);
}

std::string_view KeyOf(const Request& request) {
  return std::visit(
      [](const auto& r) -> std::string_view {
        if constexpr (requires { r.key; }) {
          return r.key;
        } else {  // what names its partition; a page of none may be read by any node
          return r.prefix.empty() && r.range ? r.range->from : r.prefix;
        }
      },
      request);
}

}  // namespace

Routes::Routes(AddressBook& book, NodeHealth& health, const std::vector<std::string>& endpoints,
               uint32_t seed)
    : book_(book), health_(health), random_(seed) {
  for (const std::string& endpoint : endpoints) {
    if (const PeerId id = book_.Intern(endpoint); id != kNoPeer) endpoints_.push_back(id);
  }
}

bool Routes::Follow(const v1::Topology& topology, const std::string& region) {
  ClusterMap map =
      MapOf(topology, [this](const std::string& address) { return book_.Intern(address); }, region);
  const bool has_members = !map.routing.nodes.empty();
  absl::StatusOr<Routing> routing = Routing::Build(std::exchange(map.routing, {}));
  absl::StatusOr<Routing> serving = Routing::Build(std::exchange(map.serving, {}).value_or(Routing::Input()));
  // While the last members of a region leave, only the ring from before has tokens for them.
  if (!routing.ok()) routing = serving;
  if (!routing.ok() && has_members && map.distant.empty()) return false;
  routing_ = routing.ok() ? std::optional(*std::move(routing)) : std::nullopt;
  serving_ = serving.ok() ? std::optional(*std::move(serving)) : std::nullopt;
  map_ = std::move(map);
  health_.OnTopology(map_.members.size(), map_.opinions);
  // The first one is asked for the next topology. All clients together would overload a single member.
  std::ranges::shuffle(map_.members, random_);
  for (const PeerId endpoint :
       endpoints_) {  // Nodes that have restarted know no address of an absent member.
    if (!map_.all_up && !IsMember(endpoint)) map_.absent.push_back(endpoint);
  }
  return true;
}

void Routes::NoteAnswer(PeerId peer, bool is_admitted) {
  if (last_reached_ == peer) last_reached_.reset();
  if (is_admitted) {
    last_reached_ = peer;
  } else if (std::erase(endpoints_, peer) > 0) {
    endpoints_.push_back(peer);
  }
}

void Routes::NoteForwarded(const Request& request, TimePoint now) { forwarded_.Add(KeyOf(request), now); }

// Whether it is a get that several replicas answer.
bool Routes::AsksSeveral(const Request& request) const {
  const auto* const get = std::get_if<GetRequest>(&request);
  if (get == nullptr) return false;
  return get->r ? *get->r != Replicas::One() && *get->r != Replicas::Count(1)
                : !map_.read_by_one.contains(get->keyspace);
}

bool Routes::NeedsFirstReplica(const Request& request, size_t in_flight, TimePoint now) const {
  return in_flight > kAtOneNodeMax || !map_.coordinated_anywhere.contains(KeyspaceNameOf(request)) ||
         forwarded_.Contains(KeyOf(request), now);
}

std::optional<PeerId> Routes::ForCall(const Request& request, CallTraits traits,
                                      std::span<const PeerId> avoid, TimePoint now, size_t in_flight,
                                      absl::FunctionRef<Load(PeerId)> load_of) const {
  traits.is_linearizable = map_.linearizable.contains(KeyspaceNameOf(request));
  const auto rank_of = [&](PeerId id) { return health_.RankOf(id, traits, now); };
  std::optional<PeerId> member;
  if (routing_) {
    const bool to_first = traits.is_linearizable && NeedsFirstReplica(request, in_flight, now);
    const bool gathers = !traits.is_linearizable && AsksSeveral(request);
    const bool joins_batch = in_flight > kSmallBatch && in_flight <= kAtOneNodeMax;
    const auto score = [&](PeerId id) {
      if (to_first) return Alike(id);
      if (!gathers) return FavourAtHome(book_[id].favour, load_of(id), in_flight);
      return joins_batch ? FavourInBatch(book_[id].favour, load_of(id), in_flight)
                         : Favour(id, load_of(id), in_flight, now);
    };
    // Any member can coordinate such a get. If one takes them all, each replica gets one message for many.
    const bool to_any = gathers && joins_batch && !serving_ && map_.members.size() <= kStarMembersMax;
    const Routing& routing = serving_ && !traits.is_linearizable ? *serving_ : *routing_;
    member = to_any ? PickBest(map_.members, rank_of, avoid, score)
                    : routing.Pick(KeyspaceNameOf(request), KeyOf(request), rank_of, avoid, score);
  }
  // A call gives up before it has tried all members.
  if (member && avoid.size() < kAsked && rank_of(*member) < Rank::kUnconnected) return member;
  const std::optional<PeerId> endpoint = PickAny(endpoints_, rank_of, avoid);
  return !member || (endpoint && rank_of(*endpoint) < std::max(rank_of(*member), Rank::kStalled)) ? endpoint
                                                                                                  : member;
}

std::optional<PeerId> Routes::WithSession(std::span<const PeerId> avoid, TimePoint now) const {
  const auto rank_of = [&](PeerId id) { return health_.RankOf(id, {.needs_session = true}, now); };
  for (const std::vector<PeerId>* const group : {&map_.members, &endpoints_}) {
    const std::optional<PeerId> best = PickAny(*group, rank_of, avoid);
    if (best && rank_of(*best) < Rank::kUnconnected) return best;
  }
  return std::nullopt;
}

std::optional<PeerId> Routes::AnyOf(std::span<const PeerId> group, std::span<const PeerId> avoid,
                                    TimePoint now) const {
  const auto rank_of = [&](PeerId id) {
    const Rank rank = health_.RankOf(id, {}, now);
    return rank < Rank::kStalled ? Rank::kHealthy : rank;
  };
  return PickAny(group, rank_of, avoid);
}

void Routes::AddSome(std::span<const PeerId> group, size_t count, TimePoint now,
                     std::vector<PeerId>& list) const {
  for (size_t i = 0; i < count; ++i) {
    if (const std::optional<PeerId> id = AnyOf(group, list, now)) list.push_back(*id);
  }
}

std::vector<PeerId> Routes::ForTopology(std::optional<PeerId> first, TimePoint now) const {
  std::vector<PeerId> asked;
  if (first) asked.push_back(*first);
  AddSome(map_.members, kAsked - asked.size(), now, asked);
  AddSome(endpoints_, kAsked + 1 - asked.size(), now, asked);
  return asked;
}

std::optional<PeerId> Routes::ForSources(std::span<const PeerId> tried, TimePoint now) const {
  if (tried.empty() && last_reached_ && health_.RankOf(*last_reached_, {}, now) < Rank::kStalled)
    return last_reached_;
  const std::optional<PeerId> member = tried.size() < kAsked ? AnyOf(map_.members, tried, now) : std::nullopt;
  return member ? member : AnyOf(endpoints_, tried, now);
}

std::vector<PeerId> Routes::RelaysTo(uint64_t node) const {
  std::vector<PeerId> relays;
  // All polls of other regions are relayed, which would be too many for one node.
  if (map_.distant.contains(node) && last_reached_ && IsMember(*last_reached_)) {
    const PeerId member = map_.members[node % map_.members.size()];
    if (std::ranges::count(map_.absent, member) == 0) relays.push_back(member);
  }
  if (last_reached_) relays.push_back(*last_reached_);
  relays.insert(relays.end(), endpoints_.begin(), endpoints_.end());
  return relays;
}

std::vector<PeerId> Routes::WitnessesAgainst(PeerId stranger, TimePoint now) const {
  std::vector<PeerId> distant;
  distant.reserve(map_.distant.size());
  for (const auto& [node, peer] : map_.distant) distant.push_back(peer);
  std::vector<PeerId> witnesses = {stranger};
  AddSome(map_.members, kAsked, now, witnesses);
  AddSome(endpoints_, kAsked, now, witnesses);
  AddSome(distant, kAsked, now, witnesses);
  witnesses.erase(witnesses.begin());
  return witnesses;
}

std::optional<PeerId> Routes::NextAbsent() {
  if (map_.absent.empty()) return std::nullopt;
  return map_.absent[next_absent_++ % map_.absent.size()];
}

}  // namespace sdk_v1
}  // namespace gyre
