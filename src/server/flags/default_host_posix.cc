#include "server/flags/default_host_posix.h"

#include <arpa/inet.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <map>
#include <string_view>

namespace metastore::server {
namespace {

using Attributes = std::map<int, std::string>;

/// What `bytes` lacks is zero.
template <typename Struct>
Struct struct_at(std::string_view bytes) {
  Struct value{};
  bytes.copy(reinterpret_cast<char*>(&value), sizeof value);
  return value;
}

std::string_view behind(std::string_view bytes, std::size_t size) {
  return bytes.substr(std::min<std::size_t>(NLMSG_ALIGN(size), bytes.size()));
}

Attributes attributes_of(std::string_view bytes) {
  Attributes attributes;
  for (rtattr head{}; (head = struct_at<rtattr>(bytes)).rta_len >= sizeof head; bytes = behind(bytes, head.rta_len))
    attributes[head.rta_type] = behind(bytes.substr(0, head.rta_len), sizeof head);
  return attributes;
}

/// Calls `visit(const Row& row, std::string_view attributes)` for each row of one of the kernel's tables.
template <typename Row, typename Visit>
void dump_table(std::uint16_t type, unsigned char family, Visit visit) {
  struct {
    nlmsghdr head;
    rtmsg row;  ///< The rows of all tables begin with their family.
  } request{{sizeof request, type, NLM_F_REQUEST | NLM_F_DUMP, 1, 0}, {.rtm_family = family}};
  const int kernel = ::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
  if (kernel < 0) return;
  std::string buffer(32'768, '\0');
  for (bool has_more = ::send(kernel, &request, sizeof request, 0) > 0; has_more;) {
    const ssize_t got = ::recv(kernel, buffer.data(), buffer.size(), 0);
    has_more = got > 0;
    for (std::string_view bytes(buffer.data(), has_more ? static_cast<std::size_t>(got) : 0);
         has_more && !bytes.empty();) {
      const auto head = struct_at<nlmsghdr>(bytes);
      const std::string_view message = behind(bytes.substr(0, head.nlmsg_len), sizeof head);
      // The lower types end the dump, or report an error.
      has_more = head.nlmsg_type >= NLMSG_MIN_TYPE;
      if (has_more) visit(struct_at<Row>(message), behind(message, sizeof(Row)));
      bytes = behind(bytes, head.nlmsg_len);
    }
  }
  ::close(kernel);
}

/// In the byte order of the network.
std::string default_address(unsigned char family) {
  Attributes route;
  dump_table<rtmsg>(RTM_GETROUTE, family, [&](const rtmsg& row, std::string_view attributes) {
    if (row.rtm_family == family && row.rtm_dst_len == 0 && row.rtm_table == RT_TABLE_MAIN)
      route = attributes_of(attributes);
  });
  if (!route.contains(RTA_OIF)) return {};
  std::string address = route[RTA_PREFSRC];
  dump_table<ifaddrmsg>(RTM_GETADDR, family, [&](const ifaddrmsg& row, std::string_view attributes) {
    if (!address.empty() || row.ifa_index != struct_at<std::uint32_t>(route[RTA_OIF])) return;
    Attributes found = attributes_of(attributes);
    // Deviates: etcd takes IFA_ADDRESS, which is the other end of a point-to-point link.
    address = found[found.contains(IFA_LOCAL) ? IFA_LOCAL : IFA_ADDRESS];
  });
  return address;
}

}  // namespace

std::string default_host() {
  for (const int family : {AF_INET, AF_INET6}) {
    const std::string address = default_address(static_cast<unsigned char>(family));
    char text[INET6_ADDRSTRLEN];
    if (!address.empty() && ::inet_ntop(family, address.data(), text, sizeof text) != nullptr) return text;
  }
  return {};
}

}  // namespace metastore::server
