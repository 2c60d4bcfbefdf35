#include "api/keys/event_writer.h"

#include <utility>

#include "api/calls/store_messages.h"
#include "api/grpc/schema.h"
#include "core/base/encoder.h"
#include "core/kv/wire.h"
#include "core/proto/field_numbers.h"

namespace metastore::api {
namespace {

/// It ends an event. Without `events`, the client has seen the whole revision.
std::string id_line(std::int64_t revision, std::int64_t events) {
  return "id: " + std::to_string(revision) + (events > 0 ? "." + std::to_string(events) : "") + "\n\n";
}

}  // namespace

Result<bool> EventWriter::write(BytesView part, bool ends_message, std::string& out, std::size_t bytes_max) {
  if (!std::exchange(is_within_message_, true) && ends_message) {
    const WatchView watch = view_watch(part);
    if (watch.error) return *watch.error;
    // An id without an event tells the client where to resume, even if it never receives an event.
    if (watch.is_created && start_.revision != 0) {
      out += id_line(start_.events_seen > 0 ? start_.revision : start_.revision - 1, start_.events_seen);
    } else if (watch.events.empty()) {
      out += id_line(header_of(part).revision, 0);
    }
  }
  if (!std::exchange(is_within_part_, true)) input_ = part;
  while (record_ || !input_.empty()) {
    if (!record_) {
      read_field(out);
      continue;
    }
    record_->write(out, bytes_max);
    if (record_->has_input()) return false;
    record_->end(out);
    record_.reset();
    out += '\n';
  }
  is_within_part_ = false;
  is_within_message_ = !ends_message;
  // A message has all events of its revisions.
  if (ends_message) end_event(true, out);
  return true;
}

void EventWriter::read_field(std::string& out) {
  if (const std::uint64_t bytes = std::exchange(record_bytes_, 0); bytes > 0) {
    begin_event(input_.substr(0, bytes), out);
    return input_.remove_prefix(bytes);
  }
  // The fields of an event are read like those of the response, because their tags differ.
  Decoder field(input_);
  const std::uint64_t tag = field.u64();
  const std::uint64_t value_or_length = field.u64();
  input_ = field.rest();
  if (tag == kv::bytes_tag(proto::WatchResponse::events)) {
    is_delete_ = false;
  } else if (tag == kv::varint_tag(proto::Event::type)) {
    is_delete_ = true;
  } else if (tag == kv::bytes_tag(proto::Event::kv)) {
    record_bytes_ = value_or_length;
  } else if (tag % 8 != 0) {
    input_.remove_prefix(value_or_length);
  }
}

void EventWriter::begin_event(BytesView record, std::string& out) {
  const std::int64_t revision = view_key_value(record).mod_revision;
  end_event(revision != seen_.revision, out);
  seen_ = {revision, revision == seen_.revision ? seen_.events_seen + 1 : 1};
  if (revision == start_.revision && seen_.events_seen <= start_.events_seen) return;
  out += is_delete_ ? "event: delete\ndata: " : "event: put\ndata: ";
  record_.emplace(mvccpb_KeyValue).add(record);
  lacks_id_ = true;
}

void EventWriter::end_event(bool ends_revision, std::string& out) {
  if (std::exchange(lacks_id_, false)) out += id_line(seen_.revision, ends_revision ? 0 : seen_.events_seen);
}

std::string EventWriter::unfinished_text() const {
  return lacks_id_ ? id_line(seen_.revision, seen_.events_seen) : std::string();
}

}  // namespace metastore::api
