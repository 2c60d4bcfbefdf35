#include <algorithm>
#include <cstdint>
#include <set>
#include <string_view>

#include "core/base/integer.h"
#include "core/base/text.h"
#include "core/proto/rpc.pb.h"
#include "core/replica/stored/member_id.h"
#include "server/client/blocking_client_asio.h"
#include "server/discovery/discovery_asio.h"

namespace metastore::server {
namespace {

constexpr Duration first_retry = Duration::milliseconds(250);
constexpr Duration last_retry = Duration::seconds(8);

CallFailure mistake(const std::string& text) { return {StatusCode::failed_precondition, text}; }

/// Whether another attempt would fail in the same way.
bool is_final(StatusCode code) {
  return code == StatusCode::failed_precondition || code == StatusCode::invalid_argument ||
         code == StatusCode::permission_denied || code == StatusCode::unimplemented;
}

/// One attempt at one endpoint. The keys are etcd's: under /_etcd/registry/TOKEN, _config/size has the number of
/// members, and members/ID has NAME=URL,... The members that registered first make the cluster.
class Registration {
 public:
  Registration(net::LoopAsio& loop, const Url& endpoint, const DiscoveryPlan& plan, port::Logger& log)
      : client_(loop, endpoint), plan_(plan), log_(log), prefix_("/_etcd/registry/" + plan.token) {}

  Result<std::string, CallFailure> run(port::Network& network, const std::string& id, const std::string& entry) {
    TRY(client_.connect(network, plan_.dial_timeout));
    TRY(authenticate());
    const auto size = TRY(cluster_size());
    const std::string key = prefix_ + "/members/" + id;
    for (Duration timeout = plan_.request_timeout;;) {
      const auto listed = TRY(first_members(size, timeout));
      const auto& members = listed.kvs();
      const auto self =
          std::find_if(members.begin(), members.end(), [&](const auto& member) { return member.key() == key; });
      const bool is_full = members.size() >= size;
      if (is_full && self == members.end()) return mistake("cluster is full; add this member with 'member add'");
      if (is_full) return list_of_members(listed);
      if (self == members.end() || self->value() != entry) {
        TRY(put(key, entry));
        continue;
      }
      log_.log({{LogLevel::info,
                 "waiting for peers from discovery service",
                 {{"clusterSize", size}, {"found-peers", std::int64_t{members.size()}}}}});
      TRY(await_change(listed.header().revision()));
      // The next read also tells whether the server is still there.
      timeout = plan_.keepalive_timeout;
    }
  }

 private:
  template <typename Response>
  Result<Response, CallFailure> call(const std::string& method, const google::protobuf::MessageLite& request,
                                     Duration timeout) {
    const auto bytes = TRY(client_.call("/etcdserverpb." + method, request.SerializeAsString(), timeout));
    Response response;
    if (!response.ParseFromString(std::string(bytes.view()))) return mistake("the answer is not of etcd's API");
    return response;
  }

  Status<CallFailure> authenticate() {
    if (plan_.user.empty()) return Done{};
    etcdserverpb::AuthenticateRequest request;
    request.set_name(plan_.user);
    request.set_password(plan_.password);
    const auto response = call<etcdserverpb::AuthenticateResponse>("Auth/Authenticate", request, plan_.request_timeout);
    if (response) client_.set_token(response.value().token());
    if (response || response.error().text == text(ErrorCode::auth_not_enabled)) return Done{};
    return response.error();
  }

  Result<std::int64_t, CallFailure> cluster_size() {
    etcdserverpb::RangeRequest request;
    request.set_key(prefix_ + "/_config/size");
    const auto response = TRY(call<etcdserverpb::RangeResponse>("KV/Range", request, plan_.request_timeout));
    const std::string remedy = "; put the number of members into " + request.key();
    if (response.kvs().empty()) return mistake("size key not found" + remedy);
    const std::int64_t size = to_integer<std::int64_t>(trimmed(response.kvs(0).value())).value_or(0);
    if (size <= 0) return mistake("size key is bad" + remedy);
    return size;
  }

  Result<etcdserverpb::RangeResponse, CallFailure> first_members(std::int64_t size, Duration timeout) {
    etcdserverpb::RangeRequest request;
    request.set_key(prefix_ + "/members/");
    request.set_range_end(prefix_ + "/members0");
    request.set_sort_target(etcdserverpb::RangeRequest::CREATE);
    request.set_sort_order(etcdserverpb::RangeRequest::ASCEND);
    request.set_limit(size);
    return call<etcdserverpb::RangeResponse>("KV/Range", request, timeout);
  }

  Result<etcdserverpb::PutResponse, CallFailure> put(const std::string& key, const std::string& value) {
    etcdserverpb::PutRequest request;
    request.set_key(key);
    request.set_value(value);
    return call<etcdserverpb::PutResponse>("KV/Put", request, plan_.request_timeout);
  }

  Status<CallFailure> await_change(std::int64_t revision) {
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key(prefix_ + "/members/");
    request.mutable_create_request()->set_range_end(prefix_ + "/members0");
    request.mutable_create_request()->set_start_revision(revision + 1);
    // The first response only confirms the watch.
    return client_.await_responses("/etcdserverpb.Watch/Watch", request.SerializeAsString(), 2, plan_.keepalive_time);
  }

  static Result<std::string, CallFailure> list_of_members(const etcdserverpb::RangeResponse& members) {
    std::string list;
    std::set<std::string> names;
    for (const auto& member : members.kvs()) {
      const std::string name = member.value().substr(0, member.value().find('='));
      if (!names.insert(name).second)
        return mistake("two members are named " + name + "; give each its own --name, and use a new token");
      list += (list.empty() ? "" : ",") + member.value();
    }
    return list;
  }

  BlockingClient client_;
  const DiscoveryPlan& plan_;
  port::Logger& log_;
  const std::string prefix_;
};

}  // namespace

Result<Discovered, std::string> discover_by_token(net::LoopAsio& loop, const net::PeerNetworks& networks,
                                                  port::Logger& log, const DiscoveryPlan& plan, const std::string& name,
                                                  const std::vector<std::string>& peer_urls) {
  const std::string id = hexadecimal(member_id(peer_urls, plan.token).value());
  std::string entry;
  for (const std::string& url : peer_urls) entry += (entry.empty() ? "" : ",") + name + "=" + url;
  for (Duration backoff = first_retry;; backoff = std::min(backoff * 2, last_retry)) {
    for (const Url& endpoint : plan.endpoints) {
      port::Network& network = endpoint.is_encrypted() ? *networks.encrypted : networks.plain;
      const auto members = Registration(loop, endpoint, plan, log).run(network, id, entry);
      if (members) return Discovered{members.value(), name};
      if (is_final(members.error().code))
        return "discovery: " + members.error().text + " (at " + to_string(endpoint) + ")";
      log.log({{LogLevel::warn,
                "retry connecting to discovery service",
                {{"endpoint", to_string(endpoint)}, {"reason", members.error().text}}}});
    }
    run_for(loop, backoff);
  }
}

}  // namespace metastore::server
