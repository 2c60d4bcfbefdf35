// One request under /accounting/. It needs no quorum: the member judges the caller by its own users and roles, and
// checks a password against them too. These requests do not appear in the accounting.
#ifndef METASTORE_API_ROUTES_PAGE_CALL_H_
#define METASTORE_API_ROUTES_PAGE_CALL_H_

#include <optional>
#include <span>
#include <string_view>

#include "api/calls/call_table.h"
#include "api/grpc/grpc.h"
#include "api/http/http_message.h"
#include "core/host/port/call_sink.h"
#include "core/host/port/loop.h"
#include "core/host/port/member_facts.h"

namespace metastore::api {

class PageCall final : public port::CallSink {
 public:
  /// All references outlive this. `on_ready` runs when the response is in `out`.
  PageCall(const port::MemberFacts& facts, CallTable& calls, ResponseParts& out, port::Task& on_ready)
      : facts_(facts), calls_(calls), out_(out), on_ready_(on_ready) {}
  PageCall(const PageCall&) = delete;
  PageCall& operator=(const PageCall&) = delete;

  /// `common_name`: of the certificate, if it may stand for the caller.
  void begin(const HttpRequest& request, std::string_view common_name);
  /// Makes the page, if it is due. A connection calls this once a turn, so its pipelined requests take turns with
  /// others.
  void answer();
  void cancel();

 private:
  void send(port::CallTag, std::optional<std::uint64_t>, std::span<Bytes> parts) override;
  /// The password is checked.
  void finish(port::CallTag, std::optional<ErrorCode> error, BytesView) override;
  void refuse(const GrpcStatus& status);

  const port::MemberFacts& facts_;
  CallTable& calls_;
  ResponseParts& out_;
  port::Task& on_ready_;
  port::AccountingQuery query_;
  port::Credentials credentials_;
  std::optional<RequestId> login_;
  bool is_due_ = false;
};

}  // namespace metastore::api

#endif  // METASTORE_API_ROUTES_PAGE_CALL_H_
