// The guard: the process between `gyre lock` and its command.
//
// It kills the command and its offspring when the last deadline passes, or when `gyre` has died. It has a
// name and a session of its own, so that whoever kills `gyre` by name or by group does not hit it.
//
// A signal for the whole group reaches the command by itself, and `gyre` must not pass it on a second time.
// So the guard leaves a *witness* in the group, which tells what it gets.
//
// They talk over a socket. `gyre` sends deadlines of the steady clock, and gets reports.
#pragma once

#include <csignal>
#include <cstdint>

namespace gyre::cli {

// This program is the guard when it is started under this name.
inline constexpr char kGuardName[] = "lock-guard";
inline constexpr int kSignalled = 128;  // plus the signal's number is the exit code

inline constexpr int kSignalsPassedOn[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};

struct GuardReport {
  enum Kind : uint8_t {
    kWitness,     // its process id
    kStarted,     // the command's process id, or minus the errno of its start
    kEnded,       // its exit code, as a shell tells it
    kWitnessGot,  // a signal
    kGuardGot,    // a signal, which was therefore sent by name and not to the group
  };
  Kind kind = kWitness;
  int number = 0;
};

// `arguments`: the socket's descriptor, NAME=VALUE for the environment, the command's words, and nullptr.
// REQUIRES: all signals are blocked, and the process has one thread.
[[noreturn]] void RunGuard(char** arguments);

}  // namespace gyre::cli
