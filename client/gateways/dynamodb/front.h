// The parts of gyre-dynamodb, put together.
#pragma once

#include <absl/status/statusor.h>
#include <atomic>
#include <boost/asio/thread_pool.hpp>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "client/gateways/base/server.h"
#include "client/gateways/dynamodb/api/api.h"
#include "client/gateways/dynamodb/flags.h"
#include "client/gateways/dynamodb/http/access_keys.h"
#include "client/gateways/dynamodb/jobs/jobs.h"

namespace gyre::dynamodb {

using gateway::HttpRequest;
using gateway::HttpResponse;
using gateway::HttpServer;

// Nodes are connected to when they are first needed. `after` is left unset.
absl::StatusOr<Cluster> ClusterOf(const Flags& flags);

// Calls to the cluster may be under way until the process ends, so a Front is never destroyed.
class Front {
 public:
  Front(Flags flags, Cluster cluster);
  ~Front() = delete;

  // Reads its files, and begins to serve. The cluster need not be up.
  absl::Status Start();
  // Takes the access keys and the certificate anew if their files have changed. A faulty certificate leaves
  // the old one in use. The access keys are those of the valid lines, and an unreadable file has none.
  absl::Status ReadFiles();
  // To be called each second. Does not block.
  void Tick() { api_.Tick(); }
  // One step of the jobs; it blocks. Returns whether the next should follow at once. To be called by one
  // thread.
  bool Tend();
  // Returns once the requests under way are answered, or after a few seconds.
  void Stop();

 private:
  void Handle(HttpRequest request, std::function<void(HttpResponse)> respond);
  HttpResponse Health(const HttpRequest& request);
  std::string Metrics() const;
  absl::Status ReadAccessKeys();
  absl::Status ReadCertificate();

  const Flags flags_;
  Cluster cluster_;
  Catalog catalog_{cluster_};
  ItemWriter writer_{cluster_, catalog_};
  Jobs jobs_{cluster_, catalog_, writer_};
  boost::asio::thread_pool workers_;  // for the operations that block; the Api bounds how many wait
  Api api_;
  std::unique_ptr<HttpServer> server_;

  std::optional<absl::StatusOr<std::string>> keys_last_read_;
  std::optional<absl::StatusOr<std::string>> keys_text_;  // what the files had when they were last taken
  std::string certificate_text_;
  absl::Status keys_fault_;  // of keys_text_
  std::atomic<bool> files_refused_ = false;
  std::atomic<bool> catalog_is_open_ = false;
  std::vector<std::string> problems_;  // that were logged last
  std::atomic<uint64_t> tables_pending_ = 0;
  std::atomic<uint64_t> job_failures_ = 0;

  std::mutex mutex_;                                              // guards the two below
  std::shared_ptr<const AccessKeys> keys_;                        // nullptr: nobody proves who it is
  std::string unhealthy_ = "it has not reached the cluster yet";  // why; empty: it is healthy
};

}  // namespace gyre::dynamodb
