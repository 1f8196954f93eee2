// Stores, shows or refuses each of these settings.
#include "client/gateways/dynamodb/api/tables/lacking.h"

#include "client/gateways/dynamodb/api/operations.h"
#include "client/gateways/dynamodb/api/tables/catalog_calls.h"
#include "client/gateways/dynamodb/api/tables/schema.h"

namespace gyre::dynamodb {
namespace {

constexpr char kRecovery[] = "PointInTimeRecoveryDescription";
constexpr int64_t kRecoveryDaysMax = 35;
constexpr size_t kKeyIdBytesMax = 2048;

void CheckMayHaveNoEffect(const Call& call, std::string_view lack) {
  if (!call.policy().stores_settings_without_effect)
    throw Invalid(lack, ". Leave the setting out, or start the gateway with --store-settings-without-effect");
}

void ReplyWithRecovery(Call& call, const Table& table) {
  const auto stored = SettingOf(table.settings, kRecovery);
  json::object shown;
  shown["ContinuousBackupsStatus"] = stored ? "ENABLED" : "DISABLED";
  shown[kRecovery].emplace_object()["PointInTimeRecoveryStatus"] = "DISABLED";
  if (stored) shown[kRecovery] = *stored;
  ReplyWith(call, "ContinuousBackupsDescription", std::move(shown));
}

// The beginning of a reply about a feature that is always off.
json::object AboutTable(const Call& call, Fields& request, Verb verb) {
  const std::string name = TableNamed(call, request.NeedText("TableName"), verb);
  request.End();
  json::object reply;
  reply["TableName"] = ReadTable(call, name).name;
  return reply;
}

void ReplyWithInsights(Call& call, Fields& request, Verb verb) {
  const std::optional<std::string_view> index = request.Text("IndexName");
  json::object reply = AboutTable(call, request, verb);
  if (index) reply["IndexName"] = *index;
  reply["ContributorInsightsStatus"] = "DISABLED";
  call.Reply(json::serialize(reply));
}

}  // namespace

bool ReadEncryption(const Call& call, Fields& request, Table& table) {
  const json::value* const given = request.Find("SSESpecification");
  if (given == nullptr) return false;
  Fields specification(*given, "SSESpecification");
  SetSetting(table.settings, "SSEDescription", nullptr);
  if (!specification.Flag("Enabled").value_or(!given->get_object().empty())) return true;
  CheckMayHaveNoEffect(call, "Gyre does not encrypt tables; encrypt the disks of the nodes");
  const std::string_view type = specification.Choice("SSEType", {"AES256", "KMS"});
  json::object shown = {{"Status", "ENABLED"}, {"SSEType", type.empty() ? "KMS" : type}};
  if (const std::optional<std::string_view> key = specification.Text("KMSMasterKeyId")) {
    if (key->size() > kKeyIdBytesMax) throw Invalid("KMSMasterKeyId may have ", kKeyIdBytesMax, " bytes");
    shown["KMSMasterKeyArn"] = *key;
  }
  specification.End();
  SetSetting(table.settings, "SSEDescription", shown);
  return true;
}

void UpdateContinuousBackups(const CallRef& call, Fields& request) {
  const std::string name = TableNamed(*call, request.NeedText("TableName"), Verb::kManage);
  Fields specification(request.Need("PointInTimeRecoverySpecification"), "PointInTimeRecoverySpecification");
  const bool enabled = AsFlag(specification.Need("PointInTimeRecoveryEnabled"), "PointInTimeRecoveryEnabled");
  const int64_t days = specification.Integer("RecoveryPeriodInDays", enabled ? 1 : 0, kRecoveryDaysMax)
                           .value_or(kRecoveryDaysMax);
  specification.End();
  request.End();
  if (enabled) CheckMayHaveNoEffect(*call, "Gyre has no point-in-time recovery; use gyre cluster backup");
  const Table changed = ChangeTable(*call, name, [&](Table& table) {
    SetSetting(table.settings, kRecovery, nullptr);
    if (enabled)
      SetSetting(table.settings, kRecovery,
                 json::object{{"PointInTimeRecoveryStatus", "ENABLED"}, {"RecoveryPeriodInDays", days}});
  });
  ReplyWithRecovery(*call, changed);
}

void DescribeContinuousBackups(const CallRef& call, Fields& request) {
  const std::string name = TableNamed(*call, request.NeedText("TableName"), Verb::kAny);
  request.End();
  ReplyWithRecovery(*call, ReadTable(*call, name));
}

void UpdateContributorInsights(const CallRef& call, Fields& request) {
  if (request.NeedText("ContributorInsightsAction") != "DISABLE")
    throw Invalid("Gyre has no contributor insights, so ContributorInsightsAction must be DISABLE");
  request.Text("ContributorInsightsMode");
  ReplyWithInsights(*call, request, Verb::kManage);
}

void DescribeContributorInsights(const CallRef& call, Fields& request) {
  ReplyWithInsights(*call, request, Verb::kAny);
}

void DisableKinesisStreamingDestination(const CallRef& call, Fields& request) {
  const std::string_view arn = request.NeedText("StreamArn");
  request.Find("EnableKinesisStreamingConfiguration");
  json::object reply = AboutTable(*call, request, Verb::kManage);
  reply["StreamArn"] = arn;
  reply["DestinationStatus"] = "DISABLED";
  call->Reply(json::serialize(reply));
}

void DescribeKinesisStreamingDestination(const CallRef& call, Fields& request) {
  json::object reply = AboutTable(*call, request, Verb::kAny);
  reply["KinesisDataStreamDestinations"].emplace_array();
  call->Reply(json::serialize(reply));
}

void DeleteResourcePolicy(const CallRef& call, Fields& request) {
  const std::string_view arn = request.NeedText("ResourceArn");
  const std::string name = TableNamed(*call, arn.substr(0, arn.find("/stream/")), Verb::kManage);
  request.Text("ExpectedRevisionId");
  request.End();
  ReadTable(*call, name);
  call->Reply("{}");
}

}  // namespace gyre::dynamodb
