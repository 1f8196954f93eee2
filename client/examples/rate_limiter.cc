// At most three requests a minute for each user, however many servers ask.
// It needs: gyre keyspace create exact --conflict linearizable
#include <cstdio>
#include <gyre/client.h>
#include <string>

namespace {

constexpr int64_t kLimit = 3;

// The first request makes the counter, and so begins the minute. A request that is refused counts nothing.
absl::Status Admit(gyre::Client& client, const std::string& user) {
  const auto count = client.Add("requests:" + user, 1, {.ttl = std::chrono::minutes(1), .highest = kLimit});
  if (count.ok()) {
    std::printf("admitted, %d left\n", static_cast<int>(kLimit - count->sum));
  } else if (absl::IsAborted(count.status())) {
    // gyre::ValueFound(count.status()) has the counter, whose expiry is when the user may try again.
    std::printf("refused\n");
  } else {
    return count.status();
  }
  return absl::OkStatus();
}

}  // namespace

int main(int argc, char** argv) {
  auto client =
      gyre::Client::Connect({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:7400"}, .keyspace = "exact"});
  absl::Status status = client.status();
  for (int request = 0; request < 4 && status.ok(); ++request) status = Admit(*client, "ada");
  return status.ok() ? 0 : (std::fprintf(stderr, "%s\n", status.ToString().c_str()), 1);
}
