#include "sim/tools/options.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "sim/plan/profiles.h"
#include "sim/plan/words.h"

namespace metastore::sim {
namespace {

constexpr std::uint64_t members_max = 7;

/// Whether a line of the help describes this option.
bool is_described(std::string_view option, std::string_view help) {
  const std::size_t line = help.find("\n  " + std::string(option) + " ");
  return option.starts_with("-") && line != std::string_view::npos;
}

std::optional<SeedRange> parse_seeds(std::string_view text) {
  const std::size_t dots = text.find("..");
  if (dots == std::string_view::npos) return std::nullopt;
  const auto first = parse_count(text.substr(0, dots));
  const auto last = parse_count(text.substr(dots + 2));
  if (!first || !last || *first > *last) return std::nullopt;
  return SeedRange{*first, *last};
}

/// Accepts "12", "0.5", or a duration with its unit.
std::optional<Duration> parse_seconds(std::string_view text) {
  return parse_duration(std::string(text) + (text.ends_with("s") ? "" : "s"));
}

/// Sets an option that has no value. Returns false if there is no such option.
bool take_flag(Options& options, std::string_view name) {
  const std::pair<std::string_view, bool*> flags[] = {{"--calm", &options.is_calm},
                                                      {"--speed", &options.is_speed},
                                                      {"--trace", &options.is_trace_wanted},
                                                      {"--print", &options.is_trace_wanted},
                                                      {"--dump", &options.is_dump_wanted},
                                                      {"--no-oracles", &options.skips_oracles},
                                                      {"--print-plan", &options.is_plan_wanted},
                                                      {"--hashes", &options.are_hashes_wanted},
                                                      {"--twice", &options.is_twice}};
  for (const auto& [flag, place] : flags) {
    if (name == flag) return *place = true;
  }
  return false;
}

/// Keeps the option at `i` as typed, if it is one of Options::asked, and moves to its last word.
bool take_asked(Options& options, const std::vector<std::string_view>& words, std::size_t& i) {
  constexpr std::string_view flags[] = {"--elections", "--prefix", "--json", "--watch"};
  constexpr std::string_view with_values[] = {"--key", "--lease", "--slower-than", "--client", "--from", "--to"};
  const std::string_view name = words[i];
  const bool has_value = i + 1 < words.size() && (std::ranges::count(with_values, name) > 0 ||
                                                  (name == "--watch" && !words[i + 1].starts_with("--")));
  if ((!has_value && std::ranges::count(flags, name) == 0) || options.asked.contains(name)) return false;
  options.asked.emplace(name, has_value ? words[++i] : "");
  return true;
}

/// Sets an option that has a value. Returns false if there is no such option, or if the value is invalid.
bool take_value(Options& options, std::string_view name, std::string_view value) {
  if (name == "--plan") return !(options.plan_path = value).empty();
  if (name == "--profile") return find_profile(options.profile = value) != nullptr;
  if (name == "--faults") return !(options.faults_path = value).empty();
  if (name == "--with") return !(options.other_binary = value).empty();
  if (name == "--and-plan") return !(options.other_plan_path = value).empty();
  if (name == "-o") return !(options.output_path = value).empty();
  if (name == "--set") {
    options.settings.emplace_back(value);
    Plan plan = speed_plan();
    // Seeds and members have their own options.
    return read_plan(value, plan).empty() && plan.seed == speed_plan().seed && plan.members == speed_plan().members &&
           plan.newcomers == speed_plan().newcomers;
  }
  if (name == "--seeds") return (options.seeds = parse_seeds(value)).has_value();
  if (name == "--until" || name == "--cpu-seconds") {
    const std::optional<Duration> time = parse_seconds(value);
    if (name == "--until") options.until = Instant() + time.value_or(Duration());
    if (name == "--cpu-seconds") options.cpu_time_max = time.value_or(Duration());
    return time && *time > Duration();
  }
  const std::optional<std::uint64_t> number = parse_count(value);
  if (!number) return false;
  if (name == "--seed") return (options.seed = *number).has_value();
  if (name == "--until-event") {
    options.until_events.push_back(*number);
    return true;
  }
  if (*number == 0) return false;
  if (name == "--trace-event") return (options.trace_event = *number) > 0;
  if (name == "--break") return (options.break_event = *number) > 0;
  if (name == "--members") return (options.members = *number) <= members_max;
  if (name == "--seconds") return (options.seconds = *number) < 1'000'000;
  return name == "--jobs" && (options.jobs = *number) < 1'000;
}

}  // namespace

std::optional<Options> parse_options(const std::vector<std::string_view>& words, std::string_view help) {
  Options options;
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (!words[i].starts_with("-") && help.find(" DIR") != std::string_view::npos) {
      options.traces.emplace_back(words[i]);
      continue;
    }
    if (!is_described(words[i], help)) return std::nullopt;
    if (take_flag(options, words[i]) || take_asked(options, words, i)) continue;
    if (i + 1 == words.size()) return std::nullopt;
    const std::string_view name = words[i];
    const std::string_view value = words[++i];
    if (help.find(std::string(name) + " WHEN") != std::string_view::npos) {
      options.stop_at = value;
    } else if (!take_value(options, name, value)) {
      return std::nullopt;
    }
  }
  return options;
}

bool has_one_run(const Options& options) {
  if (!options.traces.empty()) return true;
  return (options.seed ? 1 : 0) + (options.is_speed ? 1 : 0) + (options.plan_path.empty() ? 0 : 1) == 1;
}

std::string name_of(const Options& options) {
  if (options.is_speed) return "the speed profile";
  return options.seed ? "seed " + std::to_string(*options.seed) : options.plan_path;
}

std::string shell_word(const std::string& word) {
  constexpr std::string_view harmless = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./=:,+@%";
  if (!word.empty() && word.find_first_not_of(harmless) == std::string::npos) return word;
  std::string out = "'";
  for (const char letter : word) out += letter == '\'' ? "'\\''" : std::string(1, letter);
  return out + "'";
}

std::string run_words(const Options& options) {
  std::string words = options.is_speed ? "--speed"
                      : options.seed   ? "--seed " + std::to_string(*options.seed)
                                       : "--plan " + shell_word(options.plan_path);
  if (!options.traces.empty())
    words = "fork " + shell_word(options.traces[0]) + " --at " + options.stop_at + " " + words;
  if (!options.faults_path.empty()) words += " --faults " + shell_word(options.faults_path);
  if (!options.profile.empty()) words += " --profile " + options.profile;
  if (options.members > 0) words += " --members " + std::to_string(options.members);
  if (options.is_calm) words += " --calm";
  for (const std::string& setting : options.settings) words += " --set " + shell_word(setting);
  return words;
}

Options with_seed(Options options, std::uint64_t seed) {
  options.seeds.reset();
  options.seed = seed;
  return options;
}

Plan drawn_plan(const Options& options) {
  Plan plan = options.is_speed ? speed_plan() : draw_plan(*options.seed, options.members, options.profile);
  if (options.is_calm) plan = without_faults(std::move(plan));
  for (const std::string& setting : options.settings) ASSERT(read_plan(setting, plan).empty());
  return plan;
}

}  // namespace metastore::sim
