// `explain --client`: each call of one user, host or connection, with its response.
#ifndef METASTORE_EXPLAIN_CLIENT_QUESTION_H_
#define METASTORE_EXPLAIN_CLIENT_QUESTION_H_

#include <map>
#include <utility>

#include "explain/fact.h"

namespace metastore::explain {

class ClientQuestion {
 public:
  /// The bytes of `client` outlive this. A brief answer is for text.
  ClientQuestion(std::string_view client, Window window, bool is_brief)
      : client_(client), window_(window), is_brief_(is_brief) {}
  void see(const Scene& scene);
  std::vector<Fact> answer();

 private:
  /// A call that has not ended.
  struct Open {
    Fact fact;
    bool is_stream = false;
    std::uint64_t responses = 0;
  };

  Open& open(const Scene& scene, const Dialogue::Call& call);
  void on_line(const Scene& scene, const Dialogue::Line& line);
  /// `how` continues the sentence about a unary call.
  void end(Open open, const Scene& scene, const std::string& how);

  const std::string_view client_;
  const Window window_;
  const bool is_brief_;
  std::map<std::pair<std::uint64_t, RequestId>, Open> calls_;  ///< By trace.
  std::vector<Fact> facts_;
};

}  // namespace metastore::explain

#endif  // METASTORE_EXPLAIN_CLIENT_QUESTION_H_
