#include "sim/shrink/overlap.h"

#include <algorithm>

#include "sim/plan/words.h"

namespace metastore::sim {

void restore_overlap(Draft& draft) {
  for (DraftStep& step : draft.steps) {
    if (!step.span) continue;
    step.action.at = step.span->began;
    step.revision = step.span->revision;
    // The member's own timeout must be able to come first.
    if (auto* ask = get_if<Ask>(&step.action.kind)) ask->patience = usual_patience * 3;
  }
  std::ranges::stable_sort(draft.steps, {}, [](const DraftStep& step) { return step.action.at; });
  // A stream's request has no end of its own. It is at work for as long as a write.
  const Duration settles = (draft.disk_time + draft.link_time * 2) * 2;
  Instant busy_until;
  for (std::size_t i = 0; i + 1 < draft.steps.size(); ++i) {
    DraftStep& step = draft.steps[i];
    DraftStep& next = draft.steps[i + 1];
    next.revision = std::max(next.revision, step.revision);
    if (step.span) busy_until = std::max({busy_until, step.span->ended, step.action.at + settles});
    step.action.is_later = step.is_for_overlap || next.action.at < busy_until;
  }
}

void draw_delays(Draft& draft, std::uint64_t attempt) {
  draft.seed = 1 + attempt;
  for (DraftStep& step : draft.steps) {
    if (step.other_cut && attempt % 2 == 1) step.action.kind = *step.other_cut;
  }
  // Short round numbers keep the scenario readable.
  const auto set = [&](const std::string& name, Duration time) {
    std::erase_if(draft.settings, [&](const std::string& line) { return line.starts_with(name + "="); });
    const std::int64_t tens = std::max<std::int64_t>(time.nanoseconds() / 10'000, 1);
    draft.settings.push_back(name + "=" + duration_text(Duration::microseconds(tens * 10)));
  };
  const std::int64_t factor = std::int64_t{1} << (attempt % 3 * 2);
  // An election needs several of each within its timeout.
  const Duration longest = draft.plan()->election_timeout / 32;
  const Duration disk = std::min(draft.disk_time * factor, longest);
  const Duration link = std::min(draft.link_time * factor, longest);
  set("disk_work_min", disk / 2);
  set("disk_work_max", disk * 2);
  set("peers_delay_min", link / 2);
  set("peers_delay_max", link * 2);
  // Inputs that arrive during a real turn share the next one.
  set("task_lag", attempt / 2 % 2 == 0 ? disk : disk / 8);
}

}  // namespace metastore::sim
