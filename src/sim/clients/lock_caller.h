// Makes a lock client's calls of the Lock and Election services, one at a time, and records which holders they name. It
// acts only by actions.
#ifndef METASTORE_SIM_CLIENTS_LOCK_CALLER_H_
#define METASTORE_SIM_CLIENTS_LOCK_CALLER_H_

#include <cstdint>
#include <memory>
#include <string>

#include "core/host/port/loop.h"
#include "sim/clients/client.h"
#include "sim/plan/action.h"
#include "sim/transport/client_call.h"
#include "sim/world/calling.h"

namespace metastore::sim {

class LockCaller {
 public:
  /// `ended` is run when a call has ended.
  LockCaller(Stage& stage, ClientTransports& transports, port::Task& ended)
      : stage_(stage), transports_(transports), ended_(ended) {}

  void perform(const CallLockService& action);
  bool is_busy() const { return call_ != nullptr && !call_->is_over(); }
  /// The latest call, and whether it got a response.
  const CallLockService& last() const { return last_; }
  bool has_succeeded() const { return has_succeeded_; }

 private:
  void take_news();
  /// Adds the latest call to the history, if it takes or releases a lock.
  void begin_record(KeyValue own);
  void end_record();

  Stage& stage_;
  ClientTransports& transports_;
  port::Task& ended_;
  Calling<&LockCaller::take_news> news_{*this};
  std::unique_ptr<ClientCall> call_;
  CallLockService last_;
  bool has_succeeded_ = false;
  HolderReport* report_ = nullptr;           ///< Of the latest call.
  KeyValue own_;                             ///< Its create_revision is that of the last campaign that it won.
  std::int64_t former_create_revision_ = 0;  ///< Of the term of office before.
  LockCall* record_ = nullptr;               ///< Of the call under way.
  std::uint64_t calls_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLIENTS_LOCK_CALLER_H_
