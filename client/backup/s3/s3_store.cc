// The calls of an ObjectStore as requests of S3.
#include "client/backup/s3/s3_store.h"

#include <absl/strings/str_cat.h>
#include <algorithm>
#include <cassert>

#include "client/backup/s3/address.h"
#include "client/backup/s3/replies.h"
#include "client/backup/s3/service.h"

namespace gyre::backup {
namespace s3 {
namespace {

constexpr size_t kObjectBytesMax = 1 << 30;
constexpr uint64_t kRangeMax = uint64_t{1}
                               << 50;  // beyond any object; services parse ranges as signed numbers
constexpr int kCreateRoundsMax = 3;
constexpr int kListPagesMax = 1'000'000;

class BucketStore final : public ObjectStore {
 public:
  BucketStore(Location location, Settings settings)
      : location_(std::move(location)), service_(location_.bucket, std::move(settings)) {}

  std::string location() const override {
    std::string url = UrlOf("");
    url.pop_back();
    return url;
  }

  absl::StatusOr<std::string> Read(const std::string& name, uint64_t offset, uint64_t bytes_max) override {
    assert(bytes_max > 0);
    offset = std::min(offset, kRangeMax);
    bytes_max = std::min(bytes_max, kRangeMax);
    const Request request = {
        .target = TargetOf(name),
        .headers = {{"range", absl::StrCat("bytes=", offset, "-", offset + bytes_max - 1)}},
        .reply_bytes_max = kObjectBytesMax};
    auto reply = service_.Call("read " + UrlOf(name), request, [&](const Reply& got) {
      return got.status == 200 || HoldsRange(got, offset, bytes_max);
    });
    if (absl::IsOutOfRange(reply.status())) return std::string();
    if (!reply.ok()) return reply.status();
    // HTTP allows a service to ignore the range, and send the whole object.
    if (reply->status == 200) return reply->body.substr(std::min(offset, reply->body.size()), bytes_max);
    return std::move(reply->body);
  }

  absl::Status Create(const std::string& name, std::string_view content) override {
    for (int round = 0; round < kCreateRoundsMax; ++round) {
      absl::Status status = Put(name, content, {{"if-none-match", "*"}});
      if (!absl::IsAlreadyExists(status)) return status;
      // It may be our own write, whose reply was lost. The ETag cannot tell: under encryption it is no hash.
      const auto present = Read(name, 0, content.size() + 1);
      if (present.ok()) return *present == content ? absl::OkStatus() : status;
      if (!absl::IsNotFound(present.status())) return present.status();
    }
    return absl::UnavailableError("cannot write " + UrlOf(name) +
                                  ": it keeps appearing and vanishing; check who else writes to this prefix");
  }

  absl::Status Replace(const std::string& name, std::string_view content) override {
    return Put(name, content, {});
  }

  absl::Status Remove(const std::string& name) override {
    const absl::Status status =
        service_.Call("remove " + UrlOf(name), {.method = Method::kDelete, .target = TargetOf(name)});
    return absl::IsNotFound(status) ? absl::OkStatus() : status;
  }

  absl::Status List(const std::string& folder, absl::FunctionRef<bool(const ObjectInfo&)> visit) override {
    std::string token;
    for (int pages = 0; pages < kListPagesMax; ++pages) {
      auto page = FetchPage(folder, token);
      if (!page.ok()) return page.status();
      for (ObjectInfo& object : page->objects) {
        if (object.name.ends_with('/') && object.bytes == 0) continue;  // a "folder" that a web console made
        object.name.erase(0, location_.prefix.size());
        if (!visit(object)) return absl::OkStatus();
      }
      if (page->next_token.empty()) return absl::OkStatus();
      if (page->next_token == token) break;
      token = page->next_token;
    }
    return absl::FailedPreconditionError(
        "cannot list " + UrlOf(folder) +
        ": the listing does not end; check that the service supports ListObjectsV2");
  }

  absl::StatusOr<absl::Time> Now() override {
    std::map<std::string, std::string> query = {{"list-type", "2"}, {"max-keys", "1"}};
    if (!location_.prefix.empty()) query["prefix"] = location_.prefix;  // a policy may allow no other
    const auto reply = service_.Call("list " + UrlOf(""), {.target = PathAndQuery("", query)},
                                     [](const Reply&) { return true; });
    if (!reply.ok()) return reply.status();
    absl::Time time;
    if (absl::ParseTime("%a, %d %b %Y %H:%M:%S GMT", reply->date, &time, nullptr)) return time;
    return absl::FailedPreconditionError("the replies of " + location() + " have no valid Date header");
  }

 private:
  std::string UrlOf(const std::string& name) const {
    return "s3://" + location_.bucket + "/" + location_.prefix + name;
  }
  std::string TargetOf(const std::string& name) const { return PathAndQuery(location_.prefix + name); }

  absl::Status Put(const std::string& name, std::string_view content, Headers headers) {
    if (content.size() > kObjectBytesMax) {
      return absl::FailedPreconditionError("cannot write " + UrlOf(name) +
                                           ": it has more than 1 GiB; back up to a directory instead");
    }
    return service_.Call(
        "write " + UrlOf(name),
        {.method = Method::kPut, .target = TargetOf(name), .headers = std::move(headers), .body = content});
  }

  absl::StatusOr<ListPage> FetchPage(const std::string& folder, const std::string& token) {
    const std::string prefix = location_.prefix + folder;
    // Keys come encoded, because they can hold characters that XML cannot.
    std::map<std::string, std::string> query = {{"list-type", "2"}, {"encoding-type", "url"}};
    if (!prefix.empty()) query["prefix"] = prefix;
    if (!token.empty()) query["continuation-token"] = token;
    const auto is_below = [&](const ObjectInfo& object) { return object.name.starts_with(prefix); };
    std::optional<ListPage> page;
    const auto reply =
        service_.Call("list " + UrlOf(folder), {.target = PathAndQuery("", query)}, [&](const Reply& got) {
          page = ParseListPage(got.body);
          return page && std::ranges::all_of(page->objects, is_below);
        });
    if (absl::IsNotFound(reply.status())) {
      return absl::FailedPreconditionError(
          "cannot list " + UrlOf(folder) +
          ": the service takes the bucket for an object; leave the bucket's name out of the endpoint");
    }
    if (!reply.ok()) return reply.status();
    return std::move(*page);
  }

  const Location location_;
  Service service_;
};

}  // namespace
}  // namespace s3

absl::StatusOr<std::unique_ptr<ObjectStore>> OpenS3(const std::string& url) {
  auto location = s3::ParseLocation(url);
  if (!location.ok()) return location.status();
  auto settings = s3::LoadSettings(s3::ProcessEnvironment);
  if (!settings.ok()) {
    return absl::Status(settings.status().code(),
                        absl::StrCat("cannot open ", url, ": ", settings.status().message()));
  }
  return std::make_unique<s3::BucketStore>(std::move(*location), std::move(*settings));
}

}  // namespace gyre::backup
