// One get for each unsettled row of a page.
#include "client/sdk/calls/settle.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "client/sdk/calls/call_of.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

struct Settling {
  void Take(size_t place, absl::StatusOr<GetResult> got) {
    {
      const std::lock_guard lock(mutex);
      status.Update(got.status());
      if (got.ok()) page.rows[place].values = std::move(got->values);
      if (got.ok()) page.rows[place].context = std::move(got->context);
      if (--awaited > 0) return;
    }
    if (!status.ok()) return done(status);
    std::erase_if(page.rows, [](const ScanRow& row) { return row.values.empty(); });
    for (ScanRow& row : page.rows) {
      if (keys_only) row.values.front().bytes.clear();
    }
    done(std::move(page));
  }

  ScanPage page;
  bool keys_only = false;
  Client::Callback<ScanPage> done;
  size_t awaited = 0;
  absl::Status status = {};
  std::mutex mutex = {};
};

}  // namespace

Client::Callback<ScanPage> AfterSettling(std::shared_ptr<Connection> connection, const ScanRequest& request,
                                         Call::Settings settings, Client::Callback<ScanPage> done) {
  return [connection = std::move(connection), keyspace = request.keyspace, keys_only = request.keys_only,
          settings = std::move(settings), done = std::move(done)](absl::StatusOr<ScanPage> page) {
    std::vector<std::pair<size_t, std::string>> unsettled;
    for (size_t place = 0; page.ok() && place < page->rows.size(); ++place) {
      if (page->rows[place].values.empty()) unsettled.emplace_back(place, page->rows[place].key);
    }
    if (unsettled.empty()) return done(std::move(page));
    const std::shared_ptr<Settling> settling(
        new Settling{*std::move(page), keys_only, done, unsettled.size()});
    for (auto& [place, key] : unsettled) {
      const auto take = [settling, at = place](absl::StatusOr<GetResult> got) {
        settling->Take(at, std::move(got));
      };
      std::make_shared<CallOf<GetResult>>(connection, GetRequest{.keyspace = keyspace, .key = std::move(key)},
                                          settings, take)
          ->Start();
    }
  };
}

}  // namespace sdk_v1
}  // namespace gyre
