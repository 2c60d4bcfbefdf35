// Checks in DNS whether a caller's address belongs to one of the names in its certificate. The system's resolver blocks
// and cannot be canceled, so each check has threads of its own, and neither a handshake thread nor a shutdown waits for
// them. The forward and the reverse lookup race, because either may be slow.
#ifndef METASTORE_NET_TLS_ADDRESS_CHECK_POSIX_H_
#define METASTORE_NET_TLS_ADDRESS_CHECK_POSIX_H_

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace metastore::net {

struct AddressCheck {
  /// None while the lookups run.
  std::optional<bool> result() const {
    const bool has_ended = lookups == 0;
    return has_ended || is_confirmed ? std::optional(is_confirmed.load()) : std::nullopt;
  }

  std::atomic<int> lookups = 2;  ///< Those that still run.
  std::atomic<bool> is_confirmed = false;
};

/// Several threads may use it.
class AddressChecks {
 public:
  /// Joins an equal check that still runs, so a caller that dials again does not start over. Null if too many run.
  std::shared_ptr<const AddressCheck> begin(const std::string& host, const std::vector<std::string>& names);

 private:
  std::mutex mutex_;
  std::map<std::pair<std::string, std::vector<std::string>>, std::shared_ptr<AddressCheck>> running_;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_TLS_ADDRESS_CHECK_POSIX_H_
