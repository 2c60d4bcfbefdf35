#include "server/top/top_flags.h"

#include <algorithm>
#include <map>

#include "api/accounting/rates.h"
#include "api/grpc/grpc.h"

namespace metastore::server {
namespace {

struct TopFlag {
  std::string_view name;
  std::string_view initial;
  std::string_view help;
  bool is_boolean() const { return initial == "true" || initial == "false"; }
};

constexpr TopFlag top_flags[] = {
    {"endpoints", "127.0.0.1:2379", "Members to ask, separated by commas. Their load is added up."},
    {"cluster", "false", "Also ask all other members of their cluster."},
    {"cacert", "", "Authorities whose servers are accepted."},
    {"cert", "", "Certificate that the servers see."},
    {"key", "", "Key of --cert."},
    {"insecure-skip-tls-verify", "false", "Accept any certificate of a server."},
    {"insecure-transport", "true", "False: use TLS for endpoints without a scheme."},
    {"user", "", "NAME or NAME:PASSWORD of a user with the role root. A missing password is asked for."},
    {"password", "", "Password of --user."},
    {"auth-jwt-token", "", "A token in place of --user."},
    {"dial-timeout", "2s", "Time to connect."},
    {"command-timeout", "5s", "Time for an answer."},
    {"write-out", "table", "Or -w. 'table' or 'simple'; 'json' prints once."},
    {"once", "false", "Print once, as when the output is not a terminal."},
    {"interval", "2s", "Time between two refreshes."},
    {"window", "1m", "How far back the load is counted, up to 5m."},
    {"rows", "0", "Rows of each table, up to 100; 0: as many as fit."},
    {"prefix", "", "Show the largest children of this prefix instead. %XX stands for a byte."},
};

Exit top_help() {
  std::string text =
      "Usage:\n\nmetastore top [flags]\n"
      "  Show what fills the store, which clients load it, which watchers lag and where slow requests wait.\n"
      "  As with etcdctl, ETCDCTL_ENDPOINTS stands for --endpoints, and so on.\n\n";
  for (const TopFlag& flag : top_flags) {
    text.append("  --").append(flag.name).append(" '").append(flag.initial).append("'\n    ").append(flag.help) += '\n';
  }
  return {0, text, {}};
}

Exit wrong_top_usage(const std::string& sentence) {
  return {2, {}, "metastore: " + sentence + "; see 'metastore top --help'\n"};
}

using TopValues = std::map<std::string_view, std::string>;

Result<TopValues, Exit> given_values(std::span<const std::string_view> arguments,
                                     std::span<const std::string_view> environment) {
  TopValues values;
  for (const TopFlag& flag : top_flags) {
    std::string start = "ETCDCTL_";
    for (const char c : flag.name) start += c == '-' ? '_' : static_cast<char>(c - 'a' + 'A');
    start += '=';
    for (const std::string_view variable : environment) {
      if (variable.starts_with(start) && variable != start) values[flag.name] = variable.substr(start.size());
    }
  }
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string_view argument = arguments[i];
    if (argument == "--help" || argument == "-h") return top_help();
    const std::string spelled(argument.substr(0, argument.starts_with("-w") ? 2 : argument.find('=')));
    const auto* flag = std::ranges::find_if(top_flags, [&](const TopFlag& row) {
      return "--" + std::string(row.name) == (spelled == "-w" ? "--write-out" : spelled);
    });
    if (flag == std::end(top_flags)) return wrong_top_usage("unknown flag: " + api::in_quotes(spelled));
    std::string_view value = argument.substr(spelled.size());
    if (value.starts_with('=')) {
      value.remove_prefix(1);
    } else if (flag->is_boolean()) {
      value = "true";
    } else if (value.empty()) {
      if (++i == arguments.size()) return wrong_top_usage("flag needs an argument: " + spelled);
      value = arguments[i];
    }
    values[flag->name] = value;
  }
  return values;
}

}  // namespace

Result<TopCommand, Exit> parse_top_command(std::span<const std::string_view> arguments,
                                           std::span<const std::string_view> environment) {
  Result<TopValues, Exit> given = given_values(arguments, environment);
  if (!given) return given.error();
  TopValues& values = given.value();
  TopCommand command;
  if (values.contains("prefix")) command.prefix = api::percent_decode(values["prefix"]);
  if (values.contains("password")) command.password = values["password"];
  for (const TopFlag& flag : top_flags) values.emplace(flag.name, flag.initial);

  std::string mistake;
  const auto demand = [&](bool holds, std::string_view name, std::string_view wanted) {
    if (!holds) mistake = "--" + std::string(name) + " must be " + std::string(wanted);
  };
  const auto boolean = [&](std::string_view name) {
    const std::optional<bool> value = parse_boolean(values[name]);
    demand(value.has_value(), name, "true or false");
    return value == true;
  };
  const auto duration = [&](std::string_view name, Duration min, Duration max, std::string_view wanted) {
    const Duration value = parse_duration(values[name]).value_or(Duration());
    demand(value >= min && value <= max, name, wanted);
    return value;
  };
  const auto timer = [&](std::string_view name) {
    return duration(name, Duration::milliseconds(1), Duration::seconds(86'400), "a duration from 1ms to 24h");
  };
  command.asks_cluster = boolean("cluster");
  command.tls = {.certificate_file = values["cert"],
                 .key_file = values["key"],
                 .authorities_file = values["cacert"],
                 .trusts_any_server = boolean("insecure-skip-tls-verify")};
  demand(values["cert"].empty() == values["key"].empty(), "cert", "given together with --key");
  command.user = values["user"];
  if (const std::size_t colon = command.user.find(':'); colon != std::string::npos && !command.password) {
    command.password = command.user.substr(colon + 1);
    command.user.resize(colon);
  }
  command.token = values["auth-jwt-token"];
  demand(url_encoded(command.token) == command.token, "auth-jwt-token", "a token");
  command.dial_timeout = timer("dial-timeout");
  command.command_timeout = timer("command-timeout");
  command.interval = timer("interval");
  command.window = duration("window", Duration::seconds(1), Duration::seconds(api::accounted_seconds), "from 1s to 5m");
  const std::string& format = values["write-out"];
  demand(format == "table" || format == "simple" || format == "json", "write-out", "table, simple or json");
  command.writes_json = format == "json";
  command.is_once = boolean("once") || command.writes_json;
  demand(parse_value(values["rows"], command.rows) && command.rows <= 100, "rows", "a number from 0 to 100");
  const bool prefers_tls = !boolean("insecure-transport") || command.tls != net::TlsSettings();
  if (!mistake.empty()) return wrong_top_usage(mistake);
  for (const std::string_view endpoint : parts_of(values["endpoints"])) {
    const bool has_scheme = endpoint.find(":/") != std::string_view::npos;
    const auto url = parse_url((has_scheme ? "" : prefers_tls ? "https://" : "http://") + std::string(endpoint));
    if (!url) return wrong_top_usage("--endpoints: " + url.error());
    command.endpoints.push_back(url.value());
  }
  return command;
}

}  // namespace metastore::server
