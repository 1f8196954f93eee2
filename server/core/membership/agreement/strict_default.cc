// Keeps the mark, and decides when the keyspaces become strict.
#include "server/core/membership/agreement/strict_default.h"

#include <absl/strings/str_cat.h>
#include <algorithm>
#include <optional>
#include <utility>

namespace gyre {
namespace {

std::vector<std::string> SloppyKeyspacesOf(const Layout& layout) {
  std::vector<std::string> names;
  for (const KeyspaceSpec& keyspace : layout.keyspaces) {
    if (keyspace.sloppy()) names.push_back(keyspace.name);
  }
  return names;
}

const NodeFactsValue* FactsOfMember(const Knowledge& known, const Member& member) {
  const auto info = known.book.nodes().find(member.id);
  return info == known.book.nodes().end() ? nullptr : &info->second.facts;
}

}  // namespace

void StrictDefault::Load(const Persisted& persisted) {
  known_.sloppy_is_chosen = persisted.contains(Key());
  if (known_.view()) sloppy_ = SloppyKeyspacesOf(known_.view()->layout);
}

void StrictDefault::Update(MembershipOutbox& out) {
  if (known_.sloppy_is_chosen || !known_.view()) return;
  const Layout& layout = known_.view()->layout;
  const std::vector<std::string> before = std::exchange(sloppy_, SloppyKeyspacesOf(layout));
  const auto has_mark = [&](const Member& member) {
    const NodeFactsValue* const facts = FactsOfMember(known_, member);
    return facts != nullptr && facts->sloppy_is_chosen == true;
  };
  if (!sloppy_.empty() && std::ranges::none_of(layout.members, has_mark)) return;
  known_.sloppy_is_chosen = true;
  out.persists.push_back({Key(), EncodeRound(1)});
  for (const std::string& name : before) {
    const KeyspaceSpec* const keyspace = known_.view()->Keyspace(name);
    if (keyspace == nullptr || keyspace->sloppy()) continue;
    out.log.push_back(absl::StrCat(
        "Keyspace ", name,
        " is now strict. It was sloppy, as all keyspaces were by default before 0.8. If it must accept "
        "writes without a quorum of its replicas, run gyre keyspace set ",
        name, " --sloppy"));
  }
}

// A member that reports the mark's absence runs 0.9 or later. Its epoch shows that the report is recent
// enough.
bool StrictDefault::IsDue(const Knowledge& known) {
  const Layout& layout = known.view()->layout;
  return !known.sloppy_is_chosen && std::ranges::all_of(layout.members, [&](const Member& member) {
    const NodeFactsValue* const facts = FactsOfMember(known, member);
    return layout.GaveUp(member.id) ||
           (facts != nullptr && facts->sloppy_is_chosen == false && facts->layout_epoch == layout.epoch);
  });
}

}  // namespace gyre
