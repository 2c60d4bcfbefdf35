// An answer of `explain` is a list of facts. Each has a sentence for people and fields for programs.
#ifndef METASTORE_EXPLAIN_FACT_H_
#define METASTORE_EXPLAIN_FACT_H_

#include <string>
#include <vector>

#include "core/base/json_text.h"
#include "explain/scene.h"

namespace metastore::explain {

/// The members of a JSON object, in the forms that all facts share. Each function adds one.
class JsonFields {
 public:
  /// Bytes that are not UTF-8 go into NAME_base64 instead.
  JsonFields& text(std::string_view name, BytesView value);
  JsonFields& number(std::string_view name, auto value) { return json.number(name, value), *this; }
  JsonFields& flag(std::string_view name, bool value) { return json.flag(name, value), *this; }
  JsonFields& instant(std::string_view name, WallTime value);
  /// As NAME_us.
  JsonFields& span(std::string_view name, Duration value);
  /// As user and address, where they are known.
  JsonFields& client(std::string_view user, const auth::Caller& caller);

  JsonText json{JsonStyle::visible};
};

struct Fact {
  WallTime at;
  std::string member;
  std::string_view kind;  ///< A literal.
  std::string text;
  JsonFields fields = {};
  std::vector<Fact> details = {};
};

/// Facts of equal times keep their order.
void sort_by_time(std::vector<Fact>& facts);
/// Of many details, the lines show the first and the last ones.
std::string lines_of(const Fact& fact);
std::string json_of(const Fact& fact);

/// The client that sent a command. Each member sees the user, but only the client's own member sees the address.
class Author {
 public:
  /// Call it for each member that applies the command.
  void learn(const Scene& scene, const Dialogue::Applied& applied, const kv::Command& command);
  /// "ann at 10.0.0.5:4312 through m2".
  std::string text() const;
  JsonFields fields() const;

 private:
  std::string user_;
  auth::Caller caller_;
  std::string through_;
  bool is_lock_step_ = false;
};

/// Why the line ends its watcher, as in "its client cancels it". Empty if it does not. `report` is of a told line.
std::string end_of_watch(const Dialogue::Line& line, const WatchReport& report);
/// The watcher's name, range and client.
JsonFields watch_fields(const Dialogue::Line& line);
/// Whether a key is in both.
bool overlap(const mvcc::KeyRange& a, const mvcc::KeyRange& b);
/// Whether `client` is the user, the address or its host.
bool is_client(std::string_view client, const Dialogue::Call& call);
/// The address without its port.
std::string_view host_of(const auth::Caller& caller);

}  // namespace metastore::explain

#endif  // METASTORE_EXPLAIN_FACT_H_
