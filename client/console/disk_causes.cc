// The causes of a low disk. Several can apply at once, and those whose remedy deletes nothing come first.
#include "client/console/disk_causes.h"

#include <algorithm>

namespace gyre::health {
namespace {

// Returns whether collection has been blocked for longer than a restart takes.
bool AddBlockedCollection(const Checkup& checkup, const v1::Node& node, Finding& finding) {
  if (node.facts().collectible() == 0) return false;
  const std::string kept = " Tombstones and expired values, in up to " +
                           HumanCount(node.facts().collectible(), "row") + ", are kept ";
  const Nodes down =
      checkup.Where([](const v1::Node& each) { return each.member() && !each.given_up() && !IsUp(each); });
  const v1::StableCut& cut = checkup.survey.status.stable_cut();
  const bool is_stalled =
      std::min(cut.has_lag_ms() ? cut.lag_ms() : UINT64_MAX, checkup.asked().state_ms()) > kMinuteMs;
  if (!down.empty()) {
    finding.cause += kept + "while " + Some(IdsOf(down)) + (down.size() == 1 ? " is down." : " are down.");
    finding.steps.push_back({"Start the nodes that are down, or replace those that are lost:",
                             StartCommands(checkup.survey, down)});
    return is_stalled;
  }
  if (cut.blocked_by().empty() || !is_stalled) return false;
  if (const Nodes refusing = DisksThatBlockCollection(checkup); !refusing.empty()) {
    finding.cause += " Tombstones are kept until " + Some(IdsOf(refusing)) + " can store the missed writes.";
    if (refusing.front() != &node) finding.steps.push_back(GiveSpaceTo(*refusing.front()));
    return true;
  }
  finding.cause += kept + "because of " + cut.blocked_by(0).node() + ": " + cut.blocked_by(0).why() + ".";
  finding.steps.push_back({"Run a repair. If a node lacks the space for it, enlarge its disk first:",
                           {"gyre cluster repair --wait"}});
  return true;
}

void AdviseDeleting(const v1::Node& node, bool takes_deletes, Finding& finding) {
  if (takes_deletes && node.facts().unequal_ranges() > 0 && finding.steps.empty())
    finding.steps.push_back(
        {"Let repair finish before deletes take the space that it needs:", {"gyre cluster repair --wait"}});
  if (takes_deletes)
    finding.steps.push_back(
        {"Delete keys that you do not need:", {"gyre -k KEYSPACE delete --prefix PREFIX"}});
  finding.steps.push_back({takes_deletes ? "Or drop a keyspace:"
                                         : "There is no room for deletes now, but you can drop a keyspace:",
                           {"gyre keyspace drop KEYSPACE"}});
}

}  // namespace

Nodes DisksThatBlockCollection(const Checkup& checkup) {
  return checkup.Where([&](const v1::Node& node) {
    return std::ranges::any_of(
        checkup.survey.status.stable_cut().blocked_by(), [&](const v1::CutBlocker& blocker) {
          return blocker.kind() == v1::CutBlocker::DISK_REFUSES && blocker.node() == node.id();
        });
  });
}

Step GiveSpaceTo(const v1::Node& node) {
  return {"Remove other files on " + node.id() + ", enlarge its disk, or replace a disk that fails:",
          {OnHost(node, "df -h")}};
}

Finding WithDiskCauses(const Checkup& checkup, const v1::Node& node, Finding finding) {
  const auto metric = [&](const char* name) { return checkup.Metric(node, name); };
  if (!checkup.ReportOf(node).stats.counters().contains("gyre_disk_reserve_bytes")) return finding;
  if (metric("gyre_disk_is_low") == 0) {  // A quota or a lack of inodes does not show as used space.
    if (RefusesWrites(node)) {
      finding.steps = {
          {"Its file system has free space, so correct what the node reports. Writes then resume "
           "automatically. To see the whole error:",
           {LogCommand(checkup.survey, node)}}};
    }
    return finding;
  }
  const double free = metric("gyre_disk_free_bytes");
  const double size = metric("gyre_disk_size_bytes");
  const double reserve = metric("gyre_disk_reserve_bytes");
  // The node's own report stays if the refusal can have another reason, such as an I/O error.
  if (RefusesWrites(node) && (free >= reserve || checkup.LastingMs(node, "commit_failures"))) {
    finding.cause += " ";
  } else {
    finding.cause.clear();
    finding.steps.clear();
  }
  finding.cause += "On " + node.id() + ", " + HumanBytes(static_cast<uint64_t>(free)) + " of " +
                   HumanBytes(static_cast<uint64_t>(size)) + " are free" +
                   (free < reserve ? ", less than the reserve of " : ", and the reserve is ") +
                   HumanBytes(static_cast<uint64_t>(reserve)) + ".";

  if (RefusesWrites(node) && checkup.AwaitsMovedRows(node)) {
    finding.cause += " A rebalance is adding data.";
    finding.steps.push_back(
        {"Enlarge the disk, or revert to the old placement:", {"gyre cluster moves abort"}});
    return finding;
  }

  const double foreign = size - free - metric("gyre_disk_occupied_bytes");
  const bool mostly_foreign = foreign > (size - free) / 2;
  if (mostly_foreign)
    finding.cause +=
        " Files outside the data directory take " + HumanBytes(static_cast<uint64_t>(foreign)) + ".";

  const double garbage = metric("gyre_store_garbage_bytes");
  const bool much_garbage = garbage > std::max(reserve, free) / 4;
  if (much_garbage)
    finding.cause +=
        " About " + HumanBytes(static_cast<uint64_t>(garbage)) + " are garbage from deletes and overwrites.";
  if (metric("gyre_store_snapshots") > 0) {
    finding.cause += " A running backup keeps deleted and overwritten values on disk.";
    finding.steps.push_back(
        {"Wait for the backup, or interrupt it. For a scheduled one, run this on its machine:",
         {"sudo systemctl stop gyre-backup"}});
  } else if (much_garbage) {
    finding.steps.push_back(
        {"The node reclaims garbage when it needs the space. To compact its SST files now:",
         {"gyre node compact --node " + node.id()}});
  }

  // Deleting live keys would be the wrong remedy for space that is about to be freed. But the cleanup waits
  // for the rows' new replicas, so it may never end while one of those is impaired.
  const auto blocks_cleanup = [&](const v1::Node& other) {
    return other.id() != node.id() && other.member() && (!IsReadable(other) || RefusesWrites(other));
  };
  const bool cleans_up = node.facts().dropping() && checkup.Where(blocks_cleanup).empty();
  if (cleans_up) {
    finding.cause += " It still holds rows that have moved to other nodes.";
    finding.steps.push_back(
        {"It removes them by itself once the rebalance has ended:", {"gyre cluster moves"}});
  }

  const bool mostly_kept =
      AddBlockedCollection(checkup, node, finding) && node.facts().collectible() > node.facts().keys() / 2;
  const bool garbage_suffices = much_garbage && free + garbage > 2 * reserve;
  if (!mostly_foreign)
    finding.cause += finding.steps.empty() ? " The store holds live data." : " The rest is live data.";
  if (!mostly_foreign && !mostly_kept && !garbage_suffices && !cleans_up)
    AdviseDeleting(node, free >= metric("gyre_disk_delete_reserve_bytes"), finding);
  finding.steps.push_back(
      {"To get more space, remove other files, enlarge the disk, or add a node:", {OnHost(node, "df -h")}});
  return finding;
}

}  // namespace gyre::health
