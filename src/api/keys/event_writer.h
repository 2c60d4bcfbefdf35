// Converts the responses of one watch to server-sent events. It can pause within a long value, so watchers share an
// event until they have sent it. Source: the HTML standard, 9.2.
#ifndef METASTORE_API_KEYS_EVENT_WRITER_H_
#define METASTORE_API_KEYS_EVENT_WRITER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "api/json/json_writer.h"
#include "api/keys/key_request.h"
#include "core/base/bytes.h"
#include "core/base/result.h"

namespace metastore::api {

class EventWriter {
 public:
  explicit EventWriter(EventPosition start) : start_(start) {}

  /// As JsonCall::write(). Errors: the watch is canceled. Requires: no part ends within a record.
  Result<bool> write(BytesView part, bool ends_message, std::string& out, std::size_t bytes_max);
  /// The end of the last event, if its response was cut off.
  std::string unfinished_text() const;

 private:
  void read_field(std::string& out);
  void begin_event(BytesView record, std::string& out);
  void end_event(bool ends_revision, std::string& out);

  EventPosition start_;
  EventPosition seen_ = {};  ///< The last event, counted within its revision.
  BytesView input_;          ///< The rest of the part.
  std::optional<JsonWriter> record_;
  std::uint64_t record_bytes_ = 0;  ///< Of the record that comes next.
  bool is_within_part_ = false;
  bool is_within_message_ = false;
  bool is_delete_ = false;
  bool lacks_id_ = false;  ///< Only the next event shows whether the last one has ended its revision.
};

}  // namespace metastore::api

#endif  // METASTORE_API_KEYS_EVENT_WRITER_H_
