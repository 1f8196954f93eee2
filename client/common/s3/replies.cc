// Parses listings and checks ranges, strictly: a part that is taken for the whole would be a silent loss.
#include "client/common/s3/replies.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_replace.h>
#include <algorithm>
#include <curl/curl.h>
#include <memory>
#include <pugixml.hpp>

#include "client/common/s3/rules.h"

namespace gyre::backup::s3 {
namespace {

// S3 encodes listed keys as forms are encoded, so '+' is a space.
std::string DecodeListedKey(absl::string_view text) {
  const std::string spaced = absl::StrReplaceAll(text, {{"+", " "}});
  int size = 0;
  const std::unique_ptr<char, void (*)(void*)> key(curl_easy_unescape(nullptr, spaced.c_str(), 0, &size),
                                                   curl_free);
  return {key.get(), static_cast<size_t>(size)};
}

}  // namespace

std::optional<ListPage> ParseListPage(const std::string& xml) {
  pugi::xml_document document;
  if (!document.load_buffer(xml.data(), xml.size(), pugi::parse_default | pugi::parse_ws_pcdata_single))
    return std::nullopt;
  const pugi::xml_node root = document.child("ListBucketResult");
  if (!root) return std::nullopt;

  ListPage page;
  if (root.child("IsTruncated").text().as_bool()) {
    page.next_token = root.child_value("NextContinuationToken");
    if (page.next_token.empty()) return std::nullopt;
  }
  // Not every service encodes when it is asked to.
  const bool encoded = std::string_view(root.child_value("EncodingType")) == "url";
  for (const pugi::xml_node entry : root.children("Contents")) {
    ObjectInfo& object = page.objects.emplace_back();
    object.name = encoded ? DecodeListedKey(entry.child_value("Key")) : entry.child_value("Key");
    object.archived = IsArchiveClass(entry.child_value("StorageClass"));
    if (object.name.empty() || !absl::SimpleAtoi(entry.child_value("Size"), &object.bytes) ||
        !absl::ParseTime(absl::RFC3339_full, entry.child_value("LastModified"), &object.written, nullptr)) {
      return std::nullopt;
    }
  }
  return page;
}

bool IsErrorDocument(const std::string& body) {
  pugi::xml_document document;
  return absl::StartsWith(absl::StripLeadingAsciiWhitespace(body), "<") &&
         document.load_buffer(body.data(), body.size()) && document.child("Error");
}

bool ConfirmsChange(const Reply& reply) {
  return !absl::StrContains(reply.body, "<Error") &&
         !absl::StrContains(absl::AsciiStrToLower(reply.body), "<html");
}

bool HoldsRange(const Reply& reply, uint64_t offset, uint64_t bytes_max) {
  const std::string& range = reply.content_range;  // "bytes FIRST-LAST/TOTAL"
  uint64_t total = 0;
  return range.starts_with(absl::StrCat("bytes ", offset, "-")) &&
         absl::SimpleAtoi(range.substr(range.find('/') + 1), &total) && offset <= total &&
         reply.body.size() == std::min(bytes_max, total - offset);
}

}  // namespace gyre::backup::s3
