// Makes a client use the freedoms of HTTP/2, as different libraries and proxies do. It changes settings while calls are
// open, varies the headers, and cuts the same content into other frames. All that it sends is valid, and means the
// same. Source: RFC 9113, sections 5.5 and 6; gRPC's PROTOCOL-HTTP2.md.
#ifndef METASTORE_SIM_TRANSPORT_HTTP2_VARIETY_H_
#define METASTORE_SIM_TRANSPORT_HTTP2_VARIETY_H_

#include <cstdint>
#include <string>

#include "api/http2/frame.h"
#include "api/http2/http2_client.h"
#include "core/base/prng.h"
#include "sim/plan/plan.h"
#include "sim/world/counts.h"

namespace metastore::sim {

/// One for all connections to a member.
class Http2Variety {
 public:
  Http2Variety(const Plan& plan, Prng prng) : plan_(plan), prng_(prng) {}

  api::Http2ClientOptions draw_options();
  void vary(api::Metadata& headers);
  /// Call it when bytes have arrived. Returns whether it has shut the streams' windows. The next call opens them.
  bool change_settings(api::Http2Client& client, bool are_windows_shut);
  /// Appends the frame, or several in its place.
  void write(const api::http2::Frame& frame, BytesView payload, std::string& out);
  /// From now on, no setting slows a call down.
  void heal() { is_healed_ = true; }
  void count(Counts& counts) const;

 private:
  /// Its chance is the plan's, divided by `rarity`.
  bool happens(std::uint64_t rarity = 1) { return prng_.chance(plan_.http2_variety_percent, 100 * rarity); }
  std::string draw_text();
  void write_headers(const api::http2::Frame& frame, BytesView block, std::string& out);

  const Plan& plan_;
  Prng prng_;
  bool is_healed_ = false;
  std::uint64_t heads_ = 0;
  std::uint64_t settings_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TRANSPORT_HTTP2_VARIETY_H_
