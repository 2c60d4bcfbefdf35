#include "tools/client/client_flags.h"

#include "api/grpc/grpc.h"

namespace metastore::tools {
namespace {

constexpr ClientFlag etcdctl_flags[] = {
    {"endpoints", "127.0.0.1:2379", "Members to ask, separated by commas.", true},
    {"cacert", "", "Authorities whose servers are accepted.", true},
    {"cert", "", "Certificate that the servers see.", true},
    {"key", "", "Key of --cert.", true},
    {"insecure-skip-tls-verify", "false", "Accept any certificate of a server.", true},
    {"insecure-transport", "true", "False: use TLS for endpoints without a scheme.", true},
    {"user", "", "NAME or NAME:PASSWORD. A missing password is asked for.", true},
    {"password", "", "Password of --user.", true},
    {"auth-jwt-token", "", "A token in place of --user.", true},
    {"dial-timeout", "2s", "Time to connect.", true},
    {"command-timeout", "5s", "Time for an answer.", true},
};

server::Exit client_help(const ClientSyntax& syntax, const std::vector<ClientFlag>& flags) {
  std::string text = "Usage:\n\nmetastore " + std::string(syntax.command) + " [flags]\n" + std::string(syntax.summary) +
                     "  As with etcdctl, ETCDCTL_ENDPOINTS stands for --endpoints, and so on.\n\n";
  for (const ClientFlag& flag : flags) {
    text.append("  --").append(flag.name).append(" '").append(flag.initial).append("'\n    ").append(flag.help) += '\n';
  }
  return {0, text, {}};
}

std::vector<std::string> variable_values(const ClientFlag& flag, std::span<const std::string_view> environment) {
  std::string start = "ETCDCTL_";
  for (const char c : flag.name) start += c == '-' ? '_' : static_cast<char>(c - 'a' + 'A');
  start += '=';
  std::vector<std::string> values;
  for (const std::string_view variable : environment) {
    if (flag.has_variable && variable.starts_with(start) && variable != start) {
      values.emplace_back(variable.substr(start.size()));
    }
  }
  return values;
}

}  // namespace

Result<ClientFlags, server::Exit> ClientFlags::parse(const ClientSyntax& syntax,
                                                     std::span<const std::string_view> arguments,
                                                     std::span<const std::string_view> environment) {
  std::vector<ClientFlag> known(syntax.own_flags.begin(), syntax.own_flags.end());
  known.insert(known.end(), std::begin(etcdctl_flags), std::end(etcdctl_flags));
  ClientFlags flags(syntax.command);
  for (const ClientFlag& flag : known)
    flags.values_.emplace(flag.name, Values{flag, variable_values(flag, environment)});
  if (!flags.read(arguments)) return client_help(syntax, known);
  if (flags.mistake_) return *flags.mistake_;
  return flags;
}

bool ClientFlags::read(std::span<const std::string_view> arguments) {
  for (std::size_t i = 0; i < arguments.size() && !mistake_; ++i) {
    const std::string_view argument = arguments[i];
    if (argument == "--help" || argument == "-h") return false;
    const std::string spelled(argument.substr(0, argument.starts_with("-w") ? 2 : argument.find('=')));
    const auto found = values_.find(spelled == "-w" ? "write-out" : spelled.starts_with("--") ? spelled.substr(2) : "");
    if (found == values_.end()) {
      refuse("unknown flag: " + api::in_quotes(spelled));
      break;
    }
    std::string_view value = argument.substr(spelled.size());
    if (value.starts_with('=')) {
      value.remove_prefix(1);
    } else if (found->second.flag.is_boolean()) {
      value = "true";
    } else if (value.empty() && ++i == arguments.size()) {
      refuse("flag needs an argument: " + spelled);
    } else if (value.empty()) {
      value = arguments[i];
    }
    found->second.given.emplace_back(value);
  }
  return true;
}

std::string ClientFlags::text(std::string_view name) const {
  return is_given(name) ? all(name).back() : std::string(values_.at(name).flag.initial);
}

bool ClientFlags::boolean(std::string_view name) {
  const std::optional<bool> value = server::parse_boolean(text(name));
  demand(value.has_value(), name, "true or false");
  return value == true;
}

server::FlagNumber ClientFlags::number(std::string_view name, server::FlagNumber min, server::FlagNumber max,
                                       std::string_view wanted) {
  server::FlagNumber value = 0;
  demand(server::parse_value(text(name), value) && value >= min && value <= max, name, wanted);
  return value;
}

Duration ClientFlags::duration(std::string_view name, Duration min, Duration max, std::string_view wanted) {
  const Duration value = server::parse_duration(text(name)).value_or(Duration());
  demand(value >= min && value <= max, name, wanted);
  return value;
}

Duration ClientFlags::timer(std::string_view name) {
  return duration(name, Duration::milliseconds(1), Duration::seconds(86'400), "a duration from 1ms to 24h");
}

ClientSettings ClientFlags::settings() {
  ClientSettings settings;
  settings.tls = {.certificate_file = text("cert"),
                  .key_file = text("key"),
                  .authorities_file = text("cacert"),
                  .trusts_any_server = boolean("insecure-skip-tls-verify")};
  demand(text("cert").empty() == text("key").empty(), "cert", "given together with --key");
  settings.user = text("user");
  if (is_given("password")) settings.password = text("password");
  if (const std::size_t colon = settings.user.find(':'); colon != std::string::npos && !settings.password) {
    settings.password = settings.user.substr(colon + 1);
    settings.user.resize(colon);
  }
  settings.token = text("auth-jwt-token");
  demand(url_encoded(settings.token) == settings.token, "auth-jwt-token", "a token");
  settings.dial_timeout = timer("dial-timeout");
  settings.command_timeout = timer("command-timeout");
  const bool prefers_tls = !boolean("insecure-transport") || settings.tls != net::TlsSettings();
  const std::string endpoints = text("endpoints");
  for (const std::string_view endpoint : parts_of(endpoints)) {
    const bool has_scheme = endpoint.find(":/") != std::string_view::npos;
    const auto url = parse_url((has_scheme ? "" : prefers_tls ? "https://" : "http://") + std::string(endpoint));
    url ? settings.endpoints.push_back(url.value()) : refuse("--endpoints: " + url.error());
  }
  demand(!settings.endpoints.empty(), "endpoints", "a list of addresses");
  return settings;
}

void ClientFlags::demand(bool holds, std::string_view name, std::string_view wanted) {
  if (!holds) refuse("--" + std::string(name) + " must be " + std::string(wanted));
}

void ClientFlags::refuse(const std::string& sentence) {
  if (mistake_) return;
  mistake_ = server::Exit{2, {}, "metastore: " + sentence + "; see 'metastore " + std::string(command_) + " --help'\n"};
}

}  // namespace metastore::tools
