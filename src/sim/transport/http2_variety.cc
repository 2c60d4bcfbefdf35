#include "sim/transport/http2_variety.h"

#include <algorithm>

#include "api/grpc/grpc.h"
#include "sim/plan/draw_scaled.h"
#include "sim/plan/reorder.h"

namespace metastore::sim {
namespace {

namespace http2 = api::http2;

/// No dependency, and the default weight.
constexpr BytesView priority_fields{"\0\0\0\0\x0f", 5};
constexpr auto unknown_frame = static_cast<http2::FrameType>(0xf1);
constexpr auto unknown_setting = static_cast<http2::Setting>(0xf00d);

}  // namespace

api::Http2ClientOptions Http2Variety::draw_options() {
  api::Http2ClientOptions options{.stream_window_bytes = plan_.client_window_bytes,
                                  .connection_window_bytes = std::max(4 * plan_.client_window_bytes, 65'535U)};
  if (happens()) options.connection_window_bytes = 65'535;
  if (happens()) options.header_table_bytes = draw_scaled(prng_, 32, 4'096) - 32;
  if (happens()) options.padding_bytes = draw_scaled(prng_, 1, 256);
  return options;
}

std::string Http2Variety::draw_text() {
  // Texts repeat, so that they are found in the table. Only one with few rare bytes gets the Huffman code.
  Prng letters(prng_.below(prng_.chance(1, 2) ? 4 : UINT32_MAX), "header");
  std::string text(draw_scaled(letters, 1, prng_.chance(1, 16) ? 3'500 : 300) - 1, 'e');
  const std::uint64_t distance = draw_scaled(letters, 1, 32);
  for (std::size_t at = 0; at < text.size(); at += distance) text[at] = static_cast<char>(letters.between('!', '~'));
  return text;
}

void Http2Variety::vary(api::Metadata& headers) {
  if (!happens()) return;
  ++heads_;
  for (auto& [name, value] : headers) {
    if (prng_.chance(1, 2)) continue;
    if (name == "content-type") value += prng_.chance(1, 2) ? "+proto" : ";charset=utf-8";
    if (name == ":authority") value += ":" + std::to_string(prng_.below(65'536));
    if (name == "grpc-timeout") value = std::to_string(api::parse_timeout(value).value().milliseconds()) + "m";
    if (name == "token") {
      name = "authorization";
      if (prng_.chance(1, 2)) value = "Bearer " + value;
    }
  }
  const auto has = [&](BytesView name) { return std::ranges::count(headers, name, &api::Metadata::value_type::first); };
  // A proxy may add its own credentials.
  if (has("token") > 0 && prng_.chance(1, 2)) headers.emplace_back("authorization", "Bearer proxy");
  if (has("hasleader") == 0 && prng_.chance(1, 4)) headers.emplace_back("hasleader", "false");
  // Each message says for itself that it is not compressed.
  if (prng_.chance(1, 4)) headers.emplace_back("grpc-encoding", prng_.chance(1, 2) ? "identity" : "gzip");
  constexpr BytesView ignored[] = {"user-agent", "cookie", "www-authenticate", "traceparent", "x-request-id", "tokens"};
  for (std::uint64_t left = prng_.below(4); left > 0; --left) {
    const BytesView name = ignored[prng_.below(std::size(ignored))];
    headers.emplace_back(name, draw_text());
  }
  reorder(headers, prng_);
  std::ranges::stable_sort(headers, {}, [](const auto& header) { return !header.first.starts_with(':'); });
}

bool Http2Variety::change_settings(api::Http2Client& client, bool are_windows_shut) {
  using enum http2::Setting;
  // A member closes a connection that has a thousand unacknowledged SETTINGS frames, as nghttp2 does.
  if (!are_windows_shut && (is_healed_ || client.unacknowledged_settings() > 500 || !happens(8))) return false;
  ++settings_;
  const auto set = [&](http2::Setting setting, std::uint64_t value) {
    client.change_setting(setting, static_cast<std::uint32_t>(value));
  };
  switch (are_windows_shut ? 0 : prng_.below(8)) {
    case 0:
    case 1:
      set(initial_window_size, draw_scaled(prng_, std::min(plan_.client_window_bytes, 16'384U), 1 << 20));
      break;
    case 2:
      set(initial_window_size, 0);
      return true;
    case 3:
    case 4:
      set(header_table_size, draw_scaled(prng_, 16, 8'192) / 32 * 32);
      break;
    case 5:
      set(max_frame_size, prng_.chance(1, 2) ? http2::frame_bytes_max : (1 << 24) - 1);
      break;
    case 6:
      set(prng_.chance(1, 2) ? unknown_setting : max_concurrent_streams, 0);
      break;
    default:
      client.ping_after_data();
  }
  return false;
}

void Http2Variety::write_headers(const http2::Frame& frame, BytesView block, std::string& out) {
  const bool is_padded = prng_.chance(1, 2);
  const bool has_priority = prng_.chance(1, 2);
  const std::size_t padding = is_padded ? draw_scaled(prng_, 1, 256) - 1 : 0;
  std::string payload = is_padded ? http2::number_bytes(padding, 1) : "";
  if (has_priority) payload += priority_fields;
  std::uint64_t continuations = prng_.below(3);
  const auto append = [&](http2::FrameType type, int flags, std::size_t zeros) {
    const std::size_t size = continuations == 0 ? block.size() : prng_.below(block.size() + 1);
    payload.append(block.substr(0, size)).append(zeros, '\0');
    block.remove_prefix(size);
    if (continuations == 0) flags |= frame.flags & http2::flag::end_headers;
    http2::append_frame(out, type, static_cast<std::uint8_t>(flags), frame.stream, std::exchange(payload, {}));
  };
  append(frame.type,
         (frame.flags & http2::flag::end_stream) | (is_padded ? http2::flag::padded : 0) |
             (has_priority ? http2::flag::priority : 0),
         padding);
  while (continuations-- > 0) append(http2::FrameType::continuation, 0, 0);
}

void Http2Variety::write(const http2::Frame& frame, BytesView payload, std::string& out) {
  using enum http2::FrameType;
  if (frame.type == headers && happens()) return write_headers(frame, payload, out);
  if (frame.type == data && !frame.has(http2::flag::padded) && happens()) {
    const std::size_t size = std::min<std::size_t>(draw_scaled(prng_, 1, 2 * payload.size() + 1) - 1, payload.size());
    http2::append_frame(out, data, 0, frame.stream, payload.substr(0, size));
    payload.remove_prefix(size);
    if (prng_.chance(1, 4))
      http2::append_frame(out, prng_.chance(1, 2) ? priority : unknown_frame, 0xff, frame.stream, priority_fields);
  }
  http2::append_frame(out, frame.type, frame.flags, frame.stream, payload);
}

void Http2Variety::count(Counts& counts) const {
  if (plan_.http2_variety_percent == 0) return;
  counts.add("transport: HTTP/2 calls with varied headers", heads_);
  counts.add("transport: HTTP/2 settings changed, or pings", settings_);
}

}  // namespace metastore::sim
