// What a loss of power leaves of files: a model of a disk below real files, for tests.
//
// A file is a body and names that lead to it. The bodies lie beside the directory that is tested, and the
// names in it are hard links to them: so whoever looks at that directory sees what a process sees while there
// is power. What of it is durable is only known here. Of a body that is what was synced; of the names, what
// was changed before their directory was synced last.
//
// Changes of names are lost from the end, as a file system with a journal loses them, and a synced directory
// takes with it all that was changed before. Unsynced bytes are lost from the end of each file. No garbage
// takes their place: RocksDB does not promise to tell that from damage (storage/rescue/file_check.h), and a
// node rebuilds its store then.
//
// Threads: one at a time.
#pragma once

#include <filesystem>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace gyre {

class LossyDisk {
 public:
  struct Body {
    std::string path;
    uint64_t bytes = 0;
    uint64_t synced = 0;       // of them
    bool sync_failed = false;  // what was not synced then never will be: the kernel has dropped it
  };
  using BodyRef = std::shared_ptr<Body>;

  // The directory `path`/store is the one that is tested; `path` exists.
  explicit LossyDisk(const std::string& path) : store_(path + "/store"), bodies_(path + "/bodies") {
    std::filesystem::create_directory(store_);
    std::filesystem::create_directory(bodies_);
  }
  const std::string& store() const { return store_; }

  // A file that is about to be written to at its path; then Name it.
  BodyRef NewBody() {
    auto body = std::make_shared<Body>();
    body->path = bodies_ + "/" + std::to_string(next_body_++);
    return body;
  }
  BodyRef BodyOf(const std::string& name) const {
    const auto found = now_.find(name);
    return found == now_.end() ? nullptr : found->second;
  }
  void Name(const std::string& name, const BodyRef& body) { Change({{name, body}}); }
  void Rename(const std::string& from, const std::string& to) {
    const BodyRef body = BodyOf(from);
    Change({{from, nullptr}, {to, body}});
  }
  void Remove(const std::string& name) { Change({{name, nullptr}}); }

  static void Sync(Body& body) {
    if (!body.sync_failed) body.synced = body.bytes;
  }
  void SyncDirectory(const std::string& directory) {
    for (size_t changes = unsynced_.size(); changes > 0; --changes) {
      if (Touches(unsynced_[changes - 1], directory)) return Harden(changes);
    }
  }

  // This moment is what there is when the power comes back, whatever is done from here on.
  void LosePower(std::mt19937_64& random) {
    Harden(Part(unsynced_.size(), random));
    std::map<std::string, uint64_t> bytes;
    for (const auto& [name, body] : durable_) {
      const auto [found, is_new] = bytes.emplace(body->path, 0);
      if (is_new) found->second = body->synced + Part(body->bytes - body->synced, random);
      left_.push_back({name, body, found->second});
    }
  }

  // REQUIRES: LosePower was called; no file is open.
  void Restart() {
    for (const std::string& directory : {store_, store_ + "/archive"}) RemoveFiles(directory);
    now_.clear();
    std::set<std::string> bodies;
    for (const Left& left : left_) {
      left.body->bytes = left.bytes;
      left.body->synced = left.bytes;
      left.body->sync_failed = false;
      std::filesystem::resize_file(left.body->path, left.bytes);
      std::filesystem::create_hard_link(left.body->path, left.name);
      now_[left.name] = left.body;
      bodies.insert(left.body->path);
    }
    durable_ = now_;
    unsynced_.clear();
    left_.clear();
    RemoveFiles(bodies_, bodies);
  }

 private:
  struct Left {
    std::string name;
    BodyRef body;
    uint64_t bytes;
  };
  using Names = std::vector<std::pair<std::string, BodyRef>>;  // that lead elsewhere now; nullptr: nowhere

  void Change(Names names) {
    for (const auto& [name, body] : names) {
      std::filesystem::remove(name);
      if (body) std::filesystem::create_hard_link(body->path, name);
      Set(now_, name, body);
    }
    unsynced_.push_back(std::move(names));
  }
  static void Set(std::map<std::string, BodyRef>& names, const std::string& name, const BodyRef& body) {
    if (body) {
      names[name] = body;
    } else {
      names.erase(name);
    }
  }
  static bool Touches(const Names& names, const std::string& directory) {
    for (const auto& [name, body] : names) {
      if (std::filesystem::path(name).parent_path() == directory) return true;
    }
    return false;
  }
  void Harden(size_t changes) {
    for (size_t i = 0; i < changes; ++i) {
      for (const auto& [name, body] : unsynced_[i]) Set(durable_, name, body);
    }
    unsynced_.erase(unsynced_.begin(), unsynced_.begin() + static_cast<ptrdiff_t>(changes));
  }
  static void RemoveFiles(const std::string& directory, const std::set<std::string>& but = {}) {
    std::error_code none;
    std::vector<std::filesystem::path> files;
    for (const auto& entry : std::filesystem::directory_iterator(directory, none)) {
      if (entry.is_regular_file() && !but.contains(entry.path())) files.push_back(entry.path());
    }
    for (const std::filesystem::path& file : files) std::filesystem::remove(file);
  }
  // Nothing of `all`, all, or some.
  static uint64_t Part(uint64_t all, std::mt19937_64& random) {
    const uint64_t kind = random() % 4;
    return kind == 0 ? 0 : kind == 1 ? all : random() % (all + 1);
  }

  const std::string store_;
  const std::string bodies_;
  uint64_t next_body_ = 0;
  std::map<std::string, BodyRef> now_;
  std::map<std::string, BodyRef> durable_;
  std::vector<Names> unsynced_;  // in order
  std::vector<Left> left_;       // by a loss of power
};

}  // namespace gyre
