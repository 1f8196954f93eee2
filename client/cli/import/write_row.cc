// All siblings are put with the context of one earlier read, so that none replaces another. They are put one
// after another, because the last sibling is the value of a map's field.
#include "client/cli/import/write_row.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

namespace gyre::cli {
namespace {

// It has one call under way at a time, so it needs no lock.
class RowWrite : public std::enable_shared_from_this<RowWrite> {
 public:
  RowWrite(Client& client, const Row& row, std::optional<std::chrono::milliseconds> ttl,
           std::function<void(RowOutcome)> done)
      : client_(client), row_(row), ttl_(ttl), done_(std::move(done)) {}

  // If a read with `r` fails, the keyspace's R will do.
  void Read(std::optional<Replicas> r) {
    client_.AsyncGet(row_.key, {.r = r},
                     [self = shared_from_this(), r](const absl::StatusOr<GetResult>& got) {
                       if (got.ok()) return self->Replace(got->context);
                       if (r) return self->Read(std::nullopt);
                       self->NoteFailure(got.status(), Effect::kRead);
                       self->End();
                     });
  }

  void Replace(std::optional<std::string> context) {
    context_ = std::move(context);
    outcome_ = {};
    ++rounds_;
    Put(0);
  }

 private:
  static constexpr int kRoundsMax = 4;

  void Put(size_t index) {
    if (index == row_.values.size()) return index > 1 && outcome_.failure.ok() ? CheckOrder() : End();
    const RowValue& value = row_.values[index];
    const PutOptions options = {.context = context_,
                                .ttl = value.expires_at_ms ? std::nullopt : ttl_,
                                .expires_at_ms = value.expires_at_ms};
    client_.AsyncPut(row_.key, value.bytes, options,
                     [self = shared_from_this(), index](const absl::StatusOr<PutResult>& put) {
                       self->Answered(index, put.status());
                     });
  }

  void Answered(size_t index, const absl::Status& status) {
    if (status.ok()) {
      ++outcome_.written;
    } else {
      NoteFailure(status, Effect::kWrite);
    }
    // In an outage, each further sibling would wait for a whole timeout.
    absl::IsUnavailable(status) || OutcomeUnknown(status) ? End() : Put(index + 1);
  }

  // Node A may coordinate the first put, and B the second. If B's clock is behind, and it has not received
  // the first sibling yet, the second sorts before it.
  void CheckOrder() {
    client_.AsyncGet(row_.key, {}, [self = shared_from_this()](const absl::StatusOr<GetResult>& got) {
      if (!got.ok()) {
        self->NoteFailure(got.status(), Effect::kRead);
      } else if (self->IsReordered(*got)) {
        if (self->rounds_ < kRoundsMax) return self->Replace(got->context);
        self->NoteFailure(absl::AbortedError("its siblings were stored in another order, because the nodes' "
                                             "clocks differ; import the row again"),
                          Effect::kWrite);
      }
      self->End();
    });
  }

  // False if the key has a value of another writer, which must not be replaced.
  bool IsReordered(const GetResult& got) const {
    return !std::ranges::equal(got.values, row_.values, {}, &Value::bytes, &RowValue::bytes) &&
           std::ranges::is_permutation(got.values, row_.values, {}, &Value::bytes, &RowValue::bytes);
  }

  void NoteFailure(const absl::Status& status, Effect effect) {
    if (outcome_.failure.ok()) outcome_ = {outcome_.written, status, ExitCodeOf(status, effect)};
  }
  void End() { done_(outcome_); }

  Client& client_;
  const Row& row_;
  const std::optional<std::chrono::milliseconds> ttl_;
  const std::function<void(RowOutcome)> done_;
  std::optional<std::string> context_;
  RowOutcome outcome_;
  int rounds_ = 0;
};

}  // namespace

void WriteRow(Client& client, const Row& row, std::optional<std::chrono::milliseconds> ttl, bool again,
              std::function<void(RowOutcome)> done) {
  const auto write = std::make_shared<RowWrite>(client, row, ttl, std::move(done));
  // A write that broke off may be on one replica only. If a quorum missed it, it would stay as a sibling.
  if (again) return write->Read(Replicas::All());
  row.values.size() == 1 ? write->Replace(std::nullopt) : write->Read(std::nullopt);
}

}  // namespace gyre::cli
