// Hands a turn's messages and replies on, by the courier if they are many.
#include "server/lane_network.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "server/write_refusal.h"

namespace gyre {

void LaneNetwork::Send(NodeId to, LayoutMark layout, std::vector<Message> batch) {
  // Confirmations cost next to nothing.
  const auto work = static_cast<size_t>(std::ranges::count_if(batch, std::not_fn(IsPlainConfirmation)));
  courier_.Run(work, [this, to, layout, batch = std::move(batch)]() mutable {
    links_.Send(to, layout, std::move(batch));
  });
}

void LaneNetwork::Reply(std::vector<Outbox::Reply> replies) {
  const size_t work = replies.size();
  courier_.Run(work, [this, replies = std::move(replies)]() mutable {
    meter_.Note(replies, clock_.Read().steady);
    for (Outbox::Reply& reply : replies) {
      if (!reply.result.status.ok()) NameWhoRefuses(*state_.known(), reply);
    }
    calls_.Answer(std::move(replies));
  });
}

}  // namespace gyre
