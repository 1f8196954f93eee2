// Lays out the sentences and commands that a node has sent.
#include "client/cli/cluster/advice.h"

#include <absl/strings/str_cat.h>

namespace gyre::cli {

Json AdviceJson(const std::vector<Advice>& advice) {
  Json steps = Json::array();
  for (const Advice& step : advice) {
    steps.push_back(
        {{"kind", step.kind}, {"nodes", step.nodes}, {"problem", step.problem}, {"command", step.command}});
  }
  return steps;
}

std::string AdviceText(const std::vector<Advice>& advice) {
  std::string text = "what to do:";
  int number = 0;
  for (const Advice& step : advice) {
    absl::StrAppend(&text, "\n  ", ++number, ". ", step.problem, "\n       ", step.command);
  }
  return text;
}

std::string WaitText(const std::string& waits_for) { return "rebalance: " + waits_for; }

}  // namespace gyre::cli
