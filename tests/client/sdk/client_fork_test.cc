// A client in a process that was forked from its own: an error at once, and nothing that hangs.
#include <gtest/gtest.h>
#include <optional>
#include <sys/wait.h>
#include <unistd.h>

#include "gyre/admin.h"
#include "gyre/client.h"
#include "tests/client/sdk/fake_kv.h"
#include "tests/client/sdk/mock_connection.h"

namespace gyre {
namespace {

constexpr int kPassed = 42;
constexpr unsigned int kChildSecondsMax = 20;  // then a signal ends it

// What `child` returned in a forked process; false if it ended in another way, or never.
bool InChild(const std::function<bool()>& child) {
  const pid_t pid = fork();
  if (pid == 0) {
    alarm(kChildSecondsMax);
    _exit(child() ? kPassed : 1);
  }
  int status = 0;
  return waitpid(pid, &status, 0) == pid && WIFEXITED(status) && WEXITSTATUS(status) == kPassed;
}

bool Refused(const absl::Status& status) {
  return absl::IsFailedPrecondition(status) && status.message().find("fork before") != std::string::npos;
}

// Of each kind one call, synchronous and asynchronous.
bool RefusesAll(Client& client) {
  int refused = 0;
  const auto count = [&](const auto& result) { refused += Refused(result.status()) ? 1 : 0; };
  client.AsyncPut("k", "v", {}, count);
  client.AsyncGet("k", {}, count);
  client.AsyncDelete("k", {}, count);
  client.AsyncScan({}, "", count);
  const auto resolve = [](const auto&) { return "v"; };
  client.AsyncUpdate("k", resolve, {},
                     [&](const absl::Status& status) { refused += Refused(status) ? 1 : 0; });
  return refused == 5 && Refused(client.Put("k", "v").status()) && Refused(client.Get("k").status()) &&
         Refused(client.Delete("k").status()) && Refused(client.Update("k", resolve)) &&
         Refused(client.Scan({}, [](const ScanRow&) { return true; }));
}

TEST(Fork, AClientIsOfItsProcess) {
  const auto mock = std::make_shared<MockConnection>(1);
  mock->when_unscripted = {Fate::kAnswered, absl::OkStatus(), PutResult{}};
  Client client(mock, {.read_your_writes = true});
  EXPECT_TRUE(InChild([&] { return RefusesAll(client) && mock->sent.empty(); }));
  EXPECT_TRUE(client.Put("k", "v").ok());
  // One that is made in the child is of the child, and not of the child's.
  EXPECT_TRUE(InChild([&] {
    Client own(mock, {});
    return own.Put("k", "v").ok() && InChild([&] { return RefusesAll(own); });
  }));
}

TEST(Fork, WithSessionsOpenNothingHangs) {
  FakeKv node(Echo);
  const Options options{.endpoints = {node.address()}};
  std::optional<Client> client = *Client::Connect(options);
  ASSERT_TRUE(client->Put("k", "v").ok());
  EXPECT_TRUE(InChild([&] {
    if (!RefusesAll(*client)) return false;
    client.reset();
    AdminClient admin({node.address()}, std::chrono::seconds(10), std::nullopt);
    return Refused(Client::Connect(options).status()) && Refused(admin.ClusterStatus().status());
  }));
  EXPECT_TRUE(client->Put("k", "v").ok());
}

}  // namespace
}  // namespace gyre
