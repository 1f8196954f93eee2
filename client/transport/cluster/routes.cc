// Endpoints follow the members everywhere, because behind a forwarded port no member can be reached.
#include "client/transport/cluster/routes.h"

#include <utility>

namespace gyre {
inline namespace sdk_v1 {
namespace {

constexpr size_t kAsked = 4;  // So many members are tried before the endpoints.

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

Routes::Routes(AddressBook& book, const std::vector<std::string>& endpoints, uint32_t seed)
    : book_(book), random_(seed) {
  for (const std::string& endpoint : endpoints) {
    if (const PeerId id = book_.Intern(endpoint); id != kNoPeer) endpoints_.push_back(id);
  }
}

bool Routes::Follow(const v1::Topology& topology, const std::string& region) {
  ClusterMap map = MapOf(
      topology, [this](const std::string& address) { return book_.Intern(address); }, region);
  const bool has_members = !map.routing.nodes.empty();
  absl::StatusOr<Routing> routing = Routing::Build(std::exchange(map.routing, {}));
  absl::StatusOr<Routing> serving = Routing::Build(std::exchange(map.serving, {}).value_or(Routing::Input()));
  // While the last members of a region leave, only the ring from before has tokens for them.
  if (!routing.ok()) routing = serving;
  if (!routing.ok() && has_members && map.distant.empty()) return false;
  routing_ = routing.ok() ? std::optional(*std::move(routing)) : std::nullopt;
  serving_ = serving.ok() ? std::optional(*std::move(serving)) : std::nullopt;
  map_ = std::move(map);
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

// Whether it is a get that several replicas answer.
bool Routes::AsksSeveral(const Request& request) const {
  const auto* const get = std::get_if<GetRequest>(&request);
  if (get == nullptr) return false;
  return get->r ? *get->r != Replicas::One() && *get->r != Replicas::Count(1)
                : !map_.read_by_one.contains(get->keyspace);
}

std::optional<PeerId> Routes::ForCall(const Request& request, std::span<const PeerId> avoid, TimePoint now,
                                      size_t in_flight, absl::FunctionRef<Load(PeerId)> load_of) const {
  std::optional<PeerId> peer;
  if (routing_) {
    const bool gathers = AsksSeveral(request);
    const bool first_coordinates = map_.linearizable.contains(KeyspaceNameOf(request));
    const auto score = [&](PeerId id) {
      if (first_coordinates) return Alike(id);
      return gathers ? Favour(id, load_of(id), in_flight, now)
                     : FavourAtHome(book_[id].rank, load_of(id), in_flight);
    };
    const Routing& routing = serving_ && !first_coordinates ? *serving_ : *routing_;
    peer = routing.Pick(KeyspaceNameOf(request), KeyOf(request), now, book_.health(), avoid, score);
  }
  // A call gives up before it has tried all members.
  if (!peer || avoid.size() >= kAsked) {
    const std::optional<PeerId> endpoint = PickAny(endpoints_, now, book_.health(), avoid);
    if (endpoint && (!peer || !book_.IsAvoided(*endpoint, now))) peer = endpoint;
  }
  return peer;
}

void Routes::AddSome(std::span<const PeerId> group, size_t count, TimePoint now,
                     std::vector<PeerId>& list) const {
  for (size_t i = 0; i < count; ++i) {
    if (const std::optional<PeerId> id = PickAny(group, now, book_.health(), list)) list.push_back(*id);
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
  if (tried.empty() && last_reached_ && !book_.IsAvoided(*last_reached_, now)) return last_reached_;
  const std::optional<PeerId> member =
      tried.size() < kAsked ? PickAny(map_.members, now, book_.health(), tried) : std::nullopt;
  return member ? member : PickAny(endpoints_, now, book_.health(), tried);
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
