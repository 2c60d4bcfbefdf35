#include "core/watch/request.h"

#include "core/kv/fields.h"
#include "core/proto/field_numbers.h"

namespace metastore::watch {
namespace {

using kv::field;
using kv::part;
using kv::read_fields;

constexpr std::uint64_t filter_no_put = 0;
constexpr std::uint64_t filter_no_delete = 1;

void add_filter(CreateRequest& request, std::uint64_t filter) {
  if (filter == filter_no_put) request.no_put = true;
  if (filter == filter_no_delete) request.no_delete = true;
}

/// Newer clients send repeated enumerations packed, older ones one by one.
struct Filters {
  CreateRequest& out;

  bool take(const kv::WireReader& reader) const {
    if (reader.tag() == kv::varint_tag(proto::WatchCreateRequest::filters)) add_filter(out, reader.u64());
    if (reader.tag() != kv::bytes_tag(proto::WatchCreateRequest::filters)) return true;
    Decoder packed(reader.bytes());
    while (packed.ok() && !packed.at_end()) add_filter(out, packed.u64());
    return packed.ok();
  }
};

bool read(BytesView message, CreateRequest& out) {
  using F = proto::WatchCreateRequest;
  return read_fields(message, field(F::key, out.key), field(F::range_end, out.range_end),
                     field(F::start_revision, out.start_revision), field(F::progress_notify, out.progress_notify),
                     Filters{out}, field(F::prev_kv, out.prev_kv), field(F::watch_id, out.watch_id),
                     field(F::fragment, out.fragment));
}

bool read(BytesView message, CancelRequest& out) {
  return read_fields(message, field(proto::WatchCancelRequest::watch_id, out.watch_id));
}
bool read(BytesView message, ProgressRequest&) { return read_fields(message); }

/// If several members of a union are sent, the last one counts. If the same member is sent twice, it is merged.
template <typename Member>
auto member(std::uint32_t number, Request& request) {
  return part(number, [&request](BytesView bytes) {
    if (!holds_alternative<Member>(request)) request.emplace<Member>();
    return read(bytes, get_as<Member>(request));
  });
}

}  // namespace

std::optional<Request> decode(BytesView message) {
  Request request;
  if (!read_fields(message, member<CreateRequest>(proto::WatchRequest::create_request, request),
                   member<CancelRequest>(proto::WatchRequest::cancel_request, request),
                   member<ProgressRequest>(proto::WatchRequest::progress_request, request))) {
    return std::nullopt;
  }
  return request;
}

}  // namespace metastore::watch
