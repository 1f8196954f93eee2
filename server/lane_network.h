// The lane's network: messages to links, replies to whoever waits.
#pragma once

#include <atomic>
#include <vector>

#include "server/entry/calls.h"
#include "server/lane/cluster_state.h"
#include "server/lane/control_thread.h"
#include "server/lane/courier.h"
#include "server/lane/runtime.h"
#include "server/observe/call_meter.h"
#include "server/rpc/peer/peer_links.h"

namespace gyre {

class LaneNetwork : public Network {
 public:
  // All of these must outlive this.
  LaneNetwork(PeerLinks& links, Calls& calls, CallMeter& meter, Clock& clock, const ClusterState& state)
      : links_(links), calls_(calls), meter_(meter), clock_(clock), state_(state) {}

  void Send(NodeId to, LayoutMark layout, std::vector<Message> batch) override;
  void Reply(std::vector<Outbox::Reply> replies) override;
  void WantLayout(NodeId from) override {
    if (ControlThread* control = control_.load()) control->WantLayout(from);
  }
  bool HasBacklog() const override { return courier_.HasJobs(); }
  void SetControl(ControlThread* control) { control_ = control; }
  // After the lane has ended: returns when all that it said is handed on.
  void Flush() { courier_.Stop(); }

 private:
  PeerLinks& links_;
  Calls& calls_;
  CallMeter& meter_;
  Clock& clock_;
  const ClusterState& state_;
  std::atomic<ControlThread*> control_ = nullptr;
  Courier courier_;
};

}  // namespace gyre
