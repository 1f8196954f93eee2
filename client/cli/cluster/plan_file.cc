// Plans as JSON.
#include "client/cli/cluster/plan_file.h"

#include <stdexcept>
#include <utility>
#include <vector>

#include "client/backup/format/json.h"
#include "client/cli/base/text.h"
#include "ring/token.h"

namespace gyre::cli {
namespace {

using Json = nlohmann::ordered_json;
using Unordered = nlohmann::json;  // equal whatever the order of members, and 1 to 1.0

std::string Dump(const Json& document) {
  return document.dump(-1, ' ', false, Json::error_handler_t::replace);
}

// Over everything but itself.
std::string ChecksumOf(Json document) {
  document.erase("checksum");
  return ToHex(TokenOf(Dump(document)).value);
}

// The library's own way looks through all members for each. REQUIRES: `name` is new.
void Add(Json& object, const std::string& name, Json value) {
  object.get_ref<Json::object_t&>().emplace_back(name, std::move(value));
}

Json NumbersToJson(const std::vector<ClusterChanges::Number>& numbers) {
  Json json = Json::object();
  for (const ClusterChanges::Number& number : numbers) Add(json, number.name, number.number);
  return json;
}

// Lists and not objects, because programs that sort an object's members would change the checksum.
Json PlacementToJson(const ClusterChanges::Placement& placement) {
  Json json = {{"keyspaces", placement.keyspaces}};
  for (const auto& [region, n] : placement.copies) json["copies"].push_back({{"region", region}, {"n", n}});
  if (!placement.home.empty()) json["home"] = placement.home;
  if (placement.local_quorums) json["quorums"] = *placement.local_quorums ? "local" : "global";
  return json;
}

Json ChangesToJson(const ClusterChanges& changes) {
  Json replace = Json::object();
  for (const ClusterChanges::Replace& each : changes.replace) Add(replace, each.old, each.by);
  Json zone = Json::object();
  for (const ClusterChanges::Zone& each : changes.zone) Add(zone, each.node, each.zone);
  Json json = {{"add", changes.add},
               {"remove", changes.remove},
               {"replace", replace},
               {"weight", NumbersToJson(changes.weight)},
               {"zone", zone},
               {"tokens", NumbersToJson(changes.tokens)},
               {"keyspace_n", NumbersToJson(changes.keyspace_n)}};
  for (const ClusterChanges::Placement& each : changes.placements)
    json["placements"].push_back(PlacementToJson(each));
  if (!changes.name_region.empty()) json["name_region"] = changes.name_region;
  return json;
}

Json BalanceToJson(const ShareBalance& balance) {
  return {{"owned", balance.owned}, {"replicated", balance.replicated}};
}

absl::Status NoPlan(const std::string& what) { return absl::InvalidArgumentError(what); }

// A whole number, also where a program made 1.0 of 1.
uint64_t Whole(const Json& json) {
  constexpr double kExactMax = 0x1p53;  // up to here a double has them all
  if (json.is_number_unsigned()) return json.get<uint64_t>();
  const auto number = json.get<double>();
  if (!(number >= 0 && number <= kExactMax)) throw std::out_of_range("no whole number");
  return static_cast<uint64_t>(number);
}

// Each throws at the first thing that is missing or of another type. What is read and means something else
// than the text, such as 1 for 1.5, is found by who compares them.
ShareBalance BalanceFromJson(const Json& json) {
  return {.owned = json.at("owned").get<double>(), .replicated = json.at("replicated").get<double>()};
}

std::vector<ClusterChanges::Number> NumbersFromJson(const Json& json) {
  std::vector<ClusterChanges::Number> numbers;
  for (const auto& [name, number] : json.items())
    numbers.push_back({name, static_cast<uint32_t>(Whole(number))});
  return numbers;
}

ClusterChanges::Placement PlacementFromJson(const Json& json) {
  ClusterChanges::Placement placement = {.keyspaces = json.at("keyspaces").get<std::string>(),
                                         .home = json.value("home", "")};
  for (const Json& each : json.value("copies", Json::array()))
    placement.copies.push_back(
        {each.at("region").get<std::string>(), static_cast<uint32_t>(Whole(each.at("n")))});
  if (json.contains("quorums")) placement.local_quorums = json.at("quorums") == "local";
  return placement;
}

ClusterPlan Read(const Json& json) {
  ClusterPlan plan;
  plan.base_epoch = Whole(json.at("base").at("version"));
  plan.base_digest = FromHex(json.at("base").at("digest").get<std::string>()).value();
  plan.hash = FromHex(json.at("hash").get<std::string>()).value();
  const Json& changes = json.at("changes");
  plan.changes.add = changes.at("add").get<std::vector<std::string>>();
  plan.changes.remove = changes.at("remove").get<std::vector<std::string>>();
  for (const auto& [old, by] : changes.at("replace").items()) {
    plan.changes.replace.push_back({old, by.get<std::string>()});
  }
  plan.changes.weight = NumbersFromJson(changes.at("weight"));
  for (const auto& [node, zone] : changes.at("zone").items()) {
    plan.changes.zone.push_back({node, zone.get<std::string>()});
  }
  plan.changes.tokens = NumbersFromJson(changes.at("tokens"));
  plan.changes.keyspace_n = NumbersFromJson(changes.at("keyspace_n"));
  for (const Json& each : changes.value("placements", Json::array()))
    plan.changes.placements.push_back(PlacementFromJson(each));
  plan.changes.name_region = changes.value("name_region", "");
  plan.region_losses = json.value("region_losses", std::vector<std::string>());
  for (const Json& move : json.at("moves")) {
    plan.moves.push_back({.from = move.at("from").get<std::string>(),
                          .to = move.at("to").get<std::string>(),
                          .ranges = Whole(move.at("ranges")),
                          .keys = Whole(move.at("keys")),
                          .bytes = Whole(move.at("bytes"))});
  }
  plan.before = BalanceFromJson(json.at("balance").at("before"));
  plan.after = BalanceFromJson(json.at("balance").at("after"));
  plan.warnings = json.at("warnings").get<std::vector<std::string>>();
  plan.loss = json.at("loss").get<std::vector<std::string>>();
  plan.obstacles = json.value("obstacles", std::vector<std::string>());
  return plan;
}

}  // namespace

Json PlanToJson(const ClusterPlan& plan) {
  Json moves = Json::array();
  for (const PlannedMove& move : plan.moves) {
    moves.push_back({{"from", move.from},
                     {"to", move.to},
                     {"ranges", move.ranges},
                     {"keys", move.keys},
                     {"bytes", move.bytes}});
  }
  Json json = {{"format", kPlanFormat},
               {"base", {{"version", plan.base_epoch}, {"digest", ToHex(plan.base_digest)}}},
               {"changes", ChangesToJson(plan.changes)},
               {"hash", ToHex(plan.hash)},
               {"moves", moves},
               {"balance", {{"before", BalanceToJson(plan.before)}, {"after", BalanceToJson(plan.after)}}},
               {"warnings", plan.warnings},
               {"loss", plan.loss}};
  // Left out where there is none, so that releases which do not know the field still read the plan.
  if (!plan.obstacles.empty()) json["obstacles"] = plan.obstacles;
  if (!plan.region_losses.empty()) json["region_losses"] = plan.region_losses;
  json["checksum"] = ChecksumOf(json);
  return json;
}

absl::StatusOr<ClusterPlan> PlanFromJson(std::string_view text) {
  const absl::StatusOr<Json> json = backup::ParseJson(text);
  if (!json.ok()) {
    return NoPlan(std::string(json.status().message()) + ". Plan again with gyre cluster plan --out FILE");
  }
  const auto format = json->is_object() ? json->find("format") : json->end();
  if (!json->is_object() || format == json->end() || !format->is_number() || !json->contains("checksum")) {
    return NoPlan("it is not a plan: gyre cluster plan --out FILE writes one");
  }
  if (*format != kPlanFormat) {
    return NoPlan("it is a plan of format " + format->dump() + ", and this gyre knows format " +
                  std::to_string(kPlanFormat) + ": plan again with the version of gyre that will apply it");
  }
  // What was only laid out anew says the same, and so does its checksum.
  try {
    ClusterPlan plan = Read(*json);
    if (Unordered(PlanToJson(plan)) == Unordered(*json)) return plan;
  } catch (const std::exception&) {  // NOLINT(bugprone-empty-catch): said below
  }
  return NoPlan("it was edited after it was created: create a new plan instead");
}

}  // namespace gyre::cli
