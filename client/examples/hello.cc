// The shortest program: write a key, and read it back. The README shows these lines.
#include <gyre/client.h>
#include <iostream>

int main(int argc, char** argv) {
  const std::string endpoint = argc > 1 ? argv[1] : "127.0.0.1:7400";
  absl::StatusOr<gyre::Client> client = gyre::Client::Connect({.endpoints = {endpoint}});
  if (!client.ok() || !client->Put("cart", "milk").ok()) return 1;
  const absl::StatusOr<gyre::GetResult> cart = client->Get("cart");
  if (!cart.ok()) return 1;
  for (const gyre::Value& value : cart->values) std::cout << value.bytes << '\n';
  return 0;
}
