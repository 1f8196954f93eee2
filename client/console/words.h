// Lists and commands for the sentences of findings.
#pragma once

#include <string>
#include <vector>

#include "client/console/survey.h"
#include "proto/kv.pb.h"
#include "proto/support/numbers/number_text.h"

namespace gyre::health {

std::string Some(const std::vector<std::string>& names);         // "a and b", "a, b, c and 5 more"
std::string RegionsText(const std::vector<std::string>& names);  // "Region west", "Regions west and north"
std::string Sentence(std::string text);  // With a capital and a full stop, unless it is empty.

// "HOST" if the node's address is unknown, or has characters that a shell or ssh would interpret.
std::string HostOf(const v1::Node& node);
// `command` over ssh, unless the node is on this machine.
std::string OnHost(const v1::Node& node, const std::string& command);
// These assume the Debian packages, unless the node looks like one of deploy/local.
std::string StartCommand(const Survey& survey, const v1::Node& node);
std::string LogCommand(const Survey& survey, const v1::Node& node);
// Heals the link to a node of deploy/local. For any other, it shows whether its peer port can be reached.
std::string LinkCommand(const Survey& survey, const v1::Node& node);
// Restarts all pods of the node's StatefulSet in turn. Empty unless the node has the address of a pod.
std::string RolloutCommand(const v1::Node& node);

}  // namespace gyre::health
