// The search domains that complete a short host name. c-ares reads them too, but its newer versions do not report them.
// Source: resolv.conf(5).
#ifndef METASTORE_NET_SEARCH_DOMAINS_POSIX_H_
#define METASTORE_NET_SEARCH_DOMAINS_POSIX_H_

#include <string>
#include <vector>

namespace metastore::net {

/// /etc/resolv.conf. Before it stands a line for the domain of this host's name. Behind it stand lines for the
/// variables LOCALDOMAIN and RES_OPTIONS.
std::string resolver_settings();

/// A name with at least `ndots` dots is tried unchanged first, others with the search domains first. Later lines of
/// `settings` replace earlier ones.
std::vector<std::string> names_to_ask(const std::string& name, const std::string& settings);

}  // namespace metastore::net

#endif  // METASTORE_NET_SEARCH_DOMAINS_POSIX_H_
