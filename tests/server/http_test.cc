// The HTTP side answers what it promises, refuses a port that is taken, and stops.
#include "server/observe/http.h"

#include <algorithm>
#include <atomic>
#include <gtest/gtest.h>
#include <httplib.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>
#include <vector>

namespace gyre {
namespace {

// A port of the loopback that nothing listens on.
int FreePort() {
  const int fd = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  EXPECT_EQ(bind(fd, reinterpret_cast<sockaddr*>(&address), size), 0);
  EXPECT_EQ(getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size), 0);
  close(fd);
  return ntohs(address.sin_port);
}

std::string Answer(const httplib::Result& result) {
  return result ? std::to_string(result->status) + " " + result->body : "nothing";
}

TEST(HttpTest, ServesUntilItIsDestroyed) {
  std::atomic<bool> ready = false;
  const HttpServer::Hooks hooks = {
      .console =
          [](const HttpRequest& request) {
            return HttpAnswer{request.path == "/" ? 200 : 404, "<!doctype html>\n"};
          },
      .metrics = [] { return std::string("gyre_hints 5\n"); },
      .ready =
          [&] {
            return ready ? absl::OkStatus() : absl::UnavailableError("the cluster has not formed yet");
          }};
  const int port = FreePort();
  const std::string address = "127.0.0.1:" + std::to_string(port);
  auto server = HttpServer::Start(address, hooks);
  ASSERT_TRUE(server.ok()) << server.status();

  httplib::Client client("127.0.0.1", port);
  EXPECT_EQ(Answer(client.Get("/livez")), "200 ok\n");
  EXPECT_EQ(Answer(client.Get("/readyz")), "503 the cluster has not formed yet\n");
  ready = true;
  EXPECT_EQ(Answer(client.Get("/readyz")), "200 ok\n");
  EXPECT_EQ(Answer(client.Get("/metrics")), "200 gyre_hints 5\n");
  EXPECT_EQ(Answer(client.Get("/")), "200 <!doctype html>\n");
  EXPECT_EQ(client.Get("/nothing")->status, 404);

  (*server)->Ask({.console = nullptr, .metrics = nullptr, .ready = [] {
                    return absl::UnavailableError("the store is being rebuilt");
                  }});
  EXPECT_EQ(Answer(client.Get("/livez")), "200 ok\n");
  for (const char* const page : {"/readyz", "/metrics", "/"}) {
    EXPECT_EQ(Answer(client.Get(page)), "503 the store is being rebuilt\n") << page;
  }

  const auto second = HttpServer::Start(address, hooks);
  EXPECT_EQ(second.status().code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(std::string(second.status().message()),
            "HTTP cannot be served at " + address + ": Address already in use");
  server->reset();
  EXPECT_EQ(Answer(client.Get("/livez")), "nothing");
}

// What a server answers to a request without an end, of which it is sent all that it takes.
std::string AnswerToEndless(int port, const std::string& begin, const std::string& more) {
  const int fd = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  EXPECT_EQ(connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
  send(fd, begin.data(), begin.size(), MSG_NOSIGNAL);
  send(fd, more.data(), more.size(), MSG_NOSIGNAL);
  std::string answer(64, '\0');
  const ssize_t got = recv(fd, answer.data(), answer.size(), 0);
  close(fd);
  answer.resize(static_cast<size_t>(std::max<ssize_t>(got, 0)));
  return answer.substr(0, answer.find('\r'));
}

TEST(HttpTest, ARequestHasAnEnd) {
  const HttpServer::Hooks hooks = {
      .console = nullptr, .metrics = nullptr, .ready = [] { return absl::OkStatus(); }};
  const int port = FreePort();
  const auto server = HttpServer::Start("127.0.0.1:" + std::to_string(port), hooks);
  ASSERT_TRUE(server.ok()) << server.status();
  EXPECT_EQ(AnswerToEndless(port, "GET /livez HTTP/1.1\r\nX: ", std::string(16 * 1024 - 24, 'a')),
            "HTTP/1.1 431 Request Header Fields Too Large");
}

TEST(HttpTest, SlowClientsKeepNobodyWaiting) {
  const HttpServer::Hooks hooks = {
      .console = nullptr, .metrics = nullptr, .ready = [] { return absl::OkStatus(); }};
  const int port = FreePort();
  const auto server = HttpServer::Start("127.0.0.1:" + std::to_string(port), hooks);
  ASSERT_TRUE(server.ok()) << server.status();
  std::vector<int> slow;
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  for (int i = 0; i < 20; ++i) {
    slow.push_back(socket(AF_INET, SOCK_STREAM, 0));
    ASSERT_EQ(connect(slow.back(), reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
    ASSERT_EQ(send(slow.back(), "G", 1, MSG_NOSIGNAL), 1);
  }
  EXPECT_EQ(Answer(httplib::Client("127.0.0.1", port).Get("/livez")), "200 ok\n");
  char byte = 0;
  // They all still wait when the answer is there, and are given up at their deadline.
  EXPECT_EQ(recv(slow.back(), &byte, 1, MSG_DONTWAIT), -1);
  EXPECT_EQ(recv(slow.back(), &byte, 1, 0), 0);
  for (const int fd : slow) close(fd);
}

TEST(HttpTest, StoppingRightAfterStartingEnds) {
  const HttpServer::Hooks hooks = {
      .console = nullptr, .metrics = [] { return std::string(); }, .ready = [] { return absl::OkStatus(); }};
  const std::string address = "127.0.0.1:" + std::to_string(FreePort());
  for (int i = 0; i < 50; ++i) {
    const auto server = HttpServer::Start(address, hooks);
    ASSERT_TRUE(server.ok()) << i << ": " << server.status();
  }
}

TEST(HttpTest, AnAddressThatIsNoneIsRefused) {
  EXPECT_EQ(HttpServer::Start("here", {}).status().code(), absl::StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace gyre
