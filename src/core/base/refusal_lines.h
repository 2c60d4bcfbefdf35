// The messages of log lines that a client can cause with each call. The host passes on only a few of them.
#ifndef METASTORE_CORE_BASE_REFUSAL_LINES_H_
#define METASTORE_CORE_BASE_REFUSAL_LINES_H_

#include "core/base/log_line.h"

namespace metastore {

/// For each call that lacks a permission, and for those that etcd has served without a login until March 2026.
inline constexpr std::string_view denied_call_message = "denied a call that an older etcd may have allowed";
inline constexpr std::string_view prefix_full_message = "refused a write, because a prefix quota is exceeded";

inline LogLine refusal_line(std::string_view message, std::string_view call, std::string_view user,
                            std::string_view address, std::string_view error) {
  return {LogLevel::warn,
          message,
          {{"call", std::string(call)},
           {"user", std::string(user)},
           {"remote", std::string(address)},
           {"error", std::string(error)}}};
}

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_REFUSAL_LINES_H_
