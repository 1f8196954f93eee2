// Keeps one signed request under way on each of many connections to a DynamoDB endpoint on loopback, and
// prints their rate.
//
// Usage: dynamodb_load PORT OPERATION CONNECTIONS SECONDS BODIES      BODIES: a file with one JSON body on
// each line
//
// All requests are signed beforehand, because the load shares its cores with what it measures.
#include <absl/time/clock.h>
#include <arpa/inet.h>
#include <array>
#include <cstdio>
#include <fstream>
#include <random>
#include <span>
#include <sys/epoll.h>
#include <unistd.h>

#include "client/gateways/dynamodb/http/signature.h"
#include "client/gateways/dynamodb/item/error.h"

namespace gyre::dynamodb {
namespace {

void Must(bool holds, const std::string& what) {
  if (holds) return;
  std::fprintf(stderr, "dynamodb_load: %s\n", what.c_str());
  std::exit(1);
}

std::vector<std::string> SignedRequests(const std::string& port, const std::string& operation,
                                        const std::string& path) {
  std::vector<std::string> requests;
  std::ifstream bodies(path);
  HttpRequest request = {
      "POST",
      "/",
      {{"content-type", "application/x-amz-json-1.0"},
       {"host", "127.0.0.1:" + port},
       {"x-amz-date", absl::FormatTime("%Y%m%dT%H%M%SZ", absl::Now(), absl::UTCTimeZone())},
       {"x-amz-target", "DynamoDB_20120810." + operation}}};
  while (std::getline(bodies, request.body)) {
    std::string& text = requests.emplace_back("POST / HTTP/1.1\r\n");
    for (const auto& [name, value] : request.headers) text += Join(name, ": ", value, "\r\n");
    text += Join("authorization: ", Sign(request, "dummy", "dummy"),
                 "\r\ncontent-length: ", request.body.size(), "\r\n\r\n", request.body);
  }
  Must(!requests.empty(), path + " has no bodies");
  return requests;
}

bool IsWhole(const std::string& response) {
  const size_t head = response.find("\r\n\r\n");
  const size_t length = response.find("Content-Length: ");
  return head != std::string::npos && length < head &&
         response.size() >= head + 4 + std::stoul(response.substr(length + 16, 12));
}

void Load(const std::vector<std::string>& arguments) {
  const std::vector<std::string> requests = SignedRequests(arguments[0], arguments[1], arguments[4]);
  const sockaddr_in address = {.sin_family = AF_INET,
                               .sin_port = htons(static_cast<uint16_t>(std::stoi(arguments[0]))),
                               .sin_addr = {htonl(INADDR_LOOPBACK)}};
  const int events = epoll_create1(0);
  std::vector<std::pair<int, std::string>> connections(
      std::stoul(arguments[2]));  // the socket, and what has arrived
  for (uint32_t i = 0; i < connections.size(); ++i) {
    const int socket = connections[i].first = ::socket(AF_INET, SOCK_STREAM, 0);
    epoll_event readable = {.events = EPOLLIN, .data = {.u32 = i}};
    Must(connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0 &&
             epoll_ctl(events, EPOLL_CTL_ADD, socket, &readable) == 0,
         "cannot connect");
  }
  std::mt19937_64 random(static_cast<uint64_t>(getpid()));
  const auto send = [&](int socket) {
    const std::string& request = requests[random() % requests.size()];
    Must(write(socket, request.data(), request.size()) == std::ssize(request), "cannot send");
  };
  const absl::Time begun = absl::Now();
  const absl::Time end = begun + absl::Seconds(std::stod(arguments[3]));
  for (const auto& connection : connections) send(connection.first);
  uint64_t answered = 0;
  std::array<epoll_event, 256> ready;
  std::array<char, 16384> input;
  for (size_t awaited = connections.size(); awaited > 0;) {
    const int count = epoll_wait(events, ready.data(), ready.size(), 30'000);
    Must(count > 0, "no answer for 30 seconds");
    const bool goes_on = absl::Now() < end;
    for (const epoll_event& event : std::span(ready.data(), static_cast<size_t>(count))) {
      auto& [socket, response] = connections[event.data.u32];
      const ssize_t bytes = read(socket, input.data(), input.size());
      Must(bytes > 0, "a connection was closed");
      if (!IsWhole(response.append(input.data(), static_cast<size_t>(bytes)))) continue;
      if (!response.starts_with("HTTP/1.1 200")) Must(false, response);
      response.clear();
      ++answered;
      goes_on ? send(socket) : void(--awaited);
    }
  }
  std::printf("%.0f\n", static_cast<double>(answered) / absl::ToDoubleSeconds(absl::Now() - begun));
}

}  // namespace
}  // namespace gyre::dynamodb

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape): only of arguments that are no numbers
  gyre::dynamodb::Must(argc == 6, "usage: dynamodb_load PORT OPERATION CONNECTIONS SECONDS BODIES");
  gyre::dynamodb::Load({argv + 1, argv + argc});
}
