// The file that says who may use the front. Each line is
//
//   ACCESS_KEY SECRET TABLES VERBS          for example: shop 7Hq2xK0v shop-* read+write+delete
//
// The lines of one access key add up. Empty lines and those that begin with # are skipped.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "client/gateways/dynamodb/api/grants.h"

namespace gyre::dynamodb {

struct AccessKey {
  std::string secret;
  std::shared_ptr<Grants> grants;
};
using AccessKeys = std::map<std::string, AccessKey, std::less<>>;

struct AccessKeyFile {
  AccessKeys keys;  // of the valid lines
  // Names the first faulty line, if any. It never quotes one, because any word of it may be a secret.
  std::string fault;
};
AccessKeyFile ParseAccessKeys(std::string_view text);

}  // namespace gyre::dynamodb
