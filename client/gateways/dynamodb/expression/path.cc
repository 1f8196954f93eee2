// Follows paths, and copies what they select.
#include "client/gateways/dynamodb/expression/path.h"

#include <algorithm>
#include <span>
#include <utility>

#include "client/gateways/dynamodb/item/error.h"

namespace gyre::dynamodb {
namespace {

// All of `paths` lead through `value`, which is `depth` steps deep, and go further.
Value Select(const Value& value, std::span<const Path> paths, size_t depth) {
  Value selected = {.type = value.type};
  while (!paths.empty()) {
    const Step& step = paths.front()[depth];
    const auto end = std::ranges::find_if(paths, [&](const Path& path) { return path[depth] != step; });
    const std::span<const Path> through(paths.begin(), end);
    paths = paths.subspan(through.size());
    const Value* const child = Follow(value, step);
    if (child == nullptr) continue;
    const bool whole = through.front().size() == depth + 1;
    Value part = whole ? *child : Select(*child, through, depth + 1);
    if (!whole && part.elements.empty()) continue;
    if (const auto* const name = std::get_if<std::string>(&step)) selected.names.push_back(*name);
    selected.elements.push_back(std::move(part));
  }
  return selected;
}

}  // namespace

std::string ToString(const Path& path) {
  std::string text;
  for (const Step& step : path) {
    const auto* const name = std::get_if<std::string>(&step);
    text += name == nullptr ? Join("[", std::get<uint32_t>(step), "]") : Join(text.empty() ? "" : ".", *name);
  }
  return Quoted(text);
}

const Value* Follow(const Value& value, const Step& step) {
  if (const auto* const name = std::get_if<std::string>(&step))
    return value.type == Type::kMap ? value.Find(*name) : nullptr;
  const uint32_t place = std::get<uint32_t>(step);
  return value.type == Type::kList && place < value.elements.size() ? &value.elements[place] : nullptr;
}

const Value* Follow(const Item& item, const Path& path) {
  const Value* value = &item;
  for (size_t depth = 0; value != nullptr && depth < path.size(); ++depth)
    value = Follow(*value, path[depth]);
  return value;
}

Projection::Projection(std::vector<Path> paths) : paths_(std::move(paths)) {
  std::sort(paths_.begin(), paths_.end());
  for (size_t i = 1; i < paths_.size(); ++i) {
    const Path& first = paths_[i - 1];
    const Path& second = paths_[i];
    const auto [one, other] = std::ranges::mismatch(first, second);
    if (one == first.end())
      throw Invalid("the paths ", ToString(first), " and ", ToString(second), " overlap; leave one out");
    if (one->index() != other->index())
      throw Invalid("the paths ", ToString(first), " and ", ToString(second),
                    " conflict: one needs a map where the other needs a list");
  }
}

Item Projection::Of(const Item& item) const { return Select(item, paths_, 0); }

}  // namespace gyre::dynamodb
