// Signs of life from the receiving end of each link, so that a link which is full does not break.
//
// Suppose that A sends rows to B as fast as a slow network takes them. B answers on its own link, so A hears
// nothing on this one, and after a second gRPC sends a ping. That waits behind the rows, and its time runs
// out although B is well. But gRPC sends no ping while it hears anything at all. So B repeats its welcome,
// which travels in the empty direction. When B stops or is cut off, the welcomes end, and the ping decides.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/container/flat_hash_set.h>
#include <absl/synchronization/mutex.h>
#include <thread>

namespace gyre {

// Threads: any. It has one of its own, which waits for neither disk nor network.
class LinkBeats {
 public:
  class Link {
   public:
    // Called three times a second. Must return soon, and must not call LinkBeats.
    virtual void Beat() = 0;

   protected:
    ~Link() = default;
  };

  LinkBeats();
  ~LinkBeats();

  // `link` must live until it is removed. Once Remove has returned, it is not called any more.
  void Add(Link& link);
  void Remove(Link& link);

 private:
  void Loop();

  absl::Mutex mutex_;
  absl::flat_hash_set<Link*> links_ ABSL_GUARDED_BY(mutex_);
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace gyre
