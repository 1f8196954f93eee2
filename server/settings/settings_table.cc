// The settings of gyred: names, limits, what they are initially, and what they are for.
#include <sys/utsname.h>
#include <utility>
#include <vector>

#include "ring/node_names.h"
#include "ring/regions.h"
#include "server/settings/settings.h"

namespace gyre {
namespace {

using StoreSetting = decltype(Setting::store);

Setting Within(std::string_view name, SettingKind kind, std::string_view initial, int64_t min, int64_t max,
               std::string_view help, StoreSetting store) {
  return {name, kind, initial, min, max, {}, help, store};
}
Setting Plain(std::string_view name, SettingKind kind, std::string_view initial, std::string_view help,
              StoreSetting store) {
  return {name, kind, initial, 0, 0, {}, help, store};
}
Setting Choice(std::string_view name, std::string_view initial, std::vector<std::string_view> choices,
               std::string_view help, StoreSetting store) {
  return {name, SettingKind::kChoice, initial, 0, 0, std::move(choices), help, store};
}

// The field's type says which part of the value it takes.
void Take(const SettingValue& value, std::string& field) { field = value.text; }
void Take(const SettingValue& value, std::vector<std::string>& field) { field = value.list; }
template <typename Number>
void Take(const SettingValue& value, Number& field) {
  field = static_cast<Number>(value.number);
}

std::string NameOfThisHost() {
  utsname system = {};
  return uname(&system) == 0 ? NodeNameForHost(system.nodename) : "";
}

}  // namespace

std::span<const Setting> Settings() {
  using enum SettingKind;
  using Value = SettingValue;
  // A value of 8 MiB leaves room for its siblings' frames and vectors in a message of 16 MiB.
  static const std::vector<Setting> table = {
      Within("node.data_dir", kText, "gyre-data", 1, 4096,
             "directory of this node's identity and store; created on first start",
             [](Config& c, const Value& v) { Take(v, c.node.data_dir); }),
      Plain("node.name", kNodeNameOrNothing, "",
            "this node's name in the status, logs and commands; if empty, the host name",
            [](Config& c, const Value& v) { c.node.name = v.text.empty() ? NameOfThisHost() : v.text; }),
      Plain("node.region", kRegionOrNothing, "",
            "this node's datacenter in a multi-region cluster; takes effect only when the node joins",
            [](Config& c, const Value& v) { c.node.region = v.text == kDefaultRegion ? "" : v.text; }),
      Within("node.zone", kText, "", 0, 64,
             "failure domain, such as a rack; a key's replicas go to different zones where possible",
             [](Config& c, const Value& v) { Take(v, c.node.zone); }),
      Within("node.weight", kNumber, "1", 1, 1000,
             "share of the keys this node should own, relative to the others",
             [](Config& c, const Value& v) { Take(v, c.node.weight); }),
      Within("node.machine", kHostLike, "", 0, 253,
             "name shared by all nodes on one machine; if empty, the boot id. Placements that put replicas "
             "on one machine are refused",
             [](Config& c, const Value& v) { Take(v, c.node.machine); }),
      Within("node.per_machine", kNumber, "1", 1, 256,
             "number of nodes that share this machine's memory, disk and cores equally",
             [](Config& c, const Value& v) { Take(v, c.node.per_machine); }),
      Plain("node.reset_after_removal", kSwitch, "false",
            "if this node is removed from the cluster, it exits and next starts as a new node; a store that "
            "still holds data is moved aside",
            [](Config& c, const Value& v) { Take(v, c.node.reset_after_removal); }),
      Within("node.final_exit_code", kNumber, "3", 1, 125,
             "exit code of a node that a restart cannot help, because it was removed, declared dead or taken "
             "over",
             [](Config& c, const Value& v) { Take(v, c.node.final_exit_code); }),

      Plain("listen.client", kAddress, "127.0.0.1:7400", "address for clients and operators",
            [](Config& c, const Value& v) { Take(v, c.listen.client); }),
      Plain("listen.peer", kAddress, "127.0.0.1:7401", "address for other nodes",
            [](Config& c, const Value& v) { Take(v, c.listen.peer); }),
      Plain("listen.http", kAddress, "127.0.0.1:7402",
            "address for the console, /metrics, /livez, /readyz and /servingz",
            [](Config& c, const Value& v) { Take(v, c.listen.http); }),
      Plain("listen.advertise_client", kAddressOrNothing, "",
            "address that clients connect to, if it differs from listen.client",
            [](Config& c, const Value& v) { Take(v, c.listen.advertise_client); }),
      Plain("listen.advertise_peer", kAddressOrNothing, "",
            "address that other nodes connect to, if it differs from listen.peer",
            [](Config& c, const Value& v) { Take(v, c.listen.advertise_peer); }),
      Plain("listen.reflection", kSwitch, "false",
            "offer gRPC server reflection on listen.client, for tools like grpcurl",
            [](Config& c, const Value& v) { Take(v, c.listen.reflection); }),

      Within("cluster.seeds", kAddresses, "", 0, 64,
             "peer addresses that this node contacts to find its cluster",
             [](Config& c, const Value& v) { Take(v, c.cluster.seeds); }),
      Within(
          "cluster.bootstrap_expect", kNumber, "", 1, 64,
          "number of nodes that form a new cluster, the same on each. If it is unset, a new node joins the "
          "cluster of its seeds, or forms its own if it has none. With 1, it forms its own at once",
          [](Config& c, const Value& v) { Take(v, c.cluster.bootstrap_expect); }),
      Plain("cluster.auto_join", kSwitch, "false",
            "add new nodes automatically, one at a time, without gyre cluster plan",
            [](Config& c, const Value& v) { Take(v, c.cluster.auto_join); }),
      Plain("cluster.ignore_take_over", kSwitch, "false",
            "keep serving after the command \"gyre cluster take-over\" has excluded this node, so that you "
            "can export its data",
            [](Config& c, const Value& v) { Take(v, c.cluster.ignore_take_over); }),

      Choice("storage.durability", "disk", {"disk", "memory"},
             "what an acknowledged write survives: disk = power loss, memory = only a process crash",
             [](Config& c, const Value& v) {
               c.storage.durability = v.number == 0 ? Durability::kDisk : Durability::kMemory;
             }),
      Within("storage.memory", kMemory, "25%", 16 * kMiB, 1024 * kGiB,
             "memory for the block cache, the memtables and the row cache; a percentage refers to the "
             "machine's memory or the cgroup limit",
             [](Config& c, const Value& v) {
               c.storage.memory_bytes = static_cast<uint64_t>(v.number);
               c.storage.memory_share = v.share;
             }),
      Plain("storage.blob_files", kSwitch, "false",
            "keep rows of 64 KiB and more in blob files, which compactions do not rewrite",
            [](Config& c, const Value& v) { Take(v, c.storage.blob_files); }),
      Within("storage.scrub_interval_ms", kMillis, "604800000", 0, 31'536'000'000,
             "interval between scrubs, which check the whole store for damage; the default is a week; 0 = no "
             "regular scrubs",
             [](Config& c, const Value& v) { Take(v, c.storage.scrub_interval); }),

      Within("limits.value_bytes", kBytes, "1MiB", kKiB, 8 * kMiB, "maximum size of a value",
             [](Config& c, const Value& v) { Take(v, c.limits.value_bytes); }),
      Within("limits.siblings", kNumber, "32", 1, 1024,
             "maximum number of siblings (concurrent values) per key",
             [](Config& c, const Value& v) { Take(v, c.limits.siblings); }),
      Within("limits.record_bytes", kBytes, "4MiB", 65 * kKiB, 12 * kMiB,
             "maximum combined size of a key's siblings",
             [](Config& c, const Value& v) { Take(v, c.limits.record_bytes); }),
      Within("limits.partition_rows", kNumber, "10000000", 1000, 10'000'000,
             "number of live keys at which a partition refuses new keys",
             [](Config& c, const Value& v) { Take(v, c.limits.partition_rows); }),
      Within("limits.partition_bytes", kBytes, "16GiB", kMiB, 16 * kGiB,
             "total size at which a partition refuses new keys",
             [](Config& c, const Value& v) { Take(v, c.limits.partition_bytes); }),
      Within("limits.requests_in_flight", kNumber, "16384", 1, 1'000'000,
             "maximum concurrent requests; more are refused with RESOURCE_EXHAUSTED",
             [](Config& c, const Value& v) { Take(v, c.limits.requests_in_flight); }),
      Within("limits.call_bytes", kBytes, "128MiB", 16 * kMiB, 1024 * kGiB,
             "memory for client requests and replies; further requests wait, and fail with "
             "RESOURCE_EXHAUSTED after half their timeout",
             [](Config& c, const Value& v) { Take(v, c.limits.call_bytes); }),
      Within("limits.shares", kTexts, "", 0, 4096,
             "quotas on the bytes that a client has in flight in a keyspace; further requests wait. Each "
             "entry is \"CLIENT KEYSPACE BYTES\", with * as a wildcard. The first match applies",
             [](Config& c, const Value& v) { Take(v, c.limits.shares); }),
      Within("limits.hint_bytes", kMemory, "10%", 0, 1024 * kGiB,
             "disk space for hints (writes that other nodes missed), or a percentage of the disk. Writes "
             "that do not fit are left to anti-entropy",
             [](Config& c, const Value& v) {
               c.limits.hint_bytes = static_cast<uint64_t>(v.number);
               c.limits.hint_share = v.share;
             }),
      Within("limits.watch_bytes", kBytes, "32MiB", 64 * kKiB, kGiB,
             "memory that buffers changes for clients that watch keys; a client that falls further behind "
             "must reread all its keys",
             [](Config& c, const Value& v) { Take(v, c.limits.watch_bytes); }),
      Within("limits.disk_reserve_bytes", kBytes, "64MiB", 0, 1024 * kGiB,
             "minimum disk space that puts must leave free; 0 = no reserve. A large store automatically "
             "reserves more: a quarter of its size, up to 4GiB",
             [](Config& c, const Value& v) { Take(v, c.limits.disk_reserve_bytes); }),
      Within("limits.connections", kNumber, "10000", 16, 1'000'000,
             "maximum client connections, and separately peer connections; more are closed immediately",
             [](Config& c, const Value& v) { Take(v, c.limits.connections); }),
      Within("limits.network_bytes", kBytes, "", 64 * kMiB, 1024 * kGiB,
             "network buffer memory for clients, and separately for peers; beyond it, calls are refused and "
             "connections closed. If it is unset, a quarter of storage.memory, from 64MiB to 512MiB",
             [](Config& c, const Value& v) { Take(v, c.limits.network_bytes); }),
      Within("limits.clock_drift_ms", kMillis, "2000", 1000, 60'000,
             "maximum difference between two nodes' clocks, in milliseconds",
             [](Config& c, const Value& v) { Take(v, c.limits.clock_drift); }),
      Within("limits.thread_stall_ms", kMillis, "60000", 5000, 86'400'000,
             "milliseconds without progress after which a thread counts as hung and /livez fails; waits for "
             "the disk do not count",
             [](Config& c, const Value& v) { Take(v, c.limits.thread_stall); }),

      Within("security.ca", kText, "", 0, 4096,
             "PEM file of the trusted CA certificates; with security.certificate and security.key, it "
             "enables TLS for clients and peers",
             [](Config& c, const Value& v) { Take(v, c.security.ca); }),
      Within("security.certificate", kText, "", 0, 4096,
             "file of this node's certificate and intermediates (PEM), with the URI gyre:node:ID; reloaded "
             "when it changes",
             [](Config& c, const Value& v) { Take(v, c.security.certificate); }),
      Within("security.key", kText, "", 0, 4096, "PEM file of this node's private key, without a password",
             [](Config& c, const Value& v) { Take(v, c.security.key); }),
      Within("security.permissions", kTexts, "", 0, 4096,
             "client permissions, each \"CLIENT KEYSPACE VERBS\": the verbs are read, write, delete, scan "
             "and manage, joined by +; * stands for all clients or keyspaces, and shop.* for all keyspaces "
             "with that prefix; with TLS, anything not listed is denied",
             [](Config& c, const Value& v) { Take(v, c.security.permissions); }),
      Within(
          "security.revoked", kTexts, "", 0, 4096,
          "revoked certificates, each \"ROLE NAME\", such as \"admin alice\"; their calls are denied, and a "
          "reload closes their connections",
          [](Config& c, const Value& v) { Take(v, c.security.revoked); }),
      Plain("security.allow_insecure", kSwitch, "false",
            "allow listening on non-loopback addresses without TLS; anyone who can connect may then read and "
            "write everything",
            [](Config& c, const Value& v) { Take(v, c.security.allow_insecure); }),

      Choice("log.level", "info", {"debug", "info", "warning", "error"}, "lowest severity to log",
             [](Config& c, const Value& v) { Take(v, c.log.level); }),
      Choice("log.format", "text", {"text", "json"}, "format of the log on stderr",
             [](Config& c, const Value& v) { Take(v, c.log.format); }),
      Within("log.slow_request_ms", kMillis, "500", 0, 60'000,
             "log client requests and replica operations that take at least this many milliseconds; 0 = off",
             [](Config& c, const Value& v) { Take(v, c.log.slow_request); }),
  };
  return table;
}

}  // namespace gyre
