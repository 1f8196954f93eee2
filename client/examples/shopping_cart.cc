// A shopping cart that loses nothing: two devices add to it at once, and their siblings are merged by union.
#include <cstdio>
#include <gyre/typed.h>
#include <set>
#include <sstream>

namespace {

using Cart = std::set<std::string>;

// One item a line.
absl::StatusOr<Cart> Decode(std::string_view bytes) {
  Cart cart;
  std::istringstream lines{std::string(bytes)};
  for (std::string item; std::getline(lines, item);) cart.insert(item);
  return cart;
}
std::string Encode(const Cart& cart) {
  std::string bytes;
  for (const std::string& item : cart) bytes += item + "\n";
  return bytes;
}
// An addition is never lost. An item that one device removed while another changed the cart may come back.
Cart Union(Cart all, Cart more) {
  all.merge(more);
  return all;
}

int Fail(const absl::Status& status) { return std::fprintf(stderr, "%s\n", status.ToString().c_str()), 1; }

}  // namespace

int main(int argc, char** argv) {
  const auto client = gyre::Client::Connect({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:7400"}});
  if (!client.ok()) return Fail(client.status());
  gyre::TypedClient<Cart> carts(*client, {Decode, Encode}, Union);

  // A phone and a laptop have both read the empty cart, and neither sees what the other then puts into it.
  const auto empty = carts.Get("cart:7");
  if (!empty.ok()) return Fail(empty.status());
  for (const char* item : {"milk", "bread"}) {
    if (const auto put = carts.Put("cart:7", {item}, {.context = empty->context}); !put.ok())
      return Fail(put.status());
  }
  const absl::Status added = carts.Update(
      "cart:7", [](const std::optional<Cart>& cart) { return Union(cart.value_or(Cart()), {"eggs"}); });
  if (!added.ok()) return Fail(added);

  const auto cart = carts.Get("cart:7");
  if (!cart.ok()) return Fail(cart.status());
  std::fputs(Encode(cart->value.value_or(Cart())).c_str(), stdout);
  return 0;
}
