#include "sim/shrink/reductions.h"

#include <algorithm>

#include "sim/plan/drawn_limits.h"
#include "sim/plan/words.h"

namespace metastore::sim {
namespace {

template <typename Item>
auto item_at(std::vector<Item>& items, std::size_t index) {
  return items.begin() + static_cast<std::ptrdiff_t>(index);
}

void change_pauses(Draft& draft, std::size_t begin, std::size_t end, Duration (*changed)(Duration)) {
  Instant former;
  Instant at;
  for (std::size_t i = 0; i < draft.steps.size(); ++i) {
    Action& action = draft.steps[i].action;
    const Duration pause = action.at - std::exchange(former, action.at);
    action.at = at = at + (i >= begin && i < end ? changed(pause) : pause);
  }
}

}  // namespace

void remove_pauses(Draft& draft, std::size_t begin, std::size_t end) {
  change_pauses(draft, begin, end, [](Duration) { return Duration(); });
}

void round_pauses(Draft& draft, std::size_t begin, std::size_t end) {
  change_pauses(draft, begin, end,
                [](Duration pause) { return Duration::milliseconds((pause.milliseconds() + 99) / 100 * 100); });
}

void remove_overlap(Draft& draft, std::size_t begin, std::size_t end) {
  for (std::size_t i = begin; i < end; ++i) draft.steps[i].action.is_later = false;
}

void remove_settings(Draft& draft, std::size_t begin, std::size_t end) {
  draft.settings.erase(item_at(draft.settings, begin), item_at(draft.settings, end));
}

void keep_members(Draft& draft, std::uint64_t left) {
  std::erase_if(draft.settings,
                [](const std::string& line) { return line.starts_with("members=") || line.starts_with("newcomers="); });
  if (left > 1) draft.settings.push_back("members=" + std::to_string(left));
  const auto is_impossible = [left](auto& kind) {
    if constexpr (requires { kind.member; }) kind.member = (kind.member - 1) % left + 1;
    if constexpr (requires { kind.links; }) {
      std::erase_if(kind.links, [left](const auto& link) { return link.first > left || link.second > left; });
      return kind.links.empty();
    }
    if constexpr (requires { kind.target; }) return kind.target > left;
    return false;
  };
  std::erase_if(draft.steps, [&](DraftStep& step) { return visit(is_impossible, step.action.kind); });
}

void remove_noise(Draft& draft) {
  constexpr std::string_view kept[] = {"members", "newcomers",  "clients",    "watchers",
                                       "keepers", "contenders", "successions"};
  std::erase_if(draft.settings,
                [&](std::string_view line) { return !std::ranges::contains(kept, line.substr(0, line.find('='))); });
}

std::optional<std::string> tightened(const std::string& setting) {
  const std::string name = setting.substr(0, setting.find('='));
  const auto value = parse_count(setting.substr(name.size() + 1));
  // No seed draws a lower value, because the cluster could not work with it.
  const std::uint64_t low = lowest_drawn(name.substr(name.find(' ') + 1));
  if (name.starts_with("limit ") && value > low) return name + "=" + std::to_string(std::max(low, *value / 2));
  return name.ends_with("_permille") && value && *value < 500 ? std::optional(name + "=500") : std::nullopt;
}

std::optional<Request> unfolded(const Request& request, bool is_success) {
  const auto* txn = get_if<Txn>(&request);
  if (txn == nullptr) return std::nullopt;
  const std::vector<TxnOp>& branch = is_success ? txn->success : txn->failure;
  if (branch.size() == 1) {
    return visit(
        [](const auto& action) -> Request {
          if constexpr (requires { action.front(); }) {
            return action.front();
          } else {
            return action;
          }
        },
        branch.front());
  }
  if (txn->comparisons.empty()) return std::nullopt;
  return Txn{.comparisons = {}, .success = branch, .failure = {}};
}

std::vector<ActionKind> simpler_actions(ActionKind action) {
  std::vector<ActionKind> simpler;
  const ActionFields fields(action);
  const auto copy = [&] { return ActionFields(simpler.emplace_back(action)); };
  for (const bool is_success : {true, false}) {
    const auto* ask = get_if<Ask>(&action);
    if (auto branch = ask != nullptr ? unfolded(ask->request, is_success) : std::nullopt)
      get_as<Ask>(simpler.emplace_back(action)).request = *std::move(branch);
  }
  for (std::size_t txn = 0; txn < fields.transactions.size(); ++txn) {
    const auto without_each = [&](auto list) {
      const std::size_t size = (fields.transactions[txn]->*list).size();
      const std::size_t part = size / 8 + 1;
      for (std::size_t i = 0; i < size; i += part) {
        auto& items = copy().transactions[txn]->*list;
        items.erase(item_at(items, i), item_at(items, std::min(i + part, size)));
      }
    };
    without_each(&Txn::failure);
    without_each(&Txn::success);
    without_each(&Txn::comparisons);
  }
  // Each result is a copy, so a large transaction must lose operations first.
  if (fields.ranges.size() > 16) return simpler;
  for (std::size_t i = 0; i < fields.list_limits.size(); ++i) {
    if (*fields.list_limits[i] > 1) *copy().list_limits[i] /= 2;
  }
  for (std::size_t i = 0; i < fields.values.size(); ++i) {
    const std::size_t size = fields.values[i]->size();
    if (size > 1) copy().values[i]->resize(1);
    if (size > 3) copy().values[i]->resize(size / 2);
  }
  // A word that is left out takes its default.
  const std::vector<std::string> words = split_words(action_text(action));
  for (std::size_t i = 1; i < words.size(); ++i) {
    std::vector<std::string> fewer = words;
    fewer.erase(item_at(fewer, i));
    std::string reason;
    std::optional<ActionKind> parsed = parse_action(fewer, reason);
    if (parsed && split_words(action_text(*parsed)) == fewer) simpler.push_back(*std::move(parsed));
  }
  return simpler;
}

}  // namespace metastore::sim
