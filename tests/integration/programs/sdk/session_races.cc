// session_races HOST:PORT: races 100 logouts of the example's session store against requests.
#include <future>
#include <unistd.h>

#define main ExampleMain
#include "client/examples/session_store.cc"  // NOLINT(bugprone-suspicious-include): the example has no header.
#undef main

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  const auto client = gyre::Client::Connect({.endpoints = {argv[1]}, .keyspace = "exact"});
  if (!client.ok()) return 1;
  SessionStore sessions(*client, std::chrono::minutes(30));
  int undone = 0;
  for (int race = 0; race < 100; ++race) {
    const std::string id = std::to_string(getpid()) + "-" + std::to_string(race);
    if (!sessions.Begin(id, "ada").ok()) return 1;
    auto logout = std::async(std::launch::async, [&] { return sessions.End(id); });
    const bool touched = sessions.Touch(id).ok();
    if (!logout.get().ok() || !touched) return 1;
    const absl::StatusOr<std::optional<std::string>> user = sessions.Touch(id);
    if (!user.ok()) return 1;
    undone += user->has_value() ? 1 : 0;
  }
  std::printf("%d of 100 logouts were undone\n", undone);
  return 0;
}
