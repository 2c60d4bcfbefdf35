#include "net/tls/address_check_posix.h"

#include <chrono>
#include <future>
#include <system_error>
#include <thread>

#include "net/tls/certificate_names_openssl.h"

namespace metastore::net {

std::shared_ptr<const AddressCheck> AddressChecks::begin(const std::string& host,
                                                         const std::vector<std::string>& names) {
  constexpr std::size_t running_max = 32;
  // The forward lookup mostly suffices, and many networks have no reverse zone.
  static constexpr std::chrono::milliseconds head_start(100);
  const std::lock_guard lock(mutex_);
  std::erase_if(running_, [](const auto& one) { return one.second->lookups == 0; });
  if (const auto found = running_.find({host, names}); found != running_.end()) return found->second;
  if (running_.size() >= running_max) return nullptr;
  const auto check = std::make_shared<AddressCheck>();
  std::packaged_task<void()> forward([check, host, names] {
    if (is_address_of(host, names)) check->is_confirmed = true;
    --check->lookups;
  });
  auto reverse = [check, host, names, forward_ended = forward.get_future()] {
    forward_ended.wait_for(head_start);
    if (!check->is_confirmed && has_reverse_name(host, names)) check->is_confirmed = true;
    --check->lookups;
  };
  try {
    std::thread(std::move(forward)).detach();
    std::thread(std::move(reverse)).detach();
  } catch (const std::system_error&) {
    return nullptr;
  }
  return running_[{host, names}] = check;
}

}  // namespace metastore::net
