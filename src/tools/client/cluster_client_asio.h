// A gRPC client of a running cluster. It logs in, and repeats a call that fails for a passing reason at the next
// endpoint.
#ifndef METASTORE_TOOLS_CLIENT_CLUSTER_CLIENT_ASIO_H_
#define METASTORE_TOOLS_CLIENT_CLUSTER_CLIENT_ASIO_H_

#include <functional>
#include <map>

#include "server/client/blocking_client_asio.h"
#include "tools/client/client_networks_asio.h"

namespace metastore::tools {

inline bool is(const server::CallFailure& failure, ErrorCode code) { return failure.text == text(code); }
/// Whether another member, a new token or a later attempt may succeed.
bool is_passing(const server::CallFailure& failure);
inline server::CallFailure foreign_answer() { return {StatusCode::internal, "the answer is not of etcd's API"}; }

class ClusterClient {
 public:
  /// With their pauses, they outlast an election.
  static constexpr std::size_t usual_rounds = 10;
  using Attempt = std::function<Status<server::CallFailure>()>;

  /// `settings` has its password, if it has a user. `check_member` runs first on each connection.
  ClusterClient(ClientSettings settings, std::size_t message_bytes_max, Attempt check_member = {})
      : settings_(std::move(settings)), message_bytes_max_(message_bytes_max), check_member_(std::move(check_member)) {}

  /// Reads the certificates. The first attempt connects.
  Status<std::string> open();
  /// Runs `attempt` with a connection until it succeeds, fails for good, or has failed at each endpoint in all rounds.
  Status<server::CallFailure> retry(const Attempt& attempt, std::size_t rounds = usual_rounds);
  std::string sentence(const server::CallFailure& failure) const;
  void pause(Duration time) { server::run_for(networks_.loop(), time); }
  Instant now() { return networks_.loop().now(); }
  const ClientSettings& settings() const { return settings_; }

  // Within an attempt.
  server::BlockingClient& connection() { return *client_; }
  template <typename Request, typename Response>
  Status<server::CallFailure> call(const std::string& method, const Request& request, Response& response) {
    const auto bytes =
        TRY(client_->call("/etcdserverpb." + method, request.SerializeAsString(), settings_.command_timeout));
    has_answered_ = true;
    if (!response.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return foreign_answer();
    return Done{};
  }
  const Url& url() const { return settings_.endpoints[endpoint_]; }
  std::string endpoint() const { return to_string(url()); }

 private:
  Status<server::CallFailure> connect();
  Status<server::CallFailure> sign_in();
  std::string sentence(std::size_t endpoint, const server::CallFailure& failure) const;

  ClientSettings settings_;
  const std::size_t message_bytes_max_;
  const Attempt check_member_;
  ClientNetworks networks_;
  std::size_t endpoint_ = 0;
  std::unique_ptr<server::BlockingClient> client_;          ///< Null without a connection.
  std::map<std::size_t, server::CallFailure> passed_over_;  ///< By endpoint, in the last retry().
  bool has_answered_ = false;
};

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_CLIENT_CLUSTER_CLIENT_ASIO_H_
