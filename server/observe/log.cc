// Sets up spdlog: lines on stderr, as text or JSON.
#include "server/observe/log.h"

#include <absl/synchronization/mutex.h>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <spdlog/pattern_formatter.h>
#include <spdlog/spdlog.h>
#include <string>
#include <utility>

#include "proto/grpc_log.h"
#include "proto/support/queued_log.h"
#include "ring/node_names.h"

namespace gyre {
namespace {

constexpr char kTimePattern[] = "%Y-%m-%dT%H:%M:%S.%eZ";

// Of the line that this thread writes. spdlog hands its formatters nothing but a text.
thread_local const std::vector<LogField>* fields_of_line = nullptr;

spdlog::level::level_enum LevelOf(LogLevel level) {
  switch (level) {
    case LogLevel::kDebug:
      return spdlog::level::debug;
    case LogLevel::kInfo:
      return spdlog::level::info;
    case LogLevel::kWarning:
      return spdlog::level::warn;
    case LogLevel::kError:
      return spdlog::level::err;
  }
  return spdlog::level::info;
}

// One JSON object a line. A pattern could not: it does not escape.
class JsonFormatter : public spdlog::formatter {
 public:
  void format(const spdlog::details::log_msg& entry, spdlog::memory_buf_t& out) override {
    spdlog::memory_buf_t time;
    time_.format(entry, time);
    const auto level = spdlog::level::to_string_view(entry.level);
    nlohmann::ordered_json line = {{"time", std::string(time.data(), time.size())},
                                   {"level", std::string(level.data(), level.size())},
                                   {"message", std::string(entry.payload.data(), entry.payload.size())}};
    if (fields_of_line != nullptr) {
      for (const LogField& field : *fields_of_line) {
        std::visit([&](const auto& value) { line[field.name] = value; }, field.value);
      }
    }
    const std::string text = line.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
    out.append(text.data(), text.data() + text.size());
  }
  std::unique_ptr<spdlog::formatter> clone() const override { return std::make_unique<JsonFormatter>(); }

 private:
  spdlog::pattern_formatter time_{kTimePattern, spdlog::pattern_time_type::utc, ""};
};

// Appends the line's fields to what people read.
class FieldsFlag : public spdlog::custom_flag_formatter {
 public:
  void format(const spdlog::details::log_msg&, const std::tm&, spdlog::memory_buf_t& out) override {
    if (fields_of_line == nullptr) return;
    for (const LogField& field : *fields_of_line) {
      fmt::format_to(std::back_inserter(out), " {}=", field.name);
      if (const auto* text = std::get_if<std::string>(&field.value)) {
        out.append(nlohmann::json(*text).dump(-1, ' ', true, nlohmann::json::error_handler_t::replace));
      } else {
        fmt::format_to(std::back_inserter(out), "{}", std::get<int64_t>(field.value));
      }
    }
  }
  std::unique_ptr<custom_flag_formatter> clone() const override { return std::make_unique<FieldsFlag>(); }
};

// Names are added here, so that the code which writes the sentences need not know them.
class LoggedNames {
 public:
  static LoggedNames& Get() {
    static auto* const names = new LoggedNames;  // threads may still log while the process exits
    return *names;
  }

  void Set(NodeId node, const std::string& name) {
    const absl::MutexLock lock(&mutex_);
    if (names_.size() >= kNamesMax) names_.clear();  // each round of gossip sets the current ones again
    names_[node] = name;
  }

  std::string AddTo(std::string_view sentence) {
    return ReplaceNodeIds(sentence, [this](const std::string& id) {
      const absl::MutexLock lock(&mutex_);
      NodeId node;
      const auto found = ParseNodeId(id, node) ? names_.find(node) : names_.end();
      return found == names_.end() ? id : id + " (" + found->second + ")";
    });
  }

 private:
  static constexpr size_t kNamesMax = 4 * Ring::kMembersMax;

  absl::Mutex mutex_;
  std::map<NodeId, std::string> names_ ABSL_GUARDED_BY(mutex_);
};

class NamingFormatter : public spdlog::formatter {
 public:
  explicit NamingFormatter(std::unique_ptr<spdlog::formatter> next) : next_(std::move(next)) {}

  void format(const spdlog::details::log_msg& entry, spdlog::memory_buf_t& out) override {
    const std::string_view plain(entry.payload.data(), entry.payload.size());
    // Advice comes last, and its command must stay fit to be pasted.
    const size_t command = std::min({plain.find("gyre cluster "), plain.find("gyre node "), plain.size()});
    const std::string sentence =
        LoggedNames::Get().AddTo(plain.substr(0, command)).append(plain.substr(command));
    spdlog::details::log_msg named = entry;
    named.payload = sentence;
    next_->format(named, out);
  }
  std::unique_ptr<spdlog::formatter> clone() const override {
    return std::make_unique<NamingFormatter>(next_->clone());
  }

 private:
  const std::unique_ptr<spdlog::formatter> next_;
};

}  // namespace

void SetUpLog(LogLevel level, LogFormat format) {
  spdlog::set_default_logger(std::make_shared<spdlog::logger>("gyred", QueuedLog::Get()));
  RedirectGrpcLog([](std::string_view line) { spdlog::debug("gRPC: {}", line); });
  ChangeLog(level, format);
}

void ChangeLog(LogLevel level, LogFormat format) {
  spdlog::logger* const logger = spdlog::default_logger_raw();
  if (format == LogFormat::kJson) {
    logger->set_formatter(std::make_unique<NamingFormatter>(std::make_unique<JsonFormatter>()));
  } else {
    auto formatter = std::make_unique<spdlog::pattern_formatter>(spdlog::pattern_time_type::utc);
    formatter->add_flag<FieldsFlag>('*').set_pattern(std::string(kTimePattern) + " %-7l %v%*");
    logger->set_formatter(std::make_unique<NamingFormatter>(std::move(formatter)));
  }
  logger->set_level(LevelOf(level));
}

void NameNodeInLog(NodeId node, const std::string& name) {
  if (!name.empty()) LoggedNames::Get().Set(node, name);
}

void LogWarning(const std::string& sentence, const std::vector<LogField>& fields) {
  fields_of_line = &fields;
  spdlog::warn("{}", sentence);
  fields_of_line = nullptr;
}

void LogError(const std::string& sentence, const std::vector<LogField>& fields) {
  fields_of_line = &fields;
  spdlog::error("{}", sentence);
  fields_of_line = nullptr;
}

std::string LogBytes(std::string_view bytes) {
  std::string text;
  for (const char c : bytes.substr(0, kLogBytesMax)) {
    if (c >= ' ' && c <= '~' && c != '\\') {
      text.push_back(c);
    } else {
      text += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
    }
  }
  return bytes.size() > kLogBytesMax ? text + "..." : text;
}

}  // namespace gyre
