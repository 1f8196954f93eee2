// Reads a list of flat objects, and stops at the first thing that does not belong there.
#include "client/gateways/http/batch_parser.h"

#include <absl/container/flat_hash_map.h>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "client/common/notation/notation.h"
#include "client/gateways/base/strings.h"

namespace gyre::http {
namespace {

using gateway::Join;
using gateway::Quoted;

// The fields of one operation. Numbers and flags are kept as their JSON.
struct FieldValue {
  std::string text;
  bool is_string = false;
};
using FieldValues = std::map<std::string, FieldValue>;

// Removes the field `name` or NAME_base64, and returns its bytes.
absl::StatusOr<std::string> TakeBytes(const std::string& name, FieldValues& fields) {
  auto plain = fields.extract(name);
  auto encoded = fields.extract(name + "_base64");
  if (plain.empty() == encoded.empty() || !(plain ? plain : encoded).mapped().is_string)
    return absl::InvalidArgumentError(
        Join("it needs one string, as \"", name, "\" or \"", name, "_base64\""));
  if (plain) return std::move(plain.mapped().text);
  std::optional<std::string> bytes = notation::FromBase64(encoded.mapped().text);
  if (!bytes) return absl::InvalidArgumentError(Join("its ", name, "_base64 is not base64"));
  return *std::move(bytes);
}

absl::StatusOr<BatchCall> CallOf(KeyCall call, FieldValues fields) {
  const auto op = fields.extract("op");
  const std::string_view name = op ? std::string_view(op.mapped().text) : "";
  if (name != "get" && name != "put" && name != "delete")
    return absl::InvalidArgumentError(R"(its "op" must be "get", "put" or "delete")");
  call.operation = name == "get" ? Operation::kGet : name == "put" ? Operation::kPut : Operation::kDelete;
  call.as_json = true;
  absl::StatusOr<std::string> key = TakeBytes("key", fields);
  absl::StatusOr<std::string> value = name == "put" ? TakeBytes("value", fields) : std::string();
  if (!key.ok() || !value.ok()) return key.ok() ? value.status() : key.status();
  call.key = *std::move(key);
  absl::Status status = call.key.empty() ? absl::InvalidArgumentError("its key is empty") : absl::OkStatus();
  for (const auto& [field, given] : fields) status.Update(SetBatchField(field, given.text, call));
  status.Update(CheckCall(call));
  if (!status.ok()) return status;
  return BatchCall{std::move(call), *std::move(value)};
}

class BatchReader final : public nlohmann::json::json_sax_t {
 public:
  explicit BatchReader(const KeyCall& batch) : batch_(batch) {}

  absl::StatusOr<std::vector<BatchCall>> Read(std::string_view body) && {
    if (!nlohmann::json::sax_parse(body, this)) return absl::InvalidArgumentError(error_);
    return std::move(calls_);
  }

  bool start_array(size_t) override { return ++depth_ == 1 || RefuseShape(); }
  bool end_array() override { return true; }
  bool start_object(size_t) override {
    if (calls_.size() == kBatchCallsMax)
      return Refuse(Join("a batch may have ", kBatchCallsMax, " operations"));
    return ++depth_ == 2 || RefuseShape();
  }
  bool key(std::string& name) override {
    if (fields_.size() == kFieldsMax) return Refuse("it has too many fields");
    name_ = std::move(name);
    return !fields_.contains(name_) || Refuse(Join("the field ", Quoted(name_), " is given twice"));
  }
  bool end_object() override {
    absl::StatusOr<BatchCall> each = CallOf(batch_, std::exchange(fields_, {}));
    if (!each.ok()) return Refuse(std::string(each.status().message()));
    const auto [earlier, is_first] = is_written_.try_emplace(each->call.key, each->call.is_write());
    if (!is_first && (earlier->second || each->call.is_write()))
      return Refuse("an earlier operation has the same key, but the operations of a batch run in any order");
    calls_.push_back(*std::move(each));
    --depth_;
    return true;
  }

  bool string(std::string& text) override { return Take({std::move(text), /*is_string=*/true}); }
  bool boolean(bool flag) override { return Take({flag ? "true" : "false"}); }
  bool number_integer(int64_t number) override { return Take({std::to_string(number)}); }
  bool number_unsigned(uint64_t number) override { return Take({std::to_string(number)}); }
  bool number_float(double, const std::string& text) override { return Take({text}); }
  // A condition that is null by mistake must not be ignored.
  bool null() override { return Refuse("a field is null; leave it out, or give it a value"); }
  bool binary(binary_t&) override { return RefuseShape(); }
  bool parse_error(size_t position, const std::string&, const nlohmann::json::exception&) override {
    error_ = Join("the body is not valid JSON in UTF-8, at byte ", position);
    return false;
  }

 private:
  static constexpr size_t kFieldsMax = 16;

  bool Take(FieldValue value) {
    if (depth_ != 2) return RefuseShape();
    fields_.emplace(std::move(name_), std::move(value));
    return true;
  }
  bool RefuseShape() {
    return Refuse(R"(the body must be a list of objects such as {"op": "put", "key": "a", "value": "text"})");
  }
  bool Refuse(std::string_view why) {
    error_ = Join("operation ", calls_.size() + 1, " of the batch: ", why);
    return false;
  }

  const KeyCall& batch_;
  int depth_ = 0;
  std::string name_;
  FieldValues fields_;
  std::vector<BatchCall> calls_;
  absl::flat_hash_map<std::string, bool> is_written_;  // by key
  std::string error_;
};

}  // namespace

absl::StatusOr<std::vector<BatchCall>> ParseBatch(const KeyCall& batch, std::string_view body) {
  return BatchReader(batch).Read(body);
}

}  // namespace gyre::http
