// Whom the console answers.
#include "client/console/guard.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

std::string Admitted(const std::string& token, const std::string& path, const std::string& host,
                     const std::string& origin = "") {
  return AdmittedPath({.path = path, .host = host, .origin = origin}, token).value_or("refused");
}

TEST(ConsoleGuard, WantsTokenLoopbackAndItsOwnOrigin) {
  EXPECT_EQ(Admitted("abc", "/abc/", "127.0.0.1:9"), "");
  EXPECT_EQ(Admitted("abc", "/abc/app.js", "localhost:8", "http://localhost:8"), "app.js");
  for (const char* path : {"", "/", "/abc", "/abd/", "/abcd/", "/x/abc/"})
    EXPECT_EQ(Admitted("abc", path, "localhost"), "refused") << path;
  for (const char* host : {"", "127.0.0.1.example:9", "localhost.example"})
    EXPECT_EQ(Admitted("abc", "/abc/", host), "refused") << host;
  for (const char* origin : {"null", "http://localhost:7"})
    EXPECT_EQ(Admitted("abc", "/abc/", "localhost:8", origin), "refused") << origin;
}

}  // namespace
}  // namespace gyre
