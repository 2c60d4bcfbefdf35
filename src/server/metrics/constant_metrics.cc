#include "server/metrics/constant_metrics.h"

#include <array>
#include <string_view>

#include "core/replica/boundary/metrics.h"
#include "storage/disk_costs.h"

namespace metastore::server {
namespace {

/// In nanoseconds: from 0.5 ms to 4 s.
constexpr std::array<std::uint64_t, 14> index_pause_bounds = doubling_from<14>(500'000);

void write_absent_parts(MetricsPage& page) {
  constexpr std::string_view no_proxy = "Always 0: there is no gRPC proxy.";
  for (const char* name : {"etcd_grpc_proxy_cache_hits_total", "etcd_grpc_proxy_cache_keys_total",
                           "etcd_grpc_proxy_cache_misses_total", "etcd_grpc_proxy_watchers_coalescing_total"}) {
    page.gauge(name, no_proxy).sample(0);
  }
  page.counter("etcd_grpc_proxy_events_coalescing_total", no_proxy).sample(0);
  constexpr std::string_view no_v2 = "Always 0: there is no v2 store.";
  page.counter("etcd_debugging_store_reads_total", no_v2).sample(0, {{"action", "get"}});
  page.counter("etcd_debugging_store_writes_total", no_v2).sample(0, {{"action", "set"}});
  page.counter("etcd_debugging_store_expires_total", no_v2).sample(0);
  page.counter("etcd_debugging_store_watch_requests_total", no_v2).sample(0);
  page.gauge("etcd_debugging_store_watchers", no_v2).sample(0);
}

void write_absent_steps(MetricsPage& page) {
  const Histogram<storage::disk_bounds> none;
  for (const char* name : {"etcd_debugging_disk_backend_commit_rebalance_duration_seconds",
                           "etcd_debugging_disk_backend_commit_spill_duration_seconds",
                           "etcd_debugging_disk_backend_commit_write_duration_seconds"}) {
    page.histogram(name, "Always empty: a step of bbolt.").sample(none.view(), MetricUnit::nanoseconds);
  }
  constexpr std::string_view no_files = "Always empty: no snapshot file is written.";
  for (const char* name :
       {"etcd_debugging_snap_save_marshalling_duration_seconds", "etcd_debugging_snap_save_total_duration_seconds",
        "etcd_snap_fsync_duration_seconds", "etcd_snap_db_fsync_duration_seconds"}) {
    page.histogram(name, no_files).sample(none.view(), MetricUnit::nanoseconds);
  }
  page.histogram("etcd_snap_db_save_total_duration_seconds", no_files)
      .sample(Histogram<transfer_bounds>().view(), MetricUnit::nanoseconds);
  page.histogram("etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds", "Always empty: no separate step.")
      .sample(Histogram<index_pause_bounds>().view(), MetricUnit::nanoseconds_as_milliseconds);
}

}  // namespace

void write_constant_metrics(MetricsPage& page) {
  write_absent_parts(page);
  write_absent_steps(page);
  page.gauge("etcd_mvcc_db_open_read_transactions", "Always 0: reads are served from memory.").sample(0);
  page.gauge("etcd_debugging_mvcc_pending_events_total", "Always 0: a slow watcher queues no events.").sample(0);
  page.gauge("promhttp_metric_handler_requests_in_flight", "Always 1: this request.").sample(1);
}

}  // namespace metastore::server
