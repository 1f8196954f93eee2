// Holds back what one thread sends, so that it leaves in batches.
#pragma once

#include <memory>
#include <vector>

namespace gyre {
inline namespace sdk_v1 {

class Peer;

// While one is alive, requests that its thread queues are written at its end, one batch for each node.
// Entered wherever gRPC enters the SDK: the answers of a batch then make the next batch.
class Cork {
 public:
  Cork();
  ~Cork();
  Cork(const Cork&) = delete;
  Cork& operator=(const Cork&) = delete;

  // True when the calling thread has a cork: `peer` will be flushed.
  static bool Defer(const std::shared_ptr<Peer>& peer);
  static bool Active();

 private:
  std::vector<std::shared_ptr<Peer>> peers_;
  bool outermost_;
};

}  // namespace sdk_v1
}  // namespace gyre
