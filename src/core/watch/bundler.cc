#include "core/watch/bundler.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/endian.h"
#include "core/kv/wire.h"

namespace metastore::watch {

std::uint64_t Bundler::add(const Recipient& recipient) {
  constexpr std::uint64_t head_bytes_max = 64;
  recipients_.push_back(recipient);
  const Batches::Totals totals = batches_.totals_of(recipient.batch);
  // Two consecutive fragments together exceed the size of one.
  const std::uint64_t fragments_max = 2 * totals.bytes / std::max<std::uint64_t>(recipient.fragment_bytes_max, 1);
  return totals.bytes + head_bytes_max * (totals.revisions + fragments_max);
}

Bundler::Bundle Bundler::take(RequestId stream, const kv::Header& header) {
  std::uint64_t copied_bytes = 0;
  if (recipients_ != last_recipients_) {
    last_recipients_ = recipients_;
    events_.clear();
    planned_.clear();
    Response& response = last_.response;
    response.bundle.clear();
    for (const Recipient& recipient : recipients_) response.bundle.push_back(plan(recipient, header));
    // Each response has its own `begin`, so this is a total order.
    const auto place = [](const Planned& one) { return std::pair(one.revision, one.begin); };
    if (!std::ranges::is_sorted(planned_, {}, place)) std::ranges::sort(planned_, {}, place);
    const kv::Spliced written = write();
    response.parts.clear();
    written.append_pieces(response.parts);
    response.message_bytes = written.size();
    response.events_hash = written.hash();
    last_.shared_bytes = shareable_bytes(written);
    copied_bytes = written.bytes.size();
  }
  recipients_.clear();
  last_.response.stream = stream;
  return {last_.response, last_.shared_bytes - copied_bytes};
}

BytesView Bundler::header_of(Batches::Event event, const kv::Header& header) {
  if (event >= headers_.size()) headers_.resize(event + 1);
  if (headers_[event].empty()) headers_[event] = encode(header, batches_.revision_of(event), {});
  return headers_[event].view();
}

BundleShare Bundler::plan(const Recipient& recipient, const kv::Header& header) {
  Batches::Events left = batches_.events_of(recipient.batch);
  const kv::Spliced& first = batches_.encoded(left.front());
  BundleShare share{.first_event = {first.bytes}};
  if (!first.shared.empty()) share.first_event = {first.bytes.slice(0, first.shared[0].first), first.shared[0].second};
  auto end = static_cast<std::uint32_t>(events_.size());
  events_.append_range(left);
  const std::size_t id_bytes =
      kv::varint_field_size(proto::WatchResponse::watch_id, static_cast<std::uint64_t>(recipient.watch_id));
  while (!left.empty()) {
    for (Batches::Events of_revision = batches_.take_revision(left); !of_revision.empty();) {
      const Batches::Events events = batches_.take_fragment(of_revision, recipient.fragment_bytes_max);
      const std::uint32_t begin = std::exchange(end, end + static_cast<std::uint32_t>(events.size()));
      Planned one{.revision = batches_.revision_of(events.front()),
                  .begin = begin,
                  .end = end,
                  .watch_id = recipient.watch_id,
                  .is_fragment = !of_revision.empty(),
                  .header = header_of(events.front(), header)};
      one.bytes = one.header.size() + id_bytes + kv::varint_field_size(proto::WatchResponse::fragment, one.is_fragment);
      for (const Batches::Event event : events) one.bytes += batches_.encoded(event).size();
      ++share.responses;
      share.bytes += one.bytes;
      planned_.push_back(one);
    }
  }
  return share;
}

kv::Spliced Bundler::write() const {
  std::uint64_t size = 0;
  for (const Planned& one : planned_) size += length_prefix_bytes + one.bytes;
  for (const Batches::Event event : events_) size -= batches_.encoded(event).shared_bytes;
  kv::Spliced written;
  written.bytes = Bytes::build(size, [&](char* begin) {
    kv::WireWriter out(begin);
    for (const Planned& one : planned_) {
      char prefix[length_prefix_bytes];
      store_big(prefix, one.bytes, length_prefix_bytes);
      out.raw({prefix, length_prefix_bytes});
      out.raw(one.header);
      out.varint_field(proto::WatchResponse::watch_id, static_cast<std::uint64_t>(one.watch_id));
      out.varint_field(proto::WatchResponse::fragment, one.is_fragment);
      for (std::uint32_t i = one.begin; i < one.end; ++i) {
        const kv::Spliced& event = batches_.encoded(events_[i]);
        if (!event.shared.empty()) written.share(static_cast<std::size_t>(out.end() - begin), event);
        out.raw(event.bytes.view());
      }
    }
    ASSERT(out.end() == begin + size);
  });
  return written;
}

void Bundler::clear() {
  headers_.clear();
  last_recipients_.clear();
  last_.response.parts.clear();
  last_.response.bundle.clear();
}

}  // namespace metastore::watch
