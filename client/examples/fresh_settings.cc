// Keeps the settings below "shop/" fresh, until somebody puts the key "shop/closed".
#include <cstdio>
#include <gyre/watched_map.h>

int main(int argc, char** argv) {
  const auto client = gyre::Client::Connect({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:7400"}});
  const auto settings = client.ok() ? gyre::WatchedMap::Open(*client, {.prefix = "shop/"}) : client.status();
  if (!settings.ok()) return std::fprintf(stderr, "%s\n", settings.status().ToString().c_str()), 1;

  for (;;) {
    const gyre::WatchedMap::Contents now = settings->Snapshot();
    if (!now.status.ok()) std::fprintf(stderr, "may be outdated: %s\n", now.status.ToString().c_str());
    std::printf("%zu settings\n", now.values.size());
    if (std::fflush(stdout) != 0 || now.values.contains("shop/closed")) return 0;
    settings->WaitForChange(now.revision, std::chrono::hours(1)).IgnoreError();
  }
}
