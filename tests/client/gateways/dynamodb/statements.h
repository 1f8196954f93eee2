// Tables for PartiQL, and requests as JSON trees, because statements need both kinds of quotes.
#pragma once

#include "tests/client/gateways/dynamodb/fronts.h"

namespace gyre::dynamodb {

struct DynamoDbStatements : DynamoDbTables {
  // Its key is (p; s). The global index "wide" has (g, h; q, r), and the local index "near" (p; q).
  void CreateWithIndexes(const std::string& name) {
    const auto list = [](std::string_view names, std::string_view member,
                         const std::vector<std::string>& values) {
      std::string all;
      for (size_t i = 0; i < names.size(); ++i)
        all += Join(i == 0 ? "[" : ",", "{'AttributeName':'", names.substr(i, 1), "','", member, "':'",
                    values[i], "'}");
      return all + "]";
    };
    const std::string request = Join(
        "'TableName':'", name,
        "','BillingMode':'PAY_PER_REQUEST','KeySchema':", list("ps", "KeyType", {"HASH", "RANGE"}),
        ",'AttributeDefinitions':", list("psghqr", "AttributeType", {"S", "N", "N", "S", "S", "N"}),
        ",'GlobalSecondaryIndexes':[{'IndexName':'wide','Projection':{'ProjectionType':'ALL'},'KeySchema':",
        list("ghqr", "KeyType", {"HASH", "HASH", "RANGE", "RANGE"}),
        "}],'LocalSecondaryIndexes':[{'IndexName':'near','Projection':{'ProjectionType':'KEYS_ONLY'},",
        "'KeySchema':", list("pq", "KeyType", {"HASH", "RANGE"}), "}]");
    ASSERT_THAT(Said(a.Send("CreateTable", request).get()), HasSubstr("TableDescription"));
  }

  // The reply. That of an error has the short name of its type in the member Error.
  json::object Post(const std::string& operation, const json::object& request) {
    const auto reply = std::make_shared<std::promise<WholeReply>>();
    gateway->api.Handle({operation, json::serialize(request), std::make_shared<Grants>(grants)},
                        [reply](ApiReply given) { reply->set_value(WholeOf(std::move(given))); });
    last = reply->get_future().get();
    json::object body(ParseJson(last.body).as_object(), json::storage_ptr());
    if (last.http_status != 200) body["Error"] = Said(last);
    return body;
  }

  // With ' for ", and without quotes around a string; empty if there is no such member.
  static std::string MemberOf(const json::value& object, std::string_view name) {
    const json::value* const member = object.as_object().if_contains(name);
    if (member == nullptr) return "";
    return member->is_string() ? std::string(AsText(*member, name))
                               : Requoted(json::serialize(*member), '"', '\'');
  }

  TestFront* gateway = &a;
  Grants grants = Grants::Everything();
  WholeReply last;
};

}  // namespace gyre::dynamodb
