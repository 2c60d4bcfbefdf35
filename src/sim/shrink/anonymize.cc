#include "sim/shrink/anonymize.h"

#include <algorithm>
#include <map>

namespace metastore::sim {
namespace {

/// Builds a radix tree of some texts, and labels each edge with its rank among its siblings.
struct Relabeling {
  using Texts = std::map<std::string, std::string>;
  bool keeps_sizes;
  bool keeps_high_bytes;
  bool keeps_slashes = false;  ///< They separate the children of a quota.

  void apply(const std::vector<std::string*>& places) const {
    // As the end of a range, one zero byte has a meaning of its own.
    Texts texts{{all_keys().end, ""}};
    for (const std::string* place : places) texts[*place];
    label(texts.begin(), texts.end(), 0, "");
    for (std::string* place : places) *place = texts.at(*place);
  }

  /// The texts agree in their first `depth` bytes, which `prefix` replaces.
  void label(Texts::iterator begin, Texts::iterator end, std::size_t depth, const std::string& prefix) const {
    if (begin->first.size() == depth) (begin++)->second = prefix;
    std::map<int, Texts::iterator> last_by_byte;
    for (auto text = begin; text != end; ++text) last_by_byte[static_cast<std::uint8_t>(text->first[depth])] = text;
    const int first_rank = last_by_byte.size() <= 26 ? 'a' : 1;
    int rank = keeps_slashes ? 1 : first_rank;
    for (const auto& [byte, last] : last_by_byte) {
      if (keeps_slashes && byte >= '/') rank = byte == '/' ? byte : std::max({rank, first_rank, '/' + 1});
      if (keeps_high_bytes && byte > 127) rank = std::max(rank, byte == 255 ? 255 : 128);
      const std::string& first = begin->first;
      const auto shared = static_cast<std::size_t>(std::ranges::mismatch(first, last->first).in1 - first.begin());
      std::string longer = prefix + static_cast<char>(byte == 0 ? 0 : rank++);
      for (std::size_t i = depth + 1; i < shared; ++i) {
        const bool is_slash = keeps_slashes && first[i] == '/';
        if (is_slash || keeps_sizes || longer.back() == '/') longer += is_slash ? '/' : 'x';
      }
      label(begin, std::next(last), shared, longer);
      begin = std::next(last);
    }
  }
};

/// Keeps the sign, and zero.
template <typename Number>
void renumber(const std::vector<Number*>& places) {
  std::map<Number, Number> ranks{{0, 0}};
  for (const Number* place : places) ranks[*place];
  Number next = 0;
  for (auto& [number, rank] : ranks) rank = next++;
  for (Number* place : places) *place = ranks.at(*place) - ranks.at(0);
}

void rename(std::vector<std::string*> places, const std::string& kind) {
  std::erase_if(places, [](const std::string* name) { return name->empty() || *name == Caller().user; });
  Relabeling{}.apply(places);
  for (std::string* name : places) *name = kind + *name;
}

}  // namespace

void anonymize(Draft& draft, bool keeps_shape) {
  std::vector<std::string*> keys, values, users, roles;
  std::vector<std::int64_t*> leases, watch_ids;
  std::vector<std::uint64_t*> watchers, tokens;
  const auto append = [](auto& all, const auto& more) { all.append_range(more); };
  for (DraftStep& step : draft.steps) {
    ActionFields fields(step.action.kind);
    if (fields.comparisons.empty()) step.outcomes.clear();
    for (DraftStep::Outcome& outcome : step.outcomes) fields.add(outcome.comparison);
    append(keys, fields.keys);
    append(values, fields.values);
    append(users, fields.users);
    append(roles, fields.roles);
    append(leases, fields.leases);
    if (fields.watch_id != nullptr) watch_ids.push_back(fields.watch_id);
    if (fields.watcher != nullptr) watchers.push_back(fields.watcher);
    if (fields.caller != nullptr) tokens.push_back(&fields.caller->token);
  }
  Plan plan = *draft.plan();
  for (mvcc::QuotaRule& rule : plan.tuning.quota_rules) keys.push_back(&rule.prefix);
  Relabeling{keeps_shape, keeps_shape, !plan.tuning.quota_rules.empty()}.apply(keys);
  draft.settings = Draft::of(plan, {}).settings;
  Relabeling{true, keeps_shape}.apply(values);
  rename(users, "user-");
  rename(roles, "role-");
  renumber(leases);
  renumber(watch_ids);
  renumber(watchers);
  renumber(tokens);
}

}  // namespace metastore::sim
