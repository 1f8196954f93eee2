// The listener, and the threads that run the event loops.
#include "client/gateways/base/server.h"

#include <absl/synchronization/notification.h>
#include <atomic>
#include <boost/asio/basic_socket_acceptor.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <ctime>
#include <filesystem>
#include <mutex>
#include <pthread.h>
#include <thread>
#include <tuple>
#include <utility>

#include "client/gateways/base/connection.h"
#include "client/gateways/base/strings.h"

namespace gyre::gateway {
namespace {

namespace asio = boost::asio;

constexpr std::chrono::milliseconds kTimeCheckInterval{250};
constexpr std::chrono::milliseconds kAcceptPause{100};
constexpr int kEventsPerTurn = 512;
// Each event of a large reply may turn an item into JSON. Requests that have arrived must not wait for all.
constexpr std::chrono::milliseconds kTurnTimeMax{10};

void RunAfter(asio::io_context& io, std::chrono::microseconds time, std::function<void()> task) {
  const auto timer = std::make_shared<asio::steady_timer>(io, time);
  timer->async_wait([timer, task = std::move(task)](const boost::system::error_code&) { task(); });
}

using Acceptor = asio::basic_socket_acceptor<asio::generic::stream_protocol>;

// The socket of a process that has ended stays in the file system, and would prevent the next start.
void RemoveIfStale(asio::io_context& io, const std::string& path) {
  std::error_code ignored;
  if (!std::filesystem::is_socket(path, ignored)) return;
  boost::system::error_code error;
  std::ignore = asio::local::stream_protocol::socket(io).connect(path, error);
  if (error == asio::error::connection_refused) std::filesystem::remove(path, ignored);
}

class AsioServer final : public HttpServer {
 public:
  explicit AsioServer(HttpOptions options)
      : shared_{std::move(options)}, loops_(shared_.options.threads), acceptor_(loops_.front().io) {}

  // Throws what Asio does.
  void Listen() {
    const HttpOptions& options = shared_.options;
    asio::io_context& io = loops_.front().io;
    if (options.unix_socket.empty()) {
      const asio::ip::tcp::endpoint endpoint(asio::ip::make_address(options.host), options.port);
      acceptor_ = Acceptor(io, endpoint, /*reuse_addr=*/true);
    } else {
      RemoveIfStale(io, options.unix_socket);
      const Acceptor::endpoint_type path = asio::local::stream_protocol::endpoint(options.unix_socket);
      acceptor_ = Acceptor(io, path);
    }
  }

  absl::Status UseCertificate(const std::string& chain, const std::string& key) override {
    auto context = std::make_shared<asio::ssl::context>(asio::ssl::context::tls_server);
    SSL_CTX_set_min_proto_version(context->native_handle(), TLS1_2_VERSION);
    SSL_CTX_set_default_passwd_cb(context->native_handle(),
                                  [](char*, int, int, void*) { return 0; });  // or it asks the terminal
    try {
      context->use_certificate_chain(asio::buffer(chain));
      context->use_private_key(asio::buffer(key), asio::ssl::context::pem);
    } catch (const boost::system::system_error& error) {
      return absl::InvalidArgumentError(
          "they are not a certificate and its key, in PEM and without a password: " + error.code().message());
    }
    if (SSL_CTX_check_private_key(context->native_handle()) != 1)
      return absl::InvalidArgumentError("the key does not belong to the certificate");
    const X509* const certificate = SSL_CTX_get0_certificate(context->native_handle());
    const std::lock_guard lock(tls_mutex_);
    if (tls_ != nullptr && X509_cmp_current_time(X509_get0_notAfter(certificate)) <= 0)
      return absl::InvalidArgumentError("the certificate has expired");
    if (tls_ != nullptr && X509_cmp_current_time(X509_get0_notBefore(certificate)) >= 0)
      return absl::InvalidArgumentError("the certificate is not valid yet");
    std::tm expiry = {};
    ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &expiry);
    certificate_expiry_ = static_cast<uint64_t>(std::max<time_t>(timegm(&expiry), 1));
    tls_ = std::move(context);
    return absl::OkStatus();
  }

  void Start() override {
    Accept();
    for (HttpLoop& loop : loops_) {
      CheckTimes(loop);
      threads_.emplace_back([this, &loop] { Run(loop); });
    }
  }

  void Stop(std::chrono::seconds patience) override {
    asio::post(loops_.front().io, [this] {
      shared_.stopping = true;
      acceptor_.close();
    });
    drained_.WaitForNotificationWithTimeout(absl::FromChrono(patience));
    for (HttpLoop& loop : loops_) loop.io.stop();
    threads_.clear();
  }

  void After(std::chrono::microseconds time, std::function<void()> task) override {
    RunAfter(loops_.front().io, time, std::move(task));
  }

  HttpNumbers numbers() const override {
    return {shared_.connections, shared_.buffer_bytes, shared_.refused, shared_.timed_out,
            certificate_expiry_};
  }

 private:
  void Run(HttpLoop& loop) const {
    pthread_setname_np(pthread_self(), "http");
    const std::function<void()> hand_over = [&] {
      for (const std::shared_ptr<HttpConnection>& connection : loop.arrived) connection->HandOver();
    };
    while (loop.io.run_one() > 0) {
      const auto turn_ends = std::chrono::steady_clock::now() + kTurnTimeMax;
      for (int events = 0; events < kEventsPerTurn && loop.io.poll_one() > 0; ++events) {
        if (std::chrono::steady_clock::now() >= turn_ends) break;
      }
      if (!loop.arrived.empty()) shared_.options.around_handling(hand_over);
      loop.arrived.clear();
    }
  }

  void Accept() {
    HttpLoop& loop = loops_[accepted_++ % loops_.size()];
    acceptor_.async_accept(loop.io, [this, &loop](const boost::system::error_code& error, HttpSocket socket) {
      if (shared_.stopping) return;
      // No error ends the listener, because the causes pass. The connection waits in the kernel
      // meanwhile.
      if (error) return After(kAcceptPause, [this] { Accept(); });
      Admit(loop, std::move(socket));
      Accept();
    });
  }

  void Admit(HttpLoop& loop, HttpSocket socket) {
    if (shared_.connections >= shared_.options.connections_max) {
      ++shared_.refused;
      return;
    }
    ++shared_.connections;
    const std::lock_guard lock(tls_mutex_);
    asio::post(loop.io, [this, &loop, socket = std::move(socket), tls = tls_]() mutable {
      std::make_shared<HttpConnection>(shared_, loop, std::move(socket), std::move(tls))->Start();
    });
  }

  // One timer for all connections of a loop: setting one for each read and write would cost more than these.
  void CheckTimes(HttpLoop& loop) {
    const auto now = std::chrono::steady_clock::now();
    for (HttpConnection* const connection : loop.connections) connection->CheckTime(now);
    if (&loop == &loops_.front() && shared_.stopping && shared_.connections == 0 &&
        !drained_.HasBeenNotified())
      drained_.Notify();
    RunAfter(loop.io, kTimeCheckInterval, [this, &loop] { CheckTimes(loop); });
  }

  HttpShared shared_;
  std::vector<HttpLoop> loops_;
  Acceptor acceptor_;
  size_t accepted_ = 0;
  std::atomic<uint64_t> certificate_expiry_ = 0;
  std::mutex tls_mutex_;
  std::shared_ptr<asio::ssl::context> tls_;
  absl::Notification drained_;
  std::vector<std::jthread> threads_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<HttpServer>> HttpServer::Bind(HttpOptions options) {
  const std::string where =
      options.unix_socket.empty() ? Join(options.host, " port ", options.port) : options.unix_socket;
  const std::string_view flag = options.address_flag;
  try {
    auto server = std::make_unique<AsioServer>(std::move(options));
    server->Listen();
    return server;
  } catch (const boost::system::system_error& error) {
    return absl::UnavailableError(Join("cannot listen on ", where, ": ", error.code().message(),
                                       "; choose another address with ", flag));
  }
}

}  // namespace gyre::gateway
