// The settings of S3 are found where the AWS command line finds them, in files as people save them.
#include <filesystem>
#include <fstream>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "client/common/s3/ini.h"
#include "client/common/s3/settings.h"

namespace gyre::backup::s3 {
namespace {

TEST(S3Ini, ReadsFilesAsPeopleSaveThem) {
  const std::string plain = "[profile p]\nkey=a#b=\n";
  std::string utf16 = "\xFF\xFE";
  for (const char c : plain) utf16 += {c, '\0'};
  const std::string texts[] = {plain, utf16, "\xEF\xBB\xBF[profile p]\r\nkey = a#b=\r\n",
                               "[profile p]\rkey: a#b=",
                               "# one\n\n[ profile  \"p\" ] ; two\n; three\n\tKEY\xC2\xA0= 'a#b='  # four\n"};
  for (const std::string& text : texts) {
    EXPECT_EQ(ParseIni(text).value(), (Ini{{"profile p", {{"key", "a#b="}}}})) << text;
  }
}

TEST(S3Ini, KeepsNestedValuesApart) {
  EXPECT_EQ(ParseIni("[p]\ns3 =\n  region = a\nregion = b").value()["p"],
            (IniSection{{"s3", ""}, {"s3.region", "a"}, {"region", "b"}}));
}

TEST(S3Ini, JoinsTheLinesOfAValue) {
  EXPECT_EQ(ParseIni("[p]\ncredential_process = 'a b' 'c'\n  d=e\nx = 1\n  --y=2\n  region = r").value()["p"],
            (IniSection{{"credential_process", "'a b' 'c' d=e"}, {"x", "1 --y=2"}, {"region", "r"}}));
}

class S3Settings : public testing::Test {
 protected:
  using Variables = std::map<std::string, std::string>;

  void SetUp() override {
    std::filesystem::create_directories(home_ + "/.aws");
    Save(".aws/credentials",
         "[default]\naws_access_key_id=id\naws_secret_access_key=hush\naws_session_token=token");
  }
  void TearDown() override { std::filesystem::remove_all(home_); }

  void Save(const std::string& name, const std::string& text) { std::ofstream(home_ + "/" + name) << text; }

  absl::StatusOr<Settings> Load(Variables variables) {
    variables["HOME"] = home_;
    return LoadSettings([&](const char* name) { return variables[name]; });
  }

  void ExpectRefused(const Variables& variables, const std::string& words) {
    EXPECT_THAT(Load(variables).status().ToString(),
                testing::AllOf(testing::HasSubstr(words), testing::Not(testing::HasSubstr("hush"))));
  }

  const std::string home_ = testing::TempDir() + "gyre-s3-settings-" + std::to_string(getpid());
};

TEST_F(S3Settings, KeysComeFromOnePlace) {
  EXPECT_EQ(Load({})->keys, (Keys{"id", "hush", "token", home_ + "/.aws/credentials"}));
  EXPECT_EQ(Load({{"AWS_ACCESS_KEY_ID", "a"}, {"AWS_SECRET_ACCESS_KEY", "b"}})->keys,
            (Keys{"a", "b", "", ""}));
  Save("other", "[profile p]\naws_access_key_id=c\naws_secret_access_key=d");
  EXPECT_EQ(Load({{"AWS_PROFILE", "p"}, {"AWS_CONFIG_FILE", "~/other"}})->keys,
            (Keys{"c", "d", "", home_ + "/other"}));
}

TEST_F(S3Settings, TheMoreSpecificRegionWins) {
  EXPECT_EQ(Load({})->region, "us-east-1");
  Save(".aws/config", "[default]\nregion=a");
  EXPECT_EQ(Load({})->region, "a");
  EXPECT_EQ(Load({{"AWS_DEFAULT_REGION", "b"}})->region, "b");
  EXPECT_EQ(Load({{"AWS_DEFAULT_REGION", "b"}, {"AWS_REGION", "c"}})->region, "c");
}

TEST_F(S3Settings, TheMoreSpecificEndpointWins) {
  EXPECT_EQ(Load({})->endpoint, "");
  Save(".aws/config", "[default]\nendpoint_url=http://a/");
  EXPECT_EQ(Load({})->endpoint, "http://a");
  Save(".aws/config",
       "[default]\nendpoint_url=http://a\nservices=s\n[services s]\ns3=\n endpoint_url=http://b");
  EXPECT_EQ(Load({})->endpoint, "http://b");
  EXPECT_EQ(Load({{"AWS_ENDPOINT_URL", "http://c"}})->endpoint, "http://c");
  EXPECT_EQ(Load({{"AWS_ENDPOINT_URL", "http://c"}, {"AWS_ENDPOINT_URL_S3", "http://d"}})->endpoint,
            "http://d");
}

TEST_F(S3Settings, AProcessSuppliesKeysIfNothingElseDoes) {
  Save(".aws/config", "[default]\ncredential_process = false\n[profile p]\ncredential_process = cat\n '" +
                          home_ + "/my keys' 2>&1");
  EXPECT_EQ(Load({}).value().keys.id, "id");
  ExpectRefused({{"AWS_PROFILE", "p"}}, "credential_process of the profile p has exited with code 1");
  for (const char* output :
       {"", "hush", "[1]", R"({"Version": 2, "AccessKeyId": "a", "SecretAccessKey": "hush"})",
        R"({"Version": 1, "AccessKeyId": 5, "SecretAccessKey": "hush"})"}) {
    Save("my keys", output);
    ExpectRefused({{"AWS_PROFILE", "p"}}, "must print a JSON object");
  }
  Save("my keys", R"({"Version": 1, "AccessKeyId": "a", "SecretAccessKey": "b", "SessionToken": null})");
  EXPECT_EQ(Load({{"AWS_DEFAULT_PROFILE", "p"}}).value().keys,
            (Keys{"a", "b", "", "the credential_process of the profile p"}));
  EXPECT_EQ(Load({{"AWS_DEFAULT_PROFILE", "p"}, {"AWS_PROFILE", "default"}}).value().keys.id, "id");
}

TEST_F(S3Settings, TheKeysOfAProcessAreReusedUntilTheyExpire) {
  Save(".aws/config", "[profile p]\ncredential_process = cat " + home_ + "/expiring");
  const auto load_after_saving = [&](const std::string& id, const std::string& year) {
    Save("expiring", R"({"Version": 1, "SecretAccessKey": "b", "AccessKeyId": ")" + id +
                         R"(", "Expiration": ")" + year + R"(-01-01T00:00:00Z"})");
    return Load({{"AWS_PROFILE", "p"}}).value().keys.id;
  };
  EXPECT_EQ(load_after_saving("first", "2001"), "first");
  EXPECT_EQ(load_after_saving("second", "2999"), "second");
  EXPECT_EQ(load_after_saving("third", "2999"), "second");
}

TEST_F(S3Settings, WritesGetTheirHeaders) {
  EXPECT_EQ(Load({}).value().put_headers, Variables());
  Save(".aws/config", "[default]\ns3 =\n  storage_class = STANDARD_IA\n  sse_kms_key_id = a");
  EXPECT_EQ(Load({{"S3_SSE_KMS_KEY_ID", "b"}}).value().put_headers,
            (Variables{{"x-amz-storage-class", "STANDARD_IA"},
                       {"x-amz-server-side-encryption", "aws:kms"},
                       {"x-amz-server-side-encryption-aws-kms-key-id", "b"}}));
  ExpectRefused({{"S3_SSE", "AES256"}}, "if there is no KMS key");
  ExpectRefused({{"S3_SSE", "hush"}}, "S3_SSE");
  ExpectRefused({{"S3_STORAGE_CLASS", "glacier"}}, "cannot be an archive");
  ExpectRefused({{"S3_STORAGE_CLASS", "a\nhush"}}, "special character");
  ExpectRefused({{"S3_ADDRESSING_STYLE", "hush"}}, "auto, path or virtual");
}

TEST_F(S3Settings, IgnoredOnesAreWarnedOf) {
  const auto warnings = [&](const std::string& profile, const Variables& variables = {}) {
    Save(".aws/config", "[default]\n" + profile);
    return Load(variables).value().warnings;
  };
  const auto ignores = [](const std::string& name) {
    return testing::ElementsAre(testing::StartsWith("gyre ignores " + name));
  };
  EXPECT_THAT(
      warnings("output=json\nuse_fips_endpoint=false\ns3=\n multipart_threshold=1\n[profile q]\nrole_arn=r"),
      testing::IsEmpty());
  EXPECT_THAT(warnings("services=minio\n[services mino]\nx=1"), ignores("services"));
  EXPECT_THAT(warnings("services=minio\n[services minio]\nx=1"), testing::IsEmpty());
  EXPECT_THAT(warnings("credential_process=false"), ignores("credential_process"));
  EXPECT_THAT(warnings("role_arn=r"), ignores("role_arn"));
  Variables exported = {{"AWS_ACCESS_KEY_ID", "a"}, {"AWS_SECRET_ACCESS_KEY", "b"}};
  EXPECT_THAT(warnings("role_arn=r", exported), ignores("role_arn"));
  exported["AWS_SESSION_TOKEN"] = "c";
  EXPECT_THAT(warnings("role_arn=r", exported), testing::IsEmpty());
  EXPECT_THAT(warnings("", {{"AWS_USE_FIPS_ENDPOINT", "true"}}), ignores("AWS_USE_FIPS_ENDPOINT"));
  EXPECT_THAT(warnings("use_fips_endpoint=true\nendpoint_url=https://a"), testing::IsEmpty());
  EXPECT_THAT(warnings("s3=\n server_side_encryption=AES256"), ignores("s3.server_side_encryption"));
  EXPECT_THAT(warnings("endpoint_url=http://127.0.0.1:9\ns3=\n addressing_style=virtual"),
              ignores("the addressing"));
}

TEST_F(S3Settings, AnErrorNamesItsCauseAndNoKey) {
  ExpectRefused({{"AWS_SECRET_ACCESS_KEY", "hush"}}, "set both");
  ExpectRefused({{"AWS_ACCESS_KEY_ID", "hush\nx"}, {"AWS_SECRET_ACCESS_KEY", "hush"}}, "line break");
  ExpectRefused({{"AWS_SHARED_CREDENTIALS_FILE", "~/absent"}}, "no keys");
  ExpectRefused({{"AWS_CONFIG_FILE", "~/.aws"}}, "cannot read");
  ExpectRefused({{"AWS_PROFILE", "p"}}, "correct AWS_PROFILE");
  ExpectRefused({{"AWS_REGION", "hush/"}}, "AWS_REGION");
  ExpectRefused({{"AWS_MAX_ATTEMPTS", "0"}}, "AWS_MAX_ATTEMPTS");
  ExpectRefused({{"S3_STALL_SECONDS", "1s"}}, "S3_STALL_SECONDS");
  for (const char* endpoint :
       {"/", "host:9000", "http://", "https://id:hush@host", "https://host?key=hush"}) {
    ExpectRefused({{"AWS_ENDPOINT_URL", endpoint}}, "endpoint is malformed");
  }
  Save(".aws/config", "[profile p]\nsso_session=s");
  ExpectRefused({{"AWS_PROFILE", "p"}}, "export-credentials");
  Save(".aws/credentials", "[default]\r\nhush\r\n");
  ExpectRefused({}, "credentials: line 2");
}

}  // namespace
}  // namespace gyre::backup::s3
