// Who gets in: signatures, the file of access keys, and where the front may listen. dynamodb_test.py tries
// the signatures of real clients.
#include "client/gateways/dynamodb/flags.h"
#include "client/gateways/dynamodb/http/signature.h"
#include "tests/client/gateways/dynamodb/helpers.h"

namespace gyre::dynamodb {
namespace {

struct DynamoDbSignatures : ::testing::Test {
  static constexpr int64_t kSignedAt = 1'767'225'600;

  DynamoDbSignatures() { request.headers.emplace_back("authorization", Sign(request, "shop", "secret")); }
  std::string Refusal(int64_t now_s = kSignedAt) {
    return RefusalOf([&] { Authenticate(request, keys, now_s); });
  }

  AccessKeys keys = ParseAccessKeys("shop secret * read").keys;
  HttpRequest request = {"POST",
                         "/",
                         {{"host", "front:8000"},
                          {"x-amz-target", "DynamoDB_20120810.GetItem"},
                          {"x-amz-date", "20260101T000000Z"}},
                         "{}"};
};

TEST_F(DynamoDbSignatures, HoldForFifteenMinutesEitherWay) {
  EXPECT_EQ(Refusal(kSignedAt + 900), "no error");
  EXPECT_EQ(Refusal(kSignedAt - 900), "no error");
  EXPECT_THAT(Refusal(kSignedAt + 901), HasSubstr("Signature expired"));
  EXPECT_THAT(Refusal(kSignedAt - 901), HasSubstr("Signature not yet current"));
}

TEST_F(DynamoDbSignatures, CoverTheBodyTheOperationAndTheSecret) {
  for (std::string* const part :
       {&request.body, &request.headers[0].second, &request.headers[1].second, &keys.at("shop").secret}) {
    *part += 'x';
    EXPECT_THAT(Refusal(), HasSubstr("the signature is wrong"));
    part->pop_back();
  }
  keys.clear();
  EXPECT_THAT(Refusal(), HasSubstr("access key is unknown"));
}

TEST_F(DynamoDbSignatures, ThatLeaveOutTheOperationAreRefused) {
  request.headers = {request.headers[0], request.headers[2]};
  request.headers.emplace_back("authorization", Sign(request, "shop", "secret"));
  EXPECT_THAT(Refusal(), HasSubstr("must include host and x-amz-target"));
}

TEST(DynamoDbAccessKeys, AreReadAsEditorsSaveThem) {
  for (const char* const text : {"shop s#1 a* read\nshop s#1 b write",
                                 "\xEF\xBB\xBF# keys\r\n\r\nshop\ts#1  a* read \r\nshop s#1 b write\r\n",
                                 "shop s#1 a* read\rshop s#1 b write\r"}) {
    const AccessKey key = ParseAccessKeys(text).keys.at("shop");
    EXPECT_EQ(key.secret, "s#1");
    EXPECT_TRUE(key.grants->Allow(Verb::kRead, "ab") && key.grants->Allow(Verb::kWrite, "b"));
    EXPECT_FALSE(key.grants->Allow(Verb::kWrite, "ab") || key.grants->Allow(Verb::kAny, "bc"));
  }
}

TEST(DynamoDbAccessKeys, AFaultyLineIsNamedAndNotQuoted) {
  for (const char* const line : {"shop hush", "shop hush * read+fly", "shop hush a*b read",
                                 "sh/op hush * read", "first hush * read"}) {
    const auto [keys, message] = ParseAccessKeys(Join("first secret * read\n", line, "\nlast secret * read"));
    EXPECT_THAT(keys, ::testing::ElementsAre(::testing::Key("first"), ::testing::Key("last"))) << line;
    EXPECT_THAT(message, ::testing::StartsWith("line 2: ")) << line;
    EXPECT_THAT(message, ::testing::Not(HasSubstr("hush")));
  }
}

TEST(DynamoDbFlags, TheLastOfSeveralCountsAndAFaultyOneIsNamed) {
  const auto parse = [](const std::vector<std::string>& arguments) { return ParseFlags(arguments); };
  EXPECT_EQ(parse({"--replicas=2", "--replicas", "5"})->replicas, 5u);
  EXPECT_TRUE(parse({"--allow-insecure", "--allow-insecure"})->allow_insecure);
  EXPECT_TRUE(parse({"-h"})->help);
  for (const std::string faulty : {"--replicas=9", "--replicas", "--ca=", "--nosuch", "word"}) {
    EXPECT_NE(parse({faulty}).status().message().find(faulty.substr(0, faulty.find('='))), std::string::npos)
        << faulty;
  }
  EXPECT_FALSE(parse({"--allow-insecure=no"}).ok());
  EXPECT_FALSE(parse({"--allow-insecure="}).ok());
  EXPECT_FALSE(parse({"--access-keys=", "--mend-indexes"}).ok());
}

TEST(DynamoDbFlags, WithACertificateItServesOnlyWithAccessKeys) {
  const auto status_with = [](const std::string& flag) {
    return ParseFlags(std::vector<std::string>{"--ca=a", "--cert=c", "--key=k", flag}).status();
  };
  EXPECT_THAT(std::string(status_with("--replicas=1").message()), HasSubstr("needs --access-keys"));
  for (const char* const flag : {"--access-keys=k", "--allow-insecure", "--mend-indexes"})
    EXPECT_EQ(status_with(flag), absl::OkStatus()) << flag;
}

TEST(DynamoDbFlags, BeyondLoopbackItNeedsKeysAndHttps) {
  const auto is_taken = [](const std::vector<std::string>& arguments) { return ParseFlags(arguments).ok(); };
  EXPECT_EQ(ParseFlags({})->host, "127.0.0.1");
  EXPECT_TRUE(is_taken({"--listen", "[::1]:1"}));
  EXPECT_FALSE(is_taken({"--listen", "0.0.0.0:1"}));
  EXPECT_FALSE(is_taken({"--listen", "[::]:1", "--access-keys", "k"}));
  EXPECT_FALSE(is_taken({"--listen", "0.0.0.0:1", "--https-cert", "c", "--https-key", "k"}));
  EXPECT_TRUE(
      is_taken({"--listen=0.0.0.0:1", "--https-cert", "c", "--https-key", "k", "--access-keys", "k"}));
  EXPECT_TRUE(is_taken({"--listen", "0.0.0.0:1", "--allow-insecure"}));
  EXPECT_FALSE(is_taken({"--listen", "127.example.org:1"}));
}

}  // namespace
}  // namespace gyre::dynamodb
