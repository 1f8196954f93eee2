// cluster ring: the members, and where their tokens lie.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cmath>
#include <map>

#include "client/cli/base/help.h"
#include "client/cli/base/session.h"
#include "client/cli/base/text.h"

namespace gyre::cli {
namespace {

Json RingJson(const ClusterInfo& info) {
  Json members = Json::array();
  for (const NodeStatus& node : info.nodes) {
    Json tokens = Json::array();
    for (const uint64_t token : node.tokens) tokens.push_back(ToHex(token));
    members.push_back({{"id", node.id},
                       {"address", node.address},
                       {"zone", node.zone},
                       {"weight", node.weight},
                       {"owned", node.owned},
                       {"given_up", node.given_up},
                       {"tokens", tokens},
                       {"name", node.name}});
    if (!node.region.empty()) members.back()["region"] = node.region;
  }
  return {{"layout", info.layout_epoch}, {"members", members}};
}

constexpr size_t kStripCharacters = 50;

std::string TokenStrip(const std::vector<uint64_t>& tokens) {
  constexpr std::string_view kMarks = ".|23456789+";
  std::array<size_t, kStripCharacters> counts = {};
  for (const uint64_t token : tokens) ++counts[token / (UINT64_MAX / kStripCharacters + 1)];
  std::string strip;
  for (const size_t count : counts) strip += kMarks[std::min(count, kMarks.size() - 1)];
  return strip;
}

Table TokensInOrder(const NodeLabels& labels, const std::vector<NodeStatus>& members) {
  std::multimap<uint64_t, std::string> owners;  // Members of different regions may share a token.
  for (const NodeStatus& node : members) {
    const std::string label = labels.Label(node.id);
    for (const uint64_t token : node.tokens) owners.emplace(token, label);
  }
  Table table = {{{"TOKEN"}, {"POSITION"}, {"NODE"}}};
  for (const auto& [token, owner] : owners)
    table.rows.push_back({ToHex(token), NumberCell(Percent(static_cast<double>(token) / 0x1p64)), owner});
  return table;
}

void DrawStrips(const Session& session, std::vector<NodeStatus> members) {
  constexpr double kBarCharacters = 40;  // In a pipe, a bar shows the share instead.
  using enum Shown;
  if (session.terminal) SortByName(members);
  const bool has_zones = !std::ranges::all_of(members, [](const auto& node) { return node.zone.empty(); });
  Table table = {{{"NODE"},
                  {"ID", kAlways, kNotPiped},
                  {"ADDRESS", kIfWide},
                  {"ZONE", has_zones ? kIfItFits : kIfWide, kNotPiped},
                  {"WEIGHT", kIfWide, kNotPiped},
                  {"TOKENS", kIfItFits},
                  {"SHARE", kAlways, "OWNED"},
                  {"0%                      50%                   100%", kAlways, ""}}};
  for (const NodeStatus& node : members) {
    const std::string bar(static_cast<size_t>(std::lround(node.owned * kBarCharacters)), '#');
    table.rows.push_back({TextCell(session.labels.Name(node.id), node.id), session.labels.ShortId(node.id),
                          node.address, OrDash(node.zone), CountCell(node.weight),
                          CountCell(node.tokens.size()), NumberCell(Percent(node.owned)),
                          NumberCell(TokenStrip(node.tokens), bar)});
  }
  session.PrintTable(std::move(table));
}

void DrawRing(const Session& session, const std::vector<NodeStatus>& members) {
  std::map<std::string, std::vector<NodeStatus>> regions;
  for (const NodeStatus& node : members) regions[node.region].push_back(node);
  if (regions.empty()) DrawStrips(session, {});
  for (const auto& [region, there] : regions) {
    if (!region.empty())
      session.Say((region == regions.begin()->first ? "Region " : "\nRegion ") + region + ":");
    DrawStrips(session, there);
  }
  session.Say(
      "\nEach strip is the whole ring. | is one token, a digit is that many, and + is ten or more.\n"
      "A key belongs to the node with the next token. The nodes that follow hold its other replicas.");
  if (!session.wide) return;
  session.Say("");
  session.PrintTable(TokensInOrder(session.labels, members));
}

void ShowRing(Session& session) {
  auto info = session.ClusterStatus();
  if (!info.ok()) return session.Fail(info.status(), Effect::kRead);
  std::erase_if(info->nodes, [](const NodeStatus& node) { return !node.member; });
  if (session.json) return session.Print(RingJson(*info));
  session.terminal ? DrawRing(session, info->nodes) : DrawStrips(session, info->nodes);
}

}  // namespace

void AddRingCommand(CLI::App& cluster, Session& session) {
  CLI::App* ring = cluster.add_subcommand("ring", "Show each member's tokens and its share of the keys");
  Explain(*ring,
          "Keys are hashed onto a ring. Each member has several positions on it, which are called tokens.",
          {{"Show the token distribution", "gyre cluster ring"},
           {"Also list every token, on a terminal", "gyre cluster ring --wide"}});
  ring->callback([&session] { ShowRing(session); });
}

}  // namespace gyre::cli
