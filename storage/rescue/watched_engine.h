// An engine that tells of the damage that is met through it.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "storage/engine.h"

namespace gyre {

// Threads and errors: as Engine. `met` is called with each DATA_LOSS before it is returned, on the thread
// that met it. That of ReplayNotes is none: an old log is thrown away in time.
class WatchedEngine final : public Engine {
 public:
  WatchedEngine(std::unique_ptr<Engine> engine, std::function<void(const absl::Status&)> met)
      : engine_(std::move(engine)), met_(std::move(met)) {}

  absl::StatusOr<std::string> Get(Table table, std::string_view key) override {
    absl::StatusOr<std::string> value = engine_->Get(table, key);
    Look(value.status());
    return value;
  }
  Fetched Fetch(Table table, std::string_view key, Blocks blocks) override {
    Fetched fetched = engine_->Fetch(table, key, blocks);
    Look(fetched.value.status());
    return fetched;
  }
  std::optional<absl::StatusOr<std::string>> GetCached(Table table, std::string_view key) override {
    std::optional<absl::StatusOr<std::string>> value = engine_->GetCached(table, key);
    if (value) Look(value->status());
    return value;
  }
  absl::Status Apply(std::span<const EngineWrite> writes, Durability durability,
                     std::string_view note) override {
    return Looked(engine_->Apply(writes, durability, note));
  }
  absl::Status Sync() override { return Looked(engine_->Sync()); }
  absl::Status Scan(Table table, const KeyRange& range,
                    absl::FunctionRef<bool(std::string_view key, std::string_view value)> visit) override {
    return Looked(engine_->Scan(table, range, visit));
  }
  absl::Status ReadRange(
      const KeyRange& range, Direction direction,
      absl::FunctionRef<bool(std::string_view key, std::string_view value)> visit) override {
    return Looked(engine_->ReadRange(range, direction, visit));
  }
  absl::StatusOr<std::unique_ptr<EngineSnapshot>> Snapshot() override {
    auto snapshot = engine_->Snapshot();
    if (!snapshot.ok()) return snapshot.status();
    return std::make_unique<WatchedSnapshot>(*this, *std::move(snapshot));
  }
  absl::StatusOr<bool> EraseSome(Table table, KeyRange& range) override {
    absl::StatusOr<bool> all = engine_->EraseSome(table, range);
    Look(all.status());
    return all;
  }
  uint64_t LastSequence() const override { return engine_->LastSequence(); }
  absl::Status ReplayNotes(uint64_t sequence, absl::FunctionRef<void(std::string_view note)> visit) override {
    return engine_->ReplayNotes(sequence, visit);
  }
  uint64_t LogPlace() override { return engine_->LogPlace(); }
  void ForgetLogBefore(uint64_t place) override { engine_->ForgetLogBefore(place); }
  void Tidy(const Space& space) override { engine_->Tidy(space); }
  void StartCompaction() override { engine_->StartCompaction(); }
  absl::StatusOr<bool> CompactionEnded() override { return engine_->CompactionEnded(); }
  absl::StatusOr<std::vector<File>> ListFiles() override { return engine_->ListFiles(); }
  Size EstimateSize() override { return engine_->EstimateSize(); }
  Backlog WriteBacklog() override { return engine_->WriteBacklog(); }
  absl::Status Resume() override { return Looked(engine_->Resume()); }
  absl::Status CheckPlace() override { return engine_->CheckPlace(); }

 private:
  class WatchedSnapshot final : public EngineSnapshot {
   public:
    WatchedSnapshot(const WatchedEngine& engine, std::unique_ptr<EngineSnapshot> snapshot)
        : engine_(engine), snapshot_(std::move(snapshot)) {}
    absl::StatusOr<std::string> Get(Table table, std::string_view key) override {
      absl::StatusOr<std::string> value = snapshot_->Get(table, key);
      engine_.Look(value.status());
      return value;
    }
    absl::Status Scan(Table table, const KeyRange& range,
                      absl::FunctionRef<bool(std::string_view key, std::string_view value)> visit) override {
      return engine_.Looked(snapshot_->Scan(table, range, visit));
    }

   private:
    const WatchedEngine& engine_;
    const std::unique_ptr<EngineSnapshot> snapshot_;
  };

  void Look(const absl::Status& status) const {
    if (absl::IsDataLoss(status)) met_(status);
  }
  absl::Status Looked(absl::Status status) const {
    Look(status);
    return status;
  }

  const std::unique_ptr<Engine> engine_;
  const std::function<void(const absl::Status&)> met_;
};

}  // namespace gyre
