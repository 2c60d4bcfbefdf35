// The certificates of --auto-tls and --peer-auto-tls. They encrypt, but prove nothing: no authority has signed them.
#ifndef METASTORE_NET_TLS_SELF_SIGNED_OPENSSL_H_
#define METASTORE_NET_TLS_SELF_SIGNED_OPENSSL_H_

#include <cstdint>
#include <string>
#include <vector>

namespace metastore::net {

/// A certificate for `hosts`, with its key, as PEM.
std::string make_self_signed(const std::vector<std::string>& hosts, std::uint64_t years);

}  // namespace metastore::net

#endif  // METASTORE_NET_TLS_SELF_SIGNED_OPENSSL_H_
