// `crowd`: runs each seed with and without its crowd, one seed after another, and prints the judgement.
#include <chrono>

#include "sim/crowd/judge.h"
#include "sim/tools/commands_posix.h"
#include "sim/tools/results_posix.h"
#include "sim/tools/verdict_text.h"

namespace metastore::sim {
namespace {

bool passes_with_crowd(const Options& options) {
  const auto began = std::chrono::steady_clock::now();
  const crowd::CrowdPlan plan = crowd::draw_crowd(*options.seed, options.mix);
  if (options.is_plan_wanted) {
    print_result(describe(plan));
    return true;
  }
  const crowd::CrowdPlan lone_plan = without_neighbours(plan);
  const crowd::Observed alone = run_crowd(lone_plan);
  const crowd::Observed crowded = run_crowd(plan);
  const crowd::Judgement judgement = judge(plan, crowded, alone);
  const auto took = std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::steady_clock::now() - began);
  if (options.is_trace_wanted) std::fputs(crowded.log.c_str(), stdout);

  ResultLine line = run_line(judgement.violations.empty() ? "PASS" : "FAIL", options);
  line.word("memory", plan.has_memory() ? "enough" : "short").count("limit_mib", plan.memory_bytes >> 20);
  line.count("peak_mib", crowded.memory_bytes_peak >> 20).count("kernel_mib", crowded.kernel_bytes_peak >> 20);
  line.count("neighbours", plan.neighbours).count("refused", judgement.refused).count("ended", judgement.ended);
  if (judgement.ended > 0) line.count("arrived_at_first_end", judgement.arrived_at_first_end);
  line.count("delay_ms", judgement.delay_max.milliseconds());
  line.digits("wall_seconds", milliseconds_as_seconds(took.count()));
  for (const auto& [rule, text] : judgement.violations) line.detail(rule, text, "\n  " + rule + ": " + text);
  const std::string words = "crowd --seed " + std::to_string(plan.seed) + options.mix_words;
  if (!judgement.violations.empty())
    line.detail("reproduce", "metastore-sim " + words, "\n  reproduce: ./dev sim " + words);
  print_result(line.render(options));
  return judgement.violations.empty();
}

}  // namespace

int run_crowds(const Options& options) {
  const SeedRange seeds = options.seeds ? *options.seeds : SeedRange{*options.seed, *options.seed};
  bool have_all_passed = true;
  for (std::uint64_t seed = seeds.first;; ++seed) {
    have_all_passed = passes_with_crowd(with_seed(options, seed)) && have_all_passed;
    if (seed == seeds.last) return have_all_passed ? 0 : 1;
  }
}

}  // namespace metastore::sim
