// Minimizes a failing run: removes actions and settings as long as the rest still fails in the same way. Each removal
// also changes the random numbers for disks and networks, so a smaller run is tried with several seeds for this noise.
// Runs are only data here. The caller's `Runner` executes them and decides what "the same way" means.
// Source: ddmin of Zeller and Hildebrandt, 2002, without its tests of subsets: complements find the same in fewer runs.
#ifndef METASTORE_SIM_TOOLS_SHRINK_H_
#define METASTORE_SIM_TOOLS_SHRINK_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/variant.h"
#include "sim/plan/drawn_limits.h"
#include "sim/plan/words.h"
#include "sim/run/scenario.h"
#include "sim/tools/simpler_run.h"

namespace metastore::sim {

/// `Runner` has three functions. `std::optional<std::size_t> first_failing(const std::vector<ShrinkableRun>&)` returns
/// the index of a run that fails in the same way. Once `bool is_late()` returns true, nothing more is tried. `void
/// tell(const ShrinkableRun&)` is called with each new smallest run.
template <typename Runner>
class RunShrinker {
 public:
  RunShrinker(ShrinkableRun run, Runner& runner) : best_(std::move(run)), runner_(runner) {}

  /// Requires: the run fails. The returned run fails too.
  ShrinkableRun shrink() {
    take_away_tail();
    take_away_members();
    take_away_noise();
    take_away_actors();
    while (!runner_.is_late()) {
      const std::size_t before = size();
      take_away_actions(true);
      unfold_transactions(true);
      unfold_transactions(false);
      take_away_settings();
      take_away_actions(false);
      take_away_members();
      tighten_settings();
      lengthen_values();
      if (size() < before) continue;
      if (parts_max_ < size()) {
        parts_max_ *= 8;
      } else if (best_.events() > events_wanted && seeds_min_ < seeds_max) {
        // The rest fails only by chance. More seeds for each attempt make it possible to remove more.
        seeds_min_ *= 4;
      } else {
        break;
      }
    }
    return best_;
  }

 private:
  static constexpr std::size_t events_wanted = 12;
  static constexpr std::size_t few_actions = 16;
  static constexpr std::uint64_t seeds_max = 128;

  /// The client that an action belongs to.
  enum class Actor : std::uint8_t { client, watcher, lease_client };

  std::size_t size() const { return best_.actions.size() + best_.settings.size(); }

  /// Tries short beginnings of the run first, because a run takes longer the more actions it has.
  void take_away_tail() {
    for (bool has_shrunk = true; has_shrunk && !runner_.is_late();) {
      has_shrunk = false;
      for (std::size_t parts = 32; parts > 1 && !has_shrunk; parts /= 2) {
        ShrinkableRun smaller = best_;
        smaller.actions.resize(best_.actions.size() / parts);
        has_shrunk = smaller.actions.size() >= few_actions && try_run(smaller);
      }
    }
  }

  /// A failure that needed many members often happens with few.
  void take_away_members() {
    for (std::uint64_t left = 1; left <= 3 && !runner_.is_late(); ++left) {
      const auto smaller = with_members(best_, left);
      if (smaller && try_run(*smaller)) return;
    }
  }

  /// Removes all settings at once, except the numbers of members and clients.
  void take_away_noise() {
    constexpr std::string_view kept[] = {
        "members=", "newcomers=", "clients=", "watchers=", "keepers=", "contenders=", "successions="};
    ShrinkableRun smaller = best_;
    std::erase_if(smaller.settings, [&](const std::string& line) {
      return std::none_of(std::begin(kept), std::end(kept),
                          [&](std::string_view name) { return line.starts_with(name); });
    });
    try_run(smaller);
  }

  /// Replaces transactions by one of their branches, whatever they compare. They often compare a revision, which
  /// changes when an earlier write is removed.
  void unfold_transactions(bool is_success) {
    std::vector<std::pair<std::size_t, Request>> simpler;
    const auto look = [&] {
      simpler.clear();
      for (std::size_t i = 0; i < best_.actions.size(); ++i) {
        const auto* ask = get_if<Ask>(&best_.actions[i].kind);
        if (ask == nullptr) continue;
        if (auto branch = unfolded(ask->request, is_success)) simpler.emplace_back(i, std::move(*branch));
      }
    };
    look();
    reduce(
        simpler.size(),
        [&](std::size_t begin, std::size_t end) {
          ShrinkableRun smaller = best_;
          for (std::size_t i = begin; i < end; ++i) {
            get_as<Ask>(smaller.actions[simpler[i].first].kind).request = simpler[i].second;
          }
          return smaller;
        },
        [&](std::size_t, std::size_t) { look(); });
  }

  /// Removes all actions of one client, watcher or lease client at once.
  void take_away_actors() {
    std::vector<std::pair<Actor, std::uint64_t>> actors;
    for (const Action& action : best_.actions) {
      const auto actor = actor_of(action);
      if (actor && std::find(actors.begin(), actors.end(), *actor) == actors.end()) actors.push_back(*actor);
    }
    reduce(
        actors.size(),
        [&](std::size_t begin, std::size_t end) {
          ShrinkableRun smaller = best_;
          std::erase_if(smaller.actions, [&](const Action& action) {
            const auto actor = actor_of(action);
            return actor && std::find(actors.begin() + static_cast<std::ptrdiff_t>(begin),
                                      actors.begin() + static_cast<std::ptrdiff_t>(end),
                                      *actor) != actors.begin() + static_cast<std::ptrdiff_t>(end);
          });
          return smaller;
        },
        [&](std::size_t begin, std::size_t end) {
          actors.erase(actors.begin() + static_cast<std::ptrdiff_t>(begin),
                       actors.begin() + static_cast<std::ptrdiff_t>(end));
        });
  }

  static std::optional<std::pair<Actor, std::uint64_t>> actor_of(const Action& action) {
    return visit(
        [](const auto& kind) -> std::optional<std::pair<Actor, std::uint64_t>> {
          if constexpr (requires { kind.client; }) return std::pair(Actor::client, kind.client);
          if constexpr (requires { kind.watcher; }) return std::pair(Actor::watcher, kind.watcher);
          if constexpr (requires { kind.lease_client; }) return std::pair(Actor::lease_client, kind.lease_client);
          return std::nullopt;
        },
        action.kind);
  }

  void take_away_actions(bool wants_faults) {
    std::vector<std::size_t> places;
    const auto look = [&] {
      places.clear();
      for (std::size_t i = 0; i < best_.actions.size(); ++i) {
        if (is_fault(best_.actions[i]) == wants_faults) places.push_back(i);
      }
    };
    look();
    reduce(
        places.size(),
        [&](std::size_t begin, std::size_t end) {
          ShrinkableRun smaller = best_;
          for (std::size_t i = end; i > begin; --i) {
            smaller.actions.erase(smaller.actions.begin() + static_cast<std::ptrdiff_t>(places[i - 1]));
          }
          lowered_ = without_revisions(best_, smaller, places[begin]);
          return smaller;
        },
        [&](std::size_t, std::size_t) { look(); });
  }

  void take_away_settings() {
    reduce(
        best_.settings.size(),
        [&](std::size_t begin, std::size_t end) {
          ShrinkableRun smaller = best_;
          smaller.settings.erase(smaller.settings.begin() + static_cast<std::ptrdiff_t>(begin),
                                 smaller.settings.begin() + static_cast<std::ptrdiff_t>(end));
          return smaller;
        },
        [](std::size_t, std::size_t) {});
  }

  /// Lower limits and more frequent noise make rare events common, so that fewer actions are needed to cause them.
  void tighten_settings() {
    for (std::size_t i = 0; i < best_.settings.size(); ++i) {
      const std::size_t sign = best_.settings[i].find('=');
      const std::string name = best_.settings[i].substr(0, sign);
      // No seed draws a lower value, because the cluster could not work with it.
      const std::uint64_t low = lowest_drawn(name.substr(name.find(' ') + 1));
      while (!runner_.is_late()) {
        const auto value = parse_count(best_.settings[i].substr(sign + 1));
        const bool is_limit = name.starts_with("limit ") && value > low;
        const bool is_noise = name.ends_with("_permille") && value < 500u;
        if (!value || (!is_limit && !is_noise)) break;
        ShrinkableRun tighter = best_;
        tighter.settings[i] = name + "=" + std::to_string(is_limit ? std::max(low, *value / 2) : 500);
        if (!try_run(tighter)) break;
      }
    }
  }

  /// Large values fill files and queues sooner. They are kept if they reduce the number of actions.
  void lengthen_values() {
    constexpr std::size_t long_bytes = 1'500;
    if (best_.events() <= events_wanted) return;
    const ShrinkableRun shorter = best_;
    ShrinkableRun longer = best_;
    for (Action& action : longer.actions) {
      auto* ask = get_if<Ask>(&action.kind);
      auto* put = ask == nullptr ? nullptr : get_if<Put>(&ask->request);
      if (put != nullptr && put->value.size() < long_bytes) put->value.resize(long_bytes, 'x');
    }
    if (!try_run(longer)) return;
    take_away_actions(false);
    if (best_.events() > shorter.events() * 3 / 4) best_ = shorter;
  }

  /// Removes ranges of `count` items, from all of them down to ranges of count / parts_max_ items, or single ones.
  /// `without(begin, end)` returns the best run without that range. `taken(begin, end)` is called once the range is
  /// removed for good.
  template <typename Without, typename Taken>
  void reduce(std::size_t count, Without&& without, Taken&& taken) {
    const std::size_t chunk_min = count / parts_max_ + 1;
    for (std::size_t chunk = count; chunk >= chunk_min; chunk = chunk == 1 ? 0 : (chunk + 1) / 2) {
      // Starts at the end, because nothing depends on the last actions.
      for (std::size_t end = count; end > 0 && !runner_.is_late();) {
        const std::size_t begin = end > chunk ? end - chunk : 0;
        if (try_run(without(begin, end))) {
          count -= end - begin;
          taken(begin, end);
        }
        end = begin;
      }
    }
  }

  bool try_run(const ShrinkableRun& smaller) {
    // Runs with many actions take long, and vary enough by themselves.
    const std::uint64_t seeds = smaller.actions.size() > 100 ? 2 : smaller.actions.size() > 50 ? 4 : seeds_min_;
    const std::optional<ShrinkableRun> lowered = std::exchange(lowered_, std::nullopt);
    std::vector<ShrinkableRun> candidates;
    for (std::uint64_t i = 0; i < seeds; ++i) {
      candidates.push_back(smaller);
      candidates.back().seed += i;
      if (!lowered) continue;
      candidates.push_back(*lowered);
      candidates.back().seed += i;
    }
    const auto failing = runner_.first_failing(candidates);
    if (!failing) return false;
    best_ = std::move(candidates[*failing]);
    runner_.tell(best_);
    return true;
  }

  ShrinkableRun best_;
  Runner& runner_;
  std::optional<ShrinkableRun> lowered_;  ///< An alternative to try together with the next run.
  std::size_t parts_max_ = 8;
  std::uint64_t seeds_min_ = 8;  ///< How many seeds for the noise to try with a run of few actions.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TOOLS_SHRINK_H_
