// The command line of a command that is a client of running members. Endpoints, certificates and users are given as to
// etcdctl, by flags or by variables ETCDCTL_*, so that the command works wherever etcdctl does.
#ifndef METASTORE_TOOLS_CLIENT_CLIENT_FLAGS_H_
#define METASTORE_TOOLS_CLIENT_CLIENT_FLAGS_H_

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"
#include "core/base/urls.h"
#include "net/tls/tls_settings.h"
#include "server/flags/flags.h"

namespace metastore::tools {

struct ClientFlag {
  std::string_view name;
  std::string_view initial;
  std::string_view help;
  bool has_variable = false;  ///< ETCDCTL_NAME stands for it.

  bool is_boolean() const { return initial == "true" || initial == "false"; }
};

struct ClientSyntax {
  std::string_view command;
  std::string_view summary;  ///< Whole lines for --help.
  std::span<const ClientFlag> own_flags;
};

struct ClientSettings {
  std::vector<Url> endpoints;
  net::TlsSettings tls;
  std::string user;
  std::optional<std::string> password;  ///< None: it is to be asked for, if there is a user.
  std::string token;
  Duration dial_timeout;
  Duration command_timeout;
};

/// The values of the flags. A function that finds a value wrong notes that, and mistake() reports it at the end.
class ClientFlags {
 public:
  /// `arguments` are those behind the command's name. The texts of `syntax` must outlive the result.
  static Result<ClientFlags, server::Exit> parse(const ClientSyntax& syntax,
                                                 std::span<const std::string_view> arguments,
                                                 std::span<const std::string_view> environment);

  /// Each value that was given.
  const std::vector<std::string>& all(std::string_view name) const { return values_.at(name).given; }
  bool is_given(std::string_view name) const { return !all(name).empty(); }
  /// The last value, or the default.
  std::string text(std::string_view name) const;
  bool boolean(std::string_view name);
  server::FlagNumber number(std::string_view name, server::FlagNumber min, server::FlagNumber max,
                            std::string_view wanted);
  Duration duration(std::string_view name, Duration min, Duration max, std::string_view wanted);
  Duration timer(std::string_view name);
  ClientSettings settings();

  /// Unless `holds`, the mistake is "--NAME must be WANTED".
  void demand(bool holds, std::string_view name, std::string_view wanted);
  /// Notes a mistake. The first one counts.
  void refuse(const std::string& sentence);
  const std::optional<server::Exit>& mistake() const { return mistake_; }

 private:
  struct Values {
    ClientFlag flag;
    std::vector<std::string> given = {};
  };

  explicit ClientFlags(std::string_view command) : command_(command) {}
  /// Returns false for --help.
  bool read(std::span<const std::string_view> arguments);

  std::string_view command_;
  std::map<std::string_view, Values> values_;
  std::optional<server::Exit> mistake_;
};

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_CLIENT_CLIENT_FLAGS_H_
