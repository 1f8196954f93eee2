// The rules of the tree, held by a test: who may include whom, what is banned where, and what every file has.
//
// Quotes include ours, angle brackets include not ours. A failure reads
//   storage/bad.cc:1: storage/ must not include server/core/node.h
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <iostream>
#include <iterator>
#include <regex>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

namespace {

namespace fs = std::filesystem;
using testing::ElementsAre;
using testing::IsEmpty;

// What files below `folder` may include: of ours, what starts so; of others, the standard library and what
// starts so.
struct Floor {
  std::string_view folder;
  std::vector<std::string_view> ours;
  std::vector<std::string_view> others;
};

// The first match decides, so longer folders come first. Files below none of them (tests) may include
// anything.
const Floor kFloors[] = {
    {"ring/", {"ring/"}, {"absl/hash/", "absl/status/", "xxhash.h"}},
    {"storage/causal/", {"storage/causal/"}, {"absl/container/"}},
    {"storage/format/",
     {"storage/format/", "storage/causal/"},
     {"absl/container/", "absl/status/", "xxhash.h", "xxh_x86dispatch.h", "endian.h", "openssl/evp.h",
      "openssl/sha.h"}},
    {"storage/files/", {"storage/files/"}, {"fcntl.h", "sys/", "unistd.h"}},
    {"storage/time/", {"storage/time/"}, {"absl/time/", "dlfcn.h", "linux/futex.h", "sys/"}},
    {"storage/rocks/",
     {"storage/"},
     {"absl/", "isa-l/crc.h", "rocksdb/", "fcntl.h", "pthread.h", "pwd.h", "sys/", "unistd.h"}},
    {"storage/rescue/", {"storage/"}, {"absl/", "isa-l/crc.h"}},
    {"storage/", {"storage/"}, {"absl/"}},
    {"server/core/",
     {"server/core/", "ring/", "storage/causal/", "storage/format/", "storage/space_budget.h"},
     {"absl/container/", "absl/status/", "absl/hash/", "absl/strings/"}},
    {"server/lane/",
     {"server/lane/", "server/core/", "ring/", "storage/"},
     {"absl/", "pthread.h", "sys/resource.h"}},
    {"proto/support/tls/", {"proto/support/tls/"}, {"absl/status/", "openssl/", "unistd.h"}},
    {"proto/support/input/", {"proto/support/input/"}, {"absl/status/"}},
    {"proto/support/http/",
     {"proto/support/http/", "proto/support/accept_failures.h"},
     {"absl/status/", "absl/synchronization/", "httplib.h", "poll.h", "sys/", "unistd.h"}},
    {"proto/support/text/", {"proto/support/text/"}, {"absl/status/", "iconv.h", "utf8/"}},
    {"proto/support/",
     {"proto/support/"},
     {"absl/", "spdlog/", "sys/", "fcntl.h", "poll.h", "pthread.h", "signal.h", "unistd.h"}},
    {"server/security/",
     {"server/security/", "proto/support/tls/", "ring/"},
     {"absl/base/", "absl/status/", "absl/synchronization/", "absl/time/", "nlohmann/", "spdlog/"}},
    {"server/entry/",
     {"server/entry/", "server/security/", "server/lane/", "server/core/", "storage/format/"},
     {"absl/"}},
    {"server/rpc/",
     {"server/rpc/", "server/entry/", "server/security/", "server/lane/", "server/core/", "ring/",
      "storage/causal/", "storage/format/", "storage/engine.h",
      "storage/store/moment_sums.h",  // a backup reads a snapshot
      "proto/"},
     {"absl/", "grpc/", "grpcpp/", "google/protobuf/", "spdlog/", "netdb.h", "netinet/", "poll.h", "sys/",
      "unistd.h"}},
    {"server/",
     {"server/", "client/console/console.h", "client/console/history.h", "ring/", "storage/", "proto/"},
     {"absl/", "grpc/", "grpcpp/", "google/protobuf/", "spdlog/", "toml++/", "prometheus/", "nlohmann/",
      "sys/", "fcntl.h", "poll.h", "regex.h", "sched.h", "signal.h", "unistd.h"}},
    {"client/examples/", {}, {"absl/", "gyre/"}},
    // What is installed must not drag gRPC or the protocol into the builds of the SDK's users.
    {"client/include/gyre/mocks/", {"gyre/"}, {"absl/status/", "gmock/"}},
    {"client/include/", {"gyre/"}, {"absl/status/"}},
    {"client/sdk/watch/", {"client/sdk/watch/", "gyre/", "ring/"}, {"absl/container/", "absl/status/"}},
    {"client/sdk/",
     {"client/sdk/", "gyre/", "ring/", "proto/"},
     {"absl/", "grpc/", "grpcpp/", "google/protobuf/", "pthread.h", "unistd.h"}},
    {"client/console/",
     {"client/console/", "proto/", "ring/"},
     {"absl/", "grpcpp/", "nlohmann/", "openssl/crypto.h"}},
    // `gyre` links this part, and builds without Boost.
    {"client/common/",
     {"client/common/", "gyre/", "proto/support/", "storage/files/", "storage/format/", "storage/time/"},
     {"absl/", "curl/", "nlohmann/", "openssl/", "pugixml.hpp", "zlib.h", "sys/", "dirent.h", "fcntl.h",
      "poll.h", "spawn.h", "unistd.h"}},
    {"client/gateways/",
     {"client/gateways/", "client/common/", "client/sdk/calls/internal_write.h", "gyre/", "proto/support/",
      "ring/rules.h", "storage/format/sha256.h"},
     {"absl/", "boost/", "CLI/", "nlohmann/", "openssl/", "prometheus/", "spdlog/", "zlib.h", "arpa/", "sys/",
      "poll.h", "pthread.h", "signal.h", "unistd.h"}},
    {"client/backup/",
     {"client/backup/", "client/common/", "client/sdk/", "gyre/", "proto/support/input/",
      "proto/support/text/", "ring/", "storage/causal/", "storage/format/", "storage/time/"},
     {"absl/", "nlohmann/", "openssl/", "sqlite3.h", "zstd.h", "unistd.h"}},
    {"client/cli/",
     {"client/cli/", "client/backup/", "client/common/", "client/console/", "client/sdk/", "gyre/", "ring/",
      "proto/", "storage/files/", "storage/format/register_codec.h", "storage/time/"},
     {"absl/",     "grpc/",         "grpcpp/",    "google/protobuf/", "CLI/",
      "nlohmann/", "openssl/ssl.h", "histedit.h", "toml++/",          "zlib.h",
      "sys/",      "fcntl.h",       "netdb.h",    "poll.h",           "pwd.h",
      "signal.h",  "semaphore.h",   "spawn.h",    "termios.h",        "unistd.h"}},
    {"client/", {}, {}},  // A new part needs a rule of its own.
};

// The rooms of the server, the SDK, the command line and the gateways, each from the bottom. A file
// may include those of its own room, and of the rooms before it.
const std::string_view kRooms[] = {"server/core/base/",
                                   "server/core/layout/",
                                   "server/core/message/",
                                   "server/core/membership/base/",
                                   "server/core/membership/lifecycle/",
                                   "server/core/membership/agreement/",
                                   "server/core/membership/gossip/",
                                   "server/core/membership/",
                                   "server/core/replica/",
                                   "server/core/consensus/",
                                   "server/core/coordinator/",
                                   "server/core/repair/exchange/",
                                   "server/core/repair/",
                                   "server/core/gc/",
                                   "server/core/movement/",
                                   "server/core/heartbeat/",
                                   "server/core/watch/",
                                   "server/core/",
                                   "server/lane/",
                                   "server/security/",
                                   "server/entry/",
                                   "server/rpc/base/",
                                   "server/rpc/peer/",
                                   "server/rpc/kv/",
                                   "server/rpc/admin/",
                                   "server/rpc/",
                                   "server/settings/",
                                   "server/datadir/",
                                   "server/observe/",
                                   "server/",
                                   "client/sdk/base/",
                                   "client/sdk/transport/failover/",
                                   "client/sdk/transport/cluster/",
                                   "client/sdk/transport/",
                                   "client/sdk/watch/",
                                   "client/sdk/calls/",
                                   "client/sdk/lock/",
                                   "client/sdk/collections/",
                                   "client/sdk/admin/",
                                   "client/common/dynamodb/format/",
                                   "client/common/dynamodb/description/",
                                   "client/common/store/",
                                   "client/common/s3/",
                                   "client/backup/format/",
                                   "client/backup/encryption/",
                                   "client/backup/repository/",
                                   "client/backup/prune/",
                                   "client/backup/take/",
                                   "client/backup/restore/",
                                   "client/cli/base/",
                                   "client/cli/data/",
                                   "client/cli/lock/",
                                   "client/cli/import/",
                                   "client/cli/backup/",
                                   "client/cli/cluster/",
                                   "client/cli/shell/",
                                   "client/cli/bench/",
                                   "client/cli/",
                                   "client/gateways/base/",
                                   "client/gateways/http/",
                                   "client/gateways/dynamodb/item/",
                                   "client/gateways/dynamodb/expression/",
                                   "client/gateways/dynamodb/statement/",
                                   "client/gateways/dynamodb/dump/",
                                   "client/gateways/dynamodb/table/",
                                   "client/gateways/dynamodb/rows/",
                                   "client/gateways/dynamodb/protocol/",
                                   "client/gateways/dynamodb/jobs/",
                                   "client/gateways/dynamodb/api/",
                                   "client/gateways/dynamodb/api/statements/",
                                   "client/gateways/dynamodb/api/tables/",
                                   "client/gateways/dynamodb/http/",
                                   "client/gateways/dynamodb/transfer/",
                                   "client/gateways/dynamodb/"};

// What the code of files below `folder` must not say.
struct Ban {
  std::string_view folder;
  std::regex pattern;
  std::string_view instead;
  std::vector<std::string_view> except = {};  // paths that start so
};

const std::regex kImpure(
    "_clock::now|absl::Now|SteadyNow|clock_gettime|gettimeofday|random_device|getrandom|std::rand\\b|"
    "std::(jthread|thread|mutex|shared_mutex|condition_variable|atomic)\\b|absl::Mutex|<grpc|<rocksdb");

const std::regex kOwnTimeOrChance("_clock::now|absl::Now|RandomWord|NewId");

const std::regex kVersionTest(R"re((starts_with\(|[=!<>]= | [<>] )"\d\.\d+\.\d*")re");

// A search in, or a rewrite of, something that is named like a message.
const std::regex kMessageSearch(
    R"re((message|why|cause|obstacle|advice)[_()]*(\.(r?find|starts_with|ends_with|compare)\b| [!=]= "[^"])|)re"
    R"re((StrContains|StartsWith|EndsWith|StrReplaceAll)\([^,]*(message|why|cause|obstacle|advice))re");

const Ban kBans[] = {
    {"server/core/", kImpure, "the arguments of Step and Tick, and the outbox"},
    {"ring/", kImpure, "arguments"},
    {"storage/causal/", kImpure, "arguments"},
    {"storage/format/", kImpure, "arguments"},
    {"client/sdk/transport/cluster/", kImpure, "arguments"},
    {"client/sdk/transport/failover/",
     kImpure,
     "arguments",
     {"client/sdk/transport/failover/client_statistics.h", "client/sdk/transport/failover/outstanding.h",
      "client/sdk/transport/failover/node_health.h", "client/sdk/transport/failover/node_health.cc"}},
    {"client/sdk/watch/", kImpure, "arguments"},
    {"client/sdk/lock/turn_rules", kImpure, "arguments"},
    {"client/backup/take/snapshot_rounds", kImpure, "arguments"},
    {"client/gateways/dynamodb/item/", kImpure, "arguments"},
    {"client/gateways/dynamodb/expression/", kImpure, "arguments"},
    {"client/gateways/dynamodb/statement/", kImpure, "arguments"},
    {"client/gateways/dynamodb/dump/", kImpure, "arguments"},
    {"client/common/dynamodb/format/", kImpure, "arguments"},
    {"client/gateways/dynamodb/rows/", kOwnTimeOrChance, "Cluster::now and Cluster::random"},
    {"client/gateways/dynamodb/protocol/", kOwnTimeOrChance, "Cluster::now and Cluster::random"},
    // The simulator steps the node's operations, and needs to see their state.
    {"server/", std::regex("\\bco_(await|return|yield)\\b"), "a stepped machine or a callback"},
    {"server/", std::regex("^ *Duration \\w+;"), "an initialiser, without which it is not zero"},
    {"server/", kVersionTest, "a row of ring/features.h"},
    {"client/", kVersionTest, "a row of ring/features.h"},
    // The wall clock can be stepped. The exceptions need a time of day, and keep no deadline by it.
    {"",
     std::regex("absl::Now|WithDeadline"),
     "SteadyNow and a timeout, or the cluster's time",
     {"tests/", "client/common/s3/http.cc", "client/common/s3/settings.cc", "client/cli/backup/",
      "client/console/console.cc", "server/security/certificate_watch.cc"}},
    // The exceptions outside tests/ read errors that gRPC and RocksDB report only as text.
    {"",
     kMessageSearch,
     "a Reason or a kind",
     {"tests/", "client/sdk/base/credentials.cc", "client/cli/base/session.cc",
      "storage/rocks/rocks_open.cc"}},
    // Before RocksDB 10.9 they can wait for ever beside an iterator that ends.
    {"", std::regex("\\b(GetSortedWalFiles|GetLiveFilesStorageInfo|CreateCheckpoint)\\b"),
     "a listing of the directory, as storage/rocks/rocks_logs.cc does"},
    {"", std::regex("\\bsleep_(for|until)\\b"), "a deadline"},
};

// The compiler cannot check which fields a std::mutex guards. These files have one; no other may.
const std::vector<std::string_view> kWithPlainMutex = {"client/sdk/base/callbacks.h",
                                                       "client/sdk/base/credentials.cc",
                                                       "client/sdk/base/running.h",
                                                       "client/sdk/base/timer.h",
                                                       "client/sdk/calls/hedge.cc",
                                                       "client/sdk/calls/hedge.h",
                                                       "client/sdk/lock/holding.h",
                                                       "client/sdk/calls/many.cc",
                                                       "client/sdk/calls/session_contexts.h",
                                                       "client/sdk/calls/tracker.h",
                                                       "client/cli/bench/bench_command.cc",
                                                       "client/cli/bench/register_load.h",
                                                       "client/gateways/dynamodb/api/batches.cc",
                                                       "client/gateways/dynamodb/table/turnstile.h",
                                                       "client/gateways/dynamodb/front.h",
                                                       "client/gateways/dynamodb/table/catalog.h",
                                                       "client/gateways/dynamodb/table/cluster.cc",
                                                       "client/gateways/base/server.cc",
                                                       "client/sdk/testing/in_memory.cc",
                                                       "client/sdk/testing/test_clock.h",
                                                       "client/sdk/transport/discovery.h",
                                                       "client/sdk/transport/peer.h",
                                                       "client/sdk/transport/session_stream.h",
                                                       "proto/support/queued_log.h",
                                                       "server/observe/metrics.h",
                                                       "server/security/permissions.h"};

const std::string_view kTopLevel[] = {".ci",
                                      ".clang-format",
                                      ".clang-tidy",
                                      ".flake8",
                                      ".git",
                                      ".github",
                                      ".gitignore",
                                      "ARCHITECTURE.md",
                                      "CHANGELOG.md",
                                      "CMakeLists.txt",
                                      "CMakePresets.json",
                                      "CONTRIBUTING.md",
                                      "LICENSE",
                                      "README.md",
                                      "client",
                                      "deploy",
                                      "docs",
                                      "proto",
                                      "ring",
                                      "server",
                                      "storage",
                                      "tests"};

constexpr size_t kLinesLook = 400;  // worth a look: does it have one job?
constexpr size_t kLinesMax = 800;

struct Source {
  std::string path;  // from the root of the tree
  std::string text;
};

std::vector<std::string> LinesOf(const std::string& text) {
  std::vector<std::string> lines;
  std::istringstream in(text);
  for (std::string line; std::getline(in, line);) lines.push_back(line);
  return lines;
}

bool StartsWithAny(std::string_view text, const std::vector<std::string_view>& prefixes) {
  return std::any_of(prefixes.begin(), prefixes.end(),
                     [&](std::string_view p) { return text.starts_with(p); });
}

const Floor* FloorOf(std::string_view path) {
  for (const Floor& floor : kFloors) {
    if (path.starts_with(floor.folder)) return &floor;
  }
  return nullptr;
}

// The innermost room that contains the file, or the end of kRooms if none does.
const std::string_view* RoomOf(std::string_view path) {
  const std::string_view* innermost = std::end(kRooms);
  for (const std::string_view& room : kRooms) {
    if (!path.starts_with(room)) continue;
    if (innermost == std::end(kRooms) || room.size() > innermost->size()) innermost = &room;
  }
  return innermost;
}

std::string At(const Source& source, size_t line) {
  return source.path + ":" + std::to_string(line + 1) + ": ";
}

std::vector<std::string> CheckIncludes(const Source& source) {
  static const std::regex include("\\s*#\\s*include\\s*([<\"])([^>\"]+)[>\"].*");
  std::vector<std::string> wrong;
  const Floor* const floor = FloorOf(source.path);
  if (floor == nullptr) return wrong;
  const std::vector<std::string> lines = LinesOf(source.text);
  for (size_t i = 0; i < lines.size(); ++i) {
    std::smatch match;
    if (!std::regex_match(lines[i], match, include)) continue;
    const std::string what = match[2];
    const bool ours = match[1] == "\"";
    const bool standard = !ours && what.find_first_of("./") == std::string::npos;
    if (RoomOf(what) != std::end(kRooms) && RoomOf(what) > RoomOf(source.path)) {
      wrong.push_back(At(source, i) + std::string(*RoomOf(source.path)) + " must not include " + what);
    }
    if (standard || StartsWithAny(what, ours ? floor->ours : floor->others)) continue;
    wrong.push_back(At(source, i) + std::string(floor->folder) + " must not include " + what);
  }
  return wrong;
}

std::vector<std::string> CheckBans(const Source& source) {
  std::vector<std::string> wrong;
  if (source.path == "tests/tidy_test.cc") return wrong;           // names what it bans
  if (source.path.starts_with("tests/released/0.")) return wrong;  // stays as its release has put it down
  const std::vector<std::string> lines = LinesOf(source.text);
  for (size_t i = 0; i < lines.size(); ++i) {
    const std::string code = lines[i].substr(0, lines[i].find("//"));
    for (const Ban& ban : kBans) {
      if (StartsWithAny(source.path, ban.except)) continue;
      std::smatch match;
      if (!source.path.starts_with(ban.folder) || !std::regex_search(code, match, ban.pattern)) continue;
      const std::string where = ban.folder.empty() ? "no file" : std::string(ban.folder);
      wrong.push_back(At(source, i) + where + (ban.folder.empty() ? " may" : " must not") + " say " +
                      match.str() + "; use " + std::string(ban.instead));
    }
  }
  return wrong;
}

std::vector<std::string> CheckLocks(const Source& source) {
  const bool may = StartsWithAny(source.path, {"tests/", "client/examples/"}) ||
                   StartsWithAny(source.path, kWithPlainMutex);
  if (may || source.text.find("std::mutex") == std::string::npos) return {};
  return {source.path + ": use absl::Mutex and ABSL_GUARDED_BY, which tests/includes checks"};
}

std::vector<std::string> CheckFirstLine(const Source& source) {
  static const std::regex job("// \\S.{9,}");
  const std::vector<std::string> lines = LinesOf(source.text);
  if (!lines.empty() && std::regex_match(lines[0], job)) return {};
  return {At(source, 0) + "the first line must be a comment that says the file's one job"};
}

std::vector<std::string> CheckLength(const Source& source) {
  const size_t lines = LinesOf(source.text).size();
  if (lines <= kLinesMax) return {};
  return {At(source, kLinesMax) + "a file must not be longer than " + std::to_string(kLinesMax) + " lines"};
}

fs::path Root() { return GYRE_SOURCE_DIR; }

// What a build or a run leaves behind, as .gitignore lists it.
bool IsIgnored(const fs::path& path) {
  const std::string name = path.filename();
  return name.starts_with("build") || name == ".local" || name == "__pycache__" || name.ends_with(".pyc");
}

std::vector<Source> AllSources() {
  const std::set<std::string> extensions = {".h", ".cc", ".proto"};
  std::vector<Source> sources;
  for (auto it = fs::recursive_directory_iterator(Root()); it != fs::recursive_directory_iterator(); ++it) {
    if (it->is_directory() && (IsIgnored(it->path()) || it->path().filename() == ".git")) {
      it.disable_recursion_pending();
    }
    if (!it->is_regular_file() || !extensions.contains(it->path().extension())) continue;
    std::ostringstream text;
    text << std::ifstream(it->path()).rdbuf();
    sources.push_back({fs::relative(it->path(), Root()), text.str()});
  }
  std::sort(sources.begin(), sources.end(), [](const Source& a, const Source& b) { return a.path < b.path; });
  return sources;
}

class TidyTest : public testing::Test {
 protected:
  using Check = std::vector<std::string> (*)(const Source&);
  static void HoldsForAll(Check check) {
    const std::vector<Source> sources = AllSources();
    EXPECT_GT(sources.size(), 10u) << "the tree was not found at " << Root();
    for (const Source& source : sources) {
      for (const std::string& wrong : check(source)) ADD_FAILURE() << wrong;
    }
  }
};

TEST_F(TidyTest, FoldersIncludeOnlyWhatTheyMay) { HoldsForAll(CheckIncludes); }
TEST_F(TidyTest, NothingBannedIsSaid) { HoldsForAll(CheckBans); }
TEST_F(TidyTest, NewLocksCanBeChecked) { HoldsForAll(CheckLocks); }
TEST_F(TidyTest, EveryFileSaysItsJobFirst) { HoldsForAll(CheckFirstLine); }
TEST_F(TidyTest, NoFileAteTheProject) {
  HoldsForAll(CheckLength);
  for (const Source& source : AllSources()) {
    const size_t lines = LinesOf(source.text).size();
    if (lines > kLinesLook) std::cout << "worth a look: " << source.path << " has " << lines << " lines\n";
  }
}

TEST_F(TidyTest, TheRootHoldsNothingElse) {
  for (const auto& entry : fs::directory_iterator(Root())) {
    const std::string name = entry.path().filename();
    const bool known = std::find(std::begin(kTopLevel), std::end(kTopLevel), name) != std::end(kTopLevel);
    EXPECT_TRUE(known || IsIgnored(entry.path()))
        << name << ": is not an entry of the root that kTopLevel knows";
  }
}

// The checks themselves: each finds what it is for, and says it as promised.
TEST_F(TidyTest, ChecksFindWhatTheyAreFor) {
  EXPECT_THAT(CheckIncludes({"storage/bad.cc", "#include \"server/core/node.h\"\n"}),
              ElementsAre("storage/bad.cc:1: storage/ must not include server/core/node.h"));
  EXPECT_THAT(CheckIncludes({"storage/store/store.cc", "#include <vector>\n#include <rocksdb/db.h>\n"}),
              ElementsAre("storage/store/store.cc:2: storage/ must not include rocksdb/db.h"));
  EXPECT_THAT(CheckIncludes({"storage/rocks/rocks_engine.cc", "#include <rocksdb/db.h>\n"}), IsEmpty());
  EXPECT_THAT(CheckIncludes({"server/core/node.cc", "#include \"storage/store/store.h\"\n"}),
              ElementsAre("server/core/node.cc:1: server/core/ must not include storage/store/store.h"));
  EXPECT_THAT(
      CheckIncludes({"server/core/replica/a.h", "#include \"server/core/repair/handoff.h\"\n"}),
      ElementsAre(
          "server/core/replica/a.h:1: server/core/replica/ must not include server/core/repair/handoff.h"));
  EXPECT_THAT(
      CheckIncludes({"server/core/movement/a.h", "#include \"server/core/node.h\"\n"}),
      ElementsAre("server/core/movement/a.h:1: server/core/movement/ must not include server/core/node.h"));
  EXPECT_THAT(
      CheckIncludes({"server/rpc/base/a.h", "#include \"server/rpc/kv/session.h\"\n"}),
      ElementsAre("server/rpc/base/a.h:1: server/rpc/base/ must not include server/rpc/kv/session.h"));
  EXPECT_THAT(CheckIncludes({"client/gateways/dynamodb/api/a.h",
                             "#include \"client/gateways/dynamodb/api/tables/b.h\"\n"}),
              testing::SizeIs(1));
  EXPECT_THAT(CheckIncludes({"server/entry/a.h", "#include <grpcpp/grpcpp.h>\n"}),
              ElementsAre("server/entry/a.h:1: server/entry/ must not include grpcpp/grpcpp.h"));
  EXPECT_THAT(CheckIncludes({"client/sdk/calls/client.cc", "#include \"server/core/node.h\"\n"}),
              ElementsAre("client/sdk/calls/client.cc:1: client/sdk/ must not include server/core/node.h"));
  EXPECT_THAT(CheckIncludes({"client/cli/run.cc", "#include \"server/gyred.h\"\n"}),
              ElementsAre("client/cli/run.cc:1: client/cli/ must not include server/gyred.h"));
  EXPECT_THAT(CheckIncludes({"client/common/a.h", "#include \"client/backup/b.h\"\n"}),
              ElementsAre("client/common/a.h:1: client/common/ must not include client/backup/b.h"));
  EXPECT_THAT(
      CheckIncludes({"client/include/gyre/client.h", "#include <grpcpp/grpcpp.h>\n"}),
      ElementsAre("client/include/gyre/client.h:1: client/include/ must not include grpcpp/grpcpp.h"));
  EXPECT_THAT(
      CheckBans({"server/core/node.cc", "// no\nauto now = std::chrono::steady_clock::now();\n"}),
      ElementsAre(
          "server/core/node.cc:2: server/core/ must not say _clock::now; use the arguments of Step and "
          "Tick, and the outbox"));
  EXPECT_THAT(CheckBans({"server/core/node.cc", "// not even std::mutex\n"}), IsEmpty());
  EXPECT_THAT(CheckBans({"tests/a_test.cc", "  std::this_thread::sleep_for(1s);\n"}),
              ElementsAre("tests/a_test.cc:1: no file may say sleep_for; use a deadline"));
  EXPECT_THAT(CheckBans({"server/lane/a.cc", "due = absl::Now() + kIdle;\n"}), testing::SizeIs(1));
  for (const char* const search :
       {"status.message().find(kPhrase)", "status.error_message().starts_with(kPhrase)",
        "absl::StrContains(cause, kPhrase)", "obstacle.find(kPhrase)", "blocker.why() == \"it is down\""})
    EXPECT_THAT(CheckBans({"client/a.cc", search}), testing::SizeIs(1)) << search;
  EXPECT_THAT(CheckBans({"server/core/a.h", "  Duration lag_;\n"}), testing::SizeIs(1));
  EXPECT_THAT(CheckLocks({"server/a.h", "std::mutex mutex_;\n"}), testing::SizeIs(1));
  EXPECT_THAT(CheckFirstLine({"ring/a.h", "#pragma once\n"}),
              ElementsAre("ring/a.h:1: the first line must be a comment that says the file's one job"));
  EXPECT_THAT(CheckLength({"ring/a.h", std::string(801, '\n')}),
              ElementsAre("ring/a.h:801: a file must not be longer than 800 lines"));
  EXPECT_THAT(CheckLength({"ring/a.h", std::string(800, '\n')}), IsEmpty());
}

}  // namespace
