#include "sim/tools/options.h"

#include <span>
#include <utility>

#include "core/base/assert.h"
#include "sim/plan/words.h"

namespace metastore::sim {
namespace {

constexpr std::uint64_t members_max = 7;

std::optional<SeedRange> parse_seeds(std::string_view text) {
  const std::size_t dots = text.find("..");
  if (dots == std::string_view::npos) return std::nullopt;
  const auto first = parse_count(text.substr(0, dots));
  const auto last = parse_count(text.substr(dots + 2));
  if (!first || !last || *first > *last) return std::nullopt;
  return SeedRange{*first, *last};
}

std::string path_flag(cli::Arguments& flags, std::string_view name) {
  flags.demand(!flags.has(name) || !flags.text(name).empty(), name, "the name of a file");
  return flags.text(name);
}

void read_which_run(cli::Arguments& flags, Options& options) {
  if (flags.has("seed")) options.seed = flags.number("seed");
  options.seeds = parse_seeds(flags.text("seeds"));
  flags.demand(options.seeds || !flags.has("seeds"), "seeds", "a rising range, such as 1..100");
  options.is_speed = flags.is_on("speed");
  options.plan_path = path_flag(flags, "plan");
  const int runs = flags.has("seed") + flags.has("plan") + options.is_speed;
  if (flags.command->name == "crowd") {
    if (flags.has("seed") == flags.has("seeds")) flags.refuse("name the runs with either --seed or --seeds");
  } else if (runs != 1 && flags.operands.empty() && flags.command->name != "swarm") {
    flags.refuse("name one run, with --seed, --plan or --speed");
  }
  if (runs > 0 && !flags.operands.empty() && flags.command->name == "shrink")
    flags.refuse("name either a run or traces");
  for (const char* name : {"members", "profile", "calm", "set", "print-plan"}) {
    if (flags.has("plan") && flags.has(name))
      flags.refuse(std::string("--") + name + " does not work with --plan, whose file has all settings");
  }
  options.members = flags.number("members", 1, members_max);
  options.profile = flags.text("profile");
  options.is_calm = flags.is_on("calm");
  options.settings = flags.all("set");
  for (const std::string& setting : options.settings) {
    const Plan fixed = speed_plan();
    Plan plan = fixed;
    if (const std::string wrong = read_plan(setting, plan); !wrong.empty()) flags.refuse("--set: " + wrong);
    if (plan.seed != fixed.seed || plan.members != fixed.members || plan.newcomers != fixed.newcomers)
      flags.refuse("--set cannot change the seed, the members or the newcomers; use --seed or --members");
  }
}

/// The place of the flag's value among `names`.
template <typename Kind>
std::optional<Kind> kind_flag(cli::Arguments& flags, std::string_view name, std::span<const std::string_view> names) {
  if (!flags.has(name)) return std::nullopt;
  std::string wanted;
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (names[i] == flags.text(name)) return static_cast<Kind>(i);
    wanted += (i == 0 ? "" : i + 1 == names.size() ? " or " : ", ") + std::string(names[i]);
  }
  flags.demand(false, name, wanted);
  return std::nullopt;
}

void read_mix(cli::Arguments& flags, Options& options) {
  crowd::Mix& mix = options.mix;
  if (flags.has("memory-mib")) mix.memory_mib = flags.number("memory-mib", 128, 65'536);
  if (flags.has("neighbours")) mix.neighbours = flags.number("neighbours", 0, 20'000);
  if (flags.has("value-bytes")) mix.value_bytes = flags.number("value-bytes", 200'000, 1'570'000);
  mix.pace = kind_flag<crowd::Pace>(flags, "pace", std::span(crowd::pace_names).first(3));
  mix.work = kind_flag<crowd::Work>(flags, "work", std::span(crowd::work_names).first(5));
  mix.route = kind_flag<crowd::Route>(flags, "route", crowd::route_names);
  mix.special_case = kind_flag<crowd::Case>(flags, "case", crowd::case_names);
  for (const std::string name : {"case", "memory-mib", "neighbours", "value-bytes", "pace", "work", "route"}) {
    if (!flags.has(name)) continue;
    if (name != "case" && flags.has("case")) flags.refuse("--" + name + " does not work with --case");
    options.mix_words += " --" + name + " " + flags.text(name);
  }
}

void read_trace_flags(cli::Arguments& flags, Options& options) {
  options.traces = flags.operands;
  options.stop_at = flags.text(flags.command->name == "replay" ? "until" : "at");
  options.break_event = flags.number("break", 1);
  options.is_dump_wanted = flags.is_on("dump");
  options.skips_oracles = flags.is_on("no-oracles");
  options.follows = flags.is_on("follow");
  options.keep_path = path_flag(flags, "keep-dir");
  options.metrics_path = path_flag(flags, "metrics-file");
  for (const char* name : {"keep-dir", "metrics-file"}) {
    if (flags.has(name) && !options.follows) flags.refuse(std::string("--") + name + " needs --follow");
  }
  for (const char* name : {"until", "dump", "break", "no-oracles"}) {
    if (flags.has(name) && options.follows) flags.refuse(std::string("--") + name + " does not work with --follow");
  }
  options.faults_path = path_flag(flags, "faults");
  for (const char* name : {"key", "lease", "lock", "watch", "slower-than", "client", "from", "to"}) {
    flags.demand(flags.all(name).size() <= 1, name, "given only once");
    if (flags.has(name)) options.asked.emplace(std::string("--") + name, flags.text(name));
  }
  for (const char* name : {"elections", "prefix"}) {
    if (flags.is_on(name)) options.asked.emplace(std::string("--") + name, "");
  }
}

}  // namespace

Options options_of(cli::Arguments& flags) {
  Options options;
  read_which_run(flags, options);
  read_mix(flags, options);
  read_trace_flags(flags, options);
  if (flags.has("until") && flags.command->name != "replay")
    options.until = Instant() + flags.duration("until", "1ns", "10000d");
  options.is_trace_wanted = flags.is_on("trace") || flags.is_on("print");
  options.writes_json = flags.writes_json();
  options.is_plan_wanted = flags.is_on("print-plan");
  options.are_hashes_wanted = flags.is_on("hashes");
  for (const std::string& event : flags.all("until-event")) options.until_events.push_back(*parse_count(event));
  options.trace_event = flags.number("trace-event", 1);
  options.output_path = path_flag(flags, "output");
  options.is_twice = flags.is_on("twice");
  if (flags.has("seconds")) options.seconds = flags.duration("seconds", "1s", "10000d").milliseconds() / 1'000;
  options.jobs = flags.number("jobs", 1, 999);
  options.other_binary = path_flag(flags, "with");
  options.other_plan_path = path_flag(flags, "and-plan");
  if (flags.has("cpu-seconds")) options.cpu_time_max = flags.duration("cpu-seconds", "1us", "10000d");
  for (const char* name : {"print-plan", "hashes", "until-event", "dump"}) {
    if (options.writes_json && flags.has(name) && flags.command->name != "swarm")
      flags.refuse(std::string("--") + name + " has its own output format; leave out -w json");
  }
  return options;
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
