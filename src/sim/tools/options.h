// The flags of the simulator's commands as typed values. cli/table.cc says which command takes which flag.
#ifndef METASTORE_SIM_TOOLS_OPTIONS_H_
#define METASTORE_SIM_TOOLS_OPTIONS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/arguments.h"
#include "core/base/time.h"
#include "sim/crowd/plan.h"
#include "sim/plan/plan.h"

namespace metastore::sim {

/// From `first` to `last`, both included.
struct SeedRange {
  std::uint64_t first = 0;
  std::uint64_t last = 0;
};

struct Options {
  // What to run: a seed, a range of seeds, the fixed profile, or a scenario.
  std::optional<std::uint64_t> seed;
  std::optional<SeedRange> seeds;
  bool is_speed = false;
  std::string plan_path;
  std::uint64_t members = 0;  ///< 0 means as drawn.
  std::string profile;        ///< "" means as drawn.
  bool is_calm = false;
  std::vector<std::string> settings;  ///< "name=value", replacing drawn values.

  // How far to run, and what to print.
  Instant until = Instant::never();
  bool is_trace_wanted = false;
  bool writes_json = false;
  bool is_plan_wanted = false;
  bool are_hashes_wanted = false;
  std::vector<std::uint64_t> until_events;  ///< Rising.
  std::uint64_t trace_event = 0;            ///< The event to trace; 0 for none.
  std::string output_path;                  ///< "" lets the command choose.

  // For recordings.
  std::vector<std::string> traces;  ///< Their directories.
  std::string stop_at;              ///< --until or --at, as typed.
  std::uint64_t break_event = 0;
  bool is_dump_wanted = false;
  bool skips_oracles = false;
  bool follows = false;
  std::string keep_path;
  std::string metrics_path;
  std::string faults_path;
  std::map<std::string, std::string, std::less<>> asked;  ///< The question of `explain`, --from and --to, as typed.

  // For crowds.
  crowd::Mix mix;
  std::string mix_words;  ///< The flags that gave `mix`, each after a space.

  // For commands with several runs.
  bool is_twice = false;
  std::optional<std::uint64_t> seconds;  ///< Real time for all runs together.
  std::uint64_t jobs = 0;                ///< 0 means one for each core.
  std::string other_binary;              ///< To compare with.
  std::string other_plan_path;

  Duration cpu_time_max = Duration::seconds(300);  ///< For one run.
};

/// Notes mistakes in `flags`.
Options options_of(cli::Arguments& flags);

/// "seed 5", or the path of its file.
std::string name_of(const Options& options);
/// Quotes the word for a shell if necessary.
std::string shell_word(const std::string& word);
/// The options that repeat the run, for a shell: "--seed 5 --members 3".
std::string run_words(const Options& options);
/// The run of this seed, with the same options otherwise.
Options with_seed(Options options, std::uint64_t seed);

/// Requires: there is a seed, or it is the fixed profile.
Plan drawn_plan(const Options& options);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TOOLS_OPTIONS_H_
