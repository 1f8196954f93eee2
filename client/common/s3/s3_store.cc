// The calls of an ObjectStore as requests of S3.
#include "client/common/s3/s3_store.h"

#include <absl/strings/str_cat.h>
#include <algorithm>
#include <cassert>

#include "client/common/s3/address.h"
#include "client/common/s3/replies.h"
#include "client/common/s3/rules.h"
#include "client/common/s3/service.h"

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
      : location_(std::move(location)),
        warnings_(settings.warnings),
        service_(location_.bucket, std::move(settings)) {}

  std::string location() const override {
    std::string url = UrlOf("");
    url.pop_back();
    return url;
  }

  absl::StatusOr<std::string> Read(const std::string& name, uint64_t offset, uint64_t bytes_max) override {
    assert(bytes_max > 0);
    auto reply = Get(name, offset, bytes_max);
    if (absl::IsOutOfRange(reply.status())) return std::string();
    if (!reply.ok()) return reply.status();
    // HTTP allows a service to ignore the range, and send the whole object.
    if (reply->status == 200) return reply->body.substr(std::min(offset, reply->body.size()), bytes_max);
    return std::move(reply->body);
  }

  absl::Status Create(const std::string& name, std::string_view content) override {
    for (int round = 0; round < kCreateRoundsMax; ++round) {
      absl::Status status = PutIfAbsent(name, content);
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
    if (const std::optional<absl::Time> time = ParseHttpDate(reply->date)) return *time;
    return absl::FailedPreconditionError("the replies of " + location() + " have no valid Date header");
  }

  // The header needs no further permission. But only the rules tell when an object will be archived.
  absl::StatusOr<absl::Time> ReadableUntil(const ObjectInfo& object) override {
    const auto reply = Get(object.name, 0, 1);
    if (!reply.ok() && !absl::IsOutOfRange(reply.status())) return reply.status();
    const auto rules = Rules();
    if (!rules.ok()) return rules.status();
    return std::min(EndByHeader(reply.ok() ? reply->expiration : ""),
                    EndByRules(*rules, {location_.prefix + object.name, object.bytes, object.written}));
  }

  std::vector<std::string> warnings() const override {
    std::vector<std::string> all = warnings_;
    if (rules_are_denied_) {
      all.push_back("the keys may not read the lifecycle rules of s3://" + location_.bucket +
                    ", so a rule that archives objects could break this backup unnoticed; grant them "
                    "s3:GetLifecycleConfiguration");
    }
    return all;
  }

 private:
  std::string UrlOf(const std::string& name) const {
    return "s3://" + location_.bucket + "/" + location_.prefix + name;
  }
  std::string TargetOf(const std::string& name) const { return PathAndQuery(location_.prefix + name); }

  absl::StatusOr<Reply> Get(const std::string& name, uint64_t offset, uint64_t bytes_max) {
    offset = std::min(offset, kRangeMax);
    bytes_max = std::min(bytes_max, kRangeMax);
    const Request request = {
        .target = TargetOf(name),
        .headers = {{"range", absl::StrCat("bytes=", offset, "-", offset + bytes_max - 1)}},
        .reply_bytes_max = kObjectBytesMax};
    return service_.Call("read " + UrlOf(name), request, [&](const Reply& got) {
      return got.status == 200 ? !IsErrorDocument(got.body) : HoldsRange(got, offset, bytes_max);
    });
  }

  // None if the keys may not read them, or the service has no such call.
  absl::StatusOr<std::vector<Rule>> Rules() {
    const absl::MutexLock lock(&mutex_);
    if (rules_) return *rules_;
    const auto reply = service_.Call("read the lifecycle rules of s3://" + location_.bucket,
                                     {.target = PathAndQuery("", {{"lifecycle", ""}}), .may_be_denied = true},
                                     [](const Reply& got) { return !IsErrorDocument(got.body); });
    if (absl::IsUnavailable(reply.status())) return rules_.emplace(reply.status());
    rules_are_denied_ = absl::IsPermissionDenied(reply.status());
    return rules_.emplace(ParseRules(reply.ok() ? reply->body : ""));
  }

  absl::Status PutIfAbsent(const std::string& name, std::string_view content) {
    if (has_conditional_writes_) {
      absl::Status status = Put(name, content, {{"if-none-match", "*"}});
      if (!absl::IsUnimplemented(status)) return status;
    }
    absl::Status status = Read(name, 0, 1).status();
    if (status.ok())
      return absl::AlreadyExistsError(UrlOf(name) + " exists; check who else writes to this prefix");
    if (absl::IsNotFound(status)) status = Put(name, content, {});
    // Only now is it certain that the service has refused the condition, and not another header.
    if (status.ok()) has_conditional_writes_ = false;
    return status;
  }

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
  const std::vector<std::string> warnings_;
  Service service_;
  std::atomic<bool> has_conditional_writes_ = true;
  std::atomic<bool> rules_are_denied_ = false;
  absl::Mutex mutex_;
  std::optional<absl::StatusOr<std::vector<Rule>>> rules_ ABSL_GUARDED_BY(mutex_);  // asked for once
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
