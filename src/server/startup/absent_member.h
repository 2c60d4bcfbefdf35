// Stands behind the gateway in place of a member, while a process converts a directory or waits to rejoin. To probes it
// is alive, but without a leader.
#ifndef METASTORE_SERVER_STARTUP_ABSENT_MEMBER_H_
#define METASTORE_SERVER_STARTUP_ABSENT_MEMBER_H_

#include <string>
#include <utility>
#include <vector>

#include "api/gateway.h"
#include "core/base/version.h"
#include "core/kv/fields.h"
#include "core/proto/field_numbers.h"

namespace metastore::server {

class AbsentMember final : public port::Inbox, public port::MemberFacts, private port::Task {
 public:
  AbsentMember(const api::SessionOptions& options, port::Loop& loop, std::string metrics = {})
      : loop_(loop), metrics_(std::move(metrics)), gateway_(options, loop, *this, *this) {}
  ~AbsentMember() override { loop_.cancel(*this); }

  port::Acceptor& pages() { return gateway_.pages(); }

 private:
  /// A health check reads a key. The check of /livez does so with the field `serializable`.
  void post(Event event) override {
    const auto* request = get_if<ClientRequest>(&event);
    if (request == nullptr) return;
    bool is_serializable = false;
    const bool passes =
        kv::read_fields(request->message.view(), kv::field(proto::RangeRequest::serializable, is_serializable)) &&
        is_serializable;
    replies_.push_back(passes ? Reply{request->id, Bytes()} : Reply{request->id, ErrorCode::no_leader});
    loop_.run_soon(*this);
  }
  void run() override { gateway_.reply(std::exchange(replies_, {})); }
  void storage_failed(const port::StorageError&) override { UNREACHABLE(); }

  bool has_leader() const override { return false; }
  Instant awaits_leader_until(Instant) const override { return loop_.now(); }
  const Memory& memory() const override { return memory_; }
  bool is_learner() const override { return false; }
  std::vector<std::string> alarms() const override { return {}; }
  port::Versions versions() const override { return {.server = std::string(etcd_version)}; }
  std::string cluster_id() const override { return ""; }
  std::string members() const override { return "[]\n"; }
  std::string metrics() const override { return metrics_; }
  std::string debug_variables() const override { return "{}\n"; }
  Result<std::string> accounting(const port::AccountingQuery&, const port::Credentials&) const override {
    return ErrorCode::no_leader;
  }
  std::string user_of(const port::Credentials&) const override { return ""; }
  port::Waits waits(port::Awaited, Instant, Instant) const override { return {}; }

  port::Loop& loop_;
  const std::string metrics_;
  const Limits limits_ = {};
  const Memory memory_{limits_};
  api::Gateway gateway_;
  std::vector<Reply> replies_;
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_STARTUP_ABSENT_MEMBER_H_
