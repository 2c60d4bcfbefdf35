#include "server/accounting/pages.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>
#include <vector>

#include "core/base/json_text.h"
#include "core/base/text.h"
#include "core/base/urls.h"
#include "core/kv/authorization.h"
#include "core/kv/cost.h"
#include "core/mvcc/prefixes.h"
#include "server/accounting/setup_page.h"
#include "server/metrics/metrics_page.h"

namespace metastore::server {
namespace {

/// A page looks at so many streams of watchers, slow ones first. That keeps it near 1 ms.
constexpr std::size_t watch_streams_looked_at = 5'000;
/// A client chooses the name of a child, so a longer one is cut.
constexpr std::size_t quota_prefix_bytes_max = 1'024;

struct ClientWatchers {
  BytesView client;
  std::size_t streams = 0;
  std::size_t watchers = 0;
  std::size_t slow_watchers = 0;
  std::int64_t lag_revisions = 0;
  std::uint64_t unsent_bytes = 0;
  BytesView key;
};

std::vector<ClientWatchers> watchers_by_client(const AccountingSources& sources, std::size_t limit) {
  std::map<BytesView, ClientWatchers> clients;
  const std::int64_t next_revision = sources.replica.store().current_revision().next().value();
  for (const auto& [stream, lag] : sources.replica.calls().watches.watchers().lags(watch_streams_looked_at)) {
    const auto [client, unsent_bytes] = sources.calls.backlog_of(stream);
    // The others are steps of Lock and Election.
    if (client.empty()) continue;
    ClientWatchers& row = clients[client];
    row.client = client;
    ++row.streams;
    row.watchers += lag.watchers;
    row.slow_watchers += lag.slow_watchers;
    row.unsent_bytes += unsent_bytes;
    if (lag.last == nullptr || next_revision - lag.last->next.value() <= row.lag_revisions) continue;
    row.lag_revisions = next_revision - lag.last->next.value();
    row.key = BytesView(lag.last->key).substr(0, mvcc::row_prefix_bytes_max);
  }
  std::vector<ClientWatchers> rows;
  for (const auto& [client, row] : clients) rows.push_back(row);
  // The clients make it a total order.
  std::ranges::sort(rows, [](const ClientWatchers& a, const ClientWatchers& b) {
    return std::tie(b.lag_revisions, b.watchers, a.client) < std::tie(a.lag_revisions, a.watchers, b.client);
  });
  rows.resize(std::min(rows.size(), limit));
  return rows;
}

class AccountingWriter {
 public:
  AccountingWriter(const AccountingSources& sources, const port::AccountingQuery& query)
      : sources_(sources), replica_(sources.replica), query_(query) {}

  std::string page() {
    using Page = port::AccountingQuery::Page;
    json_.object({}, [this] {
      if (query_.page == Page::cluster) write_cluster();
      if (query_.page == Page::keys) write_keys();
      if (query_.page == Page::leases) write_leases();
      if (query_.page == Page::top) write_top();
      if (query_.page == Page::rates) write_rates();
      if (query_.page != Page::setup) return;
      json_.object("cluster", [this] { write_cluster(); });
      write_setup(sources_, json_);
    });
    return json_.take();
  }

 private:
  void write_time(std::string_view name, Instant at) {
    json_.number(name, (sources_.wall_now.unix_nanoseconds - (sources_.now - at).nanoseconds()) / 1'000'000);
  }
  void write_id(std::string_view name, MemberId id) {
    id == MemberId() ? json_.null(name) : json_.string(name, hexadecimal(id.value()));
  }
  void write_sums(const mvcc::Sums& sums) {
    json_.number("keys", sums.keys);
    json_.number("live_bytes", sums.live_bytes);
    json_.number("history_bytes", sums.history_bytes);
  }
  void write_client(BytesView label) {
    const api::ClientParts client(label);
    json_.string("user", client.user);
    json_.string("certificate", client.certificate);
    json_.string("address", client.address);
  }
  void write_cost(const api::Load& load) {
    json_.number("received_bytes", load.received_bytes);
    json_.number("sent_bytes", load.sent_bytes);
    json_.number("time_us", load.nanoseconds / 1'000);
  }
  void write_load(const api::Load& load) {
    json_.number("requests", load.requests);
    json_.number("errors", load.errors);
    json_.number("work_bytes", load.work_bytes);
    write_cost(load);
  }

  void write_member(const Member& member, const ReplicaStatus& status) {
    const auto write_url = [this](const std::string& url) { json_.string({}, url); };
    const bool is_self = member.id == replica_.config().member;
    write_id("id", member.id);
    json_.string("name", member.name);
    json_.array("peer_urls", member.peer_urls, write_url);
    json_.array("client_urls", member.client_urls, write_url);
    json_.flag("is_learner", member.is_learner);
    const Members& members = replica_.members();
    write_id("replaces_id", members.is_successor(member.id) ? members.replacement()->former : MemberId());
    json_.flag("is_connected", is_self || sources_.peers.is_connected(member.id));
    const std::vector<raft::PeerStatus> peers = replica_.peers();
    const auto peer = std::ranges::find(peers, member.id, &raft::PeerStatus::id);
    json_.flag("receives_snapshot", peer != peers.end() && peer->is_snapshotted);
    if (!is_self && peer == peers.end()) {
      json_.null("lag_entries");
      return;
    }
    const LogIndex reached = is_self ? status.applied_index : peer->match_index;
    json_.number("lag_entries", status.commit_index.value() - std::min(reached, status.commit_index).value());
  }

  void write_cluster() {
    const ReplicaStatus status = replica_.status();
    write_time("now_ms", sources_.now);
    json_.string("cluster_id", hexadecimal(replica_.config().cluster.value()));
    write_id("member_id", replica_.config().member);
    write_id("leader_id", status.leader);
    json_.number("term", status.term.value());
    json_.number("revision", status.revision.value());
    json_.number("compact_revision", std::max<std::int64_t>(replica_.store().compact_revision().value(), 0));
    json_.number("commit_index", status.commit_index.value());
    json_.number("applied_index", status.applied_index.value());
    json_.number("size_bytes", status.size_bytes);
    json_.number("size_in_use_bytes", status.size_in_use_bytes);
    status.quota_bytes < 0 ? json_.null("quota_bytes") : json_.number("quota_bytes", status.quota_bytes);
    json_.number("keys", replica_.store().live_keys());
    json_.number("leases", replica_.lessor().size());
    json_.number("watchers", replica_.calls().watches.watchers().size());
    json_.number("connections", sources_.connections);
    json_.number("proposals_pending", replica_.proposals_pending());
    json_.number("memory_limit_bytes", replica_.memory().limit_bytes());
    const ReplicaCounts counts = replica_.metrics().counts;
    json_.flag("sends_clients_away", replica_.sends_clients_away());
    json_.number("step_downs", counts.step_downs);
    json_.number("handovers", counts.handovers);
    json_.flag("is_memory_full", replica_.is_memory_full() || replica_.memory().is_crowded());
    json_.flag("is_filled_by_leases", kv::is_filled_by_leases(replica_.applier()));
    json_.object("memory_bytes", [&] {
      for (std::size_t use = 0; use < use_names.size(); ++use)
        json_.number(use_names[use], replica_.memory().charged(static_cast<Use>(use)));
    });
    json_.flag("is_auth_enabled", replica_.accounts().is_enabled());
    json_.table("alarms", status.alarms, [&](const kv::Alarm& alarm) {
      json_.string("alarm", name(alarm.type));
      write_id("member_id", alarm.member);
    });
    json_.table("members", replica_.members().all(), [&](const auto& entry) { write_member(entry.second, status); });
  }

  void write_keys() {
    const mvcc::Store& store = replica_.store();
    const mvcc::TreeLevel level = query_.is_by_key
                                      ? mvcc::children_of(store.index(), query_.prefix, query_.from, query_.limit)
                                      : mvcc::largest_children(store.index(), query_.prefix, query_.limit);
    json_.string("prefix", url_encoded(query_.prefix));
    json_.number("revision", store.current_revision().value());
    json_.flag("is_compacting", !store.is_compacted() || !store.is_counted());
    write_sums(mvcc::sums_below(store.index(), query_.prefix));
    json_.table("children", level.children, [&](const mvcc::TreeNode& child) {
      json_.string("name", url_encoded(child.name));
      json_.flag("is_prefix", child.is_prefix);
      write_sums(child.sums);
    });
    json_.flag("is_complete", !level.next && query_.from <= query_.prefix);
    level.next&& query_.is_by_key ? json_.string("next", url_encoded(*level.next)) : json_.null("next");
  }

  void write_leases() {
    struct Row {
      std::string id;
      std::int64_t ttl_seconds = 0;
      std::size_t keys = 0;
      std::vector<BytesView> first_keys = {};
    };
    std::vector<Row> rows;
    std::optional<std::string> next;
    std::size_t bytes = 0;
    replica_.lessor().visit_from(LeaseId(query_.first_lease), [&](LeaseId lease, std::int64_t ttl, const auto& keys) {
      const auto bits = static_cast<std::uint64_t>(lease.value());
      const std::string id = lease.value() < 0 ? "-" + hexadecimal(-bits) : hexadecimal(bits);
      if (rows.size() == query_.limit || bytes >= mvcc::level_bytes_max) next = id;
      if (next.has_value()) return false;
      std::vector<BytesView>& first = rows.emplace_back(Row{id, ttl, keys.size()}).first_keys;
      for (auto key = keys.begin(); key != keys.end() && first.size() < 10 && bytes < mvcc::level_bytes_max; ++key) {
        bytes += first.emplace_back(*key).size();
      }
      return true;
    });
    json_.number("count", replica_.lessor().size());
    next ? json_.string("next", *next) : json_.null("next");
    json_.table("leases", rows, [&](const Row& row) {
      json_.string("id", row.id);
      json_.number("ttl_seconds", row.ttl_seconds);
      json_.number("keys", row.keys);
      json_.array("first_keys", row.first_keys, [&](BytesView key) { json_.string({}, url_encoded(key)); });
    });
  }

  void write_slow_call(const api::SlowCall& call) {
    const std::string_view path = kv::path(call.method);
    write_time("ended_ms", call.ended);
    json_.string("method", path.substr(path.rfind('/') + 1));
    json_.string("prefix", url_encoded(call.prefix.view()));
    write_client(call.client.view());
    json_.string("status", status_name(call.status));
    write_cost(call.load);
    json_.object("waits_us", [&] {
      // Rounded so that they add up.
      Duration sum;
      const auto write = [&](std::string_view stage, Duration time) {
        json_.number(stage, (sum + time).microseconds() - sum.microseconds());
        sum = sum + time;
      };
      write("queue", call.waits.queue);
      write("leader", call.waits.leader);
      write("disk", call.waits.disk);
      write("quorum", call.waits.quorum);
      write("apply", call.waits.apply);
      write("answer", call.waits.answer);
    });
  }

  void write_quotas() {
    const std::vector<mvcc::QuotaRule>& rules = replica_.config().prefix_quotas;
    std::vector<mvcc::QuotaUse> rows;
    for (const mvcc::QuotaRule& rule : rules) {
      for (const mvcc::QuotaUse& row : replica_.quota_usage().fullest(rule, query_.limit)) rows.push_back(row);
    }
    const auto number_of = [&](const mvcc::QuotaUse& row) { return row.rule - rules.data() + 1; };
    // The rules and the prefixes make it a total order.
    std::ranges::sort(rows, {}, [&](const mvcc::QuotaUse& row) {
      return std::tuple(-row.used * 1'000'000 / row.rule->limit, number_of(row), row.prefix);
    });
    rows.resize(std::min<std::size_t>(rows.size(), query_.limit));
    json_.table("quotas", rows, [&](const mvcc::QuotaUse& row) {
      json_.string("prefix", url_encoded(row.prefix.substr(0, quota_prefix_bytes_max)));
      json_.number("rule", number_of(row));
      json_.string("unit", row.rule->counts_keys ? "keys" : "bytes");
      json_.number("used", row.used);
      json_.number("quota", row.rule->limit);
    });
  }

  void write_top() {
    const api::LoadReport report = sources_.calls.ledger().report(sources_.now, query_.window, query_.limit);
    json_.object("cluster", [this] { write_cluster(); });
    json_.number("window_us", report.window.microseconds());
    json_.object("total", [&] { write_load(report.total); });
    json_.table("largest", mvcc::largest_prefixes(replica_.store().index(), query_.limit), [&](const auto& row) {
      json_.string("prefix", url_encoded(row.name));
      write_sums(row.sums);
    });
    write_quotas();
    json_.table("clients", report.clients, [&](const api::ClientLoad& client) {
      write_client(client.host.name);
      write_load(client.host.load);
      json_.table("connections", client.connections, [&](const api::NamedLoad& connection) {
        json_.string("address", api::ClientParts(connection.name).address);
        write_load(connection.load);
      });
    });
    json_.table("prefixes", report.prefixes, [&](const api::NamedLoad& row) {
      json_.string("prefix", url_encoded(row.name));
      write_load(row.load);
    });
    json_.table("watchers", watchers_by_client(sources_, query_.limit), [&](const ClientWatchers& row) {
      write_client(row.client);
      json_.number("streams", row.streams);
      json_.number("watchers", row.watchers);
      json_.number("slow_watchers", row.slow_watchers);
      json_.number("lag_revisions", row.lag_revisions);
      json_.number("unsent_bytes", row.unsent_bytes);
      json_.string("key", url_encoded(row.key));
    });
    json_.table("slowest", report.slowest, [&](const api::SlowCall& call) { write_slow_call(call); });
  }

  void write_rates() {
    sources_.calls.ledger().advance(sources_.now);
    const std::deque<api::Second>& past = sources_.calls.ledger().rates().past();
    const std::int64_t count = std::min<std::int64_t>(std::ssize(past), query_.window.milliseconds() / 1'000);
    const std::vector<api::Second> seconds(past.end() - count, past.end());
    const auto write_own = [&](std::string_view name, std::uint64_t api::Second::* figure) {
      json_.array(name, seconds, [&](const api::Second& second) { json_.number({}, second.*figure); });
    };
    const auto write_of_load = [&](std::string_view name, std::uint64_t api::Load::* figure) {
      json_.array(name, seconds, [&](const api::Second& second) { json_.number({}, second.load.*figure); });
    };
    write_time("end_ms", sources_.calls.ledger().rates_end());
    json_.number("step_ms", 1'000);
    write_own("reads", &api::Second::reads);
    write_own("writes", &api::Second::writes);
    write_of_load("requests", &api::Load::requests);
    write_of_load("errors", &api::Load::errors);
    write_of_load("received_bytes", &api::Load::received_bytes);
    write_of_load("sent_bytes", &api::Load::sent_bytes);
    write_own("p50_us", &api::Second::p50_microseconds);
    write_own("p99_us", &api::Second::p99_microseconds);
    write_own("max_us", &api::Second::max_microseconds);
  }

  const AccountingSources& sources_;
  const Replica& replica_;
  const port::AccountingQuery& query_;
  JsonText json_;
};

}  // namespace

auth::Caller identified(const Replica& replica, auth::Caller caller, Instant now) {
  if (replica.accounts().is_outdated(caller)) return {auth::Caller::Kind::bad_token};
  if (caller.kind != auth::Caller::Kind::token) return caller;
  const BytesView user = replica.applier().tokens().user_of(caller.name.view(), now - replica.config().token_ttl);
  return user.empty() ? auth::Caller{auth::Caller::Kind::bad_token} : auth::Caller::user(user);
}

Result<std::string> accounting_page(const AccountingSources& sources, const port::AccountingQuery& query,
                                    const auth::Caller& caller) {
  const Replica& replica = sources.replica;
  const auth::Caller user = identified(replica, caller, sources.now);
  if (query.page == port::AccountingQuery::Page::user) {
    if (user.kind == auth::Caller::Kind::bad_token) return ErrorCode::invalid_auth_token;
    JsonText json;
    json.object({}, [&] { json.string("user", url_encoded(user.name.view())); });
    return json.take();
  }
  // The other pages tell of all keys, as a snapshot does.
  const auto denial = kv::denial(replica.accounts(), replica.lessor(), user, kv::SnapshotRequest{});
  if (denial.has_value()) return *denial;
  return AccountingWriter(sources, query).page();
}

std::string heaviest_metrics(const AccountingSources& sources, std::size_t limit) {
  MetricsPage page;
  const std::vector<mvcc::TreeNode> largest = mvcc::largest_prefixes(sources.replica.store().index(), limit);
  const auto write_sums = [&](std::string_view name, std::string_view help, std::int64_t mvcc::Sums::* figure) {
    page.gauge(name, help);
    for (const mvcc::TreeNode& row : largest) page.sample(row.sums.*figure, {{"prefix", url_encoded(row.name)}});
  };
  write_sums("metastore_prefix_keys", "Keys of the largest prefixes.", &mvcc::Sums::keys);
  write_sums("metastore_prefix_live_bytes", "Bytes of the current keys and values in the largest prefixes.",
             &mvcc::Sums::live_bytes);
  write_sums("metastore_prefix_history_bytes", "Bytes of older revisions in the largest prefixes.",
             &mvcc::Sums::history_bytes);

  const api::LoadReport report = sources.calls.ledger().report(sources.now, Duration::seconds(60), limit);
  const auto milliseconds = static_cast<std::uint64_t>(std::max<std::int64_t>(report.window.milliseconds(), 60'000));
  const auto write_load = [&](std::string_view of_prefix, std::string_view of_client, std::string_view help,
                              const auto& figure) {
    page.gauge(of_prefix, help);
    for (const api::NamedLoad& row : report.prefixes) {
      page.sample(figure(row.load) * 60'000 / milliseconds, {{"prefix", url_encoded(row.name)}});
    }
    page.gauge(of_client, help);
    for (const api::ClientLoad& row : report.clients) {
      const api::ClientParts client(row.host.name);
      page.sample(figure(row.host.load) * 60'000 / milliseconds,
                  {{"address", client.address}, {"certificate", client.certificate}, {"user", client.user}});
    }
  };
  write_load("metastore_prefix_requests_per_minute", "metastore_client_requests_per_minute",
             "Requests in the last minute, for the heaviest prefixes or clients.",
             [](const api::Load& load) { return load.requests; });
  write_load("metastore_prefix_bytes_per_minute", "metastore_client_bytes_per_minute",
             "Bytes received and sent in the last minute, for the heaviest prefixes or clients.",
             [](const api::Load& load) { return load.received_bytes + load.sent_bytes; });
  return page.take();
}

}  // namespace metastore::server
