// The call Changes, as a cluster of one node answers it. A position is the number of an entry.
#include "client/sdk/testing/memory_changes.h"

#include <utility>

#include "ring/rules.h"

namespace gyre {
inline namespace sdk_v1 {
namespace testing {

ChangesReply MemoryChanges::Read(const ChangesRequest& request, uint64_t from) const {
  ChangesReply reply = {.gap = from < first_, .overrun = from < first_};
  uint64_t entry = reply.gap ? end() : from;
  for (; entry < end() && reply.keys.size() < rules::kPageRowsMax; ++entry) {
    const std::string& key = keys_[entry - first_];
    if (request.whole_key ? key == request.prefix : key.starts_with(request.prefix))
      reply.keys.push_back(key);
  }
  reply.position = std::to_string(entry);
  reply.at_end = entry == end();
  if (request.sources_version == 0)
    reply.sources = {.version = 1, .placement = 1, .replicas = 1, .nodes = {1}};
  return reply;
}

std::optional<uint64_t> MemoryChanges::Ask(const ChangesRequest& request, Done done) {
  ChangesReply reply = Read(request, request.position.empty() ? end() : std::stoull(request.position));
  if (request.wait.count() == 0 || reply.gap || !reply.keys.empty()) {
    done(std::move(reply));
    return std::nullopt;
  }
  waiting_[++questions_] = {request, std::move(done)};
  return questions_;
}

void MemoryChanges::EndWait(uint64_t number) {
  if (const auto question = waiting_.extract(number))
    question.mapped().done(Read(question.mapped().request, end()));
}

void MemoryChanges::Changed(const std::string& key) {
  keys_.push_back(key);
  if (keys_.size() > kKeysMax) {
    keys_.pop_front();
    ++first_;
  }
  std::erase_if(waiting_, [&](const auto& each) {
    ChangesReply reply = Read(each.second.request, end() - 1);
    if (reply.keys.empty()) return false;
    each.second.done(std::move(reply));
    return true;
  });
}

}  // namespace testing
}  // namespace sdk_v1
}  // namespace gyre
