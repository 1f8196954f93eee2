// Joins names into lists, and builds the commands that findings advise.
#include "client/console/words.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>
#include <algorithm>
#include <filesystem>
#include <optional>
#include <string_view>

#include "ring/shell_word.h"

namespace gyre::health {
namespace {

bool IsOnThisMachine(const v1::Node& node) {
  const std::string host = HostOf(node);
  return host.starts_with("127.") || host == "::1" || host == "localhost";
}

// "2" for the node-2 of deploy/local; otherwise empty.
std::string LocalNumber(const v1::Node& node) {
  if (!IsOnThisMachine(node) || !node.name().starts_with("node-")) return "";
  const std::string number = node.name().substr(node.name().find('-') + 1);
  return std::ranges::all_of(number, absl::ascii_isdigit) ? number : "";
}

constexpr std::string_view kDefaultLocalDir = ".local";

// The --dir of a cluster of deploy/local, whose nodes keep their data in DIR/node-I/data.
std::string LocalDir(const Survey& survey) {
  for (const auto& [id, report] : survey.reports) {
    const std::filesystem::path data = report.stats.data_dir();
    const std::filesystem::path node = data.parent_path();
    if (data.filename() != "data" || !node.filename().string().starts_with("node-")) continue;
    if (node.parent_path().filename() != kDefaultLocalDir) return node.parent_path();
  }
  return std::string(kDefaultLocalDir);
}

std::string LocalCommand(const Survey& survey, const std::string& arguments) {
  const std::string dir = LocalDir(survey);
  return "deploy/local " + arguments + (dir == kDefaultLocalDir ? "" : " --dir " + AsShellWord(dir));
}

struct PodNames {
  std::string pod;
  std::string stateful_set;
  std::string kubectl;  // the command with its namespace
};

// The pods of deploy/helm and deploy/kubernetes advertise POD.SET-nodes.NAMESPACE.svc, and perhaps a domain.
std::optional<PodNames> PodNamesOf(const v1::Node& node) {
  constexpr std::string_view kSuffix = "-nodes";
  const std::vector<std::string> labels = absl::StrSplit(HostOf(node), '.');
  if (labels.size() < 4 || !labels[1].ends_with(kSuffix) || labels[3] != "svc") return std::nullopt;
  return PodNames{labels[0], labels[1].substr(0, labels[1].size() - kSuffix.size()),
                  "kubectl --namespace " + labels[2]};
}

}  // namespace

std::string Some(const std::vector<std::string>& names) {
  constexpr int kNamedMax = 3;
  if (names.size() <= 1) return absl::StrJoin(names, "");
  if (names.size() <= kNamedMax)
    return absl::StrJoin(names.begin(), names.end() - 1, ", ") + " and " + names.back();
  return absl::StrJoin(names.begin(), names.begin() + kNamedMax, ", ") + " and " +
         HumanCount(names.size() - kNamedMax) + " more";
}

std::string RegionsText(const std::vector<std::string>& names) {
  return (names.size() == 1 ? "Region " : "Regions ") + Some(names);
}

std::string Sentence(std::string text) {
  if (text.empty()) return text;
  text[0] = absl::ascii_toupper(static_cast<unsigned char>(text[0]));
  if (!text.ends_with('.')) text += '.';
  return text;
}

std::string HostOf(const v1::Node& node) {
  std::string host = node.address().substr(0, node.address().rfind(':'));
  std::erase_if(host, [](char c) { return c == '[' || c == ']'; });
  const auto is_plain = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '.' || c == ':' || c == '-' || c == '_';
  };
  return !host.empty() && host[0] != '-' && std::ranges::all_of(host, is_plain) ? host : "HOST";
}

std::string OnHost(const v1::Node& node, const std::string& command) {
  return IsOnThisMachine(node) ? command : "ssh " + HostOf(node) + " " + command;
}

std::string StartCommand(const Survey& survey, const v1::Node& node) {
  const std::string number = LocalNumber(node);
  return number.empty() ? OnHost(node, "sudo systemctl restart gyred")
                        : LocalCommand(survey, "start " + number);
}

std::string RolloutCommand(const v1::Node& node) {
  const std::optional<PodNames> names = PodNamesOf(node);
  return names ? names->kubectl + " rollout restart statefulset/" + names->stateful_set : "";
}

std::string LogCommand(const Survey& survey, const v1::Node& node) {
  if (const auto names = PodNamesOf(node)) return names->kubectl + " logs --tail=50 " + names->pod;
  return LocalNumber(node).empty()
             ? OnHost(node, "sudo journalctl -u gyred -n 50")
             : "tail -n 50 " + AsShellWord(LocalDir(survey) + "/" + node.name() + "/gyred.log");
}

std::string LinkCommand(const Survey& survey, const v1::Node& node) {
  if (!LocalNumber(node).empty()) return LocalCommand(survey, "heal");
  v1::Node peer;
  peer.set_address(node.peer_address());
  const std::string port = peer.address().substr(peer.address().rfind(':') + 1);
  const bool is_number = !port.empty() && std::ranges::all_of(port, absl::ascii_isdigit);
  return "nc -vz -w 5 " + HostOf(peer) + " " + (is_number ? port : "PORT");
}

}  // namespace gyre::health
