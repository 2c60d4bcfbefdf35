#include "sim/shrink/shrinker.h"

#include <set>

#include "sim/shrink/excerpt.h"
#include "sim/shrink/reductions.h"

namespace metastore::sim {
namespace {

using Actor = std::pair<char, std::uint64_t>;

/// The client that an action belongs to.
std::optional<Actor> actor_of(const DraftStep& step) {
  const auto of = [](const auto& kind) -> std::optional<Actor> {
    if constexpr (requires { kind.client; }) return Actor('c', kind.client);
    if constexpr (requires { kind.watcher; }) return Actor('w', kind.watcher);
    if constexpr (requires { kind.lease_client; }) return Actor('l', kind.lease_client);
    return std::nullopt;
  };
  return visit(of, step.action.kind);
}

/// Other steps rarely depend on such a request.
bool is_plain_request(DraftStep& step) {
  return holds_alternative<Ask>(step.action.kind) && !step.is_suspect && request_as<Grant>(step) == nullptr &&
         request_as<Compact>(step) == nullptr;
}

class Shrinker {
 public:
  Shrinker(Draft draft, Trials& trials) : best_(std::move(draft)), trials_(trials) {}

  Draft run() {
    best_.has_races() ? remove_tail() : reduce(best_.steps.size(), remove_pauses, 2);
    remove_members();
    try_change(remove_noise);
    remove_actors();
    while (!trials_.is_late()) {
      const std::size_t before = size();
      remove_steps([](DraftStep& step) { return is_fault(step.action); });
      if (best_.steps.size() > few_steps) remove_steps(is_plain_request);
      remove_steps([](DraftStep& step) { return !is_fault(step.action); });
      best_.is_sequential ? simplify_steps() : provoke_races();
      // The search over seeds may use up the time, so a race loses its settings early.
      if (best_.is_sequential && best_.has_races()) reduce(best_.settings.size(), remove_settings, SIZE_MAX);
      remove_members();
      if (size() + before / 8 < before) continue;
      if (parts_max_ < size()) {
        parts_max_ *= 8;
      } else if (size() >= before) {
        // The rest may fail only by chance. More seeds for each attempt then make it possible to remove more.
        if (!best_.has_races() || best_.events() <= events_wanted || (seeds_min_ *= 4) > seeds_max) break;
      }
    }
    if (!best_.is_sequential) return best_;
    if (best_.has_races()) reduce(best_.steps.size(), remove_overlap, SIZE_MAX);
    // Twice, because a lower bound can go only after its upper bound.
    for (int i = 0; i < 2; ++i) reduce(best_.settings.size(), remove_settings, SIZE_MAX);
    for (const auto pauses : {remove_pauses, round_pauses}) reduce(best_.steps.size(), pauses, SIZE_MAX);
    return best_;
  }

 private:
  using Reduction = std::function<void(Draft&, std::size_t begin, std::size_t end)>;
  static constexpr std::size_t events_wanted = 12;
  static constexpr std::size_t few_steps = 24;
  static constexpr std::size_t seeds_max = 128;

  std::size_t size() const { return best_.steps.size() + best_.settings.size(); }

  /// Keeps the first of `count` changes after which the draft still fails, and returns its number.
  std::optional<std::size_t> try_changes(std::size_t count, const Trials::Change& change) {
    // Runs with many actions take long, and vary enough by themselves.
    const std::size_t before = size();
    const std::size_t steps = best_.steps.size();
    const std::size_t seeds = !best_.has_races() ? 1 : steps > 100 ? 2 : steps > 50 ? 4 : seeds_min_;
    const auto with_seed = [&](std::size_t i, Draft& draft) {
      change(i / seeds, draft);
      draft.seed += i % seeds;
    };
    const auto found = trials_.first_failing(best_, count * seeds, with_seed);
    if (!found) return std::nullopt;
    with_seed(*found, best_);
    if (size() < before) trials_.on_smaller(best_);
    return *found / seeds;
  }
  bool try_change(const std::function<void(Draft&)>& change) {
    return try_changes(1, [&](std::size_t, Draft& draft) { change(draft); }).has_value();
  }

  /// Applies the reduction to ever smaller ranges of `count` items, down to a share of 1 in `parts_max`. It begins at
  /// the end, on which nothing depends.
  void reduce(std::size_t count, const Reduction& reduction, std::size_t parts_max) {
    for (std::size_t part = count; part > count / parts_max; part = part == 1 ? 0 : (part + 1) / 2) {
      for (std::size_t end = count; end > 0;) {
        const std::size_t before = size();
        const auto kept = try_changes((end + part - 1) / part, [&](std::size_t i, Draft& draft) {
          reduction(draft, end - std::min(end, (i + 1) * part), end - i * part);
        });
        if (kept && part >= count) return;
        count -= before - size();
        end -= kept ? std::min(end, (*kept + 1) * part) : end;
      }
    }
  }

  void remove_steps(bool (*is_meant)(DraftStep&)) {
    const auto remove = [is_meant](Draft& draft, std::size_t begin, std::size_t end) {
      std::size_t seen = 0;
      std::erase_if(draft.steps, [&](DraftStep& step) { return is_meant(step) && ++seen > begin && seen <= end; });
    };
    reduce(static_cast<std::size_t>(std::ranges::count_if(best_.steps, is_meant)), remove, parts_max_);
  }

  /// Short beginnings come first, because they take the least time.
  void remove_tail() {
    const auto cut = [](std::size_t i, Draft& draft) {
      draft.steps.resize(std::max(draft.steps.size() / (32 >> i), few_steps));
    };
    while (best_.steps.size() > few_steps && try_changes(5, cut)) {
    }
  }

  void remove_members() {
    try_changes(std::min<std::size_t>(best_.plan()->machines() - 1, 3),
                [](std::size_t i, Draft& draft) { keep_members(draft, i + 1); });
  }

  /// Removes all actions of a client at once.
  void remove_actors() {
    std::set<std::optional<Actor>> actors;
    for (const DraftStep& step : best_.steps) actors.insert(actor_of(step));
    actors.erase(std::nullopt);
    const std::vector list(actors.begin(), actors.end());
    for (std::size_t first = 0, part = list.size() / 16 + 1; first < list.size(); first += part) {
      const auto is_meant = [&](const DraftStep& step) {
        return actor_of(step) >= list[first] && actor_of(step) <= list[std::min(first + part, list.size()) - 1];
      };
      try_change([&](Draft& draft) { std::erase_if(draft.steps, is_meant); });
    }
  }

  /// Only for a sequential run. The oracles of other runs need values that are unique.
  void simplify_steps() {
    const std::size_t steps = best_.steps.size();
    if (steps > few_steps && !std::exchange(has_lowered_limits_, true)) {
      for (const std::string_view limit : lowered_limits) {
        try_changes(3, [&](std::size_t i, Draft& draft) {
          draft.settings.push_back("limit " + std::string(limit) + "=" + std::to_string(2 << (3 * i)));
        });
      }
    }
    // A simpler failing call needs fewer keys. Only a wait may follow it.
    for (std::size_t at = steps > parts_max_ ? steps - 2 : 0; at < steps;) {
      const std::vector<ActionKind> simpler = simpler_actions(best_.steps[at].action.kind);
      at +=
          !try_changes(simpler.size(), [&](std::size_t i, Draft& draft) { draft.steps[at].action.kind = simpler[i]; });
    }
  }

  /// Makes the failure of concurrent clients depend on less.
  void provoke_races() {
    for (const bool is_success : {true, false}) {
      std::vector<std::pair<std::size_t, Request>> branches;
      for (std::size_t i = 0; i < best_.steps.size(); ++i) {
        const auto* ask = get_if<Ask>(&best_.steps[i].action.kind);
        if (auto branch = ask != nullptr ? unfolded(ask->request, is_success) : std::nullopt)
          branches.emplace_back(i, *std::move(branch));
      }
      const auto unfold = [&](Draft& draft, std::size_t i, std::size_t end) {
        for (; i < end; ++i) get_as<Ask>(draft.steps[branches[i].first].action.kind).request = branches[i].second;
      };
      reduce(branches.size(), unfold, parts_max_);
    }
    reduce(best_.settings.size(), remove_settings, parts_max_);
    for (std::size_t i = 0; i < best_.settings.size();) {
      const std::optional<std::string> tighter = tightened(best_.settings[i]);
      i += !tighter || !try_change([&](Draft& draft) { draft.settings[i] = *tighter; });
    }
    // Large values fill files and queues sooner. They stay if they make actions needless.
    const Draft shorter = best_;
    const auto lengthen = [](Draft& draft) {
      for (DraftStep& step : draft.steps) {
        if (Put* put = request_as<Put>(step)) put->value.resize(std::max<std::size_t>(put->value.size(), 1'500), 'x');
      }
    };
    if (best_.events() <= events_wanted || !try_change(lengthen)) return;
    remove_steps([](DraftStep& step) { return !is_fault(step.action); });
    if (best_.events() > shorter.events() * 3 / 4) best_ = shorter;
  }

  Draft best_;
  Trials& trials_;
  std::size_t parts_max_ = 8;
  std::size_t seeds_min_ = 8;  ///< For a run of few actions.
  bool has_lowered_limits_ = false;
};

}  // namespace

Draft shrink(Draft draft, Trials& trials) { return Shrinker(std::move(draft), trials).run(); }

}  // namespace metastore::sim
