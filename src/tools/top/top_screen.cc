#include "tools/top/top_screen.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "core/base/text.h"
#include "tools/terminal/figures.h"

namespace metastore::tools {
namespace {

using Cells = std::vector<std::string>;

/// Longer names are cut, so that the columns stay together.
constexpr std::size_t cell_width_max = 72;

std::size_t columns_of(std::string_view text) {
  std::size_t columns = 0;
  for (; !text.empty(); text.remove_prefix(first_character(text).size)) columns += first_character(text).columns();
  return columns;
}

std::string prefix_text(const Json& row) { return text_of(row, "prefix").empty() ? "(other)" : text_of(row, "prefix"); }

/// "alice 10.0.0.7", or "alice cn=web 10.0.0.7".
std::string client_text(const Json& row) {
  const std::string user = text_of(row, "user");
  const std::string certificate = text_of(row, "certificate");
  return (user.empty() ? "" : user + " ") + (certificate.empty() ? "" : "cn=" + certificate + " ") +
         text_of(row, "address");
}

/// The load of one client or prefix on all members. Rates are in thousandths a second.
struct Rate {
  void add(const Json& row, std::uint64_t window_microseconds) {
    const auto rate = [&](const char* name) {
      return number_of(row, name) * 1'000'000 / std::max<std::uint64_t>(window_microseconds / 1'000, 1);
    };
    requests += rate("requests");
    errors += rate("errors");
    received += rate("received_bytes");
    sent += rate("sent_bytes");
    work += rate("work_bytes");
    calls += number_of(row, "requests");
    microseconds += number_of(row, "time_us");
  }
  std::uint64_t weight() const { return requests * 1'024 + received + sent + work; }
  Cells cells(const std::string& name, const Rate& total) const {
    // Rounded up, so that a rare error shows.
    return {name,
            percent_text(weight(), total.weight()),
            tenths_text((requests + 99) / 100),
            tenths_text((errors + 99) / 100),
            bytes_text(received / 1'000),
            bytes_text(sent / 1'000),
            time_text(microseconds / std::max<std::uint64_t>(calls, 1))};
  }

  std::uint64_t requests = 0;
  std::uint64_t errors = 0;
  std::uint64_t received = 0;
  std::uint64_t sent = 0;
  std::uint64_t work = 0;
  std::uint64_t calls = 0;
  std::uint64_t microseconds = 0;
};

struct TopTable {
  /// A column whose heading begins with a space is aligned at the right.
  Cells headings;
  std::multimap<std::uint64_t, Cells, std::greater<>> rows = {};
};

void append_table(std::vector<ScreenLine>& lines, const TopTable& table, std::size_t rows_max) {
  std::vector<Cells> rows = {table.headings};
  for (auto row = table.rows.begin(); row != table.rows.end() && rows.size() <= rows_max; ++row)
    rows.push_back(row->second);
  std::vector<std::size_t> widths(table.headings.size());
  for (Cells& row : rows) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      row[i] = printable(row[i]);
      if (columns_of(row[i]) > cell_width_max) row[i] = first_columns(row[i], cell_width_max - 3) + "...";
      widths[i] = std::max(widths[i], columns_of(row[i]));
    }
  }
  lines.emplace_back();
  for (const Cells& row : rows) {
    std::string text;
    for (std::size_t i = 0; i < row.size(); ++i) {
      const std::string padding(widths[i] - columns_of(row[i]), ' ');
      text += (i == 0 ? "" : "  ") + (table.headings[i].starts_with(' ') ? padding + row[i] : row[i] + padding);
    }
    lines.push_back({text.substr(0, text.find_last_not_of(' ') + 1), &row == rows.data()});
  }
}

std::string member_line(const Json& page) {
  const Json& cluster = cluster_of(page);
  const std::string leader = text_of(cluster, "leader_id");
  std::string line = name_of(page, id_of(page)) + ": ";
  line += leader.empty() ? "NO LEADER" : leader == id_of(page) ? "leader" : "follows " + name_of(page, leader);
  std::set<std::string> alarms;
  for (const Json& alarm : member_of(cluster, "alarms")) {
    // The figures of this member do not explain the alarm of another.
    const std::string raiser = text_of(alarm, "member_id");
    alarms.insert(text_of(alarm, "alarm") +
                  (raiser.empty() || raiser == id_of(page) ? "" : " from " + name_of(page, raiser)));
  }
  for (const std::string& alarm : alarms) line += ", ALARM " + alarm;
  const bool is_memory_full = member_of(cluster, "is_memory_full") == true;
  if (is_memory_full) line += ", MEMORY FULL at " + bytes_text(number_of(cluster, "memory_limit_bytes"));
  if (is_memory_full && member_of(cluster, "is_filled_by_leases") == true)
    line += " with " + std::to_string(number_of(cluster, "leases")) + " leases";
  line += ", revision " + std::to_string(number_of(cluster, "revision")) + ", " +
          bytes_text(number_of(cluster, "size_bytes"));
  if (const std::uint64_t quota = number_of(cluster, "quota_bytes"); quota > 0 && !is_memory_full) {
    line += " of " + bytes_text(quota) + " (" + percent_text(number_of(cluster, "size_bytes"), quota) + ")";
  }
  for (const char* figure : {"keys", "watchers", "connections"}) {
    line += ", " + std::string(figure) + " " + std::to_string(number_of(cluster, figure));
  }
  return line;
}

std::uint64_t bytes_of(const Json& row) { return number_of(row, "live_bytes") + number_of(row, "history_bytes"); }

Cells size_cells(const std::string& name, const Json& row, std::uint64_t total_bytes) {
  return {name, percent_text(bytes_of(row), total_bytes), std::to_string(number_of(row, "keys")),
          bytes_text(number_of(row, "live_bytes")), bytes_text(number_of(row, "history_bytes"))};
}

TopTable children_table(const Json& page) {
  TopTable table{{"LARGEST CHILDREN", " SHARE", " KEYS", " LIVE", " HISTORY"}};
  table.rows.emplace(UINT64_MAX, size_cells("(all)", page, bytes_of(page)));
  for (const Json& row : member_of(page, "children")) {
    table.rows.emplace(bytes_of(row), size_cells(text_of(row, "name"), row, bytes_of(page)));
  }
  return table;
}

TopTable largest_table(const Json& page) {
  TopTable table{{"LARGEST PREFIXES", " SHARE", " KEYS", " LIVE", " HISTORY"}};
  std::uint64_t total_bytes = 0;
  for (const Json& row : member_of(page, "largest")) total_bytes += bytes_of(row);
  for (const Json& row : member_of(page, "largest")) {
    table.rows.emplace(bytes_of(row), size_cells(prefix_text(row), row, total_bytes));
  }
  return table;
}

/// Members may have different rules. Each quota is shown as the first member with it reports it.
TopTable quotas_table(const std::vector<Json>& pages) {
  TopTable table{{"PREFIX QUOTAS", " FULL", " USED", " QUOTA", " RULE"}};
  std::set<Cells> shown;
  for (const Json& page : pages) {
    for (const Json& row : member_of(page, "quotas")) {
      const auto amount = [&](std::uint64_t number) {
        return text_of(row, "unit") == "keys" ? std::to_string(number) + " keys" : bytes_text(number);
      };
      const std::uint64_t used = number_of(row, "used");
      const std::uint64_t quota = number_of(row, "quota");
      if (quota == 0 || !shown.insert({prefix_text(row), amount(quota)}).second) continue;
      table.rows.emplace(used * 1'000'000 / quota, Cells{prefix_text(row), percent_text(used, quota), amount(used),
                                                         amount(quota), std::to_string(number_of(row, "rule"))});
    }
  }
  return table;
}

/// `list`: "clients" or "prefixes".
TopTable load_table(const std::vector<Json>& pages, const char* list, const std::string& heading) {
  const bool is_of_clients = std::string_view(list) == "clients";
  Rate total;
  std::map<std::string, Rate> rates;
  std::map<std::string, std::pair<std::uint64_t, std::string>> busiest;
  for (const Json& page : pages) {
    const std::uint64_t window = number_of(page, "window_us");
    total.add(member_of(page, "total"), window);
    for (const Json& row : member_of(page, list)) {
      const std::string name = is_of_clients ? client_text(row) : prefix_text(row);
      rates[name].add(row, window);
      for (const Json& connection : member_of(row, "connections")) {
        Rate rate;
        rate.add(connection, window);
        const std::string address = text_of(connection, "address");
        busiest[name] = std::max(busiest[name], {rate.weight(), address.substr(address.rfind(':') + 1)});
      }
    }
  }
  TopTable table{{heading, " SHARE", " REQ/S", " ERR/S", " IN/S", " OUT/S", " MEAN"}};
  if (is_of_clients) table.headings.emplace_back("BUSIEST PORT");
  for (const auto& [name, rate] : rates) {
    Cells& cells = table.rows.emplace(rate.weight(), rate.cells(name, total))->second;
    const auto& [weight, port] = busiest[name];
    if (!port.empty()) cells.push_back(port + " (" + percent_text(weight, rate.weight()) + ")");
  }
  return table;
}

TopTable watchers_table(const std::vector<Json>& pages) {
  TopTable table{{"WATCHING CLIENTS", "MEMBER", " WATCHERS", " SLOW", " REVISIONS BEHIND", " UNSENT", "KEY"}};
  for (const Json& page : pages) {
    for (const Json& row : member_of(page, "watchers")) {
      const auto figure = [&](const char* name) { return std::to_string(number_of(row, name)); };
      table.rows.emplace(
          number_of(row, "lag_revisions"),
          Cells{client_text(row), name_of(page, id_of(page)), figure("watchers"), figure("slow_watchers"),
                figure("lag_revisions"), bytes_text(number_of(row, "unsent_bytes")), text_of(row, "key")});
    }
  }
  return table;
}

TopTable slowest_table(const std::vector<Json>& pages) {
  TopTable table{{"SLOWEST REQUESTS", " TIME", "WAITED FOR", " AGO", "MEMBER", "STATUS", "CLIENT"}};
  for (const Json& page : pages) {
    for (const Json& row : member_of(page, "slowest")) {
      std::pair<std::uint64_t, std::string> longest;
      for (const char* stage : {"queue", "leader", "disk", "quorum", "apply", "answer"}) {
        longest = std::max(longest, {number_of(member_of(row, "waits_us"), stage), stage});
      }
      const std::uint64_t time = number_of(row, "time_us");
      const std::uint64_t now = number_of(cluster_of(page), "now_ms");
      table.rows.emplace(time, Cells{text_of(row, "method") + " " + text_of(row, "prefix"), time_text(time),
                                     longest.second + " " + percent_text(longest.first, time),
                                     std::to_string((now - std::min(now, number_of(row, "ended_ms"))) / 1'000) + " s",
                                     name_of(page, id_of(page)), text_of(row, "status"), client_text(row)});
    }
  }
  return table;
}

}  // namespace

std::string first_columns(std::string_view text, std::size_t columns) {
  std::size_t size = 0;
  while (size < text.size()) {
    const Character character = first_character(text.substr(size));
    if (character.columns() > columns) break;
    columns -= character.columns();
    size += character.size;
  }
  return std::string(text.substr(0, size));
}

std::vector<ScreenLine> top_screen(const std::vector<EndpointAnswer>& answers, std::size_t rows, std::size_t height) {
  std::vector<ScreenLine> lines;
  std::vector<Json> pages;
  std::set<std::string> ids;
  for (const EndpointAnswer& answer : answers) {
    if (std::string failure = failure_of(answer); !failure.empty()) {
      lines.push_back({std::move(failure)});
    } else if (Json page = parsed(answer); ids.insert(id_of(page)).second) {
      if (page.contains("cluster")) lines.push_back({printable(member_line(page))});
      pages.push_back(std::move(page));
    }
  }
  if (pages.empty()) return lines;
  std::vector<TopTable> tables;
  if (pages.front().contains("children")) {
    tables = {children_table(pages.front())};
  } else {
    const std::string span = " (" + std::to_string(number_of(pages.front(), "window_us") / 1'000'000) + " s)";
    tables = {largest_table(pages.front()), load_table(pages, "clients", "BUSIEST CLIENTS" + span),
              load_table(pages, "prefixes", "BUSIEST PREFIXES" + span), watchers_table(pages), slowest_table(pages)};
    if (TopTable quotas = quotas_table(pages); !quotas.rows.empty()) tables.insert(tables.begin(), std::move(quotas));
  }
  const auto height_with = [&](std::size_t each) {
    std::size_t sum = lines.size();
    for (const TopTable& table : tables) sum += 2 + std::min(each, table.rows.size());
    return sum;
  };
  while (rows > 1 && height_with(rows) > height) --rows;
  for (const TopTable& table : tables) append_table(lines, table, rows);
  return lines;
}

std::string top_json(const std::vector<EndpointAnswer>& answers) {
  Json all = Json::array();
  for (const EndpointAnswer& answer : answers) {
    const std::string failure = failure_of(answer);
    Json& entry = all.emplace_back(failure.empty() ? parsed(answer) : Json{{"error", failure}});
    entry["endpoint"] = answer.endpoint;
  }
  return all.dump(-1, ' ', true, Json::error_handler_t::replace) + "\n";
}

}  // namespace metastore::tools
