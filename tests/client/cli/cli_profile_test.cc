// Clusters by name: the file, the commands that change it, and what wins where several places say something.
#include <CLI/CLI.hpp>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sstream>

#include "client/cli/globals.h"
#include "tests/client/cli/command_test.h"

namespace gyre::cli {
namespace {

namespace fs = std::filesystem;
using testing::ElementsAre;
using testing::HasSubstr;

class ProfileTest : public CommandTest {
 protected:
  ProfileTest() {
    fs::remove_all(folder_);
    fs::create_directory(folder_);
    setenv("XDG_CONFIG_HOME", folder_.c_str(), 1);
  }
  ~ProfileTest() override {
    for (const char* name : {"XDG_CONFIG_HOME", "GYRE_ENDPOINTS", "GYRE_PROFILE", "GYRE_KEYSPACE", "GYRE_CA",
                             "GYRE_CERT", "GYRE_KEY"})
      unsetenv(name);
    fs::remove_all(folder_);
  }

  void Write(const std::string& text) {
    fs::create_directory(folder_ / "gyre");
    std::ofstream(file_) << text;
  }
  std::string Text() const {
    std::ostringstream text;
    text << std::ifstream(file_).rdbuf();
    return text.str();
  }

  // "ENDPOINTS KEYSPACE CA" as a command with these flags has them, or what is wrong.
  static std::string Asked(std::string flags) {
    CLI::App app("", "gyre");
    Globals globals(app);
    Session session;
    try {
      app.parse(std::move(flags));
      globals.Take(session, /*asks=*/true);
    } catch (const CLI::ParseError& error) {
      return error.what();
    }
    std::string text;
    for (const std::string& endpoint : session.endpoints) text += endpoint + " ";
    return text + session.keyspace + " " + (session.tls ? session.tls->ca : "plain");
  }

  const fs::path folder_ = fs::path(testing::TempDir()) / ("gyre-profiles-" + std::to_string(getpid()));
  const fs::path file_ = folder_ / "gyre/profiles.toml";
};

TEST_F(ProfileTest, CommandsKeepThem) {
  EXPECT_EQ(Run({"profile", "list", "-o", "json"}), kDone) << err;
  EXPECT_EQ(out, "[]\n");
  ASSERT_EQ(Run({"profile", "add", "prod", "--endpoints", "a:1, b:2", "--ca", "certs/ca.pem", "--cert",
                 "/c.pem", "--key", "/k.pem", "-k", "carts"}),
            kDone)
      << err;
  ASSERT_EQ(Run({"--endpoints", "127.0.0.1:1", "profile", "add", "home", "--timeout", "1s"}), kDone) << err;
  EXPECT_EQ(fs::status(file_).permissions(), fs::perms::owner_read | fs::perms::owner_write);
  EXPECT_EQ(fs::status(file_.parent_path()).permissions(), fs::perms::owner_all);
  EXPECT_EQ(std::distance(fs::directory_iterator(file_.parent_path()), {}), 1);

  ASSERT_EQ(Run({"profile", "use", "prod"}), kDone) << err;
  ASSERT_EQ(Run({"profile", "list"}), kDone) << err;
  EXPECT_EQ(out,
            "   NAME  ENDPOINTS    KEYSPACE  TLS\n"
            "   home  127.0.0.1:1  -         -\n"
            "*  prod  a:1,b:2      carts     yes\n");
  ASSERT_EQ(Run({"profile", "show", "prod", "-o", "json"}), kDone) << err;
  EXPECT_EQ(Json::parse(out),
            Json::parse(R"({"name":"prod","current":true,"endpoints":["a:1","b:2"],"ca":")" +
                        fs::absolute("certs/ca.pem").string() +
                        R"(","cert":"/c.pem","key":"/k.pem","keyspace":"carts","timeout":null})"));
  ASSERT_EQ(Run({"profile", "show", "home"}), kDone) << err;
  EXPECT_EQ(out, "endpoints  127.0.0.1:1\ntimeout    1s\n");

  ASSERT_EQ(Run({"profile", "remove", "prod"}), kDone) << err;
  EXPECT_EQ(Asked(""), "127.0.0.1:7400 default plain");
  EXPECT_EQ(Run({"profile", "use", "prod"}), kUsage);
  EXPECT_THAT(err, HasSubstr("there is no profile \"prod\", only home"));
}

TEST_F(ProfileTest, WhatIsWrongIsNotKept) {
  const std::pair<std::vector<std::string>, const char*> wrong[] = {
      {{"a"}, "--endpoints is required"},
      {{"a", "--endpoints", "http://h:1"}, "write h:1"},
      {{"a", "--endpoints", "h:1", "--ca", "x"}, "TLS needs all three"},
      {{"a b", "--endpoints", "h:1"}, "a profile's name is"},
      {{"", "--endpoints", "h:1"}, "a profile's name is"},
      {{"a", "--endpoints", "h:1", "--timeout", "soon"}, "--timeout: must be like"},
  };
  for (const auto& [arguments, why] : wrong) {
    std::vector<std::string> words = {"profile", "add"};
    words.insert(words.end(), arguments.begin(), arguments.end());
    EXPECT_EQ(Run(words), kUsage) << why;
    EXPECT_THAT(err, HasSubstr(why));
  }
  EXPECT_FALSE(fs::exists(file_));
  ASSERT_EQ(Run({"profile", "add", "a", "--endpoints", "h:1"}), kDone) << err;
  EXPECT_EQ(Run({"profile", "add", "a", "--endpoints", "h:2"}), kUsage);
  EXPECT_THAT(err, HasSubstr("first run gyre profile remove a"));
  EXPECT_THAT(Text(), HasSubstr("h:1"));
}

TEST_F(ProfileTest, TheStrongerPlaceWins) {
  Write(
      "current = \"b\"\n"
      "[profiles.a]\nendpoints = [\"a:1\"]\nkeyspace = \"ka\"\n"
      "[profiles.b]\nendpoints = [\"b:1\", \"b:2\"]\nca = \"/b\"\ncert = \"/b\"\nkey = \"/b\"\n");
  EXPECT_EQ(Asked(""), "b:1 b:2 default /b");
  EXPECT_EQ(Asked("-k x"), "b:1 b:2 x /b");
  EXPECT_EQ(Asked("--profile a"), "a:1 ka plain");
  // Who names endpoints may mean another cluster than the one in use; who names a profile does not.
  EXPECT_EQ(Asked("--endpoints c:1"), "c:1 default plain");
  EXPECT_EQ(Asked("--endpoints c:1 --profile b"), "c:1 default /b");
  setenv("GYRE_ENDPOINTS", "e:1", 1);
  setenv("GYRE_KEYSPACE", "ke", 1);
  EXPECT_EQ(Asked(""), "e:1 ke plain");
  EXPECT_EQ(Asked("--profile b"), "b:1 b:2 ke /b");
  setenv("GYRE_PROFILE", "b", 1);
  EXPECT_EQ(Asked(""), "e:1 ke /b");
  EXPECT_EQ(Asked("--profile a"), "a:1 ka plain");
  // The files of TLS are never mixed.
  for (const char* name : {"GYRE_CA", "GYRE_CERT", "GYRE_KEY"}) setenv(name, "/e", 1);
  EXPECT_EQ(Asked(""), "e:1 ke /e");
  EXPECT_EQ(Asked("--profile a"), "a:1 ka plain");
  EXPECT_EQ(Asked("--profile b --ca /f"), "--ca, --cert, --key: TLS needs all three");
}

TEST_F(ProfileTest, ABrokenFileIsToldWithThePlace) {
  const std::string path = file_;
  const std::pair<const char*, const char*> broken[] = {
      {"[profiles.a]\nendpoints = [\"a:1\"\n[", ":3:"},
      {"[profiles.a]\nendpoints = 'a:1'\n", ":2:13: endpoints is written as [\"HOST:PORT\", ...]"},
      {"[profiles.a]\nendpoints = [\"a:1\", \"a\"]\n",
       ":2:21: endpoint \"a\" is not HOST:PORT: write a:7400"},
      {"[profiles.a]\nendpoint = [\"a:1\"]\n", ":2:1: a profile has no \"endpoint\""},
      {"[profiles.a]\n", ":1:1: this profile has no endpoints"},
      {"[profiles.a]\nendpoints = [\"a:1\"]\nca = \"/ca\"\n", ":1:1: TLS needs all three"},
      {"curent = \"a\"\n", ":1:1: only current and [profiles.NAME] are allowed here"},
  };
  for (const auto& [text, why] : broken) {
    Write(text);
    EXPECT_THAT(Asked(""), testing::StartsWith(path + why)) << text;
    EXPECT_EQ(Asked("--endpoints c:1"), "c:1 default plain");
    EXPECT_EQ(Run({"version"}), kDone) << err;
    EXPECT_EQ(Run({"profile", "add", "b", "--endpoints", "b:1"}), kUsage);
    EXPECT_EQ(Text(), text);
  }
  Write("current = \"gone\"\n");
  EXPECT_EQ(Asked(""), "there is no profile \"gone\"; create one with gyre profile add");
  Write(std::string(1 << 20, '#') + "\n");
  EXPECT_THAT(Asked(""), HasSubstr("is longer than the 1 MiB that is read"));
}

TEST_F(ProfileTest, NamesAreCompleted) {
  Write("[profiles.home]\nendpoints = [\"a:1\"]\n[profiles.host]\nendpoints = [\"a:1\"]\n");
  const auto after = [](const std::vector<std::string>& words) {
    std::vector<std::string> found;
    for (const Candidate& one : CandidatesFor(words, nullptr)) found.push_back(one.word);
    return found;
  };
  EXPECT_THAT(after({"--profile", "h"}), ElementsAre("home", "host"));
  EXPECT_THAT(after({"profile", "use", "hom"}), ElementsAre("home"));
  EXPECT_THAT(after({"profile", "add", ""}), ElementsAre());
}

}  // namespace
}  // namespace gyre::cli
