// What successful replies say: a page of a listing, or a range of an object.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/common/s3/http.h"
#include "client/common/store/object_store.h"

namespace gyre::backup::s3 {

struct ListPage {
  std::vector<ObjectInfo> objects;  // named by their whole keys; may be empty on any page
  std::string next_token;           // empty on the last page
};

// Nothing unless `xml` is a whole answer to ListObjectsV2.
std::optional<ListPage> ParseListPage(const std::string& xml);

// Whether `body` is an error of S3, which may come with the status 200.
bool IsErrorDocument(const std::string& body);

// Whether a reply of status 2xx to a write or a removal means success. A service may send its status early,
// and an error after it. A proxy may send a web page.
bool ConfirmsChange(const Reply& reply);

// Whether a reply of status 206 holds exactly what the object has of the range that was asked for.
bool HoldsRange(const Reply& reply, uint64_t offset, uint64_t bytes_max);

}  // namespace gyre::backup::s3
