// Building the ring, and looking up in it.
#include "ring/ring.h"

#include <algorithm>
#include <array>
#include <cassert>
#include <map>
#include <set>
#include <utility>

#include "ring/regions.h"

namespace gyre {
namespace {

absl::Status Invalid(const std::string& sentence) { return absl::InvalidArgumentError(sentence); }

// REQUIRES: `members` is ordered by id.
absl::Status Check(std::span<const Member> members) {
  if (members.empty()) return Invalid("A ring needs at least one member, but was given none; add a node.");
  if (members.size() > Ring::kMembersMax) {
    return Invalid("A ring has at most " + std::to_string(Ring::kMembersMax) + " members, but was given " +
                   std::to_string(members.size()) + "; remove some.");
  }
  if (!members.front().id) return Invalid("A member has the id 0, which names no node; give it another.");
  size_t tokens = 0;
  for (size_t i = 0; i < members.size(); ++i) {
    const Member& member = members[i];
    const std::string name = "Member " + ToString(member.id);
    if (i > 0 && members[i - 1].id == member.id) {
      return Invalid(name + " is listed twice; list each member once.");
    }
    if (member.tokens.size() > Ring::kTokensPerMemberMax) {
      return Invalid(name + " has " + std::to_string(member.tokens.size()) + " tokens; give it at most " +
                     std::to_string(Ring::kTokensPerMemberMax) + ".");
    }
    const auto not_ascending = [](Token a, Token b) { return a >= b; };
    if (std::ranges::adjacent_find(member.tokens, not_ascending) != member.tokens.end()) {
      return Invalid(name + " has tokens out of order or repeated; sort them and keep each once.");
    }
    tokens += member.tokens.size();
  }
  if (tokens == 0) return Invalid("No member of the ring has a token; give at least one member tokens.");
  if (tokens > Ring::kTokensMax) {
    return Invalid("The members of the ring have " + std::to_string(tokens) +
                   " tokens together; give them at most " + std::to_string(Ring::kTokensMax) + ".");
  }
  return absl::OkStatus();
}

// The place of one token of one member. Equal tokens: the smaller id, hence the smaller index, comes first.
struct Place {
  Token token;
  MemberIndex member;
  auto operator<=>(const Place&) const = default;
};

std::vector<Place> PlacesOf(std::span<const Member> members, auto counts) {
  std::vector<Place> places;
  for (size_t i = 0; i < members.size(); ++i) {
    if (!counts(members[i])) continue;
    for (const Token token : members[i].tokens) places.push_back({token, static_cast<MemberIndex>(i)});
  }
  std::ranges::sort(places);
  return places;
}

// The few most recently met of many, the latest first.
class Recent {
 public:
  void Meet(uint16_t item) {
    auto* const found = std::find(items_.data(), items_.data() + size_, item);
    auto* last = found;
    if (found == items_.data() + size_) {
      if (size_ < items_.size()) ++size_;
      last = items_.data() + size_ - 1;  // a newcomer to a full list pushes the oldest out
    }
    std::move_backward(items_.data(), last, last + 1);
    items_[0] = item;
  }
  std::span<const uint16_t> items() const { return {items_.data(), size_}; }

 private:
  std::array<uint16_t, Ring::kPreferencesMax> items_{};
  size_t size_ = 0;
};

// Steps anticlockwise from place to place; what it met last is what a clockwise walk from there meets first.
// So each preference list costs the same few steps, however far away the only member of a rare zone is.
class Walk {
 public:
  explicit Walk(std::span<const Member> members) : met_(members.size()) {
    std::map<std::string_view, uint16_t> zones;
    for (const Member& member : members) {
      zone_of_.push_back(zones.try_emplace(member.zone, static_cast<uint16_t>(zones.size())).first->second);
    }
    members_of_.resize(zones.size());
  }

  void StepTo(MemberIndex member) {
    met_[member] = ++steps_;
    zones_.Meet(zone_of_[member]);
    members_of_[zone_of_[member]].Meet(member);
  }

  // Writes the preference list from here. Round r takes the r-th member of each zone, in the order a
  // clockwise walk meets them; zones beyond the nearest kPreferencesMax cannot matter, because the first
  // round fills the row.
  void WriteRow(std::span<MemberIndex> row) const {
    size_t filled = 0;
    for (size_t round = 0; filled < row.size(); ++round) {
      std::array<MemberIndex, Ring::kPreferencesMax> picks;
      size_t count = 0;
      for (const uint16_t zone : zones_.items()) {
        const auto nearest = members_of_[zone].items();
        if (round < nearest.size()) picks[count++] = nearest[round];
      }
      assert(count > 0);
      const auto written =
          std::ranges::partial_sort_copy(std::span(picks).first(count), row.subspan(filled),
                                         [this](MemberIndex a, MemberIndex b) { return met_[a] > met_[b]; });
      filled = written.out - row.begin();
    }
  }

 private:
  std::vector<uint16_t> zone_of_;   // by member
  std::vector<uint64_t> met_;       // by member: the step at which it was last met
  std::vector<Recent> members_of_;  // by zone
  Recent zones_;
  uint64_t steps_ = 0;
};

}  // namespace

absl::StatusOr<Ring> Ring::Build(std::vector<Member> members) {
  std::ranges::sort(members, {}, &Member::id);
  if (absl::Status status = Check(members); !status.ok()) return status;

  Ring ring;
  ring.members_ = std::move(members);
  std::set<std::string> regions;
  for (const Member& member : ring.members_) {
    if (!member.tokens.empty()) regions.insert(member.region);
  }
  if (regions.size() > kRegionsMax)
    return Invalid("A ring has at most " + std::to_string(kRegionsMax) + " regions; use fewer.");
  ring.regions_.assign(regions.begin(), regions.end());
  ring.all_ = ring.MakeLists(nullptr);
  if (regions.size() == 1) return ring;
  for (const std::string& region : regions) ring.by_region_.push_back(ring.MakeLists(&region));
  return ring;
}

Ring::Lists Ring::MakeLists(const std::string* region) const {
  const auto counts = [&](const Member& member) {
    return !member.tokens.empty() && (region == nullptr || member.region == *region);
  };
  const std::vector<Place> places = PlacesOf(members_, counts);
  Lists lists;
  for (const Place& place : places) {
    if (lists.ends.empty() || lists.ends.back() != place.token.value) lists.ends.push_back(place.token.value);
  }
  lists.stride = std::min<size_t>(std::ranges::count_if(members_, counts), kPreferencesMax);
  lists.rows.resize(lists.ends.size() * lists.stride);

  Walk walk(members_);
  for (size_t i = places.size(); i-- > 0;) walk.StepTo(places[i].member);  // once round, to have met everyone
  size_t arc = lists.ends.size();
  for (size_t i = places.size(); i-- > 0;) {
    walk.StepTo(places[i].member);
    const bool first_of_token = i == 0 || places[i - 1].token != places[i].token;
    if (!first_of_token) continue;
    --arc;
    walk.WriteRow(std::span(lists.rows).subspan(arc * lists.stride, lists.stride));
  }
  assert(arc == 0);
  return lists;
}

int Ring::IndexOfRegion(std::string_view name) const {
  const auto found = std::ranges::find(regions_, RegionOrDefault(name), RegionOrDefault);
  return found == regions_.end() ? -1 : static_cast<int>(found - regions_.begin());
}

std::string_view Ring::RegionOf(NodeId id) const {
  const int index = IndexOf(id);
  if (index < 0) return {};
  return members_[static_cast<size_t>(index)].region;
}

std::span<const MemberIndex> Ring::PreferencesIn(std::string_view region, Token token) const {
  const int index = IndexOfRegion(region);
  if (index < 0) return {};
  const Lists& lists = ListsOf(static_cast<size_t>(index));
  return lists.Row(lists.ArcOf(token));
}

int Ring::IndexOf(NodeId id) const {
  const auto found = std::ranges::lower_bound(members_, id, {}, &Member::id);
  if (found == members_.end() || found->id != id) return -1;
  return static_cast<int>(found - members_.begin());
}

size_t Ring::Lists::ArcOf(Token token) const {
  // A binary search whose steps add and do not branch: where a key lies no processor can foresee.
  size_t arc = 0;
  for (size_t left = ends.size(); left > 0;) {
    const size_t half = (left + 1) / 2;
    arc += half * static_cast<size_t>(ends[arc + half - 1] < token.value);
    left -= half;
  }
  return arc == ends.size() ? 0 : arc;
}

std::span<const MemberIndex> Ring::PreferencesOfArc(size_t arc) const {
  assert(arc < arc_count());
  return all_.Row(arc);
}

std::span<const MemberIndex> Ring::PrimariesOfArc(size_t arc, size_t replicas) const {
  assert(replicas >= 1);
  assert(replicas <= kPreferencesMax);
  return PreferencesOfArc(arc).first(std::min(replicas, all_.stride));
}

}  // namespace gyre
