// A node's store: opened, claimed for its node, and rebuilt when it is damaged.
#include "server/datadir/node_store.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <limits>
#include <map>
#include <spdlog/spdlog.h>
#include <utility>
#include <vector>

#include "server/core/layout/rebuild.h"
#include "server/core/membership/membership.h"
#include "server/datadir/files.h"
#include "server/lane/answers.h"
#include "storage/format/meta_codec.h"
#include "storage/rescue/salvage.h"
#include "storage/rescue/watched_engine.h"
#include "storage/rocks/rocks_engine.h"

namespace gyre {
namespace {

namespace fs = std::filesystem;

// Beside one another, in the data directory.
constexpr char kStore[] = "store";
constexpr char kDamaged[] = "store.damaged";      // set aside
constexpr char kReading[] = "store.reading";      // the same, laid out to be read
constexpr char kNew[] = "store.new";              // being made of that
constexpr char kDiscarded[] = "store.discarded";  // being removed
constexpr char kLeft[] = "store.left-";           // and a number: found where one was lost
constexpr char kKept[] = "store.kept-";           // and a number: damaged, with rows that no other node has

// So seldom that a disk which is dying does not keep its node away for good: what it loses meanwhile is
// passed over, and the node says so.
constexpr uint64_t kRebuildEveryMs = 60 * 60 * 1000;

std::string PathOf(const Identity& identity, const char* name) { return identity.data_dir() + "/" + name; }

bool Exists(const Identity& identity, const char* name) {
  std::error_code error;
  return fs::exists(PathOf(identity, name), error);
}

absl::Status Remove(const Identity& identity, const char* name) {
  std::error_code error;
  fs::remove_all(PathOf(identity, name), error);
  if (!error) return absl::OkStatus();
  return absl::UnavailableError("the directory " + PathOf(identity, name) +
                                " cannot be removed: " + error.message());
}

RecordBytes BytesOf(std::string value) { return std::make_shared<const std::string>(std::move(value)); }

std::string Bytes64(uint64_t value) {
  std::string bytes;
  for (int shift = 56; shift >= 0; shift -= 8) bytes.push_back(static_cast<char>(value >> shift));
  return bytes;
}

uint64_t Number64(std::string_view bytes) {
  uint64_t value = 0;
  for (const char byte : bytes) value = value << 8 | static_cast<uint8_t>(byte);
  return value;
}

uint64_t WallMs() {
  using std::chrono::duration_cast;
  const auto wall = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<uint64_t>(duration_cast<std::chrono::milliseconds>(wall).count());
}

EngineWrite Fact(std::string_view name, std::string value) {
  return {Table::kMeta, std::string(name), BytesOf(std::move(value))};
}

// What makes a store, which may lack what its node confirmed, one that fills. It writes under other names
// than those before it did, as nobody knows what they wrote last.
absl::StatusOr<std::vector<EngineWrite>> ClaimToFill(Identity& identity, bool set_back) {
  if (absl::Status status = identity.CountStore(set_back, WallMs()); !status.ok()) return status;
  const ActorState actor = {.incarnation = FirstIncarnationOf(identity.stores()), .clean = true};
  const auto [votes, forgotten] = Membership::VotesForgotten();
  return std::vector<EngineWrite>{Fact(kMetaOwner, Bytes64(identity.node().value)),
                                  Fact(kMetaActor, EncodeActorState(actor)), Fact(kMetaFilling, ""),
                                  Fact(votes, forgotten)};
}

absl::Status CheckOwner(const std::string& owner, const std::string& path, const Identity& identity) {
  if (owner == Bytes64(identity.node().value)) return absl::OkStatus();
  return absl::FailedPreconditionError("the store in " + path +
                                       " belongs to another node than the identity beside it (" +
                                       ToString(identity.node()) + "); put back the right one");
}

// A store belongs to the node whose identity lies beside it: a store that was copied is refused. True: the
// store is filling. One that is new although its node belongs to a cluster takes the place of one that was
// lost.
absl::StatusOr<bool> ClaimStore(Engine& engine, Identity& identity) {
  const absl::StatusOr<std::string> owner = engine.Get(Table::kMeta, kMetaOwner);
  if (owner.ok()) {
    if (absl::Status status = CheckOwner(*owner, identity.store_dir(), identity); !status.ok()) return status;
    absl::Status filling = engine.Get(Table::kMeta, kMetaFilling).status();
    if (!filling.ok() && !absl::IsNotFound(filling)) return filling;  // unknown is not "full"
    return filling.ok();
  }
  if (!absl::IsNotFound(owner.status())) return owner.status();
  const bool lost = identity.cluster() != 0;
  absl::StatusOr<std::vector<EngineWrite>> claim =
      std::vector<EngineWrite>{Fact(kMetaOwner, Bytes64(identity.node().value))};
  if (lost) {
    claim = ClaimToFill(identity, /*set_back=*/true);  // The identity may be an old copy.
    if (!claim.ok()) return claim.status();
    claim->push_back(FactOfEmptyStore());
    spdlog::warn(
        "the store in {} is missing or empty, but node {} belongs to a cluster: it refills from the other "
        "replicas, and answers no reads until it has caught up with all of them",
        identity.store_dir(), ToString(identity.node()));
  }
  if (absl::Status status = engine.Apply(*claim, Durability::kDisk, ""); !status.ok()) return status;
  return lost;
}

// What makes a store fill that has rows of `old` already.
absl::StatusOr<std::vector<EngineWrite>> ClaimToFillAnew(Engine& old, Identity& identity, bool set_back) {
  const absl::StatusOr<std::vector<EngineWrite>> facts = FactsToFillAnew(old);
  if (!facts.ok()) return facts.status();
  absl::StatusOr<std::vector<EngineWrite>> claim = ClaimToFill(identity, set_back);
  if (claim.ok()) claim->insert(claim->end(), facts->begin(), facts->end());
  return claim;
}

absl::Status FillAnew(Engine& engine, Identity& identity) {
  const absl::StatusOr<std::vector<EngineWrite>> claim = ClaimToFillAnew(engine, identity, /*set_back=*/true);
  return claim.ok() ? engine.Apply(*claim, Durability::kDisk, "") : claim.status();
}

// The last word about a store of which too little can be read.
absl::Status Unreadable(const std::string& path, const absl::Status& why) {
  return absl::DataLossError(
      "the store in " + path +
      " is so damaged that this node cannot start with it: " + std::string(why.message()) +
      "; move that directory away and start again: the node then refills from the other replicas. Its keys "
      "in keyspaces with N = 1 have no other replica, so restore those from a backup. If it is the only "
      "node, move its whole data directory away instead, start it, and restore a backup");
}

// The damaged store's logs are copied, and then replayed into SST files. A damaged file's rows are written
// only once, but in their newest versions, which may be larger.
DiskRoom RoomFor(const std::string& store, const SstSurvey& survey) {
  constexpr uint64_t kOverheadBytes = 64 << 20;  // of logs and merges, while it is written
  uint64_t copied_bytes = survey.damaged_bytes;
  std::error_code error;  // what cannot be asked is no obstacle: whoever writes meets it
  for (fs::directory_iterator entry(store, error), end; !error && entry != end; entry.increment(error)) {
    const fs::path extension = entry->path().extension();
    std::error_code no_file;
    const uint64_t bytes = entry->file_size(no_file);
    if (!no_file && extension != ".sst" && extension != ".blob") copied_bytes += bytes;
  }
  DiskRoom room = {.needed_bytes = kOverheadBytes + (survey.must_copy ? BytesBelow(store) : 2 * copied_bytes),
                   .free_bytes = std::numeric_limits<uint64_t>::max()};
  const fs::space_info space = fs::space(store, error);
  if (!error) room.free_bytes = space.available;
  return room;
}

// Why there cannot be a second store; empty: there can. The words change seldom while the store grows.
std::string NoRoom(const DiskRoom& room) {
  constexpr uint64_t kStepBytes = 256 << 20;
  if (room.free_bytes >= room.needed_bytes) return "";
  const uint64_t steps = (room.needed_bytes + kStepBytes - 1) / kStepBytes;
  return "the disk has no room for a second store beside it, which may take " +
         std::to_string(steps * (kStepBytes >> 20)) + " MiB: free some space";
}

// Whether a damaged store can be rebuilt: what a node has to know is there. Returns NoOtherReplica of its
// layouts.
absl::StatusOr<std::string> CheckRebuild(Engine& damaged, const std::string& path, const Identity& identity) {
  const auto facts = ReadFacts(damaged);
  if (absl::IsDataLoss(facts.status())) return Unreadable(path, facts.status());
  if (!facts.ok()) return facts.status();
  const auto owner = facts->find(std::string(kMetaOwner));
  if (owner == facts->end()) {
    return Unreadable(path, absl::DataLossError("its node id cannot be read"));
  }
  if (absl::Status status = CheckOwner(owner->second, path, identity); !status.ok()) return status;
  std::map<std::string, std::string> of_membership;
  for (const auto& [name, value] : *facts) {
    if (name.starts_with(kMetaMembership)) of_membership.emplace(name, value);
  }
  absl::Status status;
  Membership::Config config;
  config.self = {.id = identity.node(), .peer_address = "nowhere"};  // it is only asked what it remembers
  const Membership membership(config, of_membership, &status);
  if (!status.ok()) return Unreadable(path, status);
  if (membership.view() == nullptr) {
    return Unreadable(path, absl::DataLossError("the layout of the cluster cannot be read"));
  }
  return NoOtherReplica(membership.layouts(), identity.node());
}

absl::Status LacksConsent(const std::string& path, const std::string& alone) {
  return absl::DataLossError("the store in " + path + " is damaged, and " + alone +
                             ". To go on with what can be read, run gyred once as the same user, with the "
                             "same settings and --accept-damage. "
                             "The unreadable rows are then lost, and older values and deleted keys may "
                             "reappear, also in linearizable keyspaces");
}

// Makes the new store.
absl::StatusOr<Salvaged> MakeNew(DamagedStore& damaged, bool share, bool accepted, Identity& identity,
                                 const RocksOptions& options, absl::FunctionRef<bool()> go_on) {
  if (share) {
    if (absl::Status status = damaged.ShareWholeFiles(PathOf(identity, kNew), go_on); !status.ok())
      return status;
  }
  // A copy of all rows needs compactions, and a log for its sums. Beside shared files, both only cost room.
  const RocksOptions beside_shared = {.write_buffer_bytes = options.write_buffer_bytes, .bulk_load = true};
  const auto fresh = RocksEngine::Open(PathOf(identity, kNew), share ? beside_shared : RocksOptions());
  if (!fresh.ok()) return fresh.status();
  Store store(**fresh);
  absl::StatusOr<Salvaged> salvaged = Salvage(damaged, store, go_on);
  if (!salvaged.ok()) return salvaged;
  absl::StatusOr<std::vector<EngineWrite>> claim =
      ClaimToFillAnew(damaged.engine(), identity, /*set_back=*/false);
  if (!claim.ok()) return claim.status();
  if (accepted)
    *std::ranges::find(*claim, kMetaFilling, &EngineWrite::key) =
        Fact(kMetaFilling, std::string(kDamageAccepted));
  claim->push_back(Fact(kMetaRebuilt, Bytes64(WallMs())));
  if (absl::Status status = store.Commit({}, *claim, Durability::kDisk); !status.ok()) return status;
  if (share) return salvaged;  // its sums are recounted
  if (absl::Status status = store.SaveSums(); !status.ok()) return status;
  return salvaged;
}

// Why a store is rebuilt.
enum class Cause : uint8_t {
  kDamageWasMet,  // while it was in use; it can still be opened
  kDoesNotOpen,
  kWasInterrupted,  // it is set aside already
};

// What a rebuild has to copy. Damage that was met in use, but fails no checksum, could lie in any file.
absl::StatusOr<SstSurvey> WhatToCopy(DamagedStore& damaged, Cause cause, SstSurvey survey,
                                     absl::FunctionRef<bool()> go_on) {
  const absl::StatusOr<DamagedStore::Findings> found = damaged.Examine(survey, go_on);
  if (!found.ok()) return found.status();
  survey.damaged_bytes = found->damaged_bytes;
  survey.must_copy = !found->can_share || (cause == Cause::kDamageWasMet && found->damaged_files == 0);
  return survey;
}

// Sets the damaged store aside, and puts a new one in its place. May be interrupted anywhere: the next start
// begins anew, for what was set aside is only read. Without room or consent, a store that opens stays as it
// is.
absl::Status Rebuild(Cause cause, Identity& identity, StoreDamage& damage, const RocksOptions& options,
                     absl::FunctionRef<bool()> go_on) {
  const std::string from = PathOf(identity, cause == Cause::kWasInterrupted ? kDamaged : kStore);
  const auto refuse = [&](const std::string& no_room) {
    if (cause == Cause::kDamageWasMet) return Remove(identity, kReading);
    return absl::DataLossError(
        "the store in " + from +
        " is so damaged that this node cannot start with it, and it is not rebuilt, because " + no_room +
        ", and start again");
  };
  if (absl::Status status = Remove(identity, kNew); !status.ok()) return status;
  if (!CanShareFiles(from)) damage.Surveyed({.must_copy = true});
  DiskRoom room = RoomFor(from, damage.survey());
  if (const std::string no_room = NoRoom(room); !no_room.empty()) return refuse(no_room);
  auto damaged = RocksEngine::OpenDamaged(from, PathOf(identity, kReading),
                                          {.write_buffer_bytes = options.write_buffer_bytes});
  if (absl::IsDataLoss(damaged.status())) return Unreadable(from, damaged.status());
  if (!damaged.ok()) return damaged.status();
  const absl::StatusOr<std::string> alone = CheckRebuild((*damaged)->engine(), from, identity);
  if (!alone.ok()) return alone.status();
  const bool loses_rows = !alone->empty();
  // A store that is set aside has passed this check before.
  if (loses_rows && !damage.accepted() && cause != Cause::kWasInterrupted) {
    damaged->reset();
    return cause == Cause::kDamageWasMet ? Remove(identity, kReading) : LacksConsent(from, *alone);
  }
  const absl::StatusOr<SstSurvey> survey = WhatToCopy(**damaged, cause, damage.survey(), go_on);
  if (!survey.ok()) return survey.status();
  damage.Surveyed(*survey);
  room.needed_bytes = RoomFor(from, *survey).needed_bytes;  // of which the logs have taken their part by now
  if (const std::string no_room = NoRoom(room); !no_room.empty()) {
    damaged->reset();
    return refuse(no_room);
  }
  if (cause != Cause::kWasInterrupted) {
    spdlog::error("{}: the store is set aside as {}, and a new one is built from its readable rows",
                  std::string(damage.first().message()), PathOf(identity, kDamaged));
    if (absl::Status status = RenameIn(identity.data_dir(), kStore, kDamaged); !status.ok()) return status;
  }
  const absl::StatusOr<Salvaged> salvaged =
      MakeNew(**damaged, !survey->must_copy, loses_rows, identity, options, go_on);
  if (!salvaged.ok()) return salvaged.status();
  damaged->reset();
  if (absl::Status status = Remove(identity, kReading); !status.ok()) return status;
  if (absl::Status status = RenameIn(identity.data_dir(), kNew, kStore); !status.ok()) return status;
  damage.Forget();
  spdlog::warn(
      "the store in {} was rebuilt: {} rows and {} hints were recovered from the damaged one, and {} "
      "unreadable parts of its SST files were skipped{}.{}{}",
      identity.store_dir(), salvaged->rows, salvaged->hints, salvaged->places,
      salvaged->places == 0 ? "" : " (the first: " + std::string(salvaged->first.message()) + ")",
      survey->must_copy ? "" : " Its intact SST files were kept as they are.",
      loses_rows ? ""
                 : " This node refills from the other replicas, and answers no reads until it has caught up "
                   "with all of them; " +
                       PathOf(identity, kDamaged) + " is kept until then");
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<Engine>> OpenEngine(const Identity& identity, StoreDamage& damage,
                                                   RocksOptions options) {
  const auto met = [&damage](const absl::Status& what) { damage.Met(what); };
  options.met_damage = met;
  absl::StatusOr<std::unique_ptr<Engine>> engine = RocksEngine::Open(identity.store_dir(), options);
  if (!engine.ok()) return engine.status();
  return std::make_unique<WatchedEngine>(*std::move(engine), met);
}

// Makes room in the place of a store that was lost while it was in use. What lies there may be older than
// what this node confirmed, and the process that had it in use may have tidied it up for its own: it is for
// people.
absl::Status ClearPlace(const Identity& identity) {
  if (!Exists(identity, kStore)) return absl::OkStatus();
  const std::string left = kLeft + std::to_string(identity.stores());
  if (absl::Status status = RenameIn(identity.data_dir(), kStore, left); !status.ok()) return status;
  spdlog::warn("the directory found at the lost store's path was moved to {}; this node does not read it",
               PathOf(identity, left.c_str()));
  return absl::OkStatus();
}

// No replica brings back what the rebuild has skipped. The fault may have been in a cable and not in the
// files, so only a person may remove them.
absl::Status KeepSetAside(const Identity& identity) {
  const std::string kept = kKept + std::to_string(identity.stores());
  if (absl::Status status = RenameIn(identity.data_dir(), kDamaged, kept); !status.ok()) return status;
  spdlog::warn(
      "unreadable rows without a second replica are lost, and older values and deleted keys may have "
      "reappeared: restore a backup. Keyspaces that have other replicas refill from them. The damaged store "
      "stays in {} until you remove it",
      PathOf(identity, kept.c_str()));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<NodeStore> OpenNodeStore(Identity& identity, StoreDamage& damage,
                                        absl::FunctionRef<bool()> go_on, const RocksOptions& options) {
  for (const char* const left_over : {kDiscarded, kReading}) {
    if (absl::Status status = Remove(identity, left_over); !status.ok()) return status;
  }
  if (damage.lost()) {
    if (absl::Status status = ClearPlace(identity); !status.ok()) return status;
    damage.Forget();
  }
  NodeStore store = {.set_aside = Exists(identity, kDamaged)};
  const auto rebuild = [&](Cause cause) {
    absl::Status status = Rebuild(cause, identity, damage, options, go_on);
    store.set_aside = Exists(identity, kDamaged);
    return status;
  };
  if (store.set_aside && !Exists(identity, kStore)) {
    spdlog::warn("the store in {} was being rebuilt when this node stopped; the rebuild starts again",
                 identity.store_dir());
    if (absl::Status status = rebuild(Cause::kWasInterrupted); !status.ok()) return status;
  } else if (!store.set_aside && !damage.first().ok()) {
    if (absl::Status status = rebuild(Cause::kDamageWasMet); !status.ok()) return status;
  }
  absl::StatusOr<std::unique_ptr<Engine>> engine = OpenEngine(identity, damage, options);
  if (absl::IsDataLoss(engine.status())) {
    damage.Met(engine.status());
    if (store.set_aside) {
      return absl::DataLossError(std::string(engine.status().message()) +
                                 ". It is still refilling after it was rebuilt from " +
                                 PathOf(identity, kDamaged) +
                                 ", so the disk may be failing: move the data directory to another disk, "
                                 "without its subdirectory store, and start again");
    }
    if (absl::Status status = rebuild(Cause::kDoesNotOpen); !status.ok()) return status;
    engine = OpenEngine(identity, damage, options);
  }
  if (!engine.ok()) return engine.status();
  const auto facts = ReadFacts(**engine);
  if (absl::IsDataLoss(facts.status())) return Unreadable(identity.store_dir(), facts.status());
  if (!facts.ok()) return facts.status();
  if (const auto fact = facts->find(std::string(kMetaRebuilt)); fact != facts->end()) {
    store.rebuilt_ms = Number64(fact->second);
  }
  const absl::StatusOr<bool> filling = ClaimStore(**engine, identity);
  if (!filling.ok()) return filling.status();
  store.filling = *filling;
  if (const auto fact = facts->find(std::string(kMetaFilling));
      store.set_aside && fact != facts->end() && fact->second == kDamageAccepted) {
    if (absl::Status status = KeepSetAside(identity); !status.ok()) return status;
    store.set_aside = false;
  }
  if (damage.behind()) {
    if (identity.cluster() != 0) {
      if (absl::Status status = FillAnew(**engine, identity); !status.ok()) return status;
      store.filling = true;
    }
    damage.Fills();
  }
  store.engine = *std::move(engine);
  return store;
}

absl::Status RebuildWithConsent(Identity& identity, const RocksOptions& options) {
  if (!Exists(identity, kStore) && !Exists(identity, kDamaged))
    return absl::FailedPreconditionError("there is no store in " + identity.data_dir() +
                                         "; check node.data_dir");
  const uint64_t stores = identity.stores();
  StoreDamage damage;
  damage.AcceptUnasked();
  const auto go_on = [] { return true; };
  const absl::StatusOr<NodeStore> store = OpenNodeStore(identity, damage, go_on, options);
  if (!store.ok() || identity.stores() != stores) return store.status();
  return absl::FailedPreconditionError(
      "the store in " + identity.store_dir() +
      " opens, and was not rebuilt. Start the node without --accept-damage, and see gyre cluster status");
}

DiskRoom RoomToRebuild(const Identity& identity, const SstSurvey& survey) {
  return RoomFor(identity.store_dir(), survey);
}

std::string ObstacleToRebuild(const NodeStore& store, const DiskRoom& room, uint64_t wall_ms) {
  if (store.set_aside)
    return "this node is still refilling after the store was rebuilt, so the disk may be failing";
  if (wall_ms < store.rebuilt_ms + kRebuildEveryMs && store.rebuilt_ms < wall_ms + kRebuildEveryMs) {
    return "it was rebuilt less than an hour ago, so the disk may be failing";
  }
  return NoRoom(room);
}

absl::Status RemoveSetAside(const Identity& identity) {
  absl::Status status = RenameIn(identity.data_dir(), kDamaged, kDiscarded);
  if (!status.ok()) return status;
  return Remove(identity, kDiscarded);
}

}  // namespace gyre
