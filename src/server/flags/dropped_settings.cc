#include "server/flags/dropped_settings.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "cli/suggestion.h"
#include "core/base/text.h"
#include "core/base/urls.h"
#include "server/flags/config_file.h"

namespace metastore::server {
namespace {

/// A flag that must not be dropped.
struct GuardedFlag {
  std::string_view flag;
  std::string_view peer_flag;    ///< The same for the peer port, if there is such a flag.
  std::string_view other_names;  ///< As stem_of() returns them. They include the fields of etcd's TLSInfo.
};

constexpr GuardedFlag guarded_flags[] = {
    {"trusted-ca-file", "peer-trusted-ca-file", "ca,cacert,cabundle,capath,rootca,trustca,trustedcacert,trustedcapath"},
    {"client-cert-auth", "peer-client-cert-auth", "certauthentication"},
    {"client-crl-file", "peer-crl-file", "crlpath"},
    {"client-cert-allowed-cn", "peer-cert-allowed-cn", "allowedcn"},
    {"client-cert-allowed-hostname", "peer-cert-allowed-hostname", "allowedhostname"},
    {"listen-client-urls", "listen-peer-urls", ""},
    {"tls-min-version", "", ""},
    {"cipher-suites", "", "ciphers"},
    {"host-whitelist", "", "hostallowlist"},
    {"enable-grpc-gateway", "", "grpcgateway"},
    {"enable-keys-routes", "", "keysroutes"},
    {"data-dir", "", "datadirectory,datapath"},
    {"wal-dir", "", "waldirectory,walpath"},
    {"archive-dir", "", "archivedirectory,archivepath"},
    {"trace-dir", "", "tracedirectory,tracepath"},
    {"engine", "", ""},
    {"name", "", ""},
    {"cluster", "", ""},
    {"id", "", ""},
    {"grpc-addr", "", ""},
    {"config-file", "", "configpath"},
    {password_flag, "", "rootpassword,rootpasswd,rootpass,rootpasswordpath,initialpassword,initialrootpasswordpath"},
};

/// The letters in lower case, and the digits.
std::string letters_of(std::string_view name) {
  std::string letters = lower_case(name);
  std::erase_if(letters, [](char c) { return (c < 'a' || c > 'z') && (c < '0' || c > '9'); });
  return letters;
}

/// The letters of a name, without the words that are often added or left out.
std::string stem_of(std::string_view name) {
  std::string stem = letters_of(name);
  for (const std::string_view word :
       {"metastore", "etcd", "cfg", "transportsecurity", "client", "peer", "server", "tls", "ssl", "file"}) {
    for (std::size_t at = stem.find(word); at != std::string::npos; at = stem.find(word)) stem.erase(at, word.size());
  }
  return stem;
}

/// All flags compete, so that a misspelt --peer-cert-file is not taken for --peer-crl-file.
std::string_view nearest_flag(std::string_view name) {
  const auto distance = [&](const cli::FlagRow& row) {
    return cli::edits_between(letters_of(name), letters_of(row.name));
  };
  const std::string_view nearest = std::ranges::min(cli::member_flags(), {}, distance).name;
  return is_near(name, nearest) ? nearest : std::string_view();
}

bool has_text(std::string_view text, std::string_view part) { return text.contains(part); }

bool says_no(std::string_view value) {
  return std::ranges::contains(parts_of("false,f,0,no,n,off"), letters_of(value));
}

bool has_encrypted(const std::vector<Url>& urls) { return std::ranges::any_of(urls, &Url::is_encrypted); }

/// The ports that share their TLS settings: those for clients and metrics, or those for peers.
struct TlsSide {
  TlsSide(const Configuration& configuration, bool is_peer)
      : settings((is_peer ? configuration.peer_tls : configuration.client_tls).settings),
        has_tls(is_peer ? has_encrypted(configuration.listen_peer_urls)
                        : has_encrypted(configuration.listen_client_urls) ||
                              has_encrypted(configuration.listen_client_http_urls) ||
                              has_encrypted(configuration.listen_metrics_urls)) {}

  const net::TlsSettings& settings;
  const bool has_tls;
};

bool weakens_port(const Setting& dropped, const Configuration& configuration) {
  const std::string_view flag = dropped.flag;
  const std::string& value = dropped.value;
  const bool is_peer = has_text(flag, "peer");
  const TlsSide side(configuration, is_peer);
  const TlsSide peers(configuration, true);
  const bool allows_tls_1_2 = (side.has_tls || peers.has_tls) && peers.settings.version_min != "TLS1.3";
  // The default URL has no TLS, and unlike a Unix socket, it is open to each user of the machine.
  if (flag.starts_with("listen-") || flag == "grpc-addr") {
    return (has_text(value, "https://") || value.starts_with("unix")) &&
           !has_encrypted(is_peer ? configuration.listen_peer_urls : configuration.listen_client_urls);
  }
  if (flag.ends_with("client-cert-auth")) return side.has_tls && !says_no(value) && !side.settings.demands_certificate;
  if (flag.ends_with("-file") || has_text(flag, "-allowed-")) return side.has_tls;
  // etcd's TLSInfo has the version's number in the protocol.
  if (flag == "tls-min-version") return allows_tls_1_2 && (value.ends_with("1.3") || value == "772");
  if (flag == "cipher-suites") return allows_tls_1_2;
  if (flag == "host-whitelist") return value != "*";
  if (flag == "enable-grpc-gateway") return says_no(value);
  return flag == "enable-keys-routes" && says_no(value) && configuration.member.sessions.serves_keys;
}

/// If the data is elsewhere than `dropped` asks: the directory that has it, or an empty text if none is to be moved.
std::optional<std::string> other_place(const Setting& dropped, const Configuration& configuration) {
  if (dropped.flag == "archive-dir") return std::string();
  if (dropped.flag == "engine" && dropped.value == "memory") return std::string();
  for (const auto& [flag, below] :
       {std::pair("data-dir", ""), std::pair("wal-dir", "/member/wal"), std::pair("trace-dir", "/member/trace")}) {
    std::string place = configuration.data_dir + below;
    if (dropped.flag == flag && dropped.value != place) return place;
  }
  return std::nullopt;
}

/// The setting that gives `flag` its value, or null.
const Setting* setting_in_force(const Flags& flags, std::string_view flag) {
  const auto found = std::ranges::find_if(
      flags.settings, [&](const Setting& setting) { return setting.flag == flag && setting.fate.empty(); });
  return found == flags.settings.end() ? nullptr : &*found;
}

/// Other programs have variables with these names too. Only a list of URLs together with an id is the short form.
bool is_short_form(const Setting& dropped, const Flags& flags) {
  return dropped.flag == "cluster" && parse_urls(dropped.value).ok() && !flags.given.contains("initial-cluster") &&
         std::ranges::contains(flags.settings, "id", &Setting::flag);
}

std::string remedy_for(std::string_view flag, const Flags& flags) {
  const std::string name(flag);
  // These two are on by default, so only their loss as "false" is refused.
  const bool is_off = flag.starts_with("enable-");
  if (!flags.config_file.empty())
    return "set " + key_of_flag(flag) + (is_off ? " to false" : "") + " in " + flags.config_file;
  if (setting_in_force(flags, flag) != nullptr) return "give --" + name + " a value";
  const cli::FlagRow& row = *std::ranges::find(cli::member_flags(), flag, &cli::FlagRow::name);
  const std::string value = is_off ? "=false" : "";
  return "set --" + name + value + " or " + cli::variable_of(row.prefix, flag) + value;
}

/// Names and revocations are checked only in a certificate that the port demands.
Status<std::string> check_certificate_is_demanded(const Configuration& configuration, bool is_peer) {
  const TlsSide side(configuration, is_peer);
  if (!side.has_tls || side.settings.demands_certificate) return Done{};
  for (const auto& [ending, is_set] : {std::pair("crl-file", !side.settings.revocations_file.empty()),
                                       std::pair("cert-allowed-cn", !side.settings.common_names.empty()),
                                       std::pair("cert-allowed-hostname", !side.settings.hosts.empty())}) {
    if (!is_set) continue;
    return std::string(is_peer ? "--peer-" : "--client-") + ending +
           " would refuse no caller, because the port demands no certificate; remove it, or set " +
           (is_peer ? "--peer-" : "--") + "trusted-ca-file";
  }
  return Done{};
}

}  // namespace

bool is_near(std::string_view typed, std::string_view name) {
  const std::string one = letters_of(typed);
  const std::string other = letters_of(name);
  const std::size_t edits = cli::edits_between(one, other);
  const bool is_swap = edits == 2 && other.size() > 3 && std::ranges::is_permutation(one, other);
  return is_swap || edits <= std::min<std::size_t>(other.size() / 7, 2);
}

std::string_view meant_flag(std::string_view name) {
  const std::string_view last = name.substr(name.rfind('.') + 1);
  const std::string_view nearest = nearest_flag(last);
  const auto is_like = [stem = stem_of(last)](std::string_view other) { return is_near(stem, other); };
  for (const auto& [flag, peer_flag, other_names] : guarded_flags) {
    const bool is_meant = nearest.empty() ? is_like(stem_of(flag)) || std::ranges::any_of(list_of(other_names), is_like)
                                          : nearest == flag || nearest == peer_flag;
    if (!is_meant) continue;
    const bool is_peer = has_text(nearest, "peer") || has_text(letters_of(name), "peer");
    return is_peer && !peer_flag.empty() ? peer_flag : flag;
  }
  return {};
}

Status<std::string> check_dropped_settings(const Flags& flags, Configuration& configuration) {
  for (const Setting& setting : flags.settings) {
    const Setting* const in_force = setting_in_force(flags, setting.flag);
    if (in_force != nullptr && !in_force->value.empty()) continue;
    const std::string cause = setting.spelled + " " + (setting.value.empty() ? "is empty" : setting.fate);
    const std::string missing = cause + ", so --" + std::string(setting.flag) + " is missing and ";
    const std::string remedy = remedy_for(setting.flag, flags);
    if (setting.flag == password_flag) {
      configuration.new_cluster_mistake = missing + "the new cluster would be open to everyone; " + remedy +
                                          ", or remove the setting to serve without a login";
      continue;
    }
    // Only an empty password can be a mistake: scripts and templates pass etcd's other settings empty on purpose.
    if (setting.value.empty() || meant_flag(setting.flag) != setting.flag) continue;
    if (setting.flag == "config-file" && flags.config_file.empty())
      return missing + "its guards and directories would be dropped; " + remedy + ", or remove the ignored setting";
    if (is_short_form(setting, flags))
      return missing + "the member would begin an empty cluster of its own; " + remedy + ", and the same for the id";
    if (setting.flag == "grpc-addr" && setting_in_force(flags, "cluster") == nullptr) continue;
    if (weakens_port(setting, configuration))
      return missing + "a port would be less guarded than asked; " + remedy + ", or remove the ignored setting";
    if (const std::optional<std::string> place = other_place(setting, configuration)) {
      const std::string elsewhere = missing + "the data would be elsewhere than asked; ";
      if (place->empty()) return elsewhere + remedy + ", or remove the ignored setting";
      return elsewhere + "remove the ignored setting to go on as before, or first move any files of this member from " +
             *place + ", and then " + remedy;
    }
  }
  const Status<std::string> clients = check_certificate_is_demanded(configuration, false);
  return clients ? check_certificate_is_demanded(configuration, true) : clients;
}

}  // namespace metastore::server
