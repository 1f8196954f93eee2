// The flags of the two commands, and their help.
#include "client/gateways/dynamodb/transfer_flags.h"

#include <CLI/CLI.hpp>
#include <algorithm>

#include "client/gateways/dynamodb/item/error.h"

namespace gyre::dynamodb {
namespace {

size_t PlaceOfCommand(std::span<const std::string> arguments) {
  constexpr std::string_view kBefore[] = {"--endpoints", "--region", "--ca", "--cert", "--key", "--replicas"};
  size_t at = 0;
  while (at < arguments.size()) {
    const size_t equals = arguments[at].find('=');
    if (std::ranges::count(kBefore, std::string_view(arguments[at]).substr(0, equals)) == 0) break;
    at += equals == std::string::npos ? 2 : 1;
  }
  return at;
}

CLI::Option* AddText(CLI::App& app, const char* name, const char* value, std::string& text,
                     const char* help) {
  return app.add_option(name, text, help)->type_name(value);
}

void AddNumber(CLI::App& app, const char* name, uint32_t& number, int least, int most, const char* help) {
  app.add_option(name, number, help)->type_name("N")->check(CLI::Range(least, most).description(""));
}

void DescribeImport(CLI::App& app, TransferOptions& options) {
  app.description(
      "Loads exports in DynamoDB JSON, or the output of aws dynamodb scan, into a table.\n"
      "If it is interrupted, repeat the command to resume. It does not need a running gateway.");
  app.footer(
      "Examples:\n"
      "  gyre-dynamodb import s3://exports/orders --create-table orders.json\n"
      "  gyre-dynamodb import scan.json --table orders --existing keep");
  app.add_option("SOURCE", options.locations, "Export directories or scan output files; local or s3://.")
      ->type_name("")
      ->required();
  AddText(app, "--table", "NAME", options.table, "Default: the name in --create-table, or in the export.");
  AddText(app, "--create-table", "FILE", options.create_table,
          "Create a missing table from this output of describe-table.");
  const auto set_existing = [&options](const std::string& rule) {
    options.existing = rule == "keep"      ? IfExisting::kKeep
                       : rule == "replace" ? IfExisting::kReplace
                                           : IfExisting::kReject;
  };
  app.add_option_function<std::string>("--existing", set_existing,
                                       "Allow a non-empty table. If an item differs from the input:\nkeep "
                                       "it, replace it, or reject the input line.")
      ->type_name("RULE")
      ->check(CLI::IsMember({"keep", "replace", "reject"}).description(""));
  app.add_flag("--again", options.again, "Start from the first line instead of resuming.");
  app.add_flag("--ignore-order", options.ignore_order, "Apply an export despite a gap or an overlap.");
  app.add_flag("--partial", options.partial, "Accept a file that holds only a part of a scan.");
  AddText(app, "--encoding", "NAME", options.encoding,
          "The encoding of a scan, such as CP1252. Default: UTF-8.");
  app.add_flag("--dry-run", options.dry_run, "Check all files and lines, without a cluster.");
  AddNumber(app, "--replicas", options.replicas, 1, 8,
            "Replication factor, 1 to 8. Default: the catalog's, or 3.");
}

void DescribeExport(CLI::App& app, TransferOptions& options) {
  app.description(
      "Writes a table as a full export in DynamoDB JSON, into a new folder below DESTINATION.\n"
      "The export is not a consistent snapshot. It does not need a running gateway.");
  app.footer("Example:\n  gyre-dynamodb export s3://exports/orders --table orders");
  AddText(app, "DESTINATION", "", options.locations.emplace_back(), "A directory, or s3://BUCKET/PREFIX.")
      ->required();
  AddText(app, "--table", "NAME", options.table, "The table to export.")->required();
}

void DescribeBoth(CLI::App& app, TransferFlags& flags) {
  AddNumber(app, "--threads", flags.options.threads, 1, 64,
            "Concurrent batches or pages, 1 to 64. Default: 4.");
  AddNumber(app, "--retry-seconds", flags.options.retry_seconds, 0, 86'400,
            "How long to retry a request to the cluster. Default: 120.");
  app.add_option("--endpoints", flags.cluster.endpoints, "Nodes to connect to. Default: 127.0.0.1:7400.")
      ->type_name("HOST:PORT")
      ->delimiter(',')
      ->allow_extra_args(false);
  AddText(app, "--region", "NAME", flags.cluster.region,
          "The Gyre region to send requests to (not an AWS region).");
  TlsFiles& tls = flags.cluster.cluster_tls;
  CLI::Option* const ca =
      AddText(app, "--ca", "FILE", tls.ca, "The CA certificate of a cluster that uses TLS.");
  ca->needs(
      AddText(app, "--cert", "FILE", tls.certificate, "A certificate with the permissions of a gateway.")
          ->needs(ca));
  ca->needs(AddText(app, "--key", "FILE", tls.key, "The private key for --cert.")->needs(ca));
}

}  // namespace

bool NamesTransfer(std::span<const std::string> arguments) {
  const size_t at = PlaceOfCommand(arguments);
  return at < arguments.size() && (arguments[at] == "import" || arguments[at] == "export");
}

absl::StatusOr<TransferFlags> ParseTransferFlags(std::vector<std::string> arguments) {
  const auto command = arguments.begin() + static_cast<ptrdiff_t>(PlaceOfCommand(arguments));
  TransferFlags flags = {.exports = *command == "export"};
  CLI::App app("", "gyre-dynamodb " + *command);
  arguments.erase(command);
  app.set_help_flag("-h,--help", "Show this help.");
  app.option_defaults()->disable_flag_override();
  flags.exports ? DescribeExport(app, flags.options) : DescribeImport(app, flags.options);
  DescribeBoth(app, flags);
  try {
    // An unset variable of a script must not select the default table.
    for (const std::string& argument : arguments) {
      if (argument.empty() || (argument.starts_with("--") && argument.find('=') == argument.size() - 1))
        throw CLI::ValidationError(Join("the argument ", Quoted(argument), " has an empty value"));
    }
    app.parse(std::vector(arguments.rbegin(), arguments.rend()));  // it takes them from the back
  } catch (const CLI::CallForHelp&) {
    // The parser also finds -h in `-h HOST`, which must not exit with 0.
    if (arguments.back() != "-h" && std::ranges::count(arguments, "--help") == 0)
      return absl::InvalidArgumentError(
          "-h prints the help, and takes no value. Name a node with --endpoints");
    flags.help = app.help();
  } catch (const CLI::ParseError& error) {
    return absl::InvalidArgumentError(Join(error.what(), " (", app.get_name(), " --help lists the flags)"));
  }
  return flags;
}

}  // namespace gyre::dynamodb
