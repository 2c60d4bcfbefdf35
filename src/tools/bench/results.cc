#include "tools/bench/results.h"

#include <algorithm>
#include <array>

#include "core/base/json_text.h"

namespace metastore::bench {
namespace {

constexpr std::array<std::string_view, 2> server_names = {"MetaStore", "etcd"};

/// "1.25" for 1,250. Larger numbers have fewer decimals.
std::string thousandths_text(std::uint64_t thousandths) {
  const std::size_t decimals = thousandths < 100 ? 3 : thousandths < 10'000 ? 2 : thousandths < 100'000 ? 1 : 0;
  return std::to_string(thousandths / 1'000) +
         (decimals > 0 ? "." + decimal(thousandths % 1'000, 3).substr(0, decimals) : "");
}

std::string with_commas(std::uint64_t number) {
  return number < 1'000 ? std::to_string(number) : with_commas(number / 1'000) + "," + decimal(number % 1'000, 3);
}

std::string line_of(const std::array<std::string, 6>& cells) {
  const auto padding = [&](std::size_t cell, std::size_t width) {
    return std::string(width - std::min(width, cells[cell].size()), ' ');
  };
  const std::string line = cells[0] + padding(0, 29) + cells[1] + padding(1, 9) + padding(2, 12) + cells[2] +
                           padding(3, 9) + cells[3] + padding(4, 9) + cells[4] + "  " + cells[5];
  return line.substr(0, line.find_last_not_of(' ') + 1) + "\n";
}

}  // namespace

std::string_view limit_of(Busy busy) {
  constexpr std::uint64_t saturated = 85;
  if (std::max({busy.cores, busy.client, busy.loop}) < saturated) return "";
  // With no core to spare, even a faster thread would take its time from the others.
  return busy.cores >= saturated ? "cores" : busy.loop >= busy.client ? "loop" : "client";
}

Figures median_of(std::vector<Figures> rounds) {
  const auto middle_by = [&](std::uint64_t Figures::* figure) {
    std::ranges::stable_sort(rounds, {}, figure);
    return rounds[rounds.size() / 2];
  };
  Figures median = middle_by(&Figures::per_second);
  median.p99_us = middle_by(&Figures::p99_us).p99_us;
  median.cpu_ns = middle_by(&Figures::cpu_ns).cpu_ns;
  return median;
}

std::string Results::text() const {
  std::string text = "MetaStore " + versions[0] + (versions.size() > 1 ? " beside etcd " + versions[1] : "") + ", on " +
                     std::to_string(cores) + " cores, with " + std::to_string(client_threads) + " client threads.\n" +
                     "A sync of 4 KiB takes " + thousandths_text(sync_p50_us) + " ms, with a p99 of " +
                     thousandths_text(sync_p99_us) + " ms.\n" +
                     (is_in_memory ? "The directory is in memory, so no write reaches a disk.\n\n" : "\n") +
                     line_of({"LOAD", "SERVER", "PER SECOND", "P99, ms", "CPU, us", "LIMIT"});
  for (const Row& row : rows) {
    for (std::size_t side = 0; side < row.servers.size(); ++side) {
      const Figures& figures = row.servers[side];
      text += line_of({side == 0 ? row.name : "", std::string(server_names[side]), with_commas(figures.per_second),
                       thousandths_text(figures.p99_us), thousandths_text(figures.cpu_ns), std::string(figures.limit)});
    }
    if (row.servers.size() < 2) continue;
    const auto ratio = [&](std::uint64_t Figures::* figure) {
      return thousandths_text(row.servers[0].*figure * 1'000 / std::max<std::uint64_t>(row.servers[1].*figure, 1));
    };
    text += line_of({"", "ratio", ratio(&Figures::per_second), ratio(&Figures::p99_us), ratio(&Figures::cpu_ns), ""});
  }
  return text +
         "\nCPU is the server's, for one operation. LIMIT names what was always busy: all cores, a\n"
         "thread of the client, or MetaStore's one event loop. Otherwise the load mostly waited.\n";
}

std::string Results::json() const {
  JsonText json;
  const auto by_server = [&](const auto& items, const auto& write) {
    for (std::size_t side = 0; side < items.size(); ++side) write(lower_case(server_names[side]), items[side]);
  };
  json.object("versions",
              [&] { by_server(versions, [&](const auto& name, const auto& one) { json.string(name, one); }); });
  json.number("cores", cores).number("client_threads", client_threads);
  json.flag("is_in_memory", is_in_memory).number("sync_p50_us", sync_p50_us).number("sync_p99_us", sync_p99_us);
  json.table("rows", rows, [&](const Row& row) {
    json.string("id", row.id).string("name", row.name);
    by_server(row.servers, [&](const std::string& name, const Figures& figures) {
      json.object(name, [&] {
        json.number("per_second", figures.per_second).number("p99_us", figures.p99_us).number("cpu_ns", figures.cpu_ns);
        figures.limit.empty() ? json.null("limit") : json.string("limit", figures.limit);
      });
    });
  });
  return json.line();
}

}  // namespace metastore::bench
