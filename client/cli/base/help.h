// What a command's help says beyond its one sentence: an explanation, and examples that a test runs.
//
//   CLI::App* drop = keyspace->add_subcommand("drop", "Delete a keyspace and all its keys");
//   drop->add_option("NAME", *name, "The keyspace to delete")->required();
//   drop->add_option("--wait", *wait, "Give up after this long (default 5s)")->type_name("DURATION");
//   Explain(*drop, "This cannot be undone. On a terminal, the command asks first.",
//           {{"Drop a keyspace from a script", "gyre keyspace create old\ngyre keyspace drop old --yes"}});
//
// The sentence is imperative, begins with a capital, has no full stop, and has at most 80 characters. Each
// option's description begins with a capital too, makes sense alone, and ends with "(default X)" where it has
// one. type_name() names the option's value: FILE, NODE, DURATION, COUNT. Both are copied into
// docs/using/commands.md, so keep them short and put the rest into the explanation.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace CLI {
class App;
}

namespace gyre::cli {

// What an example needs beyond a healthy cluster. help_test.py sets it up, and lists these in this order.
enum class Given : uint8_t {
  kHealthy,      // Nothing. The example must leave the members as they are, but may plan a change.
  kInterrupt,    // One command that runs until Ctrl-C, which it gets once it has printed something.
  kNewNode,      // node-4 runs and waits to be added. The example may change the members.
  kFourMembers,  // node-4 is a member too. The example may change the members.
  kDeadNode,     // node-3 is gone for good, and node-4 waits to be added.
  kOneNodeLeft,  // node-2 and node-3 are gone for good.
  kRebalance,    // A slow rebalance that adds a node is under way.
  kLostStores,   // node-2 and node-3 have lost their stores, so the keyspace "locks" is unavailable.
  kDamage,       // node-2 has unreadable rows that no other node has.
  kBucket,       // s3://backups exists, and the AWS variables are set.
};

// The test runs `commands` with `bash -e -o pipefail`, without a terminal, and expects exit code 0. They may
// assume:
// - The members node-1, node-2 and node-3 are up, in the zones a, b and c. GYRE_ENDPOINTS points at them.
//   Refer to nodes by these names, never by id or address.
// - The keyspace "default" has the key "greeting", and the key "cart" with two siblings. The keyspace "locks"
//   is linearizable. The keyspace "orders" has partitions up to "/", and keys that begin with "customer42/".
// - The current directory is writable. With kHealthy, ./backups is a repository with two generations.
// - The command's earlier examples with kHealthy have run. Those of other commands may have run too, so an
//   example must itself create any keyspace that it changes or drops, under a name of its own.
struct Example {
  std::string purpose;   // Shown as a comment above the commands.
  std::string commands;  // Shell lines of at most 98 characters, one of which calls the command.
  Given given = Given::kHealthy;
};

struct Explanation {
  // May be empty. Each line is wrapped as a paragraph, but one that begins with a space is kept as it is.
  std::string details;
  std::vector<Example> examples;
};

// Every command needs an example, unless it only groups other commands. Call this once for each command.
void Explain(CLI::App& command, std::string details, std::vector<Example> examples);

// What Explain() was given for `command`, or nothing. The result lives as long as the command.
const Explanation& ExplanationOf(const CLI::App& command);

}  // namespace gyre::cli
