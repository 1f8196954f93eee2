// Whether what clients saw of one register can be told as one order.
#include "tests/sim/judges/linearizable.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

namespace gyre::sim {
namespace {

using Value = std::optional<std::string>;

class Search {
 public:
  explicit Search(std::span<const RegisterCall> history)
      : calls_(history.begin(), history.end()), placed_(history.size(), false) {
    std::ranges::stable_sort(calls_, {}, &RegisterCall::start);
    open_ = static_cast<size_t>(
        std::ranges::count_if(calls_, [](const auto& call) { return call.end.has_value(); }));
  }

  bool Succeeds() {
    for (size_t from = 0; open_ > 0;) {
      if (PlaceNext(from)) {
        from = 0;
      } else if (order_.empty()) {
        return false;
      } else {
        from = TakeBack() + 1;
      }
    }
    return true;
  }

 private:
  struct Placed {
    size_t call;
    Value before;
  };

  // The first call from `from` on that may be next in the order, unless all that can follow was tried
  // already.
  bool PlaceNext(size_t from) {
    std::optional<Instant>
        first_end;  // of what is not placed: nothing that begins after it can come before it
    for (size_t i = 0; i < calls_.size(); ++i) {
      if (placed_[i]) continue;
      if (first_end && calls_[i].start > *first_end) break;
      if (calls_[i].end) first_end = first_end ? std::min(*first_end, *calls_[i].end) : *calls_[i].end;
    }
    for (size_t i = from; i < calls_.size(); ++i) {
      if (first_end && calls_[i].start > *first_end) return false;
      if (placed_[i] || !Fits(calls_[i])) continue;
      Place(i);
      if (seen_.emplace(placed_, value_).second) return true;
      TakeBack();
    }
    return false;
  }

  std::string Sum(const RegisterCall& add) const {
    return std::to_string(std::stoll(value_.value_or("0")) + add.delta);
  }

  bool Fits(const RegisterCall& call) const {
    switch (call.kind) {
      case RegisterCall::Kind::kRead:
        return call.value == value_;
      case RegisterCall::Kind::kAdd:
        return !call.end || call.value == Sum(call);
      case RegisterCall::Kind::kWrite:
        return true;
      case RegisterCall::Kind::kReplace:
        // One of unknown outcome that finds something else does nothing, and then it need not have happened.
        return (call.expected == value_) == call.applied;
    }
    return false;
  }

  void Place(size_t i) {
    const RegisterCall& call = calls_[i];
    order_.push_back({i, value_});
    placed_[i] = true;
    if (call.end) --open_;
    if (call.kind != RegisterCall::Kind::kRead && call.applied)
      value_ = call.kind == RegisterCall::Kind::kAdd ? Sum(call) : call.value;
  }

  size_t TakeBack() {
    Placed last = std::move(order_.back());
    order_.pop_back();
    placed_[last.call] = false;
    if (calls_[last.call].end) ++open_;
    value_ = std::move(last.before);
    return last.call;
  }

  std::vector<RegisterCall> calls_;  // in the order of their starts
  std::vector<bool> placed_;
  std::vector<Placed> order_;
  size_t open_ = 0;  // calls with an end that are not placed
  Value value_;
  std::set<std::pair<std::vector<bool>, Value>> seen_;
};

}  // namespace

bool Linearizable(std::span<const RegisterCall> history) { return Search(history).Succeeds(); }

}  // namespace gyre::sim
