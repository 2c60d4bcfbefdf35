#include "sim/tools/swarm_table.h"

#include <algorithm>
#include <numeric>
#include <optional>

#include "sim/plan/words.h"

namespace metastore::sim {
namespace {

constexpr std::size_t count_width = 12;

std::string row(const std::string& count, std::string_view name, std::string_view remark) {
  return std::string(count_width - std::min(count_width, count.size()), ' ') + count + "  " + std::string(name) +
         std::string(remark) + "\n";
}

/// An excuse need not be used.
bool is_missed(const std::pair<const std::string, std::uint64_t>& count) {
  return count.second == 0 && !count.first.starts_with("excuse: ");
}

std::uint64_t number(std::string_view text) { return parse_count(text).value_or(0); }

}  // namespace

std::string SwarmTable::lines_of(std::uint64_t seed, const Report& report) {
  std::string lines;
  for (const auto& [name, count] : report.counts.rows()) lines += "COUNT " + std::to_string(count) + " " + name + "\n";
  lines += "OPS " + std::to_string(report.operations) + " " + std::to_string(report.simulated.milliseconds()) + "\n";
  lines += "HASH " + std::to_string(seed) + " " + report.hash + "\n";
  if (!report.recovery) return lines;
  return lines + "RECOVERY " + std::to_string(RecoveryTable::column_of(report)) + " " +
         std::to_string(RecoveryTable::timeouts_permille(*report.recovery)) + "\n";
}

bool SwarmTable::add(std::string_view line) {
  const auto take_word = [&line] {
    const std::string_view word = line.substr(0, line.find(' '));
    line.remove_prefix(std::min(word.size() + 1, line.size()));
    return word;
  };
  const std::string_view kind = take_word();
  const std::uint64_t value = number(take_word());
  if (kind == "COUNT") {
    counts_[std::string(line)] += value;
  } else if (kind == "OPS") {
    operations_.push_back(value);
    simulated_ms_ += number(line);
  } else if (kind == "HASH") {
    hashes_[value] = line;
  } else if (kind == "RECOVERY") {
    recoveries_.add(value, number(line));
  } else {
    return false;
  }
  return true;
}

std::uint64_t SwarmTable::zeros() const {
  return static_cast<std::uint64_t>(
      std::count_if(counts_.begin(), counts_.end(), [](const auto& count) { return is_missed(count); }));
}

std::string SwarmTable::hashes() const {
  std::string text;
  for (const auto& [seed, hash] : hashes_) text += "seed=" + std::to_string(seed) + " hash=" + hash + "\n";
  return text;
}

std::string SwarmTable::rows() const {
  std::string text;
  for (const auto& [name, count] : counts_)
    text += row(std::to_string(count), name, is_missed({name, count}) ? "  <- never" : "");
  return text + recoveries_.text();
}

void SwarmTable::add_totals(ResultLine& line, bool with_hashes) const {
  std::vector<std::uint64_t> sorted = operations_;
  std::sort(sorted.begin(), sorted.end());
  const std::uint64_t all = std::accumulate(sorted.begin(), sorted.end(), std::uint64_t{0});
  const std::uint64_t median = sorted.empty() ? 0 : sorted[sorted.size() / 2];
  JsonText& json =
      line.count("ops", all).count("median_ops", median).count("sim_hours", simulated_ms_ / 3'600'000).json;
  json.table("counters", counts_, [&](const auto& one) { json.string("name", one.first).number("count", one.second); });
  if (!with_hashes) return;
  json.table("hashes", hashes_, [&](const auto& one) { json.number("seed", one.first).string("hash", one.second); });
}

}  // namespace metastore::sim
