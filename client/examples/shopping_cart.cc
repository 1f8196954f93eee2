// A shopping cart that two devices change at once. No added item is lost, and no removed item comes back.
// It needs: gyre keyspace create shop --partition-until /
#include <cstdio>
#include <future>
#include <gyre/collections.h>

namespace {
int Fail(const absl::Status& status) { return std::fprintf(stderr, "%s\n", status.ToString().c_str()), 1; }
}  // namespace

int main(int argc, char** argv) {
  const auto client = gyre::Client::Connect({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:7400"}});
  if (!client.ok()) return Fail(client.status());
  absl::StatusOr<gyre::Sets> carts = gyre::Sets::Open(*client, {.keyspace = "shop"});
  if (!carts.ok()) return Fail(carts.status());
  for (const char* item : {"milk", "eggs"}) {
    if (const absl::Status added = carts->Add("cart7", item); !added.ok()) return Fail(added);
  }

  auto phone = std::async(std::launch::async, [&] { return carts->Remove("cart7", "milk"); });
  auto laptop = std::async(std::launch::async, [&] { return carts->Add("cart7", "bread"); });
  for (const absl::Status& changed : {phone.get(), laptop.get()}) {
    if (!changed.ok()) return Fail(changed);
  }

  const absl::StatusOr<std::set<std::string>> cart = carts->Members("cart7");
  if (!cart.ok()) return Fail(cart.status());
  for (const std::string& item : *cart) std::puts(item.c_str());
  return 0;
}
