// Keeps a map of the settings below "shop/" fresh, until somebody puts the key "shop/closed".
#include <cstdio>
#include <gyre/client.h>
#include <map>
#include <string>

int main(int argc, char** argv) {
  using Kind = gyre::WatchEvent::Kind;
  std::map<std::string, std::string> settings;  // what the program goes by; it stays whole during a reset
  std::map<std::string, std::string> told;
  bool listed = false;
  const auto take = [&](const gyre::WatchEvent& event) {
    if (event.kind == Kind::kReset) told.clear();
    if (event.kind != Kind::kKey) listed = event.kind == Kind::kListed;
    if (event.kind == Kind::kKey) told.erase(event.key);
    if (event.state.found()) told[event.key] = event.state.values.back().bytes;  // of siblings, any
    if (!listed) return true;
    settings = told;
    std::printf("%zu settings\n", settings.size());
    return std::fflush(stdout) == 0 && !settings.contains("shop/closed");
  };
  auto client = gyre::Client::Connect({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:7400"}});
  const absl::Status status = client.ok() ? client->Watch({.prefix = "shop/"}, take) : client.status();
  return status.ok() ? 0 : (std::fprintf(stderr, "%s\n", status.ToString().c_str()), 1);
}
