#include "server/flags/environment.h"

#include <doctest/doctest.h>

#include <vector>

#include "server/flags/configuration.h"

namespace metastore::server {
namespace {

using Words = std::vector<std::string_view>;

/// The result of a first start with these arguments and variables: "served", its warnings, or why it is refused.
std::string outcome(const Words& words, const Words& environment) {
  const Result<Flags, Exit> flags = parse_flags(words, environment);
  if (!flags) return "refused: " + flags.error().to_stderr;
  const Result<Configuration, Exit> configuration = configure(flags.value());
  if (!configuration) return "refused: " + configuration.error().to_stderr;
  const std::string& mistake = configuration.value().bootstrap_mistake;
  if (!mistake.empty()) return "refused at a first start: " + mistake;
  std::string warnings;
  for (const std::string& warning : configuration.value().warnings) warnings += "warned: " + warning;
  return warnings.empty() ? "served" : warnings;
}

struct FlagCase {
  std::string_view flag;
  std::string_view value;
  std::string_view outcome;
};

constexpr std::string_view served = "served";
constexpr std::string_view warned = "warned: ";
constexpr std::string_view refused = "refused: ";
constexpr std::string_view first_refused = "refused at a first start: ";

/// Every flag that etcd 3.4 to 3.7 document or accept, except version and help.
const std::vector<FlagCase> etcd_flags = {
    {"advertise-client-urls", "http://a:1", served},
    {"auth-token", "jwt,sign-method=RS256", served},
    {"auth-token-ttl", "60", served},
    {"auto-compaction-mode", "revision", served},
    {"auto-compaction-retention", "1", served},
    {"auto-tls", "true", served},
    {"backend-batch-interval", "50ms", served},
    {"backend-batch-limit", "1", served},
    {"backend-bbolt-freelist-type", "array", warned},
    {"bcrypt-cost", "4", served},
    {"bootstrap-defrag-threshold-megabytes", "1", served},
    {"cert-file", "x", warned},
    {"cipher-suites", "x", served},
    {"client-cert-allowed-hostname", "x", served},
    {"client-cert-auth", "true", warned},
    {"client-cert-file", "x", served},
    {"client-crl-file", "x", served},
    {"client-key-file", "x", served},
    {"cluster-active-size", "1", warned},
    {"cluster-remove-delay", "1", warned},
    {"cluster-sync-interval", "1", warned},
    {"compact-hash-check-time", "2m", served},
    {"compaction-batch-limit", "10", served},
    {"compaction-sleep-interval", "1ms", served},
    {"config", "x", warned},
    {"config-file", "x", served},
    {"corrupt-check-time", "1m", served},
    {"cors", "http://a", served},
    {"data-dir", "x", served},
    {"discovery-cacert", "x", served},
    {"discovery-cert", "x", served},
    {"discovery-dial-timeout", "1s", served},
    {"discovery-endpoints", "http://a:1", first_refused},
    {"discovery-fallback", "proxy", served},
    {"discovery-insecure-skip-tls-verify", "true", served},
    {"discovery-insecure-transport", "false", served},
    {"discovery-keepalive-time", "1s", served},
    {"discovery-keepalive-timeout", "1s", served},
    {"discovery-key", "x", served},
    {"discovery-password", "x", served},
    {"discovery-request-timeout", "1s", served},
    {"discovery-srv", "example.com", served},
    {"discovery-srv-name", "x", first_refused},
    {"discovery-token", "x", first_refused},
    {"discovery-user", "x", served},
    {"distributed-tracing-address", "a:1", warned},
    {"distributed-tracing-instance-id", "x", warned},
    {"distributed-tracing-sampling-rate", "1", warned},
    {"distributed-tracing-service-name", "x", warned},
    {"downgrade-check-time", "1s", warned},
    {"election-timeout", "2000", served},
    {"enable-distributed-tracing", "true", warned},
    {"enable-grpc-gateway", "true", served},
    {"enable-log-rotation", "true", warned},
    {"enable-pprof", "true", warned},
    {"feature-gates", "InitialCorruptCheck=true", served},
    {"force", "true", warned},
    {"force-new-cluster", "true", served},
    {"force-new-cluster-bump-amount", "1", served},
    {"grpc-keepalive-interval", "1h", served},
    {"grpc-keepalive-min-time", "1s", served},
    {"grpc-keepalive-timeout", "1s", served},
    {"heartbeat-interval", "50", served},
    {"host-whitelist", "a", served},
    {"initial-advertise-peer-urls", "http://a:1", served},
    {"initial-cluster", "default=http://localhost:2380", served},
    {"initial-cluster-state", "existing", served},
    {"initial-cluster-token", "x", served},
    {"initial-election-tick-advance", "false", served},
    {"key-file", "x", served},
    {"listen-client-http-urls", "http://127.0.0.1:1", served},
    {"listen-client-urls", "http://127.0.0.1:1", served},
    {"listen-metrics-urls", "http://127.0.0.1:1", served},
    {"listen-peer-urls", "http://127.0.0.1:1", served},
    {"log-format", "console", served},
    {"log-level", "debug", served},
    {"log-outputs", "/var/log/etcd.log", served},
    {"log-rotation-config-json", "{}", served},
    {"logger", "zap", served},
    {"max-concurrent-streams", "1", served},
    {"max-learners", "2", served},
    {"max-request-bytes", "1", served},
    {"max-result-buffer", "1", warned},
    {"max-retry-attempts", "1", warned},
    {"max-snapshots", "1", warned},
    {"max-txn-ops", "1", served},
    {"max-wals", "1", served},
    {"memory-mlock", "true", served},
    {"metrics", "extensive", served},
    {"name", "x", served},
    {"peer-auto-tls", "true", served},
    {"peer-cert-allowed-cn", "x", served},
    {"peer-cert-allowed-hostname", "x", served},
    {"peer-cert-file", "x", refused},
    {"peer-client-cert-auth", "true", warned},
    {"peer-client-cert-file", "x", refused},
    {"peer-client-key-file", "x", refused},
    {"peer-crl-file", "x", served},
    {"peer-election-timeout", "1", warned},
    {"peer-heartbeat-interval", "1", warned},
    {"peer-key-file", "x", refused},
    {"peer-skip-client-san-verification", "true", served},
    {"peer-trusted-ca-file", "x", warned},
    {"pre-vote", "false", served},
    {"quota-backend-bytes", "1", served},
    {"raft-read-timeout", "9s", served},
    {"raft-write-timeout", "9s", served},
    {"retry-interval", "1", warned},
    {"self-signed-cert-validity", "2", served},
    {"snapshot", "true", warned},
    {"snapshot-catchup-entries", "1", served},
    {"snapshot-count", "1", served},
    {"socket-reuse-address", "true", served},
    {"socket-reuse-port", "true", served},
    {"strict-reconfig-check", "false", served},
    {"test.coverprofile", "x", warned},
    {"test.outputdir", "x", warned},
    {"tls-max-version", "TLS1.3", served},
    {"tls-min-version", "TLS1.3", served},
    {"trusted-ca-file", "x", warned},
    {"unsafe-no-fsync", "true", warned},
    {"v", "true", warned},
    {"v2-deprecation", "gone", warned},
    {"vv", "true", warned},
    {"wal-dir", "x", served},
    {"warning-apply-duration", "1s", served},
    {"warning-unary-request-duration", "1s", served},
    {"watch-progress-notify-interval", "1s", served},
    // Of etcd 3.4 to 3.6.
    {"debug", "true", served},
    {"discovery-proxy", "http://a:1", warned},
    {"enable-v2", "true", warned},
    {"experimental-backend-bbolt-freelist-type", "map", served},
    {"experimental-bootstrap-defrag-threshold-megabytes", "1", served},
    {"experimental-compact-hash-check-enabled", "true", served},
    {"experimental-compact-hash-check-time", "2m", served},
    {"experimental-compaction-batch-limit", "10", served},
    {"experimental-compaction-sleep-interval", "1ms", served},
    {"experimental-corrupt-check-time", "1m", served},
    {"experimental-distributed-tracing-address", "localhost:4317", served},
    {"experimental-distributed-tracing-instance-id", "x", warned},
    {"experimental-distributed-tracing-sampling-rate", "0", served},
    {"experimental-distributed-tracing-service-name", "etcd", served},
    {"experimental-downgrade-check-time", "5s", served},
    {"experimental-enable-distributed-tracing", "true", warned},
    {"experimental-enable-lease-checkpoint", "true", served},
    {"experimental-enable-lease-checkpoint-persist", "false", served},
    {"experimental-enable-v2v3", "x", warned},
    {"experimental-initial-corrupt-check", "true", served},
    {"experimental-max-learners", "2", served},
    {"experimental-memory-mlock", "true", served},
    {"experimental-peer-skip-client-san-verification", "true", served},
    {"experimental-snapshot-catch-up-entries", "1", served},
    {"experimental-snapshot-catchup-entries", "1", served},
    {"experimental-stop-grpc-service-on-defrag", "true", served},
    {"experimental-txn-mode-write-with-shared-buffer", "true", served},
    {"experimental-warning-apply-duration", "1s", served},
    {"experimental-warning-unary-request-duration", "1s", served},
    {"experimental-watch-progress-notify-interval", "5s", served},
    {"log-output", "stdout", served},
    {"log-package-levels", "etcdserver=DEBUG", warned},
    {"next-cluster-version-compatible", "true", warned},
    {"proxy", "on", refused},
    {"proxy-dial-timeout", "1", warned},
    {"proxy-failure-wait", "1", warned},
    {"proxy-read-timeout", "1", warned},
    {"proxy-refresh-interval", "1", warned},
    {"proxy-write-timeout", "1", warned},
};

TEST_CASE("each etcd flag is served, ignored with a warning, or refused, on the command line and as a variable") {
  for (const FlagCase& row : etcd_flags) {
    CAPTURE(row.flag);
    Words words;
    if (row.flag != "advertise-client-urls") words.emplace_back("--advertise-client-urls=http://a:1");
    std::string variable = "ETCD_";
    for (const char c : row.flag) variable += c == '-' ? '_' : c == '.' ? '.' : static_cast<char>(c & ~0x20);
    const std::string setting = variable + "=" + std::string(row.value);
    const std::string by_variable = outcome(words, {setting});
    const std::string word = "--" + std::string(row.flag) + "=" + std::string(row.value);
    words.emplace_back(word);
    const std::string by_word = outcome(words, {});
    for (const std::string& found : {by_word, by_variable}) {
      CHECK_MESSAGE((row.outcome == served ? found == served : found.starts_with(row.outcome)), found);
    }
    // The message names the flag, so that the user knows what to change.
    const std::string_view name = row.flag.substr(row.flag.starts_with("experimental") ? row.flag.find('-') + 1 : 0);
    const bool is_told = by_word.contains("-" + std::string(name));
    CHECK((row.outcome == served || is_told));
  }
}

TEST_CASE("a flag is obeyed under its former name, unless the new one is given too") {
  const Words words = {"--experimental-initial-corrupt-check",
                       "--experimental-watch-progress-notify-interval",
                       "5s",
                       "--experimental-max-learners=2",
                       "--max-learners=3",
                       "--debug"};
  const Words variables = {"ETCD_EXPERIMENTAL_COMPACTION_BATCH_LIMIT=7", "ETCD_PROXY=off"};
  const Configuration configuration = configure(parse_flags(words, variables).value()).value();
  const Config& config = configuration.member.config;
  CHECK(configuration.member.tuning.gates.initial_corrupt_check);
  CHECK(config.watch_progress_interval == Duration::seconds(5));
  CHECK(config.limits.compact_records_a_step == 7);
  CHECK(config.max_learners == 3);
  CHECK(configuration.log.level == LogLevel::debug);
  CHECK(configuration.warnings ==
        std::vector<std::string>{"--experimental-max-learners is shadowed by --max-learners"});
  CHECK(outcome({"--experimental-corrupt-check-time=soon"}, {}).contains("for --experimental-corrupt"));
  CHECK(outcome({"--debug=perhaps"}, {}).starts_with(refused));
}

TEST_CASE("values that etcd takes are taken") {
  for (const std::string_view word :
       {"--snapshot-count=0", "--compaction-batch-limit=0", "--max-concurrent-streams=0", "--auto-compaction-mode=",
        "--auto-compaction-retention=", "--grpc-keepalive-timeout=-1s", "--log-level=INFO", "--log-level="}) {
    CHECK_MESSAGE(outcome({word}, {}) == served, word);
  }
  for (const std::string_view word : {"--metrics=all", "--logger=capnslog", "--backend-bbolt-freelist-type=tree",
                                      "--cipher-suites=TLS_RSA_WITH_RC4_128_SHA,TLS_RSA_WITH_AES_128_CBC_SHA"}) {
    CHECK_MESSAGE(outcome({word}, {}).starts_with(warned), word);
  }
  CHECK(outcome({"--auto-compaction-mode=revision", "--auto-compaction-retention=1h"}, {}).starts_with(warned));
  CHECK(outcome({"--cipher-suites=TLS_RSA_WITH_RC4_128_SHA"}, {}).starts_with(refused));
}

TEST_CASE("etcd's proxies are refused with a sentence") {
  CHECK(outcome({"grpc-proxy", "start"}, {}).starts_with("refused: metastore has no command grpc-proxy; "));
  CHECK(outcome({"gateway", "start"}, {}).starts_with("refused: metastore has no command gateway; "));
}

TEST_CASE("the short form takes an address with https") {
  const Words words = {"--id=1", "--cluster=http://127.0.0.1:1", "--grpc-addr=https://:2", "--auto-tls"};
  const Configuration configuration = configure(parse_flags(words, {}).value()).value();
  CHECK(to_string(configuration.listen_client_urls.at(0)) == "https://0.0.0.0:2");
  CHECK(configuration.member.config.client_urls == std::vector<std::string>{"https://127.0.0.1:2"});
}

TEST_CASE("the table above has every etcd flag that the parser knows") {
  std::set<std::string_view> known = {"discovery"};
  for (const FlagCase& row : etcd_flags) known.insert(row.flag);
  for (const cli::FlagRow& row : cli::member_flags())
    CHECK((row.is_own() || row.name == "version" || known.contains(row.name)));
  for (const cli::AbsentFlag& flag : cli::absent_flags()) CHECK(known.contains(flag.flag));
}

TEST_CASE("an absent flag with a value that has no effect gives no warning") {
  for (const std::string_view variable :
       {"ETCD_CLIENT_CERT_AUTH=false", "ETCD_CLIENT_CERT_AUTH=0", "ETCD_CERT_FILE=", "ETCD_WAL_DIR=",
        "ETCD_HOST_WHITELIST=*", "ETCD_AUTH_TOKEN=simple", "ETCD_ENABLE_PPROF=false", "ETCD_DISCOVERY_FALLBACK=exit"}) {
    CHECK(outcome({}, {variable}) == served);
  }
  CHECK(outcome({"--client-cert-auth=false", "--enable-pprof=F"}, {}) == served);
}

TEST_CASE("a feature gate is set by its name, or else by its stage") {
  const auto with = [](std::string_view gates) {
    const Words words = {"--feature-gates", gates,
                         "--initial-advertise-peer-urls=http://127.0.0.1:1,http://192.0.2.1:1"};
    return configure(parse_flags(words, {}).value()).value();
  };
  const MemberOptions member = with("PriorityRequest = false, AllAlpha=true").member;
  CHECK((member.config.corruption_checks.at_start && !member.config.prefers_revocations));
  CHECK(member.config.corruption_checks.compaction_interval == Duration::seconds(60));
  CHECK(member.tuning.local_address == "192.0.2.1");
  CHECK(with("").member.config.corruption_checks.compaction_interval == Duration());
  CHECK(with("").member.config.limits.lease_checkpoint_ms > 0);
  CHECK(with("LeaseCheckpoint=false").member.config.limits.lease_checkpoint_ms == 0);
  for (const char* wrong :
       {"Nothing=true", "PriorityRequest", "PriorityRequest=maybe", "LeaseCheckpointPersist=true"}) {
    CHECK(outcome({"--feature-gates", wrong}, {}).starts_with("refused: error verifying flags, --feature-gates: "));
  }
}

TEST_CASE("a refusal names the variable") {
  CHECK(outcome({}, {"ETCD_DISCOVERY=https://a/b"}).contains("ETCD_DISCOVERY is set, but"));
  CHECK(outcome({"--discovery="}, {"ETCD_DISCOVERY=x"}) == served);
}

TEST_CASE("every flag has its variable") {
  const std::set<std::string_view> short_form = {"id", "grpc-addr", "port", "join"};
  for (const cli::FlagRow& row : cli::member_flags()) {
    // These two only print a text.
    if (row.name == "version" || row.name == "help-limits") continue;
    std::string setting = row.is_own() ? "METASTORE_" : "ETCD_";
    for (const char c : row.name) setting += c == '-' ? '_' : c >= 'a' ? static_cast<char>(c & ~0x20) : c;
    setting += row.is_duration() ? "=1s" : "=1";
    CAPTURE(setting);
    const Words words = short_form.contains(row.name) ? Words{"--cluster=http://a:1"} : Words{};
    const Flags flags = parse_flags(words, Words{setting}).value();
    CHECK(flags.given.contains(row.name));
    CHECK(flags.warnings.empty());
  }
}

TEST_CASE("variables of other programs do not stop a start") {
  // Kubernetes sets these for services named etcd and metastore.
  for (const std::string prefix : {"ETCD_", "METASTORE_"}) {
    for (const std::string variable :
         {"PORT=tcp://10.0.0.1:2379", "PORT_2379_TCP=tcp://10.0.0.1:2379", "PORT_2379_TCP_ADDR=10.0.0.1",
          "PORT_2379_TCP_PORT=2379", "PORT_2379_TCP_PROTO=tcp", "SERVICE_HOST=10.0.0.1", "SERVICE_PORT=2379",
          "SERVICE_PORT_CLIENT=2379", "PORT=2379", "ID=7", "JOIN=maybe"}) {
      const std::string set = prefix + variable;
      CAPTURE(set);
      CHECK(outcome({}, {set}) == "warned: unrecognized environment variable " + set.substr(0, set.find('=')));
    }
  }
  for (const std::string_view variable : {"ETCD_CLUSTER=a=http://a:1", "ETCD_CLUSTER=prod", "ETCD_CLUSTER=http://a:1",
                                          "ETCD_ENGINE=docker", "ETCD_LIMITS=cpu=1", "ETCD_HELP_LIMITS=1"}) {
    CHECK(outcome({}, {variable}).starts_with("warned: unrecognized environment variable"));
  }
}

TEST_CASE("our own flags have METASTORE_ variables") {
  const std::string cluster = "METASTORE_CLUSTER=http://127.0.0.1:1,http://127.0.0.1:2";
  const Words variables = {"METASTORE_PORT=9122", "METASTORE_ID=2", cluster, "METASTORE_LIMITS=txn_ops_max=7",
                           "METASTORE_ENGINE=memory"};
  const Configuration configuration = configure(parse_flags({}, variables).value()).value();
  CHECK(configuration.member.config.name == "m2");
  CHECK(configuration.initial_cluster.size() == 2);
  CHECK(configuration.listen_client_urls == std::vector<Url>{{"http", "127.0.0.1", 9122}});
  CHECK(configuration.member.config.limits.txn_ops_max == 7);
  CHECK_FALSE(configuration.keeps_state);
  CHECK(configuration.warnings.empty());
  CHECK(outcome({}, {cluster, "METASTORE_ID=3"}).contains("--id must be from 1 to 2"));
  CHECK(outcome({}, {"METASTORE_ENGINE=docker"}).contains("--engine must be 'lmdb' or 'memory'"));
  CHECK(outcome({"--cluster=http://127.0.0.1:1", "--id=1"}, {"ETCD_PORT=tcp://10.0.0.1:2379"}).starts_with(warned));
}

}  // namespace
}  // namespace metastore::server
