// The thread that refuses calls which have waited too long for their share.
//
// Entry::Tick comes five times a second, and not while the disk stalls. A call with a short timeout would end
// in its client first, with an unknown outcome.
#pragma once

#include <thread>

#include "server/entry/shares.h"
#include "server/lane/thread_name.h"

namespace gyre {

class ShareTimer {
 public:
  // `shares` and its waiters must outlive this.
  explicit ShareTimer(Shares& shares)
      : shares_(shares), thread_([&shares] {
          NameThisThread("shares");
          while (shares.AwaitLate()) shares.RefuseLate();
        }) {}
  // Ends the shares.
  ~ShareTimer() {  // NOLINT(bugprone-exception-escape): nothing can be done if the shares cannot end.
    shares_.End();
    thread_.join();
  }

 private:
  Shares& shares_;
  std::thread thread_;
};

}  // namespace gyre
