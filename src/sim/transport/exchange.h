// What a client asks of one call, and what it has received. Each client protocol fills in the same fields.
#ifndef METASTORE_SIM_TRANSPORT_EXCHANGE_H_
#define METASTORE_SIM_TRANSPORT_EXCHANGE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/time.h"
#include "core/host/port/loop.h"
#include "core/kv/method.h"

namespace metastore::sim {

inline constexpr std::string_view too_many_connections = "metastore: too many connections";

struct HttpForm {
  std::string verb;
  std::string target;
  std::string body = {};
  std::string headers = {};  ///< Whole lines.
};

struct CallTerms {
  bool requires_leader = false;  ///< The member must end the call when it knows of no leader.
  Duration patience = {};        ///< The time until the deadline; zero: no deadline.
  std::uint64_t user = 0;
  std::string token = {};  ///< In place of the user's credentials.
  bool needs_grpc = false;
  std::optional<HttpForm> page = {};  ///< In place of an RPC. Its messages are the status and the parts of the body.
};

struct Exchange {
  const kv::Method method;
  const CallTerms terms;
  port::Task& news;  ///< Runs when a message has arrived or the call has ended.
  std::vector<std::string> messages = {};
  bool is_over = false;
  bool may_break = false;  ///< Its client has stopped reading, or HTTP/1.1 has no other way to report an error.
  std::optional<std::string> error = {};  ///< "" if the connection broke.
  std::string fault = {};                 ///< What the member did wrong on this call.

  void end(std::optional<std::string> why) {
    is_over = true;
    error = std::move(why);
    news.run();
  }
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TRANSPORT_EXCHANGE_H_
