// What std::visit calls: one handler for each kind of a variant.
#pragma once

namespace gyre {

template <typename... Handlers>
struct Overloaded : Handlers... {
  using Handlers::operator()...;
};

}  // namespace gyre
