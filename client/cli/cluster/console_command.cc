// console: the cluster in a browser, with this operator's certificate.
#include <CLI/CLI.hpp>
#include <absl/synchronization/notification.h>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <mutex>
#include <spawn.h>
#include <sys/random.h>
#include <unistd.h>

#include "client/cli/base/help.h"
#include "client/cli/base/options.h"
#include "client/cli/base/session.h"
#include "client/console/console.h"
#include "client/sdk/base/credentials.h"

namespace gyre::cli {
namespace {

struct ConsoleFlags {
  uint16_t port = 0;
  bool no_browser = false;
};

absl::StatusOr<Console::Options> ConsoleOptionsOf(const Session& session) {
  Console::Options options;
  std::array<uint64_t, 2> secret{};
  if (getrandom(secret.data(), sizeof secret, 0) != sizeof secret) {
    return absl::UnavailableError("the system gives no random bytes for the console's token");
  }
  options.token = ToHex(secret[0]) + ToHex(secret[1]);
  for (const std::string& endpoint : session.endpoints) {
    const absl::StatusOr<std::string> address = ReadEndpoint(endpoint);
    if (!address.ok()) return address.status();
    options.endpoints.push_back(*address);
  }
  options.only_endpoints = !session.region.empty();
  if (!session.tls) return options;
  const absl::StatusOr<Credentials> first = MakeCredentials(session.tls);
  if (!first.ok()) return first.status();
  options.pass = [first = *first] {
    const Credentials now = MakeCredentials(first.tls).value_or(first);
    return Console::Pass{now.channel, now.certificate->facts.expires_s};
  };
  const auto whole = [](const std::string& path) { return std::filesystem::absolute(path).string(); };
  options.flags = {"--ca",  whole(session.tls->ca), "--cert", whole(session.tls->certificate),
                   "--key", whole(session.tls->key)};
  return options;
}

bool IsSet(const char* variable) {
  const char* const value = std::getenv(variable);
  return value != nullptr && *value != '\0';
}

// By a file that only this user can read, for all users see the arguments of a program. Where that fails, the
// address that was printed is left.
void OpenInBrowser(const std::string& address, const absl::Notification& opened) {
  if (!IsSet("DISPLAY") && !IsSet("WAYLAND_DISPLAY")) return;
  std::error_code error;
  std::string path = std::filesystem::temp_directory_path(error) / "gyre-console-XXXXXX.html";
  const int file = mkostemps(path.data(), /*suffixlen=*/5, O_CLOEXEC);
  if (file < 0) return;
  dprintf(file, "<!doctype html><meta http-equiv=\"refresh\" content=\"0;url=%s\">\n", address.c_str());
  close(file);
  posix_spawnattr_t own_session;  // so that Ctrl-C here does not end the browser
  posix_spawnattr_init(&own_session);
  posix_spawnattr_setflags(&own_session, POSIX_SPAWN_SETSID);
  posix_spawn_file_actions_t files;  // nor the browser keep the port, or write into the output
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_addclosefrom_np(&files, 0);
  for (int standard = 0; standard <= STDERR_FILENO; ++standard) {
    posix_spawn_file_actions_addopen(&files, standard, "/dev/null", O_RDWR, 0);
  }
  std::string program = "xdg-open";
  const std::array<char*, 3> arguments = {program.data(), path.data(), nullptr};
  if (posix_spawnp(nullptr, arguments[0], &files, &own_session, arguments.data(), environ) == 0) {
    opened.WaitForNotificationWithTimeout(absl::Minutes(1));
  }
  posix_spawn_file_actions_destroy(&files);
  posix_spawnattr_destroy(&own_session);
  unlink(path.c_str());
}

void ServeConsole(Session& session, const ConsoleFlags& flags) {
  // What is wrong with the address or the certificate is told here, where it was typed.
  if (const auto stats = session.Admin().NodeStats(); !stats.ok())
    return session.Fail(stats.status(), Effect::kRead);
  const absl::StatusOr<Console::Options> options = ConsoleOptionsOf(session);
  if (!options.ok()) return session.Fail(options.status(), Effect::kRead);
  const std::unique_ptr<Console> console = Console::Make(*options);
  absl::Notification opened;
  std::once_flag once;
  const auto serve = [&](const HttpRequest& request) {
    HttpAnswer answer = console->Serve(request);
    if (answer.status == 200) std::call_once(once, [&] { opened.Notify(); });
    return answer;
  };
  const auto listener = HttpListener::Start("127.0.0.1", flags.port, serve,
                                            [&](const std::string& sentence) { session.Note(sentence); });
  if (!listener.ok()) {
    return session.FailHere(absl::UnavailableError(
        "the console cannot listen at 127.0.0.1:" + std::to_string(flags.port) + ": " +
        std::string(listener.status().message()) + "; choose another --port, or none"));
  }
  const std::string address =
      "http://127.0.0.1:" + std::to_string((*listener)->port()) + "/" + options->token + "/";
  if (session.json) {
    session.Print(Json{{"url", address}});
  } else {
    session.Print(address);
  }
  if (std::fflush(stdout) != 0) return;
  session.Narrate(
      "the console is at that address until Ctrl-C; anyone on this machine who knows it can see the cluster");
  if (!flags.no_browser) OpenInBrowser(address, opened);
  while (true) pause();
}

}  // namespace

void AddConsoleCommand(CLI::App& app, Session& session) {
  CLI::App* console = app.add_subcommand("console", "Open a dashboard of the cluster in your browser");
  const auto flags = std::make_shared<ConsoleFlags>();
  console->add_option("--port", flags->port, "Listen on this port of 127.0.0.1 (default any free one)")
      ->type_name("PORT")
      ->transform(WholeNumber(1, 65535));
  console->add_flag("--no-browser", flags->no_browser, "Only print the address");
  Explain(*console, "The console shows what is wrong, since when, and what to do. It runs until Ctrl-C.",
          {{"Print an address to open yourself", "gyre console --no-browser", Given::kInterrupt}});
  console->callback([&session, flags] { ServeConsole(session, *flags); });
}

}  // namespace gyre::cli
