// The console's routes, and the thread that surveys the cluster while somebody looks.
#include "client/console/console.h"

#include <absl/strings/escaping.h>
#include <absl/synchronization/mutex.h>
#include <absl/time/clock.h>
#include <algorithm>
#include <thread>
#include <utility>

#include "client/console/documents.h"
#include "client/console/guard.h"
#include "client/console/page_files.h"
#include "client/console/questions.h"

namespace gyre {
namespace {

constexpr absl::Duration kNewsAwaited = absl::Seconds(2);
constexpr int kWaitersMax = 16;     // the other threads of the port stay free for probes and scrapes
constexpr int kEndpointsTried = 4;  // in a round; the next one goes on with others

constexpr std::pair<const char*, const char*> kTypes[] = {{".html", "text/html; charset=utf-8"},
                                                          {".css", "text/css; charset=utf-8"},
                                                          {"js", "text/javascript; charset=utf-8"},
                                                          {".svg", "image/svg+xml"}};

int64_t NowMs() { return absl::ToUnixMillis(absl::Now()); }
HttpAnswer AsJson(std::string document) { return {200, std::move(document), "application/json"}; }

HttpAnswer FileAt(const std::string& path) {
  HttpAnswer answer = {200, std::string(PageFile(path))};
  if (answer.body.empty()) return {404, "there is no such page\n"};
  for (const auto& [ending, type] : kTypes) {
    if (path.ends_with(ending)) answer.type = type;
  }
  return answer;
}

std::string Parameter(const HttpRequest& request, const std::string& name) {
  const auto found = request.query.find(name);
  return found == request.query.end() ? "" : found->second;
}

class RunningConsole final : public Console {
 public:
  explicit RunningConsole(Options options) : options_(std::move(options)), thread_([this] { Loop(); }) {}
  ~RunningConsole() override {
    Stop();
    thread_.join();
  }

  void Stop() override {
    const absl::MutexLock lock(&mutex_);
    stopping_ = true;
  }

  HttpAnswer Serve(const HttpRequest& request) override {
    const absl::StatusOr<std::string> path = AdmittedPath(request, options_.token);
    if (!path.ok()) return {403, std::string(path.status().message()) + "\n"};
    if (*path == "api/locate")
      return Locate(Parameter(request, "keyspace"), Parameter(request, "key_base64"));
    if (*path == "api/history" && request.query.contains("node"))
      return HistoryOf(Parameter(request, "node"));
    if (!path->empty() && !path->starts_with("api/")) return FileAt(*path);
    const absl::MutexLock lock(&mutex_);
    if (*path == "api/cluster") return News(Parameter(request, "after"));
    if (*path == "api/history") return AsJson(HistoryDocument(survey_.HistoryOfAll()));
    if (*path == "api/ring") return AsJson(RingDocument(survey_));
    if (*path == "api/keys") return AsJson(KeysDocument(survey_, /*names_keys=*/!options_.token.empty()));
    if (!path->empty()) return FileAt(*path);
    wanted_ = true;  // while the browser loads the rest
    return FileAt("index.html");
  }

 private:
  // A fresh document, other than the one of that time; 204 where none comes soon.
  HttpAnswer News(const std::string& after) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (waiters_ == kWaitersMax) return {503, "too many browsers look at this console; try again\n"};
    const int64_t known_ms = document_ms_;
    if (std::to_string(known_ms) == after ||
        std::abs(NowMs() - known_ms) > absl::ToInt64Milliseconds(kNewsAwaited)) {
      const auto came = [&]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
        return stopping_ || document_ms_ != known_ms;
      };
      wanted_ = true;
      ++waiters_;
      mutex_.AwaitWithTimeout(absl::Condition(&came), kNewsAwaited);
      --waiters_;
      if (document_ms_ == known_ms) return {204};
    }
    return AsJson(document_);
  }

  // With percent signs, a long key would exceed the limit for a URL.
  HttpAnswer Locate(const std::string& keyspace, const std::string& key_base64) {
    std::string key;
    if (!absl::WebSafeBase64Unescape(key_base64, &key)) return {400, "the key is not valid base64\n"};
    absl::ReleasableMutexLock lock(&mutex_);
    const auto& keyspaces = survey_.status.topology().keyspaces();
    if (std::none_of(keyspaces.begin(), keyspaces.end(),
                     [&](const v1::Keyspace& each) { return each.name() == keyspace; })) {
      return {404, "there is no such keyspace\n"};
    }
    const std::string endpoint = survey_.endpoint;
    lock.Release();
    v1::LocateRequest request;
    request.set_keyspace(keyspace);
    request.set_key(key);
    v1::LocateReply reply;
    const grpc::Status status = questions_.Locate(endpoint, request, reply);
    if (!status.ok()) return {502, status.error_message()};
    const absl::MutexLock again(&mutex_);
    return AsJson(LocationDocument(survey_, keyspace, reply));
  }

  // By its id: a browser cannot make the console call an address of its choice.
  HttpAnswer HistoryOf(const std::string& id) {
    std::vector<Questions::OfNode> asked;
    {
      const absl::MutexLock lock(&mutex_);
      for (const v1::Node& node : survey_.status.topology().nodes()) {
        if (node.id() == id && node.state() == v1::Node::UP) asked.push_back({.address = node.address()});
      }
    }
    if (asked.empty()) return {404, "Each node keeps its own last hour, and this one is not up."};
    questions_.AskNodes(asked);
    if (!asked[0].status.ok()) return {502, "The node does not answer: " + asked[0].status.error_message()};
    return AsJson(HistoryDocument(asked[0].stats.history()));
  }

  void Loop() {
    while (AwaitInterest()) {
      const Pass pass = options_.pass();
      questions_.Use(pass.credentials);
      if (AskStatus()) AskNodes();
      const absl::MutexLock lock(&mutex_);
      document_ms_ = NowMs();
      document_ = ClusterDocument(survey_, document_ms_, options_.flags, pass.expires_s, options_.served_by);
      wanted_ = false;
      // A round costs what the cluster is large, and so does the rest after it.
      mutex_.AwaitWithTimeout(absl::Condition(&stopping_),
                              absl::Milliseconds(700 + 3 * survey_.status.topology().nodes_size() / 2));
    }
  }

  bool AwaitInterest() {
    const auto due = [this]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return wanted_ || stopping_; };
    const absl::MutexLock lock(&mutex_);
    mutex_.Await(absl::Condition(&due));
    return !stopping_;
  }

  // Of the node that told the last one, for as long as it sees most of the cluster: else it may be the one
  // that is cut off, and of several the one counts that sees most.
  bool AskStatus() {
    std::vector<std::string> others = options_.endpoints;
    absl::ReleasableMutexLock lock(&mutex_);
    for (const v1::Node& node : survey_.status.topology().nodes()) {
      if (!options_.only_endpoints && node.member() && !node.given_up() && !node.address().empty())
        others.push_back(node.address());
    }
    const std::string first = survey_.endpoint.empty() ? others.front() : survey_.endpoint;
    const bool brief = survey_.BriefWillDo(NowMs());
    lock.Release();
    std::erase(others, first);
    Told best = StatusOf(first, brief);
    for (size_t i = 1; best.up <= 0.5 && i < kEndpointsTried && i <= others.size(); ++i) {
      Told other = StatusOf(others[next_other_++ % others.size()], brief);
      if (other.up > best.up) best = std::move(other);
    }
    if (best.status.ok() && Take(best, brief)) return true;
    if (best.status.ok()) best = StatusOf(best.address, /*brief=*/false);
    if (best.status.ok()) return Take(best, /*brief=*/false);
    if (best.status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED) patience_ = std::chrono::seconds(5);
    const absl::MutexLock again(&mutex_);
    survey_.error = best.address + ": " + best.status.error_message();
    return false;
  }

  struct Told {
    std::string address;
    grpc::Status status = grpc::Status::CANCELLED;
    v1::ClusterStatusReply reply;
    double up = -1;  // the share of the members that it sees; 0: it is of no cluster, or of another one
  };

  Told StatusOf(const std::string& address, bool brief) {
    Told told = {.address = address};
    if (const absl::MutexLock lock(&mutex_); stopping_) return told;
    told.status = questions_.Status(address, brief, patience_, told.reply);
    if (!told.status.ok()) return told;
    double members = 0;
    double up = 0;
    for (const v1::Node& node : told.reply.topology().nodes()) {
      members += node.member() && !node.given_up() ? 1 : 0;
      up += node.member() && node.state() == v1::Node::UP ? 1 : 0;
    }
    const absl::MutexLock lock(&mutex_);
    const v1::Topology& known = survey_.status.topology();
    const v1::Topology& topology = told.reply.topology();
    if (std::ranges::count(known.former_cluster_ids(), topology.cluster_id()) > 0) {
      told.status = {grpc::StatusCode::FAILED_PRECONDITION,
                     "it was left behind by a take-over: stop it for good"};
    } else if (std::ranges::count(topology.former_cluster_ids(), known.cluster_id()) > 0) {
      told.up = 1;  // it has taken over, and counts however few it sees
    } else {
      const bool ours = known.cluster_id() == 0 || known.cluster_id() == topology.cluster_id();
      told.up = up > 0 && ours ? up / members : 0;
    }
    return told;
  }

  bool Take(Told& told, bool brief) {
    const absl::MutexLock lock(&mutex_);
    survey_.endpoint = told.address;
    return survey_.TakeStatus(std::move(told.reply), brief, NowMs());
  }

  void AskNodes() {
    absl::ReleasableMutexLock lock(&mutex_);
    std::vector<Questions::OfNode> asked = QuestionsFor(survey_, survey_.NextToAsk(NowMs()));
    lock.Release();
    questions_.AskNodes(asked);
    const absl::MutexLock again(&mutex_);
    TakeAnswers(std::move(asked), NowMs(), survey_);
  }

  const Options options_;
  Questions questions_;
  size_t next_other_ = 0;             // of the thread
  std::chrono::seconds patience_{1};  // the same; longer once none has answered within it
  absl::Mutex mutex_;                 // never held while a node is asked
  Survey survey_ ABSL_GUARDED_BY(mutex_);
  std::string document_ ABSL_GUARDED_BY(mutex_);
  int64_t document_ms_ ABSL_GUARDED_BY(mutex_) = 0;
  int waiters_ ABSL_GUARDED_BY(mutex_) = 0;
  bool wanted_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace

std::unique_ptr<Console> Console::Make(Options options) {
  return std::make_unique<RunningConsole>(std::move(options));
}

}  // namespace gyre
