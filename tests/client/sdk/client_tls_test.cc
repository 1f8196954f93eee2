// A client whose certificate is replaced, one file after the other, while it makes connections.
#include <cstdlib>
#include <filesystem>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <openssl/crypto.h>

#include "gyre/admin.h"
#include "gyre/client.h"
#include "tests/client/sdk/fake_kv.h"
#include "tests/proto/support/tls/issued.h"

namespace gyre {
namespace {

constexpr char kNode[] = "node 7c41a08fe2b69d13 127.0.0.1";
constexpr char kNodeName[] = "node-7c41a08fe2b69d13";

// A node by a certificate of `authority`, which takes clients of the same.
std::unique_ptr<FakeKv> NodeOf(const Issued& authority, const FakeKv::Handler& handler = Echo) {
  const CertificatePem pem = *ReadCertificate(authority.Files(kNodeName));
  grpc::SslServerCredentialsOptions options(GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
  options.pem_root_certs = pem.ca;
  options.pem_key_cert_pairs = {{pem.key, pem.certificate}};
  return std::make_unique<FakeKv>(handler, 4 << 20, grpc::SslServerCredentials(options));
}

void Copy(const std::string& from, const std::string& to) {
  std::filesystem::copy_file(from, to, std::filesystem::copy_options::overwrite_existing);
}

class TlsTest : public testing::Test {
 protected:
  TlsTest() {
    for (const Issued* authority : {&old_, &next_}) {
      authority->Make(kNode);
      authority->Make("client shop");
    }
  }
  absl::Status PutTo(const FakeKv& node) const {
    return Client::Connect({.endpoints = {node.address()}, .tls = tls_})->Put("k", "v").status();
  }

  const Issued old_{"client_tls_test_old"};
  const Issued next_{"client_tls_test_next", Issued::By::kIntermediate};
  const CertificateFiles files_ = old_.Files("client-shop");
  const CertificateFiles next_files_ = next_.Files("client-shop");
  const TlsFiles tls_{.ca = files_.ca, .certificate = files_.certificate, .key = files_.key};
};

TEST_F(TlsTest, TheOldPairIsUsedUntilTheNewOneIsWhole) {
  const auto node = NodeOf(old_);
  const auto next_node = NodeOf(next_);
  Client client = *Client::Connect({.endpoints = {node->address(), next_node->address()}, .tls = tls_});
  AdminClient admin({node->address()}, std::chrono::seconds(5), tls_);
  ASSERT_TRUE(client.Put("k", "v").ok());
  EXPECT_TRUE(absl::IsUnimplemented(admin.ClusterStatus().status()));  // it was reached, and is no whole node

  Copy(next_files_.key, files_.key);
  EXPECT_TRUE(absl::IsUnimplemented(admin.ClusterStatus().status()));
  EXPECT_TRUE(PutTo(*node).ok()) << PutTo(*node);
  EXPECT_FALSE(PutTo(*next_node).ok());

  Copy(next_files_.certificate, files_.certificate);
  EXPECT_TRUE(PutTo(*node).ok()) << PutTo(*node);

  // The client that was there all along, too, makes its next connection with the new pair.
  Copy(next_files_.ca, files_.ca);
  EXPECT_FALSE(PutTo(*node).ok());
  node->Stop();
  EXPECT_TRUE(client.Put("k", "v").ok());
  EXPECT_EQ(next_node->batch_sizes().size(), 1u);
}

// Each of the certificates has a channel of its own, and must let go of the one before the last.
TEST_F(TlsTest, ManyCertificatesFollowOneAnother) {
  int batches = 0;
  const auto node = NodeOf(old_, [&](const v1::SessionBatch& batch, v1::SessionReplies& replies) {
    return ++batches % 2 == 0 &&
           Echo(batch, replies);  // each put ends a session, and is answered in the next
  });
  Client client = *Client::Connect({.endpoints = {node->address()}, .tls = tls_});
  for (int i = 0; i < 5; ++i) {
    old_.Make("client shop");
    EXPECT_TRUE(client.Put("k", "v").ok());
  }
  EXPECT_EQ(node->handled(), 10);
}

// Exit handlers run in reverse order, so this one runs after any that OpenSSL has registered.
[[noreturn]] void ConnectAndExit() {
  const auto report = [] { std::_Exit(OPENSSL_init_crypto(0, nullptr) == 1 ? 0 : 1); };
  if (std::atexit(report) != 0) std::_Exit(2);
  {
    const Issued authority("client_tls_test_exit");
    authority.Make("client shop");
    const CertificateFiles files = authority.Files("client-shop");
    const TlsFiles tls{.ca = files.ca, .certificate = files.certificate, .key = files.key};
    if (!Client::Connect({.endpoints = {"127.0.0.1:1"}, .tls = tls}).ok()) std::_Exit(3);
  }
  std::exit(4);  // NOLINT(concurrency-mt-unsafe): exiting beside gRPC's threads is what this tests
}

TEST(TlsExit, OpenSslStaysUsableForTheThreadsOfGrpc) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");  // a new process, which has not used OpenSSL yet
  EXPECT_EXIT(ConnectAndExit(), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace gyre
