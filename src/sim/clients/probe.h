// One line of the checkup's script: a call and the answer that it must get, in protobuf's text format
// (checkup_script.txt).
#ifndef METASTORE_SIM_CLIENTS_PROBE_H_
#define METASTORE_SIM_CLIENTS_PROBE_H_

#include <optional>
#include <string>
#include <string_view>

#include "sim/transport/client_transport.h"

namespace metastore::sim {

class Probe {
 public:
  /// Sends the call to `member`. It is sent again while the member refuses it for load.
  Probe(ClientTransport& transport, MemberId member, std::string line, CallTerms terms);

  bool has_passed() const { return has_passed_; }
  bool has_failed() const { return has_failed_; }
  const std::string& line() const { return line_; }
  /// What has arrived so far.
  const std::string& answer() const { return answer_; }
  /// In the last header.
  std::int64_t revision() const { return revision_; }
  Instant sent_at() const { return sent_at_; }

 private:
  void take_page(std::string_view verb);
  void send();
  void read();
  std::string text_of(const std::string& message);

  ClientTransport& transport_;
  const MemberId member_;
  const std::string line_;
  kv::Method method_ = kv::Method::range;
  CallTerms terms_;
  std::string_view requests_;
  std::string_view expected_;
  bool is_eventual_ = false;
  Calling<&Probe::send> sending_{*this};
  Calling<&Probe::read> reading_{*this};
  Timer timer_;
  std::optional<ClientCall> call_;
  std::string answer_;
  std::int64_t revision_ = 0;
  Instant sent_at_;
  bool has_passed_ = false;
  bool has_failed_ = false;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLIENTS_PROBE_H_
