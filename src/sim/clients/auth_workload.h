// Draws requests of the Auth service: first those that set up users and enable authentication, then changes of all
// kinds, valid or not. Permissions are for the keys of the other clients' workload, and often touch or overlap.
#ifndef METASTORE_SIM_CLIENTS_AUTH_WORKLOAD_H_
#define METASTORE_SIM_CLIENTS_AUTH_WORKLOAD_H_

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/prng.h"
#include "core/kv/method.h"
#include "sim/history/operation.h"

namespace metastore::sim {

struct DrawnCall {
  kv::Method method;
  Bytes message;
};

class AuthWorkload {
 public:
  AuthWorkload(std::uint64_t seed, std::uint64_t users, std::uint64_t keys)
      : prng_(seed, "auth workload"), users_(users), keys_(keys) {}

  /// User 0 is root.
  static std::string user_name(std::uint64_t number) { return number == 0 ? "root" : "user " + std::to_string(number); }
  /// Whether some requests of a set-up are left.
  bool is_setting_up() const { return !queued_.empty(); }
  void begin_set_up();
  DrawnCall draw_change();
  /// A read of users or roles, a watch, or another call that changes nothing.
  DrawnCall draw_read();
  DrawnCall draw_login(const std::string& user);

 private:
  std::string draw_user();
  std::string draw_role();
  std::string draw_password();
  KeyRange draw_keys();
  DrawnCall draw_grant(const std::string& role);

  Prng prng_;
  const std::uint64_t users_;
  const std::uint64_t keys_;
  std::deque<DrawnCall> queued_;
  std::deque<DrawnCall> revocations_;  ///< One for each grant so far.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLIENTS_AUTH_WORKLOAD_H_
