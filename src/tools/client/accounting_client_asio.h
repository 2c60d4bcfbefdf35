// Asks members for one page of the accounting, all at the same time. `top` and `doctor` connect through it.
#ifndef METASTORE_TOOLS_CLIENT_ACCOUNTING_CLIENT_ASIO_H_
#define METASTORE_TOOLS_CLIENT_ACCOUNTING_CLIENT_ASIO_H_

#include <string>
#include <vector>

#include "tools/client/accounting_answers.h"
#include "tools/client/client_networks_asio.h"

namespace metastore::tools {

class AccountingClient {
 public:
  /// With `asks_cluster`, it also asks the other members, at their advertised URLs.
  AccountingClient(ClientSettings settings, bool asks_cluster)
      : settings_(std::move(settings)), asks_cluster_(asks_cluster) {}

  /// Gets the password and reads the certificates. Errors: a sentence.
  Status<std::string> open();
  std::vector<EndpointAnswer> ask(const std::string& target);

 private:
  std::vector<EndpointAnswer> ask(const std::vector<Url>& urls, const server::PageWish& wish);

  ClientSettings settings_;
  const bool asks_cluster_;
  ClientNetworks networks_;
};

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_CLIENT_ACCOUNTING_CLIENT_ASIO_H_
