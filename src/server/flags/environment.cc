#include "server/flags/environment.h"

#include <algorithm>
#include <map>

#include "server/flags/dropped_settings.h"

namespace metastore::server {
namespace {

constexpr std::string_view etcd_prefix = "ETCD_";
constexpr std::string_view own_prefix = "METASTORE_";
/// Clients such as Patroni and Calico find the server's CA by these. They ask for no check of clients.
constexpr std::string_view variables_of_clients[] = {"ETCD_CACERT", "ETCD_CA_CERT", "ETCD_CA_CERT_FILE"};

class Reader {
 public:
  Reader(std::span<const std::string_view> environment, Flags& flags) : flags_(flags) {
    for (const std::string_view variable : environment) {
      const std::size_t equals = variable.find('=');
      if (equals == std::string_view::npos) continue;
      const std::string_view name = variable.substr(0, equals);
      const std::string_view value = variable.substr(equals + 1);
      if (name == "BITNAMI_APP_NAME") is_bitnami_ = true;
      const std::string_view prefix = name.substr(0, name.find('_'));
      if (prefix == name || (!is_near(prefix, etcd_prefix) && !is_near(prefix, own_prefix))) continue;
      // As in etcd, an empty variable counts as not set. But a missing secret must not leave a new cluster open.
      if (!value.empty()) {
        variables_.emplace(name, value);
      } else if (name.substr(prefix.size()) == cli::variable_of("_", password_flag)) {
        flags_.settings.push_back({password_flag, "", std::string(name), "is empty"});
      }
    }
    // These are for etcd's start script, and for etcd on unsupported architectures.
    variables_.erase("ETCD_VERSION");
    variables_.erase("ETCD_UNSUPPORTED_ARCH");
  }

  /// Reads all variables, even after a mistake, because a mistake does not count beside --config-file.
  Status<std::string> read() {
    for (const cli::FlagRow& row : cli::member_flags()) {
      if (!row.is_own()) set(row, cli::variable_of(etcd_prefix, row.name));
    }
    for (const cli::AbsentFlag& flag : cli::absent_flags()) note(flag);
    for (const cli::FlagRow& row : cli::member_flags()) {
      const std::string name = cli::variable_of(own_prefix, row.name);
      if (row.is_own() && is_meant(row.name, value_of(name))) set(row, name);
    }
    for (const auto& [name, value] : variables_) {
      flags_.warnings.push_back("unrecognized environment variable " + std::string(name));
      if (std::ranges::contains(variables_of_clients, name)) continue;
      const std::string_view flag = meant_flag(name.substr(name.find('_') + 1));
      if (!flag.empty()) flags_.settings.push_back({flag, std::string(value), std::string(name), "is unknown"});
    }
    // Bitnami's scripts create root themselves. They also set ETCD_DATA_DIR when they pass a file that ignores it.
    std::erase_if(flags_.settings, [this](const Setting& setting) {
      return is_bitnami_ && (setting.spelled.starts_with("ETCD_ROOT_PASSWORD") ||
                             (setting.spelled == "ETCD_DATA_DIR" && !flags_.config_file.empty()));
    });
    return status_;
  }

 private:
  std::string_view value_of(std::string_view name) const {
    const auto found = variables_.find(name);
    return found == variables_.end() ? std::string_view() : found->second;
  }

  void set(const cli::FlagRow& row, const std::string& name) {
    const std::string value(value_of(name));
    if (value.empty()) return;
    variables_.erase(variables_.find(name));
    if (flags_.given.contains(row.name)) {
      const std::string fate = "is shadowed by the command line's --" + std::string(row.name);
      flags_.warnings.push_back(name + " " + fate);
      flags_.settings.push_back({row.name, value, name, fate});
    } else if (const Complaint complaint = flags_.take(row, value, name); !complaint.empty() && status_) {
      status_ = "invalid value \"" + value + "\" for " + name + ": " + std::string(complaint);
    }
  }

  void note(const cli::AbsentFlag& flag) {
    const auto found = variables_.find(cli::variable_of(etcd_prefix, flag.flag));
    if (found == variables_.end()) return;
    const bool is_shadowed = std::any_of(flags_.absent.begin(), flags_.absent.end(),
                                         [&flag](const cli::AbsentSetting& setting) { return setting.flag == &flag; });
    if (!is_shadowed) flags_.absent.push_back({&flag, std::string(found->first), std::string(found->second)});
    variables_.erase(found);
  }

  /// Whether the variable of one of our own flags is meant to set it.
  bool is_meant(std::string_view flag, std::string_view value) const {
    if (flag != "id" && flag != "grpc-addr" && flag != "port" && flag != "join") return flag != "help-limits";
    // These count only in the short form. Kubernetes sets PORT variables to URLs.
    const bool is_url = value.contains("://");
    return flags_.given.contains("cluster") && (!is_url || (flag == "grpc-addr" && value.starts_with("http")));
  }

  Flags& flags_;
  std::map<std::string_view, std::string_view> variables_;
  bool is_bitnami_ = false;
  Status<std::string> status_ = Done{};  ///< The first mistake.
};

}  // namespace

Status<std::string> read_environment(std::span<const std::string_view> environment, Flags& flags) {
  return Reader(environment, flags).read();
}

}  // namespace metastore::server
