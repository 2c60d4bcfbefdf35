#include "server/flags/config_file.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "server/flags/configuration.h"

namespace metastore::server {
namespace {

Result<Flags, Exit> from_file(std::string_view text) {
  const std::vector<std::string_view> arguments = {"--config-file=a.yml"};
  return flags_of_file(parse_flags(arguments, {}).value(), text);
}

std::string mistake_in(std::string_view text) {
  const auto flags = from_file(text);
  if (!flags) return flags.error().to_stderr;
  const auto configuration = configure(flags.value());
  return configuration ? configuration.value().bootstrap_mistake : configuration.error().to_stderr;
}

TEST_CASE("a configuration file gives the same flags however it was saved") {
  const std::string plain =
      "name: n1\npre-vote: false\ngrpc-keepalive-timeout: 3000000000\npeer-transport-security:\n  allowed-cn: [a, b]\n";
  std::string windows, little = "\xff\xfe", big = "\xfe\xff";
  for (const char c : plain) windows += c == '\n' ? "\r\n" : std::string(1, c);
  for (const char c : windows) {
    little += {c, '\0'};
    big += {'\0', c};
  }
  const std::vector<std::string> texts = {
      plain,
      windows,
      "\ufeff" + windows,
      little,
      big,
      "---\n" + plain + "data-dir:\ncors: ~\nlogger: ''\n---\n",
      ("Name:\t'n1' # one\npre-vote: no\t\ngrpc-keepalive-timeout: \"3s\"\npeer-transport-security:\n  allowed-cn:\n  "
       "- "
       "a\n  - b"),
      ("{\n\t\"name\":\"n1\",\n\t\"pre-vote\":false,\n\t\"grpc-keepalive-timeout\":3000000000,\n\t\"peer-transport-"
       "security\":{\"allowed-cn\":[\"a\",\"b\"]}\n}")};
  for (const std::string& text : texts) {
    CAPTURE(text);
    REQUIRE(mistake_in(text) == "");
    const Flags flags = from_file(text).value();
    CHECK(flags.name == "n1");
    CHECK(!flags.pre_vote);
    CHECK(flags.grpc_keepalive_timeout == Duration::seconds(3));
    CHECK(flags.peer_cert_allowed_cn == "a,b");
    CHECK(flags.given.size() == 4);
    CHECK(flags.warnings.empty());
  }
}

TEST_CASE("the sections of a configuration file set their flags") {
  const Flags flags = from_file(R"(
client-transport-security: &tls {cert-file: c, key-file: k, allowed-cn: [n], client-cert-auth: true}
peer-transport-security: {cert-file: p, <<: *tls}
socket-options: {reuse-port: true}
discovery-config:
  token: t
  client: {endpoints: ["a:1", "b:1"], secure: {cacert: ca}, auth: {username: u, password: " p"}}
)")
                          .value();
  CHECK(flags.cert_file + flags.peer_cert_file + flags.peer_key_file == "cpk");
  CHECK((flags.client_cert_auth && flags.peer_client_cert_auth && flags.socket_reuse_port));
  const Configuration configuration = configure(flags).value();
  CHECK(configuration.peer_tls.settings.common_names == std::vector<std::string>{"n"});
  CHECK(configuration.cluster_token == "t");
  CHECK(configuration.discovery.endpoints == std::vector<Url>{{"https", "a", 1}, {"https", "b", 1}});
  CHECK(configuration.discovery.user + configuration.discovery.password == "u p");
}

TEST_CASE("a mistake in a configuration file is named with its line") {
  const std::vector<std::string> lines = {
      "\tcert-file: x",    "name: \u201cn1\u201d", "\u00a0\u00a0cert-file: x",
      "name: caf\xe9 x",   "max-wals: many",       "name: \"a\\0b\"",
      "pre-vote: perhaps", "name: {a: b}",         "name: [{a: b}]",
      "name: 'open",       "name=n1\nmax-wals: 1", "socket-options: true",
      "--- {name: a}",     "log-level: loud",      "initial-cluster: nonsense",
      "name: *unknown",    "a: &a {b: *a}",        "a: " + std::string(10'000, '[')};
  for (const std::string& line : lines) {
    const std::string mistake = mistake_in("logger: zap\n" + line);
    CHECK_MESSAGE(mistake.contains("line 2"), line.substr(0, 40), " gives ", mistake);
  }
  CHECK(mistake_in("ETCD_NAME=n1\n").contains("a.yml, line 1: expected settings"));
  for (const char* empty : {"", "# nothing\n"}) CHECK(mistake_in(empty).contains("has no settings"));
  CHECK(mistake_in("listen-client-urls: http://127.0.0.1:1") == "");
  for (const char* mistake : {"max-wals: many", "log-level: loud"}) {
    CHECK(mistake_in(std::string("nmae: x\n") + mistake).starts_with("warning: a.yml, line 1: nmae is unknown"));
  }
}

TEST_CASE("a configuration file has numbers as YAML writes them, and former keys of etcd") {
  const auto flags = from_file(
      "name: 1e3\nquota-backend-bytes: 8.589934592e+09\nsnapshot-count: 20_000\n"
      "experimental-watch-progress-notify-interval: 5000000000\nexperimental-initial-corrupt-check: yes\n");
  const MemberOptions member = configure(flags.value()).value().member;
  CHECK(member.config.name == "1e3");
  CHECK(member.config.quota_bytes == std::int64_t{8} << 30);
  CHECK(member.config.limits.mark_entries == 20'000);
  CHECK(member.config.watch_progress_interval == Duration::seconds(5));
  CHECK(member.tuning.gates.initial_corrupt_check);
  CHECK(mistake_in("snapshot-count: 1.5").contains("line 1"));
}

TEST_CASE("a key that was meant for root's password file keeps a new cluster from starting") {
  const auto refuses = [](const std::string& key) {
    return !configure(from_file(key + " secret").value()).value().new_cluster_mistake.empty();
  };
  for (const char* key :
       {"initial-root-pasword-file:", "initialRootPasswordFile:", "root-password-file:", "initial-password-file:",
        "METASTORE_INITIAL_ROOT_PASSWORD_FILE:", "auth:\n  initial-root-password-file:"})
    CHECK_MESSAGE(refuses(key), key);
  CHECK(!refuses("key-password-file:"));
}

TEST_CASE("a configuration file replaces flags and variables, and what is ignored gets a warning") {
  const std::vector<std::string_view> arguments = {"--name=typed"};
  const std::vector<std::string_view> variables = {"ETCD_MAX_WALS=many", "ETCD_CONFIG_FILE=a.yml"};
  const Flags flags = flags_of_file(parse_flags(arguments, variables).value(), "nmae: x").value();
  CHECK(flags.name == "default");
  CHECK(flags.warnings == std::vector<std::string>{"a.yml, line 1: nmae is unknown and ignored (did you mean name?)",
                                                   "--name is ignored beside --config-file",
                                                   "ETCD_MAX_WALS is ignored beside --config-file"});
}

}  // namespace
}  // namespace metastore::server
