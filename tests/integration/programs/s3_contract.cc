// s3_contract URL STEP...: calls the store at URL, for s3_store_test.py. The first error ends it with 1.
//
//   contract                       checks the promises of ObjectStore, on an empty prefix
//   fill=COUNT                     creates and reads that many objects, in 16 threads
//   create=NAME, remove=NAME       an object that holds its name
//   read=NAME, list=FOLDER         print an object from its second byte on, and names
//   days=FOLDER                    prints for how many days each object stays readable
//   now                            prints the storage's time, in seconds since 1970
#include <absl/time/clock.h>
#include <cmath>
#include <cstdlib>
#include <iostream>
#include <map>
#include <random>
#include <thread>
#include <vector>

#include "client/common/s3/s3_store.h"

namespace {

using gyre::backup::ObjectInfo;
using gyre::backup::ObjectStore;
using Sizes = std::map<std::string, uint64_t>;

constexpr int kThreads = 16;

void Must(const absl::Status& status) {
  if (status.ok()) return;
  std::cerr << status.ToString() + "\n";
  std::_Exit(1);
}

void Check(bool holds, const char* what) {
  if (!holds) Must(absl::InternalError(what));
}

std::string Read(ObjectStore& store, const std::string& name, uint64_t offset = 0,
                 uint64_t bytes_max = UINT64_MAX) {
  auto content = store.Read(name, offset, bytes_max);
  Must(content.status());
  return std::move(*content);
}

Sizes List(ObjectStore& store, const std::string& folder) {
  Sizes sizes;
  Must(store.List(folder, [&](const ObjectInfo& object) {
    Check(sizes.emplace(object.name, object.bytes).second, "an object is listed once");
    Check(absl::AbsDuration(absl::Now() - object.written) < absl::Hours(1), "it was written just now");
    return true;
  }));
  return sizes;
}

absl::Time Now(ObjectStore& store) {
  const auto now = store.Now();
  Must(now.status());
  return *now;
}

void CheckRanges(ObjectStore& store) {
  Check(absl::IsNotFound(store.Read("a/digits", 0, 1).status()), "an absent object is not found");
  Must(store.Create("a/digits", "0123456789"));
  Check(Read(store, "a/digits") == "0123456789", "a whole object");
  Check(Read(store, "a/digits", 2, 3) == "234", "a range within it");
  Check(Read(store, "a/digits", 8) == "89", "a range across its end");
  Check(Read(store, "a/digits", 10).empty(), "a range at its end");
  Check(Read(store, "a/digits", UINT64_MAX).empty(), "a range far behind it");
  Must(store.Create("a/b/empty", {}));
  Check(Read(store, "a/b/empty").empty(), "an empty object");
}

void CheckWrites(ObjectStore& store) {
  std::string large(3 << 20, '\0');
  std::minstd_rand random(1);
  for (char& byte : large) byte = static_cast<char>(random());
  Must(store.Create("ab", large));
  Must(store.Create("ab", large));
  for (const std::string& other : {std::string(), large.substr(0, 100), large + "x"}) {
    Check(absl::IsAlreadyExists(store.Create("ab", other)), "other content is refused");
  }
  Check(Read(store, "ab") == large, "a refused write changes nothing");
  Must(store.Replace("ab", "new"));
  Check(Read(store, "ab") == "new", "an object is replaced");
}

void CheckContract(ObjectStore& store) {
  CheckRanges(store);
  CheckWrites(store);
  Check(List(store, "a/") == Sizes{{"a/b/empty", 0}, {"a/digits", 10}}, "a folder is listed at any depth");
  Check(absl::AbsDuration(absl::Now() - Now(store)) < absl::Hours(1), "the storage shows its clock");
  int visits = 0;
  Must(store.List("", [&](const ObjectInfo&) { return ++visits < 2; }));
  Check(visits == 2, "a listing stops when told to");
  for (const char* name : {"a/digits", "a/b/empty", "ab", "absent"}) Must(store.Remove(name));
  Check(List(store, "").empty(), "removed objects are gone");
}

void Fill(ObjectStore& store, int count) {
  std::vector<std::jthread> threads(kThreads);
  for (int first = 0; first < kThreads; ++first) {
    threads[first] = std::jthread([&store, first, count] {
      for (int i = first; i < count; i += kThreads) {
        const std::string name = std::to_string(i);
        Must(store.Create(name, name));
        Check(Read(store, name) == name, "each thread reads what it wrote");
      }
    });
  }
}

void Step(ObjectStore& store, const std::string& step) {
  const std::string argument = step.substr(step.find('=') + 1);
  if (step == "contract") return CheckContract(store);
  if (step.starts_with("fill=")) return Fill(store, std::stoi(argument));
  if (step.starts_with("create=")) return Must(store.Create(argument, argument));
  if (step.starts_with("remove=")) return Must(store.Remove(argument));
  if (step.starts_with("read=")) {
    std::cout << Read(store, argument, 1) << "\n";
    return;
  }
  if (step.starts_with("days=")) {
    return Must(store.List(argument, [&](const ObjectInfo& object) {
      const absl::StatusOr<absl::Time> end = store.ReadableUntil(object);
      Must(end.status());
      std::cout << std::floor(absl::ToDoubleHours(*end - object.written) / 24) << "\n";
      return true;
    }));
  }
  if (step == "now") {
    std::cout << absl::ToUnixSeconds(Now(store)) << "\n";
    return;
  }
  Check(step.starts_with("list="), "there is no such step");
  for (const auto& [name, bytes] : List(store, argument)) std::cout << name << "\n";
}

}  // namespace

int main(int argc, char** argv) {
  Check(argc >= 2, "usage: s3_contract URL STEP...");
  const auto store = gyre::backup::OpenS3(argv[1]);
  Must(store.status());
  for (int i = 2; i < argc; ++i) Step(**store, argv[i]);
}
