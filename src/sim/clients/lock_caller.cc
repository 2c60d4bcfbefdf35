#include "sim/clients/lock_caller.h"

#include <utility>

#include "core/base/text.h"
#include "sim/transport/client_transport.h"
#include "sim/transport/wire.h"

namespace metastore::sim {

void LockCaller::perform(const CallLockService& action) {
  call_.reset();
  end_record();
  last_ = action;
  has_succeeded_ = false;
  report_ = nullptr;
  ClientTransport& transport = transports_.of(action.member);
  if (action.kind == CallLockService::Kind::cancel || !transport.is_open()) return;
  own_.key = action.name + "/" + hexadecimal(static_cast<std::uint64_t>(action.lease));
  own_.value = "call " + std::to_string(++calls_);
  call_ =
      std::make_unique<ClientCall>(transport, method_of(action.kind), CallTerms{.patience = action.patience}, news_);
  KeyValue named = own_;
  if (action.is_late) named.create_revision = former_create_revision_;
  begin_record(named);
  call_->send(encode_lock_call(action, named));
}

void LockCaller::begin_record(KeyValue own) {
  using enum CallLockService::Kind;
  if (last_.kind == proclaim || last_.kind == leader || last_.kind == observe) return;
  // Over the network, a call has failed and is cleaned up before its client knows that. So only its success counts.
  if (last_.kind != campaign || stage_.plan.uses_sockets) own.value.clear();
  const LockCall::Kind kind = last_.kind == unlock   ? LockCall::Kind::unlock
                              : last_.kind == resign ? LockCall::Kind::resign
                                                     : LockCall::Kind::acquire;
  record_ = &stage_.history.begin_lock_call({kind, last_.name, std::move(own), last_.member, stage_.world.now()});
}

void LockCaller::end_record() {
  if (record_ != nullptr) std::exchange(record_, nullptr)->ended = stage_.world.now();
}

void LockCaller::take_news() {
  const Instant now = stage_.world.now();
  if (!call_->fault().empty())
    stage_.oracles.fail({Oracle::within_limits, now, action_text(last_) + ": " + call_->fault()});
  for (const std::string& bytes : call_->take_messages()) {
    const LockMessage message = decode_lock_message(last_.kind, bytes);
    has_succeeded_ = true;
    if (record_ != nullptr) record_->revision = message.revision;
    stage_.history.saw_revision(message.revision);
    if (!message.holder) continue;
    const bool is_campaign = last_.kind == CallLockService::Kind::campaign;
    if (is_campaign && own_.create_revision != message.holder->create_revision) {
      former_create_revision_ = std::exchange(own_.create_revision, message.holder->create_revision);
    }
    if ((is_campaign || last_.kind == CallLockService::Kind::lock) && message.holder->key != own_.key) {
      stage_.oracles.fail({Oracle::one_holder, now, action_text(last_) + " got the key " + message.holder->key});
    }
    if (report_ == nullptr) report_ = &stage_.history.begin_report({last_.name, message.revision, now});
    report_->holders.push_back(*message.holder);
  }
  if (call_->is_over()) end_record();
  call_->is_over() ? ended_.run() : call_->read_on(true);
}

}  // namespace metastore::sim
