// Reads the TLS files every second, and closes the open connections that changed files no longer trust. A change first
// only marks the connections, so that peers can replace theirs before an old CA's are closed. Reading and judging may
// block, so a worker does both.
#ifndef METASTORE_NET_TLS_TRUST_REVIEW_OPENSSL_H_
#define METASTORE_NET_TLS_TRUST_REVIEW_OPENSSL_H_

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/host/port/executors.h"
#include "core/host/port/loop.h"
#include "net/tls/tls_connection_openssl.h"

namespace metastore::net {

class TrustReview final : private port::Task {
 public:
  using OnRefused = std::function<void(const std::string& address, const std::string& why)>;

  /// Requires: the worker is destroyed first.
  TrustReview(TlsContexts& contexts, port::Loop& loop, port::Worker& worker, port::Logger& logger,
              OnRefused on_refused);
  ~TrustReview() { loop_.cancel(*this); }
  TrustReview(const TrustReview&) = delete;
  TrustReview& operator=(const TrustReview&) = delete;

  void add(TlsConnection& connection);
  void remove(TlsConnection& connection);
  const TlsContext& newest() const { return *newest_; }

 private:
  struct Case {
    TlsConnection* connection;  ///< It may be destroyed while the worker has the job.
    std::shared_ptr<const PresentedChain> chain;
    std::optional<std::string> refusal = {};
  };
  struct Step final : port::Job {
    explicit Step(TrustReview& review) : owner(review) {}
    void run() override;
    void done() override { owner.on_step_done(); }
    TrustReview& owner;
    std::vector<Case> cases;
    std::shared_ptr<const TlsContext> context;
    std::vector<std::string> warnings;
  };

  /// Submits the next step.
  void run() override;
  void on_step_done();
  void mark(TlsConnection& connection);

  TlsContexts& contexts_;
  port::Loop& loop_;
  port::Worker& worker_;
  port::Logger& logger_;
  const OnRefused on_refused_;
  Step step_{*this};
  std::shared_ptr<const TlsContext> newest_ = contexts_.current();
  std::set<TlsConnection*> connections_;
  std::set<TlsConnection*> marked_;  ///< For the next round.

  // The present round. Later changes neither delay it, nor lose their own grace period to it.
  std::set<TlsConnection*> to_judge_;
  std::shared_ptr<const TlsContext> judge_;
  Instant judges_at_;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_TLS_TRUST_REVIEW_OPENSSL_H_
