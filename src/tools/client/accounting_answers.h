// Reads the members' responses under /accounting/. A server may have sent anything.
#ifndef METASTORE_TOOLS_CLIENT_ACCOUNTING_ANSWERS_H_
#define METASTORE_TOOLS_CLIENT_ACCOUNTING_ANSWERS_H_

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "server/client/page_request.h"

namespace metastore::tools {

using Json = nlohmann::json;

struct EndpointAnswer {
  std::string endpoint;
  server::PageAnswer answer;
};

/// Why the answer is not a page of the accounting. Empty if it is one.
std::string failure_of(const EndpointAnswer& answer);
/// A client URL of each member that is in a page and has not answered, unless that URL was asked.
std::vector<std::string> other_members(const std::vector<EndpointAnswer>& answers);

/// Deeper levels than those of any page are dropped.
Json parsed(const EndpointAnswer& answer);
// These take any JSON: what is missing, or has another type, is empty.
const Json& member_of(const Json& object, const char* name);
std::uint64_t number_of(const Json& object, const char* name);
std::string text_of(const Json& value);
std::string text_of(const Json& object, const char* name);

inline const Json& cluster_of(const Json& page) { return member_of(page, "cluster"); }
inline std::string id_of(const Json& page) { return text_of(cluster_of(page), "member_id"); }
/// The name of any member, or else its id.
std::string name_of(const Json& page, const std::string& id);

/// Pages have names percent-encoded. Visible characters beyond ASCII become text again. The escapes of ASCII stay, so
/// that --prefix takes a name as it is shown.
std::string printable(std::string_view text);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_CLIENT_ACCOUNTING_ANSWERS_H_
