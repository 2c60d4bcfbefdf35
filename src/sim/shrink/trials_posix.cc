#include "sim/shrink/trials_posix.h"

#include <unistd.h>

#include <sstream>

#include "sim/plan/words.h"
#include "sim/run/scenario.h"
#include "sim/shrink/resolver.h"
#include "sim/tools/run_bounds_posix.h"
#include "sim/tools/text_file_posix.h"

namespace metastore::sim {
namespace {

std::string rest_of_line(const std::string& text, std::string_view mark) {
  const std::size_t begin = text.rfind(mark);
  if (begin == std::string::npos) return "";
  return text.substr(begin + mark.size(), text.find('\n', begin + mark.size()) - begin - mark.size());
}

void run_draft(const Draft& draft, std::FILE* out, Resolver::Echo echo = {}) {
  const std::optional<Plan> plan = draft.plan();
  if (!plan) return;
  Simulation simulation(*plan);
  for (const DraftStep& step : draft.steps) {
    if (!simulation.can_perform(step.action.kind)) return;
  }
  Resolver resolver(draft, simulation, std::move(echo));
  Failure::write(simulation.run().violation, out);
  if (const mvcc::Store* store = resolver.store(); store != nullptr && !simulation.violation()) {
    std::fprintf(out, "as a scenario it passes too: its %zu actions make %s of %td recorded revisions\n",
                 draft.steps.size(), std::to_string(store->current_revision().value() - 1).c_str(),
                 std::ranges::count_if(draft.steps, &DraftStep::makes_revision));
  }
}

}  // namespace

void Failure::write(const std::optional<Violation>& violation, std::FILE* out) {
  if (!violation) return;
  std::fprintf(out, "\nORACLE %s\nRULE %s\nAT %s\nMESSAGE %s\n", oracle_code(violation->oracle).c_str(),
               violation->rule.c_str(), duration_text(violation->at - Instant()).c_str(),
               violation->message.substr(0, violation->message.find('\n')).c_str());
}

Failure Failure::of(const ChildEnd& end) {
  const auto field = [&](std::string_view mark) { return rest_of_line(end.output, mark); };
  if (end.is_late) return {"late", "", "it does not end"};
  if (end.is_killed)
    return {oracle_code(Oracle::no_failed_assertion), field("assertion failed: "), field("assertion failed: ")};
  const auto at = parse_duration(field("\nAT "));
  return {field("\nORACLE "), field("\nRULE "), field("\nMESSAGE "), at ? Instant() + *at : Instant::never()};
}

std::string Failure::name() const {
  const OracleRow* const row = std::ranges::find(oracle_table, std::string_view(oracle), &OracleRow::code);
  return row == std::end(oracle_table) ? oracle : std::string(row->name);
}

std::optional<std::vector<Action>> actions_in(const ChildEnd& end) {
  std::string lines, wrong;
  std::istringstream output(end.output);
  for (std::string line; std::getline(output, line);) lines += line[0] >= '0' && line[0] <= '9' ? line + "\n" : "";
  std::optional<std::vector<Action>> actions = read_actions(lines, wrong);
  if (!actions) std::fprintf(stderr, "the run cannot be written down: %s\n", wrong.c_str());
  return actions;
}

ChildEnd ChildTrials::run(Draft& draft, const std::function<void(Draft&)>& change) {
  const double began = seconds();
  ++runs_;
  ChildEnd end = run_child(std::max(seconds_max_ - static_cast<int>(began), 20), [&](std::FILE* out) {
    if (change) change(draft);
    run_draft(draft, out);
  });
  if (!end.is_late) run_seconds_max_ = 20 + static_cast<int>(3 * (seconds() - began));
  return end;
}

std::optional<Draft> ChildTrials::resolved(Draft draft) {
  const ChildEnd end = run_child(run_seconds_max_, [&](std::FILE* out) {
    run_draft(draft, out, [out](const Action& action, std::int64_t revision) {
      std::fputs((action_line(action) + "REVISION " + std::to_string(revision) + "\n").c_str(), out);
      std::fflush(out);
    });
  });
  const auto actions = Failure::of(end).is_like(wanted) ? actions_in(end) : std::nullopt;
  if (!actions) return std::nullopt;
  wanted = Failure::of(end);
  // The failure may come while the run waits for its next action.
  draft.steps.resize(std::min(draft.steps.size(), actions->size() + 1));
  for (std::size_t i = 0, at = 0; i < draft.steps.size(); ++i) {
    constexpr std::string_view mark = "\nREVISION ";
    if (i < actions->size()) at = end.output.find(mark, at) + mark.size();
    draft.steps[i] = {i < actions->size() ? (*actions)[i] : Action{draft.steps[i].action.at, Wait()},
                      std::strtoll(&end.output[at], nullptr, 10)};
  }
  return draft;
}

std::optional<std::size_t> ChildTrials::first_failing(Draft& draft, std::size_t count, const Change& change) {
  for (std::size_t first = 0; first < count && !is_late(); ++first) {
    const auto body = [&](std::size_t i, std::FILE* out) {
      change(first + i, draft);
      run_draft(draft, out);
    };
    const auto found =
        first_child(count - first, process_count(options_), run_seconds_max_, body, [&](const ChildEnd& end) {
          ++runs_;
          return Failure::of(end).is_like(wanted) || is_late();
        });
    if (!found || is_late()) break;
    first += *found;
    // The keys of a trace must reach no file, so only its last scenario is tried elsewhere.
    if (options_.other_binary.empty() || !options_.traces.empty()) return first;
    Draft changed = draft;
    change(first, changed);
    if (const auto written = resolved(std::move(changed)); written && passes_elsewhere(*written)) return first;
  }
  return std::nullopt;
}

bool ChildTrials::passes_elsewhere(const Draft& draft) const {
  if (options_.other_binary.empty()) return true;
  const std::string path = options_.output_path + ".candidate";
  if (!write_text_file(path, scenario_text("", *draft.plan(), draft.actions()))) return false;
  const ChildEnd end = run_child(run_seconds_max_, [&](std::FILE* out) {
    ::dup2(::fileno(out), STDOUT_FILENO);
    ::execl(options_.other_binary.c_str(), options_.other_binary.c_str(), "run", "--plan", path.c_str(), nullptr);
  });
  std::remove(path.c_str());
  return end.output.contains("\nPASS plan=");
}

void ChildTrials::on_smaller(const Draft& draft) {
  tell(std::to_string(draft.events()) + " events, " + std::to_string(draft.faults()) + " faults, " +
       std::to_string(draft.settings.size()) + " settings");
}

void ChildTrials::tell(const std::string& text) const {
  std::fprintf(stderr, "%6.1fs %6zu runs: %s\n", seconds(), runs_, text.c_str());
}

}  // namespace metastore::sim
