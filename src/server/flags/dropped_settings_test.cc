#include "server/flags/dropped_settings.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "server/flags/config_file.h"

namespace metastore::server::dropped_settings_test {
namespace {

using Words = std::vector<std::string_view>;

/// A start whose ports have TLS, unless `has_tls` is false. With a file, the file has those settings.
struct Start {
  Words words = {};
  Words variables = {};
  std::string file = {};
  bool has_tls = true;

  /// Why it is refused; empty if it starts.
  std::string refusal() const {
    Words all = {"--config-file=a.yml"};
    std::string text = file + "\n";
    if (file.empty()) all.clear();
    for (const std::string_view flag :
         {"--listen-client-urls=https://127.0.0.1:1", "--advertise-client-urls=https://127.0.0.1:1", "--cert-file=c",
          "--key-file=k", "--listen-peer-urls=https://127.0.0.1:2", "--peer-cert-file=c", "--peer-key-file=k"}) {
      if (!has_tls) break;
      if (file.empty()) all.push_back(flag);
      text += std::string(flag).replace(flag.find('='), 1, ": ").substr(2) + "\n";
    }
    all.insert(all.end(), words.begin(), words.end());
    auto flags = parse_flags(all, variables);
    if (flags && !file.empty()) flags = flags_of_file(flags.value(), text);
    if (!flags) return flags.error().to_stderr;
    const auto configuration = configure(flags.value());
    if (!configuration) return configuration.error().to_stderr;
    const std::string& mistake = configuration.value().new_cluster_mistake;
    return mistake.empty() ? "" : "new cluster: " + mistake;
  }
};

void check_refused(const Start& start, const std::string& words) {
  const std::string refusal = start.refusal();
  CHECK_MESSAGE(refusal.contains(words), "'", words, "' is not in: ", refusal);
}

TEST_CASE("dropped: one rule judges a setting however it was dropped") {
  const std::vector<std::pair<std::string, std::string>> guards = {{"trusted-ca-file", "ca"},
                                                                   {"peer-trusted-ca-file", "ca"},
                                                                   {"client-cert-auth", "true"},
                                                                   {"peer-client-cert-auth", "true"},
                                                                   {"client-crl-file", "crl"},
                                                                   {"peer-crl-file", "crl"},
                                                                   {"client-cert-allowed-cn", "a"},
                                                                   {"peer-cert-allowed-cn", "a"},
                                                                   {"client-cert-allowed-hostname", "a"},
                                                                   {"peer-cert-allowed-hostname", "a"},
                                                                   {"tls-min-version", "TLS1.3"},
                                                                   {"cipher-suites", "a"},
                                                                   {"host-whitelist", "a"},
                                                                   {"enable-grpc-gateway", "false"},
                                                                   {"enable-keys-routes", "false"},
                                                                   {"data-dir", "a"},
                                                                   {"wal-dir", "a"},
                                                                   {"archive-dir", "a"},
                                                                   {"trace-dir", "a"},
                                                                   {"engine", "memory"},
                                                                   {"initial-root-password-file", "a"}};
  for (const auto& guard : guards) {
    const std::string& flag = guard.first;
    const std::string& value = guard.second;
    const cli::FlagRow& row = *std::ranges::find(cli::member_flags(), flag, &cli::FlagRow::name);
    const std::string missing = "so --" + flag + " is missing";
    const std::string word = "--" + flag + "=" + value;
    const std::string empty = "--" + flag + "=";
    const std::string variable = cli::variable_of(row.prefix, flag) + "=" + value;
    const std::string misnamed = cli::variable_of("METASTOR_", flag) + "=" + value;
    check_refused({.variables = {misnamed}}, missing);
    check_refused({.file = cli::variable_of("", flag) + "_: " + value}, missing);
    check_refused({.file = "section:\n  " + flag + ": " + value}, missing);
    if (!row.is_boolean() && flag != "engine") {
      check_refused({.words = {empty}, .variables = {variable}}, missing);
      check_refused({.words = {word, empty}}, missing);
    }
    if (flag == password_flag) continue;
    check_refused({.words = {word}, .file = "name: a"}, missing);
    check_refused({.variables = {"ETCD_MAX_REQUEST_BYTES=many", variable}, .file = "name: a"}, missing);
  }
}

TEST_CASE("dropped: a name that is nearly right is recognized") {
  const std::vector<std::pair<std::string_view, Words>> names = {
      {"trusted-ca-file",
       {"TRUSTED_CA", "CA_FILE", "TRUSTED_CA_FIEL", "TRUSED_CA_FILE", "CLIENT_TRUSTED_CA_FILE", "TLS_CA_FILE",
        "trustedCaFile", "clienttlsinfo.trustedcafile", "CFG_TRUSTED_CA_FILE"}},
      {"peer-trusted-ca-file",
       {"PEER_CA_FILE", "PER_TRUSTED_CA_FILE", "peer-peer-trusted-ca-file", "peer-transport-securty.trusted-ca-file"}},
      {"client-cert-auth", {"CERT_AUTH", "CLIENT_CERT_AUHT", "clienttlsinfo.clientcertauth"}},
      {"client-crl-file", {"crl-file", "clienttlsinfo.crlfile"}},
      {"peer-crl-file", {"peertlsinfo.crlfile"}},
      {"peer-cert-allowed-cn", {"peertlsinfo.allowedcn", "peertlsinfo.allowedcns", "PEER_ALLOWED_CN"}},
      {"client-cert-allowed-hostname", {"clienttlsinfo.allowedhostnames"}},
      {"data-dir", {"DATADIR", "DATA_DIRECTORY", "DATA_PATH", "DAAT_DIR"}},
      {password_flag,
       {"INITAL_ROOT_PASSWORD_FILE", "ROOT_PASSWORD_FILE", "INITIAL_ROOT_PASSWORD", "INITAL_ROOT_PASSWORD",
        "ROOT_PASSWORD"}},
      {"",
       {"DB_PASSWORD",
        "DB_ROOT_PASSWORD",
        "PASSWORD",
        "WAREHOUSE_DIR",
        "DATA_PORT",
        "CA_PORT",
        "ARCHIVE_PORT",
        "ROOT_PASSWORD_SERVICE_HOST",
        "CLIENT_PORT",
        "CLIENT_URLS",
        "TRACE_ID",
        "PEER_CRT_FILE",
        "CRT_FILE",
        "AUTH",
        "CONF_DIR",
        "SNAPSHOTS_DIR",
        "VOLUME_DIR",
        "CLIENT",
        "",
        "peertlsinfo.maxversion"}}};
  for (const auto& row : names) {
    for (const std::string_view name : row.second) CHECK_MESSAGE(meant_flag(name) == row.first, std::string(name));
  }
}

TEST_CASE("dropped: a refusal names the setting and the remedy") {
  check_refused({.variables = {"METASTORE_TRUSTED_CA_FILE=ca"}},
                "METASTORE_TRUSTED_CA_FILE is unknown, so --trusted-ca-file is missing and a port would be less "
                "guarded than asked; set --trusted-ca-file or ETCD_TRUSTED_CA_FILE, or remove the ignored setting");
  check_refused({.words = {"--trusted-ca-file="}, .variables = {"ETCD_TRUSTED_CA_FILE=ca"}},
                "give --trusted-ca-file a value");
  check_refused({.file = "trusted-ca-file: ca\nClientTLSInfo:\n  CRLFile: crl"},
                "a.yml, line 3: clienttlsinfo.crlfile is unknown, so --client-crl-file is missing and a port would be "
                "less guarded than asked; set client-crl-file in a.yml");
  check_refused({.file = "trusted_ca_file: ca"}, "set client-transport-security.trusted-ca-file in a.yml");
  check_refused({.variables = {"METASTORE_ENABLE_GRPC_GATEWAY=false"}}, "set --enable-grpc-gateway=false or");
  check_refused({.variables = {"METASTORE_CONFIG_FILE=a.yml"}}, "set --config-file or ETCD_CONFIG_FILE");
  check_refused({.words = {"--config-file="}, .variables = {"ETCD_CONFIG_FILE=a.yml"}}, "give --config-file a value");
  check_refused({.variables = {"METASTORE_DATA_DIR=a"}},
                "first move any files of this member from default.metastore, and then set --data-dir or ETCD_DATA_DIR");
  // The CAs of the system would take the place of the dropped one.
  check_refused({.words = {"--client-cert-auth"}, .variables = {"ETCD_CA_FILE=ca"}}, "--trusted-ca-file is missing");
  check_refused({.variables = {"METASTORE_LISTEN_PEER_URLS=https://127.0.0.1:2"}, .has_tls = false},
                "--listen-peer-urls is missing");
  check_refused({.words = {"--listen-client-urls=unix:///a"}, .file = "name: a", .has_tls = false},
                "--listen-client-urls is missing");
}

TEST_CASE("dropped: a check of names or revocations needs a port that demands certificates") {
  for (const std::string side : {"client", "peer"}) {
    for (const char* check : {"-crl-file", "-cert-allowed-cn", "-cert-allowed-hostname"}) {
      const std::string flag = "--" + side + check;
      const std::string word = flag + "=a";
      const bool is_peer = side == "peer";
      check_refused({{word, is_peer ? "--trusted-ca-file=ca" : "--peer-trusted-ca-file=ca"}},
                    flag + " would refuse no");
      CHECK(Start{{word, is_peer ? "--peer-trusted-ca-file=ca" : "--trusted-ca-file=ca"}}.refusal() == "");
      CHECK(Start{.words = {word}, .has_tls = false}.refusal() == "");
    }
  }
}

TEST_CASE("dropped: a guard of our own with etcd's prefix") {
  check_refused({.words = {"--trusted-ca-file=ca"}, .variables = {"ETCD_CLIENT_CERT_ALLOWED_CN=a"}},
                "METASTORE_CLIENT_CERT_ALLOWED_CN");
  check_refused({.variables = {"ETCD_ENABLE_KEYS_ROUTES=false"}}, "METASTORE_ENABLE_KEYS_ROUTES=false");
  check_refused({.variables = {"ETCD_ENGINE=memory"}}, "METASTORE_ENGINE");
}

TEST_CASE("dropped: the short form") {
  check_refused({.variables = {"ETCD_CLUSTER=http://a:1,http://b:1", "ETCD_ID=1"}, .has_tls = false},
                "METASTORE_CLUSTER");
  check_refused({.words = {"--cluster=http://127.0.0.1:1", "--id=1", "--port=3"},
                 .variables = {"ETCD_GRPC_ADDR=https://127.0.0.1:2"},
                 .has_tls = false},
                "METASTORE_GRPC_ADDR");
  for (const Start& start : std::vector<Start>{{.variables = {"ETCD_CLUSTER=prod", "ETCD_ID=1"}, .has_tls = false},
                                               {.variables = {"ETCD_CLUSTER=http://a:1"}, .has_tls = false},
                                               {.variables = {"ETCD_GRPC_ADDR=https://a:1"}, .has_tls = false}})
    CHECK(start.refusal() == "");
}

TEST_CASE("dropped: a password refuses only a new cluster, and its value is not printed") {
  for (const Start& start : std::vector<Start>{{.variables = {"METASTORE_INITIAL_ROOT_PASSWORD=hidden"}},
                                               {.variables = {"METASTORE_INITIAL_ROOT_PASSWORD_FILE="}},
                                               {.variables = {"ETCD_INITIAL_ROOT_PASSWORD_FILE="}},
                                               {.variables = {"ETCD_INITIAL_ROOT_PASSWORD_FILE=hidden"}},
                                               {.variables = {"ETCD_ROOT_PASSWORD=hidden"}},
                                               {.variables = {"ETCD_ROOT_PASSWORD_FILE=hidden"}, .file = "name: a"},
                                               {.variables = {"BITNAMI_APP_NAME=etcd", "METASTORE_ROOT_PASSWORD=a"}},
                                               {.words = {"--initial-root-password-file="}},
                                               {.file = "initial-root-password-file:"},
                                               {.file = "our-root-password: hidden"}}) {
    const std::string refusal = start.refusal();
    CHECK_MESSAGE(refusal.starts_with("new cluster: "), refusal);
    CHECK(!refusal.contains("hidden"));
  }
}

TEST_CASE("dropped: a setting whose loss does no harm still starts") {
  const std::vector<Start> starts = {
      {.variables = {"ETCD_CACERT=ca", "METASTORE_NAME=hive", "METASTORE_DATA_DIR=default.metastore"}},
      {.variables = {"ETCD_CONFIG=a.yml"}, .file = "name: a"},
      // Overrides that are not empty.
      {.words = {"--trusted-ca-file=b", "--data-dir=b"}, .variables = {"ETCD_TRUSTED_CA_FILE=a", "ETCD_DATA_DIR=a"}},
      {.words = {"--client-cert-auth=false"}, .variables = {"ETCD_CLIENT_CERT_AUTH=true"}},
      {.words = {"--trusted-ca-file=", "--trusted-ca-file=b"}},
      {.words = {"--name=b", "--max-wals=1"}, .variables = {"ETCD_DATA_DIR=a"}, .file = "data-dir: b"},
      {.words = {"--initial-root-password-file=a"}, .file = "initial-root-password-file:"},
      {.words = {"--initial-root-password-file="}, .file = "initial-root-password-file: a"},
      // Empty settings.
      {.words = {"--trusted-ca-file=", "--wal-dir="}},
      {.variables = {"ETCD_TRUSTED_CA_FILE=", "ETCD_DATA_DIR=", "ETCD_ROOT_PASSWORD=", "METASTORE_DATA_DIR="}},
      {.file = "trusted_ca_file:\ndata-dir: ''"},
      // Stray names beside the right ones.
      {.file = "client-transport-security: {trusted_ca_file: a, trusted-ca-file: b, ca-file: c}"},
      {.file = "trusted-ca-file: a\nclient-crl-file: b\nClientTLSInfo: {CRLFile: b, ClientCertAuth: true}"},
      {.variables = {"METASTORE_DATA_DIR=a", "ETCD_DATA_DIR=b"}},
      {.variables = {"ETCD_ROOT_PASSWORD=a", "METASTORE_INITIAL_ROOT_PASSWORD_FILE=b"}},
      // No TLS.
      {.variables = {"METASTORE_TRUSTED_CA_FILE=a", "ETCD_PEER_CA_FILE=a", "ETCD_CIPHERS=a"}, .has_tls = false},
      {.words = {"--trusted-ca-file="}, .variables = {"ETCD_TRUSTED_CA_FILE=a"}, .has_tls = false},
      // The member does what was asked anyway.
      {.variables = {"METASTORE_DATA_DIR=default.metastore", "ETCD_CERT_AUTH=false", "METASTORE_HOST_WHITELIST=*"}},
      {.words = {"--engine=lmdb", "--enable-keys-routes", "--tls-min-version=TLS1.2"}, .file = "name: a"},
      // Other programs.
      {.variables = {"METASTORE_DB_PASSWORD=a", "ETCD_DATA_PORT=tcp://10.0.0.1:1", "ETCD_CA_SERVICE_HOST=10.0.0.1",
                     "ETCD_ENGINE=docker", "ETCDCTL_CACERT=a", "MYSQL_ROOT_PASSWORD=a", "DATA_DIR=a"}},
      {.variables = {"ETCD_ROOT_PASSWORD=a", "BITNAMI_APP_NAME=etcd"}},
      {.variables = {"BITNAMI_APP_NAME=etcd", "ETCD_DATA_DIR=a", "ETCD_CLIENT_CERT_AUTH=false", "ETCD_CFG_NAME=a"},
       .file = "name: a"}};
  for (const Start& start : starts) CHECK_MESSAGE(start.refusal() == "", "case ", &start - starts.data());
}

}  // namespace
}  // namespace metastore::server::dropped_settings_test
