// One GET by HTTP/1.1 on a connection of its own. Beast parses the response.
#ifndef METASTORE_SERVER_CLIENT_PAGE_REQUEST_H_
#define METASTORE_SERVER_CLIENT_PAGE_REQUEST_H_

#include <memory>
#include <optional>
#include <string>

#include "core/base/result.h"
#include "core/base/time.h"
#include "core/base/urls.h"
#include "core/host/port/loop.h"
#include "core/host/port/network.h"

namespace metastore::server {

struct PageWish {
  std::string target;
  std::string authorization;  ///< Empty: none.
  Duration dial_timeout;
  Duration answer_timeout;
  std::string body = {};
};

struct PageAnswer {
  int status = 0;  ///< 0: there was no response, and `body` says why.
  std::string body;
  std::string cluster_id = {};  ///< The header X-Etcd-Cluster-ID, which a peer port sends.
};

class PageRequest final : private port::Connector, private port::ConnectionUser, private port::Task {
 public:
  /// `on_end` runs soon after there is an answer. All references outlive this.
  PageRequest(port::Loop& loop, port::Network& network, const Url& url, const PageWish& wish, port::Task& on_end);
  ~PageRequest();
  PageRequest(const PageRequest&) = delete;
  PageRequest& operator=(const PageRequest&) = delete;

  const std::optional<PageAnswer>& answer() const { return answer_; }

 private:
  struct Parser;

  void on_connected(std::unique_ptr<port::Connection> connection) override;
  void on_connect_failed(const port::ConnectError& error) override { end({0, error.message}); }
  void on_bytes(BytesView bytes) override;
  void on_drained() override {}
  void on_closed() override { end({0, "the server closed the connection; does it expect TLS, or a certificate?"}); }
  void run() override { end({0, connection_ == nullptr ? "no connection in time" : "no answer in time"}); }
  void end(PageAnswer answer);

  port::Loop& loop_;
  port::Task& on_end_;
  const Duration answer_timeout_;
  std::string request_;
  std::string unparsed_;
  const std::unique_ptr<Parser> parser_;
  std::optional<PageAnswer> answer_;
  std::unique_ptr<port::ConnectAttempt> attempt_;
  std::unique_ptr<port::Connection> connection_;
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_CLIENT_PAGE_REQUEST_H_
