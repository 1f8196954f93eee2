// The processor time of this process, by what its threads do.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace gyre {

// Threads: one at a time.
class ThreadTimes {
 public:
  // Seconds of "lane", "commit", "readers", "pages", "courier", "control", "grpc", "rocksdb" and "other".
  // They never fall; what a thread did between the last call and its end is missed. Reads a file of /proc for
  // each thread; all 0 without /proc.
  const std::map<std::string, double>& Read();

 private:
  std::map<std::string, uint64_t> ticks_;  // by thread id, at the last call
  std::map<std::string, double> seconds_ = {{"lane", 0},  {"commit", 0},  {"readers", 0},
                                            {"pages", 0}, {"courier", 0}, {"control", 0},
                                            {"grpc", 0},  {"rocksdb", 0}, {"other", 0}};
};

}  // namespace gyre
