#include "server/flags/flags.h"

#include <doctest/doctest.h>

#include <initializer_list>

#include "core/replica/boundary/config.h"
#include "server/flags/configuration.h"

namespace metastore::server {
namespace {

using Words = std::vector<std::string_view>;

Result<Flags, Exit> parse(const Words& arguments, const Words& environment = {}) {
  return parse_flags(arguments, environment);
}

Flags parsed(const Words& arguments, const Words& environment = {}) {
  const Result<Flags, Exit> flags = parse(arguments, environment);
  REQUIRE_MESSAGE(flags.ok(), flags.error().to_stderr);
  return flags.value();
}

/// The first line on standard error.
std::string complaint(const Exit& exit) { return exit.to_stderr.substr(0, exit.to_stderr.find('\n')); }

/// Why a first start with these flags is refused.
Exit refusal_of(const Flags& flags) {
  const Configuration configuration = TRY(configure(flags));
  REQUIRE_FALSE(configuration.bootstrap_mistake.empty());
  return bad_configuration(configuration.bootstrap_mistake);
}

TEST_CASE("flags have Go's syntax, and the last repetition counts") {
  CHECK(parsed({}).name == "default");
  CHECK(parsed({"-name", "a"}).name == "a");
  CHECK(parsed({"--name", "a"}).name == "a");
  CHECK(parsed({"-name=a"}).name == "a");
  CHECK(parsed({"--name=a=b"}).name == "a=b");
  CHECK(parsed({"--name="}).name.empty());
  CHECK(parsed({"--name", "--version"}).name == "--version");
  CHECK(parsed({"--name=a", "-name", "b"}).name == "b");
  CHECK(parsed({"--pre-vote"}).pre_vote);
  CHECK_FALSE(parsed({"--pre-vote=false"}).pre_vote);
  CHECK_FALSE(parsed({"--pre-vote=F"}).pre_vote);
  CHECK(parsed({"--pre-vote=0", "--pre-vote=1"}).pre_vote);
  CHECK(parsed({"--heartbeat-interval", "0x10"}).heartbeat_interval == 16);
  CHECK(parsed({"--heartbeat-interval", "017"}).heartbeat_interval == 15);
  CHECK(parsed({"--heartbeat-interval", "0b11"}).heartbeat_interval == 3);
  CHECK(parsed({"--name=a", "--"}).name == "a");
}

TEST_CASE("durations have Go's syntax") {
  const auto duration = [](std::string_view text) {
    return parsed({"--grpc-keepalive-interval", text}).grpc_keepalive_interval;
  };
  CHECK(duration("100ms") == Duration::milliseconds(100));
  CHECK(duration("1h15m30.918s") == Duration::milliseconds(4'530'918));
  CHECK(duration("0") == Duration());
  CHECK(duration("1.5h") == Duration::seconds(5'400));
  CHECK(duration(".5s") == Duration::milliseconds(500));
  CHECK(duration("5.s") == Duration::seconds(5));
  CHECK(duration("-2s") == Duration::seconds(-2));
  CHECK(duration("+7us") == Duration::microseconds(7));
  CHECK(duration("7\u00b5s") == Duration::microseconds(7));
  CHECK(duration("3ns") == Duration::nanoseconds(3));
  for (const std::string_view wrong : {"", "1", "s", ".s", "-", "1x", "1h 2m", "--1s", "1s-2s", "9999999999h", "."}) {
    CAPTURE(wrong);
    const Result<Flags, Exit> flags = parse({"--grpc-keepalive-interval", wrong});
    REQUIRE_FALSE(flags.ok());
    CHECK(flags.error().status == 2);
  }
}

TEST_CASE("our own flags take units and days, and etcd's do not") {
  CHECK(parsed({}).trace_size == 512 << 20);
  for (const char* size : {"1MiB", "1024Ki", "1048576", "0x100000", "04000000"})
    CHECK(parsed({"--trace-size", size}).trace_size == 1 << 20);
  CHECK(parsed({}, {"METASTORE_VALUE_CACHE_BYTES=2MB"}).value_cache_bytes == 2'000'000);
  CHECK(parsed({"--archive-retention=1.5d1h"}).archive_retention == Duration::seconds(37 * 3'600));
  const Limits limits = configure(parsed({"--limits=fetch_bytes=2KiB,scrub_interval_ms=2d,upkeep_rest_us=1ms"}))
                            .value()
                            .member.config.limits;
  CHECK(limits.fetch_bytes == 2'048);
  CHECK(limits.scrub_interval_ms == 172'800'000);
  CHECK(limits.upkeep_rest_us == 1'000);
  for (const char* wrong : {"txn_ops_max=1K", "fetch_bytes=1s", "scrub_interval_ms=1us", "scrub_interval_ms=-1s"})
    CHECK_FALSE(configure(parsed({"--limits", wrong})).ok());
  for (const char* wrong : {"--quota-backend-bytes=1GiB", "--corrupt-check-time=1d", "--trace-size=1XiB"})
    CHECK(parse({wrong}).error().status == 2);
}

TEST_CASE("an unknown or invalid flag gives usage on standard error and status 2") {
  struct Row {
    Words arguments;
    std::string_view expected;
  };
  const std::vector<Row> rows = {
      {{"--nope"}, "flag provided but not defined: -nope"},
      {{"-nope=1", "--name=a"}, "flag provided but not defined: -nope"},
      {{"--experimental-anything=true"}, "flag provided but not defined: -experimental-anything"},
      {{"--name"}, "flag needs an argument: -name"},
      {{"---name"}, "bad flag syntax: ---name"},
      {{"--=a"}, "bad flag syntax: --=a"},
      {{"--heartbeat-interval=x"}, "invalid value \"x\" for flag -heartbeat-interval: parse error"},
      {{"--heartbeat-interval="}, "invalid value \"\" for flag -heartbeat-interval: parse error"},
      {{"--heartbeat-interval=-1"}, "invalid value \"-1\" for flag -heartbeat-interval: parse error"},
      {{"--heartbeat-interval=1s"}, "invalid value \"1s\" for flag -heartbeat-interval: parse error"},
      {{"--heartbeat-interval=0x"}, "invalid value \"0x\" for flag -heartbeat-interval: parse error"},
      {{"--heartbeat-interval=99999999999999999999"},
       "invalid value \"99999999999999999999\" for flag -heartbeat-interval: value out of range"},
      {{"--pre-vote=yes"}, "invalid boolean value \"yes\" for -pre-vote: parse error"},
      {{"--grpc-keepalive-timeout=1"}, "invalid value \"1\" for flag -grpc-keepalive-timeout: parse error"},
  };
  for (const Row& row : rows) {
    const Result<Flags, Exit> flags = parse(row.arguments);
    REQUIRE_FALSE(flags.ok());
    CHECK(complaint(flags.error()) == row.expected);
    CHECK(flags.error().status == 2);
    CHECK(flags.error().to_stderr.contains("Usage:\n"));
    CHECK(flags.error().to_stdout.empty());
  }
}

TEST_CASE("arguments after the flags are a configuration error") {
  for (const Words& arguments :
       {Words{"foo"}, Words{"--name=a", "foo", "--nope"}, Words{"--pre-vote", "foo"}, Words{"--", "foo"}}) {
    const Result<Flags, Exit> flags = parse(arguments);
    REQUIRE_FALSE(flags.ok());
    CHECK(flags.error().status == 1);
    CHECK(complaint(flags.error()) == "error verifying flags, 'foo' is not a valid flag. See 'metastore --help'.");
  }
  CHECK(complaint(parse({"-"}).error()) == "error verifying flags, '-' is not a valid flag. See 'metastore --help'.");
}

TEST_CASE("the environment sets what the command line does not") {
  const Words environment = {"ETCD_NAME=env",          "ETCD_HEARTBEAT_INTERVAL=7", "HOME=/root",
                             "ETCD_PRE_VOTE=false",    "ETCD_LOG_LEVEL=",           "ETCD_VERSION=true",
                             "ETCD_UNSUPPORTED_ARCH=x"};
  const Flags flags = parsed({"--name=line"}, environment);
  CHECK(flags.name == "line");
  CHECK(flags.heartbeat_interval == 7);
  CHECK_FALSE(flags.pre_vote);
  CHECK(flags.log_level == "info");
  CHECK(flags.given == std::set<std::string_view>{"name", "heartbeat-interval", "pre-vote"});
  REQUIRE(flags.warnings.size() == 1);
  CHECK(flags.warnings[0] == "ETCD_NAME is shadowed by the command line's --name");
  CHECK(parsed({}, {"ETCD_NOPE=1"}).warnings ==
        std::vector<std::string>{"unrecognized environment variable ETCD_NOPE"});

  const Result<Flags, Exit> wrong = parse({}, {"ETCD_ELECTION_TIMEOUT=soon"});
  REQUIRE_FALSE(wrong.ok());
  CHECK(wrong.error().status == 1);
  CHECK(
      complaint(wrong.error()) ==
      "error verifying flags, invalid value \"soon\" for ETCD_ELECTION_TIMEOUT: parse error. See 'metastore --help'.");
}

TEST_CASE("help, version and limits are printed on standard output with status 0") {
  for (const std::string_view flag : {"-h", "--h", "-help", "--help", "--version", "--help-limits"}) {
    const Result<Flags, Exit> flags = parse({"--name=a", flag});
    REQUIRE_FALSE(flags.ok());
    CHECK(flags.error().status == 0);
    CHECK(flags.error().to_stderr.empty());
    CHECK_FALSE(flags.error().to_stdout.empty());
  }
  const std::string help = parse({"--help"}).error().to_stdout;
  for (const cli::FlagRow& row : cli::member_flags()) CHECK(help.find("\n  --" + std::string(row.name)) != help.npos);
  CHECK(help.contains("\n\nTLS:\n  --cert-file "));
  const std::string version = parse({"--version"}).error().to_stdout;
  std::size_t end = 0;
  for (const std::string_view line : {"etcd Version: 3.7.5\n", "Git SHA: ", "Go Version: none\n", "Go OS/Arch: linux/",
                                      "metastore Version: ", "Compiler: "}) {
    CHECK(version.substr(end, line.size()) == line);
    end = version.find('\n', end) + 1;
  }
  CHECK(end == version.size());
  CHECK(parse({"--help-limits"}).error().to_stdout.contains("txn_ops_max = 128 operations: "));
}

TEST_CASE("the configuration is complete without any flag") {
  const Result<Configuration, Exit> configured = configure(parsed({}));
  REQUIRE(configured.ok());
  const Configuration& configuration = configured.value();
  CHECK(configuration.data_dir == "default.metastore");
  CHECK(configuration.listen_client_urls == std::vector<Url>{{"http", "localhost", 2379}});
  CHECK(configuration.member.config.client_urls == std::vector<std::string>{"http://localhost:2379"});
  CHECK(configuration.advertise_peer_urls == std::vector<std::string>{"http://localhost:2380"});
  CHECK(configuration.cluster_token == "etcd-cluster");
  CHECK(configuration.member.config.election_timeout == Duration::seconds(1));
  CHECK(configuration.member.config.limits == Limits());
  CHECK(configuration.member.config.watch_progress_interval == Config().watch_progress_interval);
  CHECK(configuration.member.config.checkpoint_interval == Config().checkpoint_interval);
  CHECK(configuration.member.config.compaction_pause == Duration::milliseconds(4));
  CHECK(configuration.member.metrics_detail == MetricsDetail::basic);
  CHECK(configuration.member.config.quota_bytes == 2'147'483'648);
}

TEST_CASE("flags change the configuration") {
  const Configuration configuration =
      configure(parsed({"--name=m1", "--listen-client-urls=http://127.0.0.1:1,http://[::1]:2",
                        "--advertise-client-urls=http://db.example:1", "--max-txn-ops=7", "--max-request-bytes=100",
                        "--initial-advertise-peer-urls=http://b:1,http://a:1", "--log-level=debug",
                        "--initial-cluster=m1=http://a:1,m1=http://b:1", "--snapshot-catchup-entries=3",
                        "--max-concurrent-streams=9", "--heartbeat-interval=20", "--election-timeout=100"}))
          .value();
  CHECK(configuration.data_dir == "m1.metastore");
  CHECK(configuration.listen_client_urls == std::vector<Url>{{"http", "127.0.0.1", 1}, {"http", "::1", 2}});
  CHECK(configuration.advertise_peer_urls == std::vector<std::string>{"http://a:1", "http://b:1"});
  CHECK(configuration.member.config.limits.txn_ops_max == 7);
  CHECK(configuration.member.config.limits.request_bytes_max == 100);
  CHECK(configuration.member.config.limits.connection_streams_max == 9);
  CHECK(configuration.member.config.limits.log_entries_kept == 3);
  CHECK(configuration.log.level == LogLevel::debug);
  CHECK(configure(parsed({"--data-dir=/x"})).value().data_dir == "/x");
  const Limits limits = configure(parsed({"--limits=wal_segment_bytes=4096,txn_ops_max=9", "--max-txn-ops=7"}))
                            .value()
                            .member.config.limits;
  CHECK(limits.wal_segment_bytes == 4096);
  const Limits zeros =
      configure(parsed({"--max-txn-ops=0", "--snapshot-catchup-entries=0"})).value().member.config.limits;
  CHECK(zeros.txn_ops_max == 0);
  CHECK(zeros.log_entries_kept == 5'000);
  CHECK(limits.txn_ops_max == 9);
  const Configuration tuned =
      configure(parsed({"--snapshot-count=50", "--compaction-batch-limit=10", "--backend-batch-interval=7ms",
                        "--watch-progress-notify-interval=200ms", "--metrics=extensive",
                        "--listen-metrics-urls=http://127.0.0.1:3"}))
          .value();
  CHECK(tuned.member.config.limits.mark_entries == 50);
  CHECK(tuned.member.config.limits.compact_records_a_step == 10);
  CHECK(tuned.member.config.checkpoint_interval == Duration::milliseconds(7));
  CHECK(tuned.member.config.watch_progress_interval == Duration::milliseconds(200));
  CHECK(tuned.member.metrics_detail == MetricsDetail::extensive);
  CHECK(tuned.listen_metrics_urls == std::vector<Url>{{"http", "127.0.0.1", 3}});
  const auto progress = [](std::string_view value) {
    return configure(parsed({"--watch-progress-notify-interval", value})).value().member.config.watch_progress_interval;
  };
  CHECK(progress("10ms") == Duration::milliseconds(100));
  CHECK(progress("0") == Duration::seconds(600));
  const auto retention = [](std::string_view mode, std::string_view value) {
    return configure(parsed({"--auto-compaction-mode", mode, "--auto-compaction-retention", value}))
        .value()
        .member.config.retention;
  };
  CHECK(configuration.member.config.retention == Retention());
  CHECK(retention("periodic", "2") == Retention{.period = Duration::seconds(7'200)});
  CHECK(retention("periodic", "90s") == Retention{.period = Duration::seconds(90)});
  CHECK(retention("revision", "1000") == Retention{.revisions = 1'000});
  const auto quota = [](std::string_view value) {
    return configure(parsed({"--quota-backend-bytes", value})).value().member.config.quota_bytes;
  };
  CHECK(quota("0") == 2'147'483'648);
  CHECK(quota("0x10") == 16);
  CHECK(quota("+7") == 7);
  CHECK(quota("-1") == -1);
  CHECK(quota("-9223372036854775808") == std::numeric_limits<std::int64_t>::min());
  CHECK(quota("9223372036854775807") == std::numeric_limits<std::int64_t>::max());
}

TEST_CASE("each address is opened once, however often it is given") {
  const auto listens = [](std::string_view client, std::string_view metrics = {}) {
    const Configuration configuration =
        configure(parsed({"--advertise-client-urls=http://a:1", "--listen-client-urls", client, "--listen-metrics-urls",
                          metrics, "--listen-peer-urls=http://127.0.0.1:9,http://127.0.0.1:9,"}))
            .value();
    CHECK(configuration.listen_peer_urls == std::vector<Url>{{"http", "127.0.0.1", 9}});
    std::string urls;
    for (const Url& url : configuration.listen_client_urls) urls += to_string(url) + " ";
    for (const Url& url : configuration.listen_metrics_urls) urls += "metrics: " + to_string(url) + " ";
    return urls;
  };
  CHECK(listens("http://127.0.0.1:1,http://127.0.0.1:1") == "http://127.0.0.1:1 ");
  CHECK(listens("http://127.0.0.1:1,http://0.0.0.0:1,http://[::1]:1,http://[::]:1") == "http://0.0.0.0:1 ");
  CHECK(listens("http://127.0.0.1:1,http://localhost:1\n") == "http://localhost:1 ");
  CHECK(listens("http://[::]:1 , http://[::1]:1") == "http://[::]:1 ");
  CHECK(listens("http://0.0.0.0:1", "http://127.0.0.1:1,http://127.0.0.1:2") ==
        "http://0.0.0.0:1 metrics: http://127.0.0.1:2 ");
}

TEST_CASE("port 0 collides with nothing") {
  const auto any =
      configure(parsed({"--advertise-client-urls=http://a:1", "--listen-client-urls=http://0.0.0.0:0",
                        "--listen-peer-urls=http://127.0.0.1:0", "--listen-metrics-urls=http://127.0.0.1:"}));
  REQUIRE(any.ok());
  CHECK(any.value().listen_metrics_urls.size() == 1);
}

TEST_CASE("a bad configuration gives status 1 and a sentence that says what to change") {
  struct Row {
    Words arguments;
    std::string_view expected;
  };
  const std::vector<Row> rows = {
      {{"--heartbeat-interval=0"}, "--heartbeat-interval must be >0 (set to 0ms)"},
      {{"--heartbeat-interval=100", "--election-timeout=499"},
       "--election-timeout[499ms] should be at least as 5 times as --heartbeat-interval[100ms]"},
      {{"--heartbeat-interval=18446744073709551615"},
       "--election-timeout[1000ms] should be at least as 5 times as --heartbeat-interval[18446744073709551615ms]"},
      {{"--election-timeout=50001"}, "--election-timeout[50001ms] is too long, and should be set less than 50000ms"},
      {{"--name="}, "--name must not be empty"},
      {{"--listen-client-urls=http://127.0.0.1:1"},
       "--advertise-client-urls is required when --listen-client-urls is set explicitly"},
      {{"--listen-client-urls=http://example.com:1", "--advertise-client-urls=http://a:1"},
       "--listen-client-urls: expected IP in URL for binding (http://example.com:1); use an IP address or localhost"},
      {{"--listen-client-urls=https://127.0.0.1:1", "--advertise-client-urls=http://a:1"},
       "TLS key/cert (--cert-file, --key-file) must be provided for client urls with HTTPS scheme"},
      {{"--listen-peer-urls=http://example.com:1"},
       "--listen-peer-urls: expected IP in URL for binding (http://example.com:1); use an IP address or localhost"},
      {{"--listen-peer-urls=127.0.0.1:1"}, "--listen-peer-urls: '127.0.0.1:1' is no URL; write http://HOST:PORT"},
      {{"--advertise-client-urls=,"}, "--advertise-client-urls: '' is no URL; write http://HOST:PORT"},
      {{"--initial-cluster=default"}, "--initial-cluster: 'default' is not of the form name=url"},
      {{"--initial-cluster=default=x"}, "--initial-cluster: 'x' is no URL; write http://HOST:PORT"},
      {{"--initial-cluster=other=http://localhost:1"},
       "couldn't find local name \"default\" in the initial cluster configuration; name this member in "
       "--initial-cluster or change --name"},
      {{"--initial-cluster=default=http://localhost:1"},
       "--initial-cluster has default=http://localhost:1 but missing from "
       "--initial-advertise-peer-urls=http://localhost:2380; make them equal"},
      {{"--name=\xff"}, "--name has bytes that are no UTF-8"},
      {{"--initial-cluster=\xff=http://localhost:2380"}, "--initial-cluster has bytes that are no UTF-8"},
      {{"--advertise-client-urls=http://\xff:1"}, "--advertise-client-urls: a URL has bytes that are no UTF-8"},
      {{"--listen-peer-urls=http://127.0.0.1:2379", "--listen-client-urls=http://0.0.0.0:2379",
        "--advertise-client-urls=http://a:2379"},
       "--listen-peer-urls has http://127.0.0.1:2379 and --listen-client-urls has http://0.0.0.0:2379; give each a "
       "port of its own"},
      {{"--initial-cluster-state=old"}, "--initial-cluster-state must be 'new' or 'existing' (set to 'old')"},
      {{"--max-request-bytes=0"}, "--max-request-bytes must be from 1 to 536870912"},
      {{"--limits=txn_ops_max=1,nothing=1"},
       "--limits: 'nothing' is no limit; remove it, or take a name from --help-limits"},
      {{"--limits=txn_ops_max"}, "--limits: 'txn_ops_max' is not name=value"},
      {{"--limits=txn_ops_max=1x"}, "--limits: '1x' is not a number for txn_ops_max"},
      {{"--max-concurrent-streams=4294967296"}, "--max-concurrent-streams must be from 1 to 4294967295"},
      {{"--auto-compaction-mode=daily"}, "--auto-compaction-mode must be 'periodic' or 'revision' (set to 'daily')"},
      {{"--auto-compaction-retention=soon"},
       "--auto-compaction-retention must be a number of hours, or a duration (set to 'soon')"},
      {{"--auto-compaction-retention=-1"},
       "--auto-compaction-retention must be a number of hours, or a duration (set to '-1')"},
      {{"--log-format=xml"}, "--log-format must be 'json' or 'console' (set to 'xml')"},
      {{"--logger=glog"}, "--logger must be 'zap' (set to 'glog')"},
      {{"--enable-log-rotation", R"(--log-rotation-config-json={"maxsize": "big"})"},
       "--log-rotation-config-json: invalid log rotation config: maxsize must be a whole number from 0"},
      {{"--distributed-tracing-sampling-rate=1000001"}, "--distributed-tracing-sampling-rate must be at most 1000000"},
      {{"--discovery-dial-timeout=-1s"}, "--discovery-dial-timeout must not be negative"},
      {{"--io-threads=65"}, "--io-threads must be auto, or a number from 0 to 64"},
      {{"--io-threads=-1"}, "--io-threads must be auto, or a number from 0 to 64"},
      {{"--compact-hash-check-time=0"}, "--compact-hash-check-time must be >0"},
      {{"--cors=a.test"}, "--cors: 'a.test' is no origin; write https://HOST or https://HOST:PORT"},
      {{"--log-level=loud"}, "--log-level must be debug, info, warn or error (set to 'loud')"},
  };
  for (const Row& row : rows) {
    const Exit exit = refusal_of(parsed(row.arguments));
    CHECK(exit.status == 1);
    CHECK(complaint(exit) == "error verifying flags, " + std::string(row.expected) + ". See 'metastore --help'.");
  }
}

}  // namespace
}  // namespace metastore::server
