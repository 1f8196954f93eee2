// Runs an operation, and finds the tables that it names.
#include "client/gateways/dynamodb/api/call.h"

#include <absl/strings/ascii.h>
#include <algorithm>
#include <utility>

#include "client/gateways/dynamodb/item/outline.h"

namespace gyre::dynamodb {

void Call::Run() {
  if (Failure failure = Caught([&] {
        const json::value body = seat_ ? ParseOutline(request_.body) : ParseJson(request_.body);
        Fields fields(body, request_.operation);
        operation_(shared_from_this(), fields);
      })) {
    Fail(*std::move(failure));
  }
}

// A description may be a second old. Through another front, an index may have become active since, or the
// table may have been made anew.
void Call::Fail(Error error) {
  const bool may_be_outdated =
      error.kind() == Error::Kind::kValidation || error.kind() == Error::Kind::kNoKeyspace;
  if (!may_be_outdated || !RunAgainIfOutdated()) done_(std::move(error), {});
}

bool Call::RunAgainIfOutdated() {
  if (!used_cache_ || std::exchange(avoids_cache_, true)) return false;
  Run();
  return true;
}

void Call::EndWith(Task<std::string> task) {
  const auto json = std::make_shared<std::string>();
  Spawn(Into(*json, std::move(task)), [self = shared_from_this(), json](Failure failure) {
    failure ? self->Fail(*std::move(failure)) : self->Reply(std::move(*json));
  });
}

TableRef Call::CachedTable(const std::string& name) {
  TableRef table = avoids_cache_ ? nullptr : tables_.catalog.Cached(name);
  used_cache_ |= table != nullptr;
  return table;
}

void Call::FindTable(const std::string& name, std::function<void(Failure, TableRef)> done) {
  if (TableRef table = CachedTable(name)) return done(std::nullopt, std::move(table));
  // A transaction may write locks even if it only reads.
  const bool reads = !seat_ && (request_.only_reads ? *request_.only_reads : request_.always_reads);
  tables_.catalog.Fetch(name, std::move(done), reads ? Catalog::Use::kReading : Catalog::Use::kAny);
}

void Call::WithTables(const std::vector<std::string>& names,
                      std::function<void(std::vector<TableRef>)> then) {
  const auto found = std::make_shared<std::vector<TableRef>>(names.size());
  const auto each_done =
      AfterAll(names.size(), [self = shared_from_this(), found, then = std::move(then)](Failure failure) {
        if (!failure) failure = Caught([&] { then(std::move(*found)); });
        if (failure) self->Fail(*std::move(failure));
      });
  for (size_t i = 0; i < names.size(); ++i) {
    FindTable(names[i], [found, i, each_done](Failure failure, TableRef table) {
      (*found)[i] = std::move(table);
      each_done(std::move(failure));
    });
  }
}

std::string CheckedName(std::string_view name, std::string_view what) {
  const auto is_allowed = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_' || c == '-' || c == '.';
  };
  if (name.size() < 3 || name.size() > 255 || !std::ranges::all_of(name, is_allowed))
    throw Invalid(what, " is ", Quoted(name), "; it must have 3 to 255 letters, digits and any of _ - .");
  return std::string(name);
}

std::string TableNamed(const Call& call, std::string_view name_or_arn, Verb verb) {
  constexpr std::string_view kResource = ":table/";
  const size_t resource =
      name_or_arn.starts_with("arn:") ? name_or_arn.find(kResource) : std::string_view::npos;
  std::string name = CheckedName(
      resource == std::string_view::npos ? name_or_arn : name_or_arn.substr(resource + kResource.size()),
      "TableName");
  call.grants().Check(verb, name);
  return name;
}

std::string ArnOfTable(std::string_view name) {
  return Join("arn:aws:dynamodb:gyre:000000000000:table/", name);
}

}  // namespace gyre::dynamodb
