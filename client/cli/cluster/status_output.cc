// cluster status as text.
#include "client/cli/cluster/status_output.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_cat.h>
#include <absl/time/time.h>
#include <algorithm>

#include "client/backup/repository/repository.h"
#include "client/cli/base/node_name.h"
#include "client/cli/base/text.h"
#include "client/cli/cluster/advice.h"
#include "client/cli/cluster/leavers.h"

namespace gyre::cli {
namespace {

// A node reports `dropping` until it has looked for rows that have moved, even where none can have.
bool MayHoldOldCopies(const ClusterInfo& info, const NodeStatus& node) {
  if (!node.dropping || info.layout_epoch == 1) return false;
  const auto is_everywhere = [&](const KeyspaceInfo& keyspace) { return keyspace.n >= info.nodes.size(); };
  return info.active_layouts != 1 || !std::ranges::all_of(info.keyspaces, is_everywhere);
}

// "up", "up, refilling", "down 12s", "up, step sync", "given up". A pipe gets the names of the JSON fields.
std::string StateText(const ClusterInfo& info, const NodeStatus& node, bool piped) {
  if (node.given_up) return "given up";  // what it last said of itself no longer matters
  std::string text = node.state;
  if (node.member && node.state != "up") text += " " + std::to_string(node.state_ms / 1000) + "s";
  if (!node.step.empty()) text += ", step " + node.step;
  if (node.damaged) text += ", damaged";
  if (node.filling) text += piped ? ", filling" : ", refilling";
  if (node.abstains || node.closed) text += node.closed ? ", closed" : ", no vote";
  if (node.layout_vote_lost) text += ", layout vote lost";
  if (MayHoldOldCopies(info, node)) text += ", may hold old copies";
  if (!node.refuses_writes.empty()) text += piped ? ", refuses writes" : ", read-only";
  if (node.compactions_stopped) text += ", compactions stopped";
  if (!node.stop_claimed_by.empty())
    text += (piped ? ", stop claimed by " : ", may stop, reserved by ") + node.stop_claimed_by;
  return text;
}

// The day, in UTC.
std::string ScrubbedText(const NodeStatus& node) {
  if (node.scrubbed_ms == 0) return "-";
  return absl::FormatTime("%Y-%m-%d", absl::FromUnixMillis(static_cast<int64_t>(node.scrubbed_ms)),
                          absl::UTCTimeZone());
}

// Also while the first node of a second region waits to be added.
bool ShowsRegions(const ClusterInfo& info) {
  return std::ranges::any_of(info.nodes, [&](const NodeStatus& node) {
    return RegionOrDefault(node.region) != RegionOrDefault(info.nodes[0].region);
  });
}

Cell StateCell(const Session& session, const ClusterInfo& info, const NodeStatus& node,
               const health::NodeState& state) {
  const Colour colour = state.severity == health::Severity::kUnavailable ? Colour::kRed
                        : state.severity == health::Severity::kWarning   ? Colour::kYellow
                                                                         : Colour::kNone;
  const std::string shown = session.wide && node.member ? StateText(info, node, /*piped=*/false) : state.word;
  return TextCell(shown, StateText(info, node, /*piped=*/true), colour);
}

// Of more than `most`, those that are simply up are left out first.
std::vector<NodeStatus> NodesToShow(std::vector<NodeStatus> nodes, const health::Health& report,
                                    size_t most) {
  SortByName(nodes);
  if (nodes.size() <= most) return nodes;
  std::ranges::stable_partition(nodes,
                                [&](const NodeStatus& node) { return report.StateOf(node.id).word != "up"; });
  nodes.resize(most);
  return nodes;
}

void PrintNodeTable(const Session& session, const ClusterInfo& info, const health::Health& report,
                    const NodeLabels& labels) {
  constexpr size_t kRowsMax = 24;
  using enum Shown;
  const bool zones =
      std::ranges::any_of(info.nodes, [](const NodeStatus& node) { return !node.zone.empty(); });
  Table table = {{{"NODE"},
                  {"ID", kAlways, kNotPiped},
                  {"ADDRESS"},
                  {"REGION", kOnlyInPipe, kNotPiped},
                  {"ZONE", zones ? kIfItFits : kIfWide},
                  {"STATE"},
                  {"TOKENS", kIfWide},
                  {"SHARE", kIfItFits, "OWNED"},
                  {"KEYS"},
                  {"COLLECTIBLE", kIfWide},
                  {"DATA", kIfWide, "BYTES"},
                  {"HINTS HELD", kIfWide},
                  {"OWED", kIfWide},
                  {"DISK", kAlways, "OCCUPIED"},
                  {"VERSION", kIfItFits},
                  {"SCRUBBED", kIfWide},
                  {"REGION", kOnlyInPipe, kNotPiped}}};
  // A terminal has the region beside the zone. In a pipe it comes last, so that the other columns keep their
  // places.
  if (ShowsRegions(info)) {
    table.columns[3].shown = kAlways;
    table.columns.back().piped_title = "REGION";
  }
  for (const NodeStatus& node :
       session.terminal ? NodesToShow(info.nodes, report, session.wide ? SIZE_MAX : kRowsMax) : info.nodes) {
    const std::string about = node.keys_exact ? "" : "~";
    const std::string region(RegionOrDefault(node.region));
    table.rows.push_back(
        {TextCell(labels.Name(node.id), node.id), labels.ShortId(node.id),
         TextCell(OrDash(node.address).text, node.address), region, OrDash(node.zone),
         StateCell(session, info, node, report.StateOf(node.id)), CountCell(node.tokens.size()),
         NumberCell(Percent(node.owned)),
         NumberCell(node.keys == 0 ? "0" : about + HumanCount(node.keys), about + std::to_string(node.keys)),
         CountCell(node.collectible), BytesCell(node.bytes), CountCell(node.hints_held),
         CountCell(node.hints_owed),
         node.occupied_bytes == 0 ? NumberCell("-") : BytesCell(node.occupied_bytes), OrDash(node.version),
         ScrubbedText(node), region});
  }
  const size_t hidden = info.nodes.size() - table.rows.size();
  session.PrintTable(std::move(table));
  if (hidden > 0) session.Print("... and " + HumanCount(hidden) + " more. --wide shows all.");
}

// Scripts read these lines, so they stay as they are.
void PrintStatusForScripts(const Session& session, const ClusterInfo& info, const health::Health& report,
                           const NodeLabels& labels) {
  session.Print("cluster " + (info.cluster_id == 0 ? "not formed yet" : ToHex(info.cluster_id)) +
                "  layout " + std::to_string(info.layout_epoch) + "  " +
                (info.active_layouts > 1 ? "its data moves  " : "") +
                (info.converged ? "converged" : "not converged"));
  PrintNodeTable(session, info, report, labels);
  for (const Leaver& leaver : info.leavers) session.Print(LeaverText(leaver));
  session.Print("last complete backup: " +
                (info.last_backup_ms == 0 ? "none" : backup::TimeText(info.last_backup_ms)));
  if (!info.layout_blocked.empty())
    session.Print("members and keyspaces cannot be changed: " + info.layout_blocked);
  if (!info.rebalance_waits_for.empty()) session.Print(WaitText(info.rebalance_waits_for));
}

std::string RegionLagText(const health::RegionHealth& region) {
  if (!region.lag_ms || region.lag_is_unknown) return "unknown";
  return *region.lag_ms < 1000 ? "0s" : HumanDuration(static_cast<uint64_t>(*region.lag_ms) / 1000 * 1000);
}

void PrintRegionTable(const Session& session, const std::vector<health::RegionHealth>& regions) {
  if (regions.empty()) return;
  Table table = {{{"REGION"}, {"STATE"}, {"UP"}, {"BEHIND"}, {"HINTS OWED"}}};
  for (const health::RegionHealth& region : regions) {
    const bool serves = region.state == "recovering" || region.state == "degraded";
    const Colour colour = region.state == "healthy" ? Colour::kNone : serves ? Colour::kYellow : Colour::kRed;
    table.rows.push_back({region.name,
                          {region.state, colour},
                          NumberCell(absl::StrCat(region.up, "/", region.members)),
                          NumberCell(RegionLagText(region)),
                          CountCell(region.hints_owed)});
  }
  session.PrintTable(std::move(table));
  for (const health::RegionHealth& region : regions) session.PrintWrapped(region.loss, 2);
  session.Print(std::string());
}

void PrintStatusFooter(const Session& session, const ClusterInfo& info, const NodeLabels& labels,
                       int64_t now_ms) {
  const uint64_t backup_age_ms =
      std::max(static_cast<uint64_t>(now_ms), info.last_backup_ms) - info.last_backup_ms;
  session.Print("\nLast complete backup: " +
                (info.last_backup_ms == 0 ? "none" : HumanDuration(backup_age_ms) + " ago"));
  if (!session.wide) return;
  session.Print("Cluster " + ToHex(info.cluster_id) + ", layout " + std::to_string(info.layout_epoch) +
                (info.converged ? ", converged" : ", not converged") + ", as " +
                labels.Label(info.answered_by) + " sees it");
  const std::optional<uint64_t> lag_ms = info.stable_cut.lag_ms;
  session.Print("Tombstones collected: " +
                (lag_ms ? "up to " + HumanDuration(*lag_ms) + " ago" : "none yet"));
  for (const auto& blocker : info.stable_cut.blocked_by)
    session.PrintWrapped("  Waiting for " + labels.Label(blocker.node) + ": " + blocker.why, 4);
}

std::string HeadingOf(const health::Finding& finding, const NodeLabels& labels, int64_t now_ms, bool wide) {
  constexpr size_t kNamedMax = 5;
  constexpr const char* kLeads[] = {"Note: ", "Warning: ", "Under way: ", "Problem: ", "Problem: "};
  std::string heading = kLeads[static_cast<size_t>(finding.severity)] + labels.InText(finding.title);
  if (finding.nodes.size() > 1) {
    const size_t named = std::min(finding.nodes.size(), wide ? SIZE_MAX : kNamedMax);
    for (size_t i = 0; i < named; ++i) heading += (i == 0 ? ": " : ", ") + labels.Label(finding.nodes[i]);
    if (named < finding.nodes.size()) heading += " and " + HumanCount(finding.nodes.size() - named) + " more";
  }
  if (finding.since_ms && now_ms - *finding.since_ms >= 1000)
    heading +=
        " (began " + HumanDuration(static_cast<uint64_t>(now_ms - *finding.since_ms) / 1000 * 1000) + " ago)";
  return heading + ".";
}

void PrintVerdict(const Session& session, const health::Health& report, const NodeLabels& labels,
                  int64_t now_ms) {
  session.PrintWrapped(report.summary, 0,
                       report.verdict == "healthy"       ? Colour::kGreen
                       : report.verdict == "unavailable" ? Colour::kRed
                                                         : Colour::kYellow);
  for (const health::Finding& finding : report.findings) {
    session.PrintGap();
    session.PrintWrapped(HeadingOf(finding, labels, now_ms, session.wide), 2);
    std::string about = finding.cause + " " + finding.impact;
    absl::StripAsciiWhitespace(&about);
    if (!about.empty()) session.PrintWrapped("  " + labels.InText(about), 2);
    for (const health::Step& step : finding.steps) {
      session.PrintWrapped("  " + labels.InText(step.text), 2);
      // A command is not wrapped, so that it can be copied.
      for (const std::string& command : step.commands)
        session.Print("      " + session.ToPaste(command, labels));
    }
  }
}

}  // namespace

void PrintStatus(const Session& session, const ClusterInfo& info, const health::Health& report,
                 int64_t now_ms) {
  if (session.json) return session.Print(StatusJson(info, report));
  const NodeLabels labels(info, /*whole_ids=*/session.wide || !session.terminal);
  if (!session.terminal) {
    PrintStatusForScripts(session, info, report, labels);
    for (const health::RegionHealth& region : report.regions) {
      session.Print(absl::StrCat("region ", region.name, " is ", region.state, ": ", region.up, " of ",
                                 region.members, " up, lag ", RegionLagText(region), ". ", region.loss));
    }
    return PrintVerdict(session, report, labels, now_ms);
  }
  PrintVerdict(session, report, labels, now_ms);
  session.Print(std::string());
  PrintRegionTable(session, report.regions);
  PrintNodeTable(session, info, report, labels);
  PrintStatusFooter(session, info, labels, now_ms);
}

}  // namespace gyre::cli
