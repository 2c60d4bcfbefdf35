#include "api/accounting/ledger.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "api/accounting/labels.h"
#include "core/mvcc/hash.h"
#include "core/mvcc/prefixes.h"

namespace metastore::api {
namespace {

using LoadsByName = std::map<BytesView, Load>;

void keep_slowest(std::vector<SlowCall>& calls, std::size_t limit) {
  // This is not a total order, but only people see it.
  std::ranges::sort(calls, std::ranges::greater(), [](const SlowCall& call) { return call.load.nanoseconds; });
  calls.resize(std::min(calls.size(), limit));
}

std::vector<NamedLoad> heaviest_of(const LoadsByName& loads, std::size_t limit) {
  std::vector<NamedLoad> rows;
  for (const auto& [name, load] : loads) {
    if (load.weight() > 0) rows.push_back({std::string(name), load});
  }
  keep_heaviest(rows, limit);
  return rows;
}

/// Takes the load of each prefix that deserves a row out of its parent's.
LoadsByName disjoint_rows(const LoadsByName& loads, const Load& all) {
  std::vector<const LoadsByName::value_type*> order;
  for (const auto& entry : loads) order.push_back(&entry);
  // Parents come before their children, and heavy children before light ones. The names make it a total order.
  std::ranges::sort(order, {}, [](const auto* entry) {
    return std::tuple(std::ranges::count(entry->first, '/'), UINT64_MAX - entry->second.weight(), entry->first);
  });
  LoadsByName rows = {{"", all}};
  for (const auto* entry : order) {
    const auto& [prefix, load] = *entry;
    const auto parent = rows.find(parent_prefix(prefix));
    if (parent == rows.end() || !mvcc::deserves_row(prefix, load.weight(), parent->second.weight())) continue;
    parent->second -= load;
    rows.emplace(prefix, load);
  }
  return rows;
}

}  // namespace

Label Ledger::prefix_of(BytesView key) {
  const BytesView prefix = row_prefix(key);
  const std::uint64_t hash = mvcc::hash_of(prefix);
  Run& run = prefix_runs_[hash % runs];
  if (prefix != run.name.view()) end_prefix_run(run).name = Bytes::copy_of(prefix);
  return {run.name, hash};
}

Ledger::Run& Ledger::end_client_run(Run& run) {
  if (run.load == Load()) return run;
  slices_.back().total += run.load;
  // A call that is canceled before it is submitted has no label.
  if (!run.name.empty()) {
    connections_.add(run.name.view(), run.load);
    hosts_.add(without_port(run.name.view()), run.load);
  }
  run.load = {};
  return run;
}

Ledger::Run& Ledger::end_prefix_run(Run& run) {
  if (run.load == Load()) return run;
  slices_.back().of_keys += run.load;
  for (BytesView prefix = run.name.view(); !prefix.empty(); prefix = parent_prefix(prefix)) {
    prefixes_.add(prefix, run.load);
  }
  run.load = {};
  return run;
}

void Ledger::add_slow(SlowCall call) {
  std::vector<SlowCall>& slowest = slices_.back().slowest;
  slowest.push_back(std::move(call));
  if (slowest.size() < 2 * slice_slow_calls) return;
  keep_slowest(slowest, slice_slow_calls);
  slow_nanoseconds_ = slowest.back().load.nanoseconds + 1;
}

void Ledger::summarize() {
  for (Run& run : client_runs_) end_client_run(run);
  for (Run& run : prefix_runs_) end_prefix_run(run);
  Slice& slice = slices_.back();
  slice.hosts = hosts_.heaviest(slice_rows);
  slice.connections = connections_.heaviest(slice_rows);
  slice.prefixes = prefixes_.heaviest(slice_rows);
  keep_slowest(slice.slowest, slice_slow_calls);
}

void Ledger::end_seconds(Instant now) {
  const std::int64_t seconds = (now - second_ends_).milliseconds() / 1'000 + 1;
  second_ends_ = second_ends_ + Duration::seconds(seconds);
  rates_.end_seconds(seconds);
  const std::int64_t number = (now - began_).milliseconds() / 1'000 / slice_seconds;
  if (number == slices_.back().number) return;
  summarize();
  for (Tally* tally : {&hosts_, &connections_, &prefixes_}) tally->clear();
  slow_nanoseconds_ = slow_nanoseconds_min;
  slices_.push_back({.number = number});
  while (slices_.front().number < number - accounted_seconds / slice_seconds) slices_.pop_front();
}

LoadReport Ledger::report(Instant now, Duration window, std::size_t limit) {
  summarize();
  const std::int64_t first = std::max<std::int64_t>((now - began_ - window).milliseconds(), 0) / 1'000 / slice_seconds;
  LoadReport report{.window = now - began_ - Duration::seconds(first * slice_seconds)};
  LoadsByName hosts;
  LoadsByName connections;
  LoadsByName prefixes;
  Load of_keys;
  for (const Slice& slice : slices_) {
    if (slice.number < first) continue;
    report.total += slice.total;
    of_keys += slice.of_keys;
    for (const NamedLoad& row : slice.hosts) hosts[row.name] += row.load;
    for (const NamedLoad& row : slice.connections) connections[row.name] += row.load;
    for (const NamedLoad& row : slice.prefixes) prefixes[row.name] += row.load;
    report.slowest.append_range(slice.slowest);
  }
  keep_slowest(report.slowest, limit);
  report.prefixes = heaviest_of(disjoint_rows(prefixes, of_keys), limit);
  for (NamedLoad& host : heaviest_of(hosts, limit)) {
    LoadsByName own;
    for (auto one = connections.lower_bound(host.name); one != connections.end() && one->first.starts_with(host.name);
         ++one) {
      if (without_port(one->first) == host.name) own.insert(*one);
    }
    report.clients.push_back({std::move(host), heaviest_of(own, 3)});
  }
  return report;
}

}  // namespace metastore::api
