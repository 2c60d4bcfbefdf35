#include "tools/top/top_flags.h"

#include "api/accounting/rates.h"
#include "api/grpc/grpc.h"

namespace metastore::tools {
namespace {

constexpr ClientFlag top_flags[] = {
    {"cluster", "false", "Also ask all other members of the cluster.", true},
    {"write-out", "table", "Or -w. 'table' or 'simple'; 'json' prints once.", true},
    {"once", "false", "Print once, as when the output is not a terminal.", true},
    {"interval", "2s", "Time between two refreshes.", true},
    {"window", "1m", "How far back the load is counted, up to 5m.", true},
    {"rows", "0", "Rows of each table, up to 100; 0: as many as fit.", true},
    {"prefix", "", "Show the largest children of this prefix instead. %XX stands for a byte.", true},
};

constexpr ClientSyntax top_syntax = {
    "top",
    "  Show what fills the store, which clients load it, which watchers lag and where slow requests wait.\n"
    "  The load of several endpoints is added up. With authentication, the user needs the role root.\n",
    top_flags};

}  // namespace

Result<TopCommand, server::Exit> parse_top_command(std::span<const std::string_view> arguments,
                                                   std::span<const std::string_view> environment) {
  Result<ClientFlags, server::Exit> given = ClientFlags::parse(top_syntax, arguments, environment);
  if (!given) return given.error();
  ClientFlags& flags = given.value();
  TopCommand command;
  command.client = flags.settings();
  if (flags.is_given("prefix")) command.prefix = api::percent_decode(flags.text("prefix"));
  command.asks_cluster = flags.boolean("cluster");
  command.interval = flags.timer("interval");
  command.window =
      flags.duration("window", Duration::seconds(1), Duration::seconds(api::accounted_seconds), "from 1s to 5m");
  const std::string format = flags.text("write-out");
  flags.demand(format == "table" || format == "simple" || format == "json", "write-out", "table, simple or json");
  command.writes_json = format == "json";
  command.is_once = flags.boolean("once") || command.writes_json;
  command.rows = flags.number("rows", 0, 100, "a number from 0 to 100");
  if (flags.mistake()) return *flags.mistake();
  return command;
}

}  // namespace metastore::tools
