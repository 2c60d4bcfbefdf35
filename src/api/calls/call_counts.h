// Counts calls by method, status and duration, for the metrics grpc_server_* and etcd's counters of client traffic. The
// counts begin at 0 with each start. Only the first call of a client version allocates, and versions are limited.
#ifndef METASTORE_API_CALLS_CALL_COUNTS_H_
#define METASTORE_API_CALLS_CALL_COUNTS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "api/calls/client_version.h"
#include "core/base/error.h"
#include "core/base/histogram.h"
#include "core/base/time.h"
#include "core/kv/method.h"

namespace metastore::api {

inline constexpr std::size_t status_code_count = 17;
/// In nanoseconds. These are the default buckets of Prometheus's clients, from 5 ms to 10 s.
inline constexpr std::array<std::uint64_t, 11> handling_bounds = {
    5'000'000,   10'000'000,    25'000'000,    50'000'000,    100'000'000,   250'000'000,
    500'000'000, 1'000'000'000, 2'500'000'000, 5'000'000'000, 10'000'000'000};
/// In nanoseconds: from 1 ms to 8 s.
inline constexpr std::array<std::uint64_t, 14> request_bounds = doubling_from<14>(1'000'000);
/// In nanoseconds: from 10 ms to three minutes, and to eleven.
inline constexpr std::array<std::uint64_t, 15> hash_bounds = doubling_from<15>(10'000'000);
inline constexpr std::array<std::uint64_t, 17> backup_bounds = doubling_from<17>(10'000'000);

struct MethodCounts {
  std::uint64_t started = 0;
  std::uint64_t messages_received = 0;
  std::uint64_t messages_sent = 0;
  std::array<std::uint64_t, status_code_count> handled{};  ///< By status code.
  Histogram<handling_bounds> handling_nanoseconds;
  Histogram<request_bounds> success_nanoseconds;
  Histogram<request_bounds> failure_nanoseconds;
};

/// Successful calls for which etcd has histograms of their own. In nanoseconds.
struct LongCalls {
  Histogram<hash_bounds> hash;
  Histogram<hash_bounds> hash_kv;
  Histogram<backup_bounds> snapshot;
};

struct VersionCounts {
  ClientVersion version;
  std::uint64_t unary = 0;
  std::uint64_t streams = 0;
};

class CallCounts {
 public:
  void started(kv::Method method, const ClientVersion& version);
  void received(kv::Method method, std::uint64_t message_bytes);
  void sent(kv::Method method, std::uint64_t bytes, std::uint64_t messages = 1);
  void handled(kv::Method method, StatusCode status, Duration took);

  const MethodCounts& of(kv::Method method) const { return methods_[static_cast<std::size_t>(method)]; }
  const LongCalls& long_calls() const { return long_calls_; }
  std::span<const VersionCounts> versions() const { return versions_; }
  /// Bytes of messages, without prefixes and frames.
  std::uint64_t received_bytes() const { return received_bytes_; }
  std::uint64_t sent_bytes() const { return sent_bytes_; }

 private:
  MethodCounts& at(kv::Method method) { return methods_[static_cast<std::size_t>(method)]; }

  std::array<MethodCounts, kv::method_count> methods_;
  std::vector<VersionCounts> versions_;
  LongCalls long_calls_;
  std::uint64_t received_bytes_ = 0;
  std::uint64_t sent_bytes_ = 0;
};

}  // namespace metastore::api

#endif  // METASTORE_API_CALLS_CALL_COUNTS_H_
