// Certificates for tests, made by deploy/certs in a directory of their own.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <gtest/gtest.h>
#include <string>
#include <unistd.h>

#include "proto/support/tls/certificate.h"

namespace gyre {

class Issued {
 public:
  enum class By : uint8_t { kRoot, kIntermediate };

  // An intermediate authority is all that is in its file: the root that signed it is not.
  explicit Issued(const std::string& name, By authority = By::kRoot)
      : dir_(testing::TempDir() + "gyre_" + name + "_" + std::to_string(getpid())) {
    if (authority == By::kIntermediate) MakeIntermediate();
    Make("ca");  // if there is none yet
  }
  ~Issued() { std::filesystem::remove_all(dir_); }

  void Make(const std::string& what) const {
    Run(std::string(GYRE_SOURCE_DIR) + "/deploy/certs " + dir_ + " " + what);
  }
  CertificateFiles Files(const std::string& name) const {
    return {.ca = dir_ + "/ca.pem",
            .certificate = dir_ + "/" + name + ".pem",
            .key = dir_ + "/" + name + "-key.pem"};
  }

 private:
  static void Run(const std::string& command) {
    // NOLINTNEXTLINE(bugprone-command-processor): the test writes this command itself.
    if (std::system(command.c_str()) != 0) ADD_FAILURE() << command;
  }
  void MakeIntermediate() const {
    std::filesystem::create_directory(dir_);
    const std::string quiet = " 2>/dev/null";  // it shows how it makes keys
    const std::string make =
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 100"
        " -addext basicConstraints=critical,CA:TRUE -addext keyUsage=critical,keyCertSign";
    const std::string root = dir_ + "/root.pem", root_key = dir_ + "/root-key.pem";
    Run(make + " -subj /CN=root -out " + root + " -keyout " + root_key + quiet);
    Run(make + " -subj /CN=intermediate -CA " + root + " -CAkey " + root_key + " -out " + dir_ +
        "/ca.pem -keyout " + dir_ + "/ca-key.pem" + quiet);
  }

  const std::string dir_;
};

}  // namespace gyre
