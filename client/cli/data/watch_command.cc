// watch: prints keys as they change.
#include <CLI/CLI.hpp>
#include <csignal>
#include <cstdio>
#include <memory>
#include <poll.h>
#include <thread>
#include <unistd.h>

#include "client/cli/base/help.h"
#include "client/cli/base/options.h"
#include "client/cli/base/session.h"
#include "client/cli/base/text.h"

namespace gyre::cli {
namespace {

struct WatchFlags {
  std::string key;
  std::string prefix;
  bool base64 = false;
  bool from_now = false;
  uint64_t limit = 0;
};

// Text is escaped for a pipe, too. Otherwise a value with a line end could pass for another event.
void PrintEvent(const Session& session, const WatchEvent& event) {
  if (session.json) return session.Print(notation::EventJson(event));
  std::string line = notation::WordOf(event);
  if (event.kind == WatchEvent::Kind::kKey) line += "\t" + Escaped(event.key, /*keeps_layout=*/false);
  for (const Value& value : event.state.values) line += "\t" + Escaped(value.bytes, /*keeps_layout=*/false);
  session.Print(line);
}

// On stderr also as JSON, because a script may take every line of stdout for an event that it knows.
void PrintFreshness(const Session& session, const absl::Status& late) {
  const std::string message = late.ok() ? "the watch is up to date again" : std::string(late.message());
  if (!session.json) return session.Note(message);
  const Json json = {{"up_to_date", late.ok()}, {"message", message}};
  std::fprintf(stderr, "%s\n", json.dump(-1, ' ', false, Json::error_handler_t::replace).c_str());
}

// Without this, `gyre watch | head -1` would last until the next change, which may never come.
void EndWhenNobodyReads(const std::stop_token& stop) {
  constexpr int kLookEveryMs = 100;
  pollfd output = {.fd = STDOUT_FILENO, .events = 0, .revents = 0};
  while (poll(&output, 1, kLookEveryMs) != 1) {
    if (stop.stop_requested()) return;
  }
  if (stop.stop_requested()) return;
  std::signal(SIGPIPE, SIG_DFL);
  std::raise(SIGPIPE);
}

void WatchKeys(Session& session, const WatchFlags& flags) {
  WatchOptions options = {.prefix = flags.base64 ? BytesOfBase64("--prefix", flags.prefix) : flags.prefix,
                          .from_now = flags.from_now};
  if (!flags.key.empty()) options.key = flags.base64 ? BytesOfBase64("KEY", flags.key) : flags.key;
  options.on_freshness = [&](const absl::Status& late) { PrintFreshness(session, late); };
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  const std::jthread pipe_guard(EndWhenNobodyReads);
  uint64_t keys = 0;
  const absl::Status status = client->Watch(options, [&](const WatchEvent& event) {
    PrintEvent(session, event);
    if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) return false;
    return event.kind != WatchEvent::Kind::kKey || ++keys != flags.limit;
  });
  if (!status.ok()) session.Fail(status, Effect::kRead);
}

}  // namespace

void AddWatchCommand(CLI::App& app, Session& session) {
  auto flags = std::make_shared<WatchFlags>();
  CLI::App* watch = app.add_subcommand("watch", "List keys, then print their changes until Ctrl-C");
  CLI::Option* key =
      watch->add_option("KEY", flags->key, "The key to watch (default: all)")->check(NotEmpty());
  watch->add_option("--prefix", flags->prefix, "Only keys with this prefix")
      ->type_name("PREFIX")
      ->excludes(key);
  watch->add_flag("--base64", flags->base64, "Interpret the prefix and keys as base64");
  watch->add_flag("--from-now", flags->from_now, "Skip the initial listing");
  watch->add_option("--limit", flags->limit, "Exit after this many puts and deletes")
      ->type_name("COUNT")
      ->transform(WholeNumber(1, INT64_MAX));
  Explain(*watch,
          "Each line is an event. \"put\" and \"delete\" give the latest state of a key, so quick changes "
          "may be merged. \"reset\" begins a listing of all watched keys, and \"listed\" ends it. The "
          "listing is repeated whenever a change may have been missed. If changes may be delayed, a message "
          "on stderr gives the reason.",
          {{"Follow all keys with a prefix", "gyre watch --prefix config/", Given::kInterrupt},
           {"Wait until a key exists", "gyre watch greeting --limit 1"}});
  watch->callback([&session, flags] { WatchKeys(session, *flags); });
}

}  // namespace gyre::cli
