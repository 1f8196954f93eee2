// Uses of the installed SDK that its examples do not make: application USE ENDPOINT.
#include <cstdio>
#include <gyre/admin.h>
#include <gyre/client.h>
#include <gyre/version.h>
#include <string>

namespace {

int Members(const std::string& endpoint) {
  const auto info = gyre::AdminClient({endpoint}, std::chrono::seconds(5), {}).ClusterStatus();
  if (!info.ok()) return std::fprintf(stderr, "%s\n", info.status().ToString().c_str()), 1;
  std::printf("%zu members, client %s\n", info->nodes.size(), gyre::kVersion);
  return 0;
}

// The errors of the library are values that programs can tell apart.
int Refused() {
  const auto client = gyre::Client::Connect({});
  std::printf("%s\n", client.status().ToString().c_str());
  return absl::IsInvalidArgument(client.status()) ? 0 : 1;
}

// Of five keys two go by their names, and two by their prefix.
int Deletes(const std::string& endpoint) {
  auto client = gyre::Client::Connect({.endpoints = {endpoint}});
  if (!client.ok()) return 1;
  for (const char* key : {"d/a", "d/b", "d/c1", "d/c2", "d/e"}) {
    if (!client->Put(key, "v").ok()) return 1;
  }
  if (!absl::IsInvalidArgument(client->DeleteMany({"d/e"}, {.context = "c"}))) return 1;
  if (!absl::IsInvalidArgument(client->DeleteMany({"d/none", ""}))) return 1;
  if (!client->DeleteMany({"d/a", "d/b", "d/none"}).ok() || client->DeletePrefix("d/c").value_or(0) != 2)
    return 1;
  const auto print = [](const gyre::ScanRow& row) { return std::printf("%s\n", row.key.c_str()) > 0; };
  return client->Scan({.prefix = "d/"}, print).ok() ? 0 : 1;
}

// What failed for want of replicas says how many answered.
int TooFew(const std::string& endpoint) {
  auto client = gyre::Client::Connect({.endpoints = {endpoint}, .timeout = std::chrono::seconds(2)});
  if (!client.ok()) return 1;
  const absl::Status put = client->Put("k", "v", {.w = gyre::Replicas::All()}).status();
  const absl::Status get = client->Get("k", {.r = gyre::Replicas::All()}).status();
  for (const absl::Status& status : {put, get}) {
    const auto acknowledgements = gyre::AcknowledgementsOf(status);
    if (!acknowledgements) return std::fprintf(stderr, "%s\n", status.ToString().c_str()), 1;
    std::printf("%u of %u\n", acknowledgements->got, acknowledgements->needed);
  }
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  const std::string use = argv[1];
  const std::string endpoint = argv[2];
  if (use == "members") return Members(endpoint);
  if (use == "deletes") return Deletes(endpoint);
  if (use == "refused") return Refused();
  if (use == "too_few") return TooFew(endpoint);
  return 2;
}
