// Sends hellos, and takes in those of others.
#include "server/core/membership/gossip/gossip.h"

#include <algorithm>
#include <map>

#include "server/core/layout/neighbours.h"

namespace gyre {
namespace {

constexpr Duration kGreetEvery = Seconds(1);  // seeds, and all that are known while the cluster forms
constexpr Duration kWantAgain = Millis(20);   // a peer that seems to know more
constexpr size_t kKnownInRound = 64;          // what more nodes say of themselves is told in later rounds
constexpr size_t kKnownBesideNews = 4;        // in a large cluster, with this node
constexpr size_t kCountsInRound = 64;         // with more members times keyspaces, hellos are brief
constexpr Duration kCountsEvery = Seconds(10);
constexpr size_t kTellStepsAtOnce = 8;

std::string InSeconds(Duration time) { return std::to_string(time / Seconds(1)) + " s"; }

void LeaveOutCounts(std::span<NodeInfoValue> nodes) {
  for (NodeInfoValue& info : nodes) {
    info.facts.rows.clear();
    info.facts.partitions.clear();
  }
}

}  // namespace

absl::Status Gossip::Load(const Persisted& persisted) {
  absl::Status status =
      LoadOne(persisted, "known", DecodeNodes, [&](const std::vector<NodeInfoValue>& nodes) {
        known_.book.Remember(nodes);
        return true;
      });
  status.Update(
      LoadOne(persisted, "versions", DecodeVersions, [&](const std::map<NodeId, std::string>& versions) {
        for (const auto& [node, version] : versions) known_.book.RememberVersion(node, version);
        return true;
      }));
  status.Update(LoadOne(persisted, "names", DecodeNames, [&](const std::map<NodeId, std::string>& names) {
    for (const auto& [node, name] : names) known_.book.RememberName(node, name);
    return true;
  }));
  status.Update(
      LoadOne(persisted, "machines", DecodeMachines, [&](const std::map<NodeId, std::string>& machines) {
        known_.book.RememberMachines(machines);
        return true;
      }));
  return status;
}

control::Hello Gossip::MakeHello(bool answer_wanted) {
  std::vector<NodeInfoValue> known =
      known_.book.NextToTell(known_.view() ? kKnownInRound : control::Hello::kKnownMax);
  if (brief_) LeaveOutCounts(std::span(known).subspan(1));
  return HelloWith(std::move(known), answer_wanted);
}

// A node hears the counts of the others from themselves. Relayed ones matter only for members that are down.
control::Hello Gossip::HelloWithNews(Now now, bool answer_wanted) {
  const bool large = IsLarge(known_.view()->layout);
  std::vector<NodeInfoValue> known = known_.book.NextToTell(large ? kKnownBesideNews : kKnownInRound);
  const size_t with_counts = now.steady >= counts_at_ ? known.size() : 1;
  if (with_counts > 1) counts_at_ = now.steady + kCountsEvery;
  if (large)
    std::ranges::move(known_.book.NextNews(now.steady, known_.view()->ring, kKnownInRound),
                      std::back_inserter(known));
  LeaveOutCounts(std::span(known).subspan(with_counts));
  return HelloWith(std::move(known), answer_wanted);
}

// Enough to tell the epoch.
control::Hello Gossip::SmallHello(bool answer_wanted) {
  control::Hello hello = HelloWith({known_.book.self()}, answer_wanted);
  hello.beats.clear();
  return hello;
}

control::Hello Gossip::HelloWith(std::vector<NodeInfoValue> known, bool answer_wanted) {
  std::vector<NodeId> handed_over = former_.NextToTell();
  if (local_.handed_over()) handed_over.insert(handed_over.begin(), known_.self());
  return {.bootstrap_expect = bootstrap_expect_,
          .known = std::move(known),
          .beats = known_.detector.beats(),
          .layout_epoch = known_.epoch(),
          .layout_digest = known_.view() ? known_.view()->digest : 0,
          .answer_wanted = answer_wanted,
          .steps = known_.view() && known_.view()->layout.moves() ? known_.moves.steps()
                                                                  : std::vector<control::MemberStep>(),
          .handed_over = std::move(handed_over),
          .brief = brief_,
          .accepted_nothing = votes_.AcceptedNothing()};
}

void Gossip::Round(Now now, bool answer_wanted, const std::string& stop_claimed_by, MembershipOutbox& out) {
  round_at_ = now.steady + (known_.view() ? FailureDetector::kRound : kGreetEvery);
  facts_.layout_epoch = known_.epoch();
  facts_.sloppy_is_chosen = known_.sloppy_is_chosen;
  facts_.layout_vote_lost = known_.view() && known_.IsVoter() && votes_.Abstains();
  if (known_.view() && known_.layouts().IsOutsider(known_.self())) facts_.dropping = known_.lane.holds_data;
  if (known_.layouts().IsFormerMember(known_.self())) facts_.dropping = !local_.handed_over();
  facts_.stop_claimed_by = stop_claimed_by;
  const bool claim_changed = known_.book.self().facts.stop_claimed_by != stop_claimed_by;
  known_.book.Beat(now.steady, facts_);
  former_.Round(now, out);
  PersistBookIfChanged(out);
  if (known_.view()) {
    TellSome(now, answer_wanted, out);
    // Plans and can-restart go by this fact, so all nodes get it at once.
    if (claim_changed) post_.SendToAllOthers(SmallHello(/*answer_wanted=*/false), out);
  } else {
    post_.SendToAllOthers(MakeHello(/*answer_wanted=*/false), out);
  }
}

void Gossip::PersistBookIfChanged(MembershipOutbox& out) {
  if (!known_.book.TakeChanged()) return;
  std::vector<NodeInfoValue> nodes;
  std::map<NodeId, std::string> versions;
  std::map<NodeId, std::string> names;
  std::map<NodeId, std::string> machines;
  for (const auto& [id, info] : known_.book.nodes()) {
    nodes.push_back(info);
    versions.emplace(id, info.facts.version);
    if (!info.name.empty()) names.emplace(id, info.name);
    if (!info.machine.name.empty()) machines.emplace(id, info.machine.name);
  }
  if (!machines.empty())
    out.persists.push_back({MembershipKey("machines"), EncodeMachines(machines), /*decision=*/false});
  if (!names.empty())
    out.persists.push_back({MembershipKey("names"), EncodeNames(names), /*decision=*/false});
  out.persists.push_back({MembershipKey("versions"), EncodeVersions(versions), /*decision=*/false});
  out.persists.push_back({MembershipKey("known"), EncodeNodes(nodes), /*decision=*/false});
}

// The members of all active layouts.
void Gossip::Watch(Now now) {
  const std::pair watched = {known_.epoch(), known_.moves.moving()};
  if (std::exchange(watched_, watched) == watched) return;
  std::vector<Member> members = known_.view()->layout.members;
  if (known_.moves.moving()) {
    for (const Member& member : known_.moves.other()->layout.members) {
      if (known_.view()->ring.IndexOf(member.id) < 0) members.push_back(member);
    }
    std::ranges::sort(members, {}, &Member::id);
  }
  known_.detector.Watch(now.steady, members);
}

// A round: some members, and one of the nodes that are none.
void Gossip::TellSome(Now now, bool answer_wanted, MembershipOutbox& out) {
  Watch(now);
  FailureDetector::Round round = known_.detector.NextRound(now.steady);
  if (round.paused) {
    out.log.push_back("This node did not run for " + InSeconds(*round.paused) +
                      ": it gives the other nodes time to be heard of before it judges them.");
  }
  std::vector<NodeId> others;
  for (const auto& [id, info] : known_.book.nodes()) {
    if (id != known_.self() && !known_.layouts().HasMember(id)) others.push_back(id);
  }

  const Layout& layout = known_.view()->layout;
  brief_ = IsLarge(layout) || layout.members.size() * layout.keyspaces.size() > kCountsInRound;
  const control::Hello hello = brief_ ? HelloWithNews(now, answer_wanted) : MakeHello(answer_wanted);
  for (const NodeId id : round.tell) {
    // A node that has just started has missed the earlier news, and has no counts.
    const bool has_missed = brief_ && known_.detector.HasJustStarted(id);
    post_.Send(id, has_missed ? HelloWith(known_.book.NextToTell(kKnownInRound), answer_wanted) : hello, out);
  }
  if (others.empty()) return;
  const NodeId other = others[random_.Below(others.size())];
  // All members tell the few nodes that are none. In a large cluster that would flood them.
  if (IsLarge(layout) && random_.Below(layout.members.size()) >= 8 * others.size()) return;
  post_.Send(other, brief_ ? MakeHello(answer_wanted) : hello, out);
}

void Gossip::GreetSeeds(Now now, MembershipOutbox& out) {
  if (now.steady < greet_at_) return;
  greet_at_ = now.steady + kGreetEvery;
  std::set<std::string> greeted;
  for (const auto& [id, info] : known_.book.nodes()) {
    // An address from before a restart may be another node's by now.
    const bool silent = !known_.book.last_heard(id) || known_.detector.Suspects(id);
    if (id == known_.self() || !known_.view() || !silent) greeted.insert(info.peer_address);
  }
  for (const std::string& seed : seeds_) {
    if (greeted.insert(seed).second) post_.Send({NodeId{}, seed}, MakeHello(/*answer_wanted=*/true), out);
  }
}

bool Gossip::IsCurrent(Now now, control::Peer from, const control::Hello& hello, MembershipOutbox& out) {
  if (hello.known.empty() || hello.known.front().id != from.id) return false;
  const NodeInfoValue& sender = hello.known.front();
  const auto known = known_.book.nodes().find(from.id);
  if (known != known_.book.nodes().end() && known->second.generation > sender.generation) {
    post_.WarnOncePerMinute(now, from.id,
                            "Dropped a message from an older process of node " + ToString(from.id) + " at " +
                                from.address +
                                ": if it goes on, two processes have the same data; stop one of them.",
                            out);
    control::Hello what_is_known = MakeHello(/*answer_wanted=*/false);
    what_is_known.known.insert(what_is_known.known.begin() + 1, known->second);
    post_.Send(from, std::move(what_is_known), out);  // else it could not know why nobody heeds it
    return false;
  }
  return true;
}

void Gossip::Merge(Now now, const control::Hello& hello, MembershipOutbox& out) {
  const NodeInfoValue& sender = hello.known.front();
  const size_t told = std::min(hello.known.size(), control::Hello::kKnownMax);
  for (size_t i = 0; i < told; ++i) {
    if (i > 0 && known_.layouts().IsFormerMember(hello.known[i].id)) continue;
    known_.book.Merge(now.steady, hello.known[i], /*forming=*/!known_.view(),
                      /*stale_counts=*/hello.brief && i > 0);
  }
  known_.book.HeardOfMachine(sender);
  known_.detector.Heard(now.steady,
                        {.node = sender.id, .generation = sender.generation, .heartbeat = sender.heartbeat});
  const size_t beats = std::min(hello.beats.size(), control::Hello::kBeatsMax);
  for (size_t i = 0; i < beats; ++i) known_.detector.Heard(now.steady, hello.beats[i]);
  if (known_.book.full()) {
    post_.WarnOncePerMinute(now, sender.id, "The list of known nodes is full: further nodes are not found.",
                            out);
  }
}

bool Gossip::CompareLayouts(Now now, control::Peer from, const control::Hello& hello, MembershipOutbox& out) {
  if (hello.layout_epoch < known_.epoch()) {
    post_.Send(from, known_.Push(), out);
  } else if (hello.layout_epoch > known_.epoch()) {
    post_.Send(from, control::LayoutWanted{}, out);
  } else if (known_.view() && hello.layout_digest != known_.view()->digest) {
    post_.WarnOncePerMinute(now, from.id,
                            "Node " + ToString(from.id) + " at " + from.address +
                                " has another layout of epoch " + std::to_string(known_.epoch()) +
                                ": two were chosen, which must never happen. Stop one of the nodes " +
                                "and report this with the log of both.",
                            out);
  } else {
    return true;
  }
  return false;
}

void Gossip::Answer(control::Peer from, const control::Hello& asked, MembershipOutbox& out) {
  const bool small =
      known_.view() && asked.layout_epoch != 0 && asked.known.size() == 1 && asked.beats.empty();
  post_.Send(from, small ? SmallHello(/*answer_wanted=*/false) : MakeHello(/*answer_wanted=*/false), out);
}

void Gossip::WantLayout(Now now, NodeId peer, MembershipOutbox& out) {
  const std::string* const address = known_.book.PeerAddressOf(peer);
  if (now.steady < wanted_at_ || address == nullptr) return;  // who is not known yet says hello itself
  wanted_at_ = now.steady + kWantAgain;
  // Whoever has the same layouts tells its steps as an answer, and takes over ours.
  post_.Send({peer, *address}, MakeHello(/*answer_wanted=*/true), out);
  post_.Send({peer, *address}, control::LayoutWanted{}, out);
}

void Gossip::AskForEpoch(const std::set<NodeId>& nodes, MembershipOutbox& out) {
  if (nodes.empty()) return;
  const control::Hello hello = SmallHello(/*answer_wanted=*/true);
  for (const NodeId node : nodes) post_.Send(node, hello, out);
}

// Some hear of it at once, and others by gossip: so a small cluster goes from step to step without waiting.
void Gossip::TellSteps(MembershipOutbox& out) {
  std::vector<const NodeInfoValue*> others;
  for (const auto& [id, info] : known_.book.nodes()) {
    if (id != known_.self() && known_.layouts().HasMember(id)) others.push_back(&info);
  }
  const control::Hello hello = MakeHello(/*answer_wanted=*/false);
  for (size_t i = 0; i < kTellStepsAtOnce && !others.empty(); ++i) {
    std::swap(others[random_.Below(others.size())], others.back());
    post_.Send({others.back()->id, others.back()->peer_address}, hello, out);
    others.pop_back();
  }
}

// To all members at once, for they wait for it, and this node may be stopped soon.
void Gossip::TellThatAllIsHandedOver(Now now, MembershipOutbox& out) {
  facts_.dropping = false;
  facts_.hints_for.clear();
  facts_.refused_records = known_.lane.too_old;
  facts_.layout_epoch = known_.epoch();
  facts_.sloppy_is_chosen = known_.sloppy_is_chosen;
  known_.book.Beat(now.steady, facts_);
  const control::Hello hello = MakeHello(/*answer_wanted=*/true);
  for (const Member& member : known_.view()->layout.members) post_.Send(member.id, hello, out);
}

}  // namespace gyre
