// cluster status: asks the cluster and each of its nodes, once or until it is healthy.
#include <CLI/CLI.hpp>
#include <absl/time/time.h>
#include <cstdio>
#include <memory>
#include <unistd.h>

#include "client/cli/base/help.h"
#include "client/cli/base/node_name.h"
#include "client/cli/base/pause.h"
#include "client/cli/base/progress.h"
#include "client/cli/base/text.h"
#include "client/cli/cluster/status_output.h"
#include "client/console/questions.h"
#include "client/sdk/admin/wire_status.h"
#include "client/sdk/base/credentials.h"
#include "storage/time/steady_now.h"

namespace gyre::cli {
namespace {

struct StatusFlags {
  bool watch = false;
  bool check = false;
  bool wait = false;
  std::string max_wait = "5m";
};

struct Examination {
  ClusterInfo info;
  health::Health report;
  int64_t now_ms = 0;

  bool healthy() const { return report.verdict == "healthy"; }
};

// Gossip carries no disks, clocks or certificates, so every node that is up is asked for its own.
void AskEachNode(const Credentials& credentials, std::chrono::milliseconds timeout, Survey& survey) {
  constexpr size_t kAtOnceMax = 256;  // A process often has only 1,024 file descriptors.
  Questions questions;
  questions.Use(credentials.channel);
  const std::vector<v1::Node> nodes = survey.NextToAsk(survey.status_ms, SIZE_MAX);
  for (size_t first = 0; first < nodes.size(); first += kAtOnceMax) {
    std::vector<Questions::OfNode> asked =
        QuestionsFor(survey, std::span(nodes).subspan(first, std::min(kAtOnceMax, nodes.size() - first)));
    for (Questions::OfNode& each : asked)
      each.history_after_ms = static_cast<uint64_t>(survey.status_ms) - 3 * History::kStepMs;
    questions.AskNodes(asked, timeout);
    TakeAnswers(std::move(asked), survey.status_ms, survey);
  }
}

absl::StatusOr<Examination> Examine(const Session& session) {
  AdminClient admin = session.Admin();
  absl::StatusOr<WireStatus> status = WireStatus::Fetch(admin);
  if (!status.ok()) return status.status();
  const absl::StatusOr<Credentials> credentials = MakeCredentials(session.tls);
  if (!credentials.ok()) return credentials.status();
  const int64_t now_ms = status->now_ms != 0
                             ? static_cast<int64_t>(status->now_ms)
                             : absl::ToUnixMillis(absl::FromChrono(std::chrono::system_clock::now()));
  ClusterInfo info = status->Info();
  Survey survey;
  survey.endpoint = status->endpoint;
  survey.TakeStatus(std::move(status->reply), /*brief=*/false, now_ms);
  AskEachNode(*credentials, session.timeout / 2, survey);
  const int64_t own_expiry_s = credentials->certificate ? credentials->certificate->facts.expires_s : 0;
  return Examination{std::move(info), health::HealthOf(survey, now_ms, own_expiry_s), now_ms};
}

ExitCode ExitCodeOfVerdict(const Examination& found) {
  return found.healthy() ? kDone : found.report.verdict == "unavailable" ? kUnavailable : kOtherFailure;
}

void ShowStatus(Session& session, const absl::StatusOr<Examination>& found, bool check) {
  if (!found.ok()) return session.Fail(found.status(), Effect::kRead);
  PrintStatus(session, found->info, found->report, found->now_ms);
  if (check) session.exit_code = ExitCodeOfVerdict(*found);
}

void AwaitHealth(Session& session, const std::string& max_wait) {
  const std::optional<std::chrono::milliseconds> limit = ParseDuration(max_wait);
  if (!limit) throw CLI::ValidationError("--max-wait", "must be like 30s, 5m or 2h");
  const absl::Time deadline = SteadyNow() + absl::FromChrono(*limit);
  std::string said;
  absl::StatusOr<Examination> found = Examine(session);
  // Nodes that do not answer may be starting. A wrong certificate or address does not get better.
  while (SteadyNow() < deadline &&
         (found.ok() ? !found->healthy() : ExitCodeOf(found.status(), Effect::kRead) == kUnavailable)) {
    std::string kind = "unreachable";
    std::string why(found.status().message());
    if (found.ok() && !found->report.findings.empty()) {
      kind = found->report.findings[0].kind;
      why = NodeLabels(found->info).InText(found->report.findings[0].title);
    }
    if (std::exchange(said, kind) != kind) session.Narrate("waiting: " + why);
    // Each look asks every node, so a large cluster gets more rest.
    const size_t nodes = found.ok() ? found->info.nodes.size() : 0;
    Pause(std::min(absl::Milliseconds(500 + 10 * nodes), deadline - SteadyNow()));
    found = Examine(session);
  }
  ShowStatus(session, found, /*check=*/true);
  if (!found.ok() || found->healthy()) return;
  session.Fail(ExitCodeOfVerdict(*found), "DEADLINE_EXCEEDED",
               "the cluster is still " + found->report.verdict + " after " + max_wait +
                   "; fix its problems, or raise --max-wait");
}

// Until interrupted, or nobody reads any more. On a terminal the newest stands alone.
void WatchStatus(Session& session) {
  constexpr absl::Duration kLookEvery = absl::Seconds(2);
  const bool terminal = ObeysCodes(STDOUT_FILENO);
  while (std::ferror(stdout) == 0) {
    const absl::StatusOr<Examination> found = Examine(session);
    if (terminal) std::fputs("\x1b[H\x1b[2J", stdout);
    ShowStatus(session, found, /*check=*/false);
    std::fflush(stdout);
    Pause(kLookEvery);
  }
}

}  // namespace

void AddStatusCommand(CLI::App& cluster, Session& session) {
  CLI::App* status =
      cluster.add_subcommand("status", "Show whether the cluster is healthy, its problems, and its nodes");
  const auto flags = std::make_shared<StatusFlags>();
  CLI::Option* const check =
      status->add_flag("--check", flags->check, "Exit with 0 if healthy, 5 if unavailable, and 1 otherwise");
  CLI::Option* const wait =
      status->add_flag("--wait", flags->wait, "Wait until the cluster is healthy; implies --check");
  status->add_option("--max-wait", flags->max_wait, "The timeout for --wait (default 5m)")
      ->type_name("DURATION")
      ->needs(wait);
  status->add_flag("--watch", flags->watch, "Refresh every two seconds, until Ctrl-C")
      ->excludes(check)
      ->excludes(wait);
  Explain(*status,
          "The verdict is one of:\n"
          "  healthy      All members are up and serving. There may be warnings.\n"
          "  recovering   Hints, a refill or a rebalance are in progress; no action is needed.\n"
          "  degraded     An operator must act, but every key has a quorum.\n"
          "  unavailable  Some keys cannot be read or written.\n"
          "Each problem is listed with the steps to fix it. In a pipe, the table comes first, and has more "
          "columns.",
          {{"Check the cluster's health", "gyre cluster status"},
           {"In a script, wait until a restarted node has caught up",
            "gyre cluster status --wait --max-wait 10m"},
           {"Raise an alert unless the cluster is healthy",
            "gyre cluster status --check >/dev/null || echo 'Gyre needs attention'"},
           {"Print only the verdict", "gyre cluster status -o json | jq -r .verdict"}});
  status->callback([&session, flags] {
    if (flags->watch) return WatchStatus(session);
    if (flags->wait) return AwaitHealth(session, flags->max_wait);
    ShowStatus(session, Examine(session), flags->check);
  });
}

}  // namespace gyre::cli
