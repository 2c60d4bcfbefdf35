#include "storage/lmdb/map_faults_lmdb.h"

#include <csignal>
#include <mutex>

#include "core/base/assert.h"

namespace metastore::storage {
namespace {

struct sigaction former_bus_action;

void on_bus_error(int number, siginfo_t* info, void* context) {
  // Other codes mean that a process has sent the signal.
  if (sigjmp_buf* const exit = map_fault_exit; exit != nullptr && info->si_code > 0) {
    map_fault_exit = nullptr;
    // The jump restores no mask, which saves a system call for each read.
    ::pthread_sigmask(SIG_SETMASK, &static_cast<ucontext_t*>(context)->uc_sigmask, nullptr);
    siglongjmp(*exit, 1);
  }
  ::sigaction(number, &former_bus_action, nullptr);
  ::raise(number);
}

}  // namespace

void catch_map_faults() {
  static std::once_flag once;
  std::call_once(once, [] {
    struct sigaction action{};
    action.sa_sigaction = on_bus_error;
    action.sa_flags = SA_SIGINFO;
    ASSERT(::sigaction(SIGBUS, &action, &former_bus_action) == 0);
  });
}

int touch_pages(BytesView item) {
  if (item.empty()) return 0;
  return read_map([item] {
    constexpr std::size_t smallest_page_bytes = 4'096;
    const volatile char* const bytes = item.data();
    [[maybe_unused]] char byte = bytes[item.size() - 1];
    for (std::size_t at = 0; at < item.size(); at += smallest_page_bytes) byte = bytes[at];
    return 0;
  });
}

}  // namespace metastore::storage
