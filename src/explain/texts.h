// How the tools show the contents of a recording to people. Keys, values and names come from clients, so none of their
// bytes may reach a terminal or a page as anything but text.
#ifndef METASTORE_EXPLAIN_TEXTS_H_
#define METASTORE_EXPLAIN_TEXTS_H_

#include <optional>
#include <string>

#include "core/base/log_line.h"
#include "explain/dialogue.h"

namespace metastore::explain {

/// Letters of all scripts stay. Control characters, invisible ones and bytes that are not UTF-8 become \xNN.
std::string visible(BytesView bytes);
/// The same as one word, in quotes if necessary. More than `bytes_max` are cut, and their size follows.
std::string shown(BytesView bytes, std::size_t bytes_max = 256);

/// As in a member's log: "2026-12-25T10:00:00.500000Z".
std::string wall_text(WallTime time);
/// Rounded: "350us", "12.5ms", "3.20s".
std::string span_text(Duration duration);
/// "1 key", "2 keys".
std::string count_text(std::uint64_t count, std::string_view noun);
/// The message, and name=value for each field.
std::string line_text(const LogLine& line);
/// As etcdctl prints the id of a lease.
std::string lease_text(std::int64_t id);

/// "key a", "prefix a/", "keys from a to c".
std::string range_text(BytesView key, BytesView end);
/// "ann at 10.0.0.5:4312", or what is known of it.
std::string client_text(std::string_view user, const auth::Caller& caller);
inline std::string client_text(const Dialogue::Call& call) { return client_text(call.user, call.caller); }
/// "watcher 7.0 (prefix a/) of ann at 10.0.0.5:4312". The numbers are those of its stream and its id.
std::string watch_text(const Dialogue::Call& call, const Dialogue::Watch& watch);

/// How much of a message is shown.
struct Extent {
  std::size_t items = 0;  ///< Of each list.
  std::size_t value_bytes = 0;
};
inline constexpr Extent brief{2, 40};
/// A transaction has at most 128 operations by default.
inline constexpr Extent in_full{128, 256};

/// The method, then the fields of the message: "put key=a value=b".
std::string request_text(kv::Method method, BytesView message, Extent extent);
/// Of a line that is `answered` or `told`: the fields, or the error.
std::string response_text(const Dialogue::Line& line, Extent extent);

}  // namespace metastore::explain

#endif  // METASTORE_EXPLAIN_TEXTS_H_
