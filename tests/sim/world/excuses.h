// Why the ledger does not hold one key to its two rules. docs/design/deletes.md lists each as a limit.
#pragma once

#include <array>
#include <cstdint>
#include <string>

namespace gyre::sim {

enum class Excuse : uint8_t {
  // The rules do not apply to these two, because nothing survives on a living node.
  kEveryCopyLost,
  kEveryDeleteLost,
  kOnlyOnSuspectStore,  // the value or the delete is left only on an older copy or a rebuilt store
  kConfirmedThenLost,   // the receiver lost the row before the sender had erased it, and the sender could not
                        // know
  kHandedOverLate,      // its holder was no member, and away while the stable cut went on
  kForgetfulWriter,     // a node that had lost its own write without knowing it wrote the key again
  kRetriedPut,          // another attempt of the put arrived after the delete
};
inline constexpr std::array kExcuseNames = {"every copy lost",
                                            "every trace of the delete lost",
                                            "left only on a suspect store",
                                            "confirmed and then lost",
                                            "handed over late",
                                            "written by a node that forgot",
                                            "put retried past its delete"};

// Whether the value or its delete still lay on the disk of a living node.
inline bool LayOnLivingDisk(Excuse excuse) { return excuse > Excuse::kEveryDeleteLost; }

// Keys, each under its first excuse. One of a living disk goes before the two others.
struct Verdicts {
  uint64_t keys = 0;
  std::array<uint64_t, kExcuseNames.size()> excused = {};

  void Add(const Verdicts& other) {
    keys += other.keys;
    for (size_t i = 0; i < excused.size(); ++i) excused[i] += other.excused[i];
  }

  // The total of the excused keys that lay on a living disk, or of the others, and then each cause.
  std::string Excused(bool on_living_disk) const {
    uint64_t total = 0;
    std::string causes;
    for (size_t i = 0; i < excused.size(); ++i) {
      if (LayOnLivingDisk(static_cast<Excuse>(i)) != on_living_disk) continue;
      total += excused[i];
      causes.append(causes.empty() ? "" : ", ").append(std::to_string(excused[i]) + " " + kExcuseNames[i]);
    }
    return std::to_string(total) + " (" + causes + ")";
  }
};

}  // namespace gyre::sim
