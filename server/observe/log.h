// The process's log: lines on stderr, as text or JSON.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "ring/ring.h"
#include "server/settings/config.h"

namespace gyre {

// Makes spdlog's default logger write to stderr from `level` up, one line an entry: text for people
// ("2026-01-31T12:00:00.000Z info   sentence") or one JSON object {"time", "level", "message"}. A newline in
// a message never makes a second line of JSON. Called once by main, before other threads start; logging
// itself is thread-safe. What gRPC has to say goes the same way, as debug: anybody who connects can make it
// say something.
void SetUpLog(LogLevel level, LogFormat format);
// The same for a log that is in use. Any thread.
void ChangeLog(LogLevel level, LogFormat format);

// From now on, each sentence that has this node's id shows it as "ID (NAME)". Ignores an empty name. Any
// thread.
void NameNodeInLog(NodeId node, const std::string& name);

// What a line says beside its sentence, for programs: name="value" behind the sentence, in JSON a member.
// Names are letters and '_', and none of time, level and message.
struct LogField {
  const char* name;
  std::variant<std::string, int64_t> value;
};
void LogWarning(const std::string& sentence, const std::vector<LogField>& fields);
void LogError(const std::string& sentence, const std::vector<LogField>& fields);

// Bytes as a field's value: what is not printable ASCII, and '\', as \xNN; from kLogBytesMax bytes on cut
// short, and "..." says so.
inline constexpr size_t kLogBytesMax = 128;
std::string LogBytes(std::string_view bytes);

}  // namespace gyre
