#include "sim/shrink/excerpt.h"

#include <algorithm>
#include <set>

#include "sim/shrink/overlap.h"
#include "sim/shrink/reductions.h"

namespace metastore::sim {
namespace {

constexpr std::int64_t lasting_ttl_seconds = 1'000'000;

/// Decides which steps to keep. It must see them from the last to the first.
class Selection {
 public:
  Selection(const Excerpt& excerpt, std::vector<DraftStep>& steps) : excerpt_(excerpt) {
    for (DraftStep& step : steps) {
      if (!step.is_suspect) continue;
      const ActionFields fields(step.action.kind);
      suspect_keys_.append_range(fields.ranges);
      for (const std::int64_t* lease : fields.leases) suspect_leases_.insert(*lease);
    }
    suspect_leases_.erase(0);
  }

  bool keeps(DraftStep& step) {
    const ActionFields fields(step.action.kind);
    if (!step.is_suspect && !needs(step, fields)) return false;
    for (const std::int64_t* lease : fields.leases) leases_.insert(*lease);
    if (fields.caller != nullptr) tokens_.insert(fields.caller->token);
    if (const Compact* compact = request_as<Compact>(step)) compactions_.insert(compact->revision);
    return true;
  }

 private:
  bool needs(DraftStep& step, const ActionFields& fields) {
    const ActionKind& kind = step.action.kind;
    const bool is_recent = requests_ < excerpt_.requests;
    if (fields.watcher != nullptr) {
      if (!is_recent && holds_alternative<CloseStream>(kind)) closed_.insert(*fields.watcher);
      return !excerpt_.is_narrow && !closed_.contains(*fields.watcher);
    }
    if (const auto* call = get_if<CallAuth>(&kind))
      return call->method != kv::Method::authenticate || tokens_.contains(call->caller.token) ||
             (is_recent && !excerpt_.is_narrow);
    if (request_as<Alarm>(step) != nullptr) return true;
    if (!holds_alternative<Ask>(kind) && !holds_alternative<Renew>(kind)) return true;
    if (const Grant* grant = request_as<Grant>(step); grant != nullptr && leases_.contains(grant->id)) return true;
    if (request_as<Compact>(step) != nullptr) return is_recent || compactions_.empty();
    if (step.makes_revision && compactions_.contains(step.revision_after())) return true;
    if (!is_recent || (excerpt_.is_narrow && !(step.makes_revision && is_related(fields)))) return false;
    ++requests_;
    return true;
  }

  bool is_related(const ActionFields& fields) const {
    const auto is_suspect = [this](const KeyRange& one) {
      return std::ranges::any_of(
          suspect_keys_, [&](const KeyRange& other) { return one.contains(other.begin) || other.contains(one.begin); });
    };
    // A revocation names no key, but may delete any.
    return fields.ranges.empty() || std::ranges::any_of(fields.ranges, is_suspect) ||
           std::ranges::any_of(fields.leases, [this](const std::int64_t* id) { return suspect_leases_.contains(*id); });
  }

  const Excerpt& excerpt_;
  std::vector<KeyRange> suspect_keys_;
  std::set<std::int64_t> suspect_leases_;
  std::set<std::uint64_t> closed_;
  // Of the steps that are kept.
  std::size_t requests_ = 0;
  std::set<std::int64_t> leases_;
  std::set<std::int64_t> compactions_;
  std::set<std::uint64_t> tokens_;
};

}  // namespace

void Excerpt::cut(Draft& draft) const {
  Selection selection(*this, draft.steps);
  std::vector<DraftStep> kept;
  for (std::size_t i = draft.steps.size(); i-- > 0;) {
    DraftStep& step = draft.steps[i];
    if ((lets_leases_expire && step.is_expiry) || (step.is_for_overlap && !has_overlap) || !selection.keeps(step))
      continue;
    if (Grant* grant = request_as<Grant>(step); grant != nullptr && !lets_leases_expire)
      grant->ttl_seconds = std::max(grant->ttl_seconds, lasting_ttl_seconds);
    kept.push_back(std::move(step));
  }
  std::ranges::reverse(kept);
  draft.steps = std::move(kept);
  if (has_overlap) restore_overlap(draft);
  if (!is_cluster) keep_members(draft, 1);
  if (!has_low_limits) return;
  for (const std::string_view limit : lowered_limits) draft.settings.push_back("limit " + std::string(limit) + "=2");
}

std::string Excerpt::text() const {
  return (requests == SIZE_MAX ? "all" : "the last " + std::to_string(requests)) +
         (is_narrow ? " writes to the failing keys" : " requests") + (is_cluster ? ", a cluster" : "") +
         (has_low_limits ? ", low limits" : "") + (lets_leases_expire ? ", leases that expire" : "") +
         (has_overlap ? ", with their overlap" : "");
}

std::vector<Excerpt> excerpts_of(const Draft& draft) {
  std::vector<Excerpt> excerpts;
  for (std::size_t count = 256; excerpts.empty() || excerpts.back().requests != SIZE_MAX; count *= 8) {
    const std::size_t requests = count < draft.steps.size() ? count : SIZE_MAX;
    for (const bool is_cluster : {false, true}) {
      if (is_cluster && draft.plan()->members == 1) continue;
      for (const bool is_narrow : {true, false}) {
        for (const bool has_low_limits : {true, false})
          excerpts.push_back({requests, is_narrow, is_cluster, has_low_limits});
      }
      excerpts.push_back({.requests = requests, .is_cluster = is_cluster, .lets_leases_expire = true});
    }
  }
  return excerpts;
}

std::vector<Excerpt> overlapping_excerpts_of(const Draft& draft) {
  const bool has_leases = std::ranges::any_of(draft.steps, [](const DraftStep& step) {
    const auto* ask = get_if<Ask>(&step.action.kind);
    return ask != nullptr && holds_alternative<Grant>(ask->request);
  });
  std::vector<Excerpt> excerpts;
  for (const std::size_t requests : {32U, 256U, 2'048U}) {
    const Excerpt plain{.requests = requests, .is_cluster = draft.plan()->members > 1, .has_overlap = true};
    excerpts.push_back(plain);
    excerpts.emplace_back(plain).has_low_limits = true;
    if (has_leases) excerpts.emplace_back(plain).lets_leases_expire = true;
    if (requests >= draft.steps.size()) break;
  }
  return excerpts;
}

}  // namespace metastore::sim
