#include "server/accounting/setup_page.h"

#include <numeric>
#include <optional>

#include "core/base/version.h"
#include "core/mvcc/prefixes.h"

namespace metastore::server {
namespace {

void write_syncs(const storage::LogStore& log, JsonText& json) {
  constexpr std::uint64_t slow_nanoseconds = 16'000'000;
  const HistogramView syncs = log.costs().sync_nanoseconds.view();
  const auto slow = syncs.counts.subspan(
      static_cast<std::size_t>(std::ranges::upper_bound(syncs.bounds, slow_nanoseconds) - syncs.bounds.begin()));
  json.number("syncs", std::accumulate(syncs.counts.begin(), syncs.counts.end(), std::uint64_t{0}));
  json.number("syncs_above_16_ms", std::accumulate(slow.begin(), slow.end(), std::uint64_t{0}));
}

}  // namespace

void write_setup(const AccountingSources& sources, JsonText& json) {
  const Setup& setup = sources.setup;
  const Replica& replica = sources.replica;
  const MetricsSources& parts = sources.parts;
  const auto write_age = [&](std::string_view name, std::optional<Instant> at) {
    at ? json.number(name, (sources.now - *at).milliseconds()) : json.null(name);
  };
  json.string("version", metastore_version);
  json.object("settings", [&] {
    for (const auto& [flag, value] : setup.settings) json.string(flag, value);
  });
  json.table("ports", setup.ports, [&](const Setup::Port& port) {
    json.string("use", port.use).string("url", to_string(port.url));
    json.flag("is_local", port.url.is_unix() || is_loopback(port.url.host));
    json.flag("is_encrypted", port.url.is_encrypted()).flag("demands_certificate", port.demands_certificate);
  });
  json.array("certificates", [&] {
    for (const auto& [use, network] : {std::pair("client", parts.client_tls), std::pair("peer", parts.peer_tls)}) {
      if (network == nullptr) continue;
      for (const auto& [kind, at] : network->expiries()) {
        json.object({}, [&] {
          json.string("use", use).string("kind", kind).number("expires_ms", at.unix_nanoseconds / 1'000'000);
        });
      }
    }
  });
  json.flag("has_memory_limit", setup.has_memory_limit).flag("has_own_token", setup.has_own_token);
  json.flag("has_archive", parts.archiver != nullptr).flag("is_durable", setup.is_durable);
  json.flag("forces_new_cluster", setup.forces_new_cluster).flag("data_differs", replica.differs());
  json.flag("serves_any_origin", setup.serves_any_origin).flag("has_archive_in_data", setup.has_archive_in_data);
  json.flag("admits_clients_as_peers", setup.admits_clients_as_peers);
  json.flag("has_scrub_failed", parts.scrub != nullptr && parts.scrub->finding());
  const archive::Figures archive = parts.archiver != nullptr ? parts.archiver->figures() : archive::Figures();
  json.flag("is_archive_failing", archive.is_failing || archive.is_name_in_use);
  json.number("store_memory_bytes", replica.memory().kept());
  json.number("store_memory_limit_bytes", replica.memory().kept_max());
  json.number("history_bytes", mvcc::sums_below(replica.store().index(), "").history_bytes);
  const std::uint64_t room = parts.checkpointer != nullptr ? parts.checkpointer->room_bytes() : ample_disk_bytes;
  room < ample_disk_bytes ? json.number("disk_room_bytes", room) : json.null("disk_room_bytes");
  if (parts.log != nullptr) write_syncs(*parts.log, json);
  if (parts.process != nullptr) {
    const port::ProcessUse use = parts.process->use();
    json.number("open_files", use.descriptors).number("open_files_max", use.descriptors_max);
  }
  write_age("serving_age_ms", sources.serves_since);
  write_age("compaction_age_ms", replica.metrics().counts.compacted_at);
  write_age("backup_age_ms", sources.calls.backed_up_at());
}

}  // namespace metastore::server
