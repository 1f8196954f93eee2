// A document path such as a.b[2], and what paths select of an item.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "client/gateways/dynamodb/item/value.h"

namespace gyre::dynamodb {

// A name in a map, or a place in a list.
using Step = std::variant<std::string, uint32_t>;
// Never empty, and its first step is a name.
using Path = std::vector<Step>;

inline const std::string& AttributeOf(const Path& path) { return std::get<std::string>(path.front()); }
std::string ToString(const Path& path);

// These return nullptr if there is nothing at that place.
const Value* Follow(const Value& value, const Step& step);
const Value* Follow(const Item& item, const Path& path);

// Paths in ascending order, of which none leads into another.
class Projection {
 public:
  // Throws a ValidationException if two overlap, or if one takes for a list what another takes for a map.
  explicit Projection(std::vector<Path> paths);

  const std::vector<Path>& paths() const { return paths_; }
  // Selected elements of a list close ranks. A list or a map of which nothing is selected is left out.
  Item Of(const Item& item) const;

 private:
  std::vector<Path> paths_;
};

}  // namespace gyre::dynamodb
