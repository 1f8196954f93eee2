// Sends requests with libcurl, and notices those that stall or are cut.
#include "client/common/s3/http.h"

#include <absl/strings/escaping.h>
#include <absl/strings/str_cat.h>
#include <absl/time/clock.h>
#include <algorithm>
#include <chrono>
#include <curl/curl.h>
#include <openssl/evp.h>

#include "storage/format/sha256.h"

namespace gyre::backup::s3 {
namespace {

constexpr long kBufferBytes = 256 << 10;
// A transfer that only trickles never stalls, and must end all the same.
constexpr long kTrickleBytesPerSecond = 1024;
constexpr absl::Duration kTrickleMax = absl::Minutes(2);

// What the callbacks of one request share.
struct Transfer {
  CURL* curl;
  const Request& request;
  absl::Duration stall;
  size_t bytes_sent = 0;
  std::string received = {};
  bool headers_ended = false;
  curl_off_t bytes_moved = 0;
  std::chrono::steady_clock::time_point moved_at = std::chrono::steady_clock::now();
};

size_t OnUpload(char* buffer, size_t size, size_t count, void* context) {
  auto& transfer = *static_cast<Transfer*>(context);
  const size_t bytes = transfer.request.body.copy(buffer, size * count, transfer.bytes_sent);
  transfer.bytes_sent += bytes;
  return bytes;
}

// libcurl starts over when it finds that a kept connection was closed.
int OnRewind(void* context, curl_off_t offset, int /*origin*/) {
  static_cast<Transfer*>(context)->bytes_sent = offset;
  return CURL_SEEKFUNC_OK;
}

size_t OnHeader(char* data, size_t size, size_t count, void* context) {
  const std::string_view line(data, size * count);
  static_cast<Transfer*>(context)->headers_ended = line == "\r\n" || line == "\n";
  return line.size();
}

size_t OnDownload(char* data, size_t size, size_t count, void* context) {
  auto& transfer = *static_cast<Transfer*>(context);
  curl_off_t announced = 0;  // -1 if unknown
  curl_easy_getinfo(transfer.curl, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &announced);
  const size_t total =
      std::max<size_t>(transfer.received.size() + size * count, std::max<curl_off_t>(announced, 0));
  if (total > transfer.request.reply_bytes_max) return 0;
  if (transfer.received.empty()) transfer.received.reserve(total);
  transfer.received.append(data, size * count);
  return size * count;
}

// Called at least once a second. libcurl's own limit averages over five, and so notices a stall late.
int OnProgress(void* context, curl_off_t /*down_total*/, curl_off_t down, curl_off_t /*up_total*/,
               curl_off_t up) {
  auto& transfer = *static_cast<Transfer*>(context);
  const auto now = std::chrono::steady_clock::now();
  if (down + up != transfer.bytes_moved) {
    transfer.bytes_moved = down + up;
    transfer.moved_at = now;
  }
  return absl::FromChrono(now - transfer.moved_at) >= transfer.stall ? 1 : 0;
}

using HeaderList = std::unique_ptr<curl_slist, void (*)(curl_slist*)>;

const char* NameOf(Method method) {
  if (method == Method::kGet) return "GET";
  return method == Method::kPut ? "PUT" : "DELETE";
}

HeaderList HeadersOf(const std::string& url, const Request& request, const Settings& settings) {
  Headers headers = request.headers;
  if (request.method == Method::kPut)
    headers.insert(settings.put_headers.begin(), settings.put_headers.end());
  headers["x-amz-content-sha256"] = Sha256Hex(request.body);
  // A bucket with object lock demands a checksum besides, and only this one is known to all services.
  // OpenSSL in FIPS mode has no MD5.
  unsigned char md5[16];
  if (request.method == Method::kPut &&
      EVP_Digest(request.body.data(), request.body.size(), md5, nullptr, EVP_md5(), nullptr) == 1) {
    headers["content-md5"] = absl::Base64Escape({reinterpret_cast<const char*>(md5), sizeof md5});
  }
  curl_slist* list = nullptr;
  for (const auto& [name, value] : Sign(NameOf(request.method), url, headers, settings, absl::Now())) {
    list = curl_slist_append(list, absl::StrCat(name, ": ", value).c_str());
  }
  return {list, curl_slist_free_all};
}

void SetAuthorities(CURL* curl, const Settings& settings) {
  if (settings.ca_bundle.empty()) return;
  curl_easy_setopt(curl, CURLOPT_CAINFO, settings.ca_bundle.c_str());
  curl_easy_setopt(curl, CURLOPT_CAPATH, nullptr);
}

void SetTransfer(CURL* curl, Transfer& transfer) {
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_USERAGENT, "gyre");
  curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});

  curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, kTrickleBytesPerSecond);
  curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME,
                   long{absl::ToInt64Seconds(std::max(kTrickleMax, transfer.stall))});
  curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, long{absl::ToInt64Seconds(transfer.stall)});
  curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
  curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, OnProgress);
  curl_easy_setopt(curl, CURLOPT_XFERINFODATA, &transfer);

  curl_easy_setopt(curl, CURLOPT_BUFFERSIZE, kBufferBytes);
  curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, OnHeader);
  curl_easy_setopt(curl, CURLOPT_HEADERDATA, &transfer);
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, OnDownload);
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &transfer);

  if (transfer.request.method == Method::kDelete) curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, "DELETE");
  if (transfer.request.method != Method::kPut) return;
  curl_easy_setopt(curl, CURLOPT_UPLOAD, 1L);
  curl_easy_setopt(curl, CURLOPT_INFILESIZE_LARGE, static_cast<curl_off_t>(transfer.request.body.size()));
  curl_easy_setopt(curl, CURLOPT_READFUNCTION, OnUpload);
  curl_easy_setopt(curl, CURLOPT_READDATA, &transfer);
  curl_easy_setopt(curl, CURLOPT_SEEKFUNCTION, OnRewind);
  curl_easy_setopt(curl, CURLOPT_SEEKDATA, &transfer);
}

std::string ReplyHeader(CURL* curl, const char* name) {
  curl_header* header = nullptr;
  return curl_easy_header(curl, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK ? header->value : "";
}

Breakdown BreakdownOf(CURLcode code) {
  switch (code) {
    case CURLE_OK:
      return Breakdown::kNone;
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
      return Breakdown::kCertificate;
    case CURLE_URL_MALFORMAT:
      return Breakdown::kBadUrl;
    case CURLE_WRITE_ERROR:
      return Breakdown::kTooLong;
    default:
      return Breakdown::kNetwork;
  }
}

Reply Perform(CURL* curl, Transfer& transfer) {
  CURLcode code = curl_easy_perform(curl);
  long status = 0;
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
  // libcurl takes a reply that is cut within its headers for a whole one with an empty body.
  const bool cut = status < 200 || (!transfer.headers_ended && transfer.received.empty());
  if (code == CURLE_OK && cut) code = CURLE_PARTIAL_FILE;
  return {.status = static_cast<int>(status),
          .body = std::move(transfer.received),
          .content_range = ReplyHeader(curl, "Content-Range"),
          .bucket_region = ReplyHeader(curl, "x-amz-bucket-region"),
          .date = ReplyHeader(curl, "Date"),
          .expiration = ReplyHeader(curl, "x-amz-expiration"),
          .breakdown = BreakdownOf(code),
          .reason = code == CURLE_ABORTED_BY_CALLBACK ? "stalled for " + absl::FormatDuration(transfer.stall)
                                                      : curl_easy_strerror(code)};
}

}  // namespace

Reply Http::Send(const std::string& bucket_url, const Request& request, const Settings& settings,
                 absl::Duration stall) {
  Handle handle = TakeHandle();
  CURL* const curl = handle.get();
  if (curl == nullptr) return {.breakdown = Breakdown::kNetwork, .reason = "libcurl cannot start"};
  const std::string url = bucket_url + request.target;
  const HeaderList headers = HeadersOf(url, request, settings);
  Transfer transfer = {.curl = curl, .request = request, .stall = stall};
  curl_easy_setopt(curl, CURLOPT_URL, url.c_str());
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
  SetAuthorities(curl, settings);
  SetTransfer(curl, transfer);
  Reply reply = Perform(curl, transfer);
  curl_easy_reset(curl);  // keeps the connection

  const absl::MutexLock lock(&mutex_);
  idle_.push_back(std::move(handle));
  return reply;
}

Http::Handle Http::TakeHandle() {
  static const bool started = curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
  const absl::MutexLock lock(&mutex_);
  if (idle_.empty()) return {started ? curl_easy_init() : nullptr, curl_easy_cleanup};
  Handle handle = std::move(idle_.back());
  idle_.pop_back();
  return handle;
}

}  // namespace gyre::backup::s3
