#include "sim/oracles/models/model.h"

#include <algorithm>
#include <limits>
#include <tuple>
#include <utility>

#include "core/base/assert.h"

namespace metastore::sim {

namespace {

/// The part of a sorted map that is inside a range.
template <typename Map>
auto span(Map& map, const KeyRange& range) {
  const auto begin = map.lower_bound(range.begin);
  if (range.end.empty()) return std::pair(begin, map.upper_bound(range.begin));
  if (range.end == all_keys().end) return std::pair(begin, map.end());
  return std::pair(begin, range.end <= range.begin ? begin : map.lower_bound(range.end));
}

/// A total order: among equal values the smaller key comes first, in descending order as well.
bool precedes(const Get& get, const KeyValue& a, const KeyValue& b) {
  std::strong_ordering order = std::strong_ordering::equal;
  switch (get.sorted_by) {
    case SortBy::key:
      order = a.key <=> b.key;
      break;
    case SortBy::version:
      order = a.version <=> b.version;
      break;
    case SortBy::creation:
      order = a.create_revision <=> b.create_revision;
      break;
    case SortBy::modification:
      order = a.mod_revision <=> b.mod_revision;
      break;
    case SortBy::value:
      order = a.value <=> b.value;
      break;
  }
  if (order == 0) return a.key < b.key;
  return get.is_descending ? order > 0 : order < 0;
}

}  // namespace

/// Executes one request on the current state. It remembers the former contents of all keys that it changes.
class Model::Evaluation {
 public:
  explicit Evaluation(Model& model) : model_(model), keys_(model.keys_) {}

  Response answer(const Request& request) {
    Response response;
    if (const auto* get = get_if<Get>(&request)) {
      response.reply = run(*get);
    } else if (const auto* put = get_if<Put>(&request)) {
      response.reply = run(*put);
    } else if (const auto* remove = get_if<Delete>(&request)) {
      response.reply = run(*remove);
    } else if (const auto* txn = get_if<Txn>(&request)) {
      // All comparisons read the state before the transaction, including those of nested transactions.
      decide(*txn);
      response.reply = run(*txn);
    } else {
      ASSERT(holds_alternative<Compact>(request));
      response.reply = CompactReply{};
    }
    response.revision = model_.revision_ + (touched_.empty() ? 0 : 1);
    return response;
  }

  Former& touched() { return touched_; }
  bool is_refused() const { return is_refused_; }

  static GetReply get_from(const Model& model, const Get& get) {
    GetReply reply;
    const bool is_in_key_order = get.lacks_order || (get.sorted_by == SortBy::key && !get.is_descending);
    const bool takes_first = is_in_key_order && get.limit > 0 && !has_bounds(get);
    const auto counts_and_wants = [&] { return (reply.count++ <= get.limit || !takes_first) && !get.is_count_only; };
    if (get.revision <= 0) {
      const auto [begin, end] = span(model.keys_, get.keys);
      for (auto at = begin; at != end; ++at) {
        if (counts_and_wants()) reply.kvs.push_back(at->second);
      }
    } else {
      const auto [begin, end] = span(model.past_, get.keys);
      for (auto at = begin; at != end; ++at) {
        const Past* const past = version_at(at->second, get.revision);
        if (past != nullptr && counts_and_wants()) reply.kvs.push_back(past->with(at->first));
      }
    }
    // The count still includes all keys.
    std::erase_if(reply.kvs, [&get](const KeyValue& kv) {
      const auto is_out = [](std::int64_t revision, std::int64_t least, std::int64_t most) {
        return (least != 0 && revision < least) || (most != 0 && revision > most);
      };
      return is_out(kv.create_revision, get.create_revision_min, get.create_revision_max) ||
             is_out(kv.mod_revision, get.mod_revision_min, get.mod_revision_max);
    });
    // A total order, because keys are unique.
    std::sort(reply.kvs.begin(), reply.kvs.end(), [&](const KeyValue& a, const KeyValue& b) {
      if (get.sorted_by == SortBy::value) model.count_guess(a.value, b.value);
      return precedes(get, a, b);
    });
    if (get.limit > 0 && reply.kvs.size() > static_cast<std::size_t>(get.limit)) {
      reply.kvs.resize(static_cast<std::size_t>(get.limit));
      reply.more = true;
    }
    if (get.is_keys_only) {
      for (KeyValue& kv : reply.kvs) kv.value.clear();
    }
    return reply;
  }

  static const Past* version_at(const std::vector<Past>& versions, std::int64_t revision) {
    const auto later = std::ranges::upper_bound(versions, revision, {}, &Past::revision);
    return later == versions.begin() || std::prev(later)->is_deleted() ? nullptr : &*std::prev(later);
  }

  static bool held_at(const Model& model, const Comparison& comparison, std::int64_t revision) {
    const std::vector<KeyValue> kvs = get_from(model, {.keys = comparison.keys, .revision = revision}).kvs;
    if (kvs.empty()) return holds_without_keys(model, comparison);
    return std::ranges::all_of(kvs, [&](const KeyValue& kv) { return holds(model, comparison, kv); });
  }

 private:
  GetReply run(const Get& get) const { return get_from(model_, get); }
  PutReply run(const Put& put) {
    PutReply reply;
    KeyValue& kv = keys_[put.key];
    touched_.try_emplace(put.key, kv);
    if (kv.version > 0 && put.wants_previous) reply.previous = kv;
    is_refused_ = is_refused_ || (kv.version == 0 && (put.keeps_value || put.keeps_lease));
    kv.key = put.key;
    if (!put.keeps_value) kv.value = put.value;
    if (!put.keeps_lease) kv.lease = put.lease;
    kv.mod_revision = model_.revision_ + 1;
    if (kv.version == 0) kv.create_revision = kv.mod_revision;
    ++kv.version;
    return reply;
  }

  DeleteReply run(const Delete& remove) {
    DeleteReply reply;
    const auto [begin, end] = span(keys_, remove.keys);
    for (auto at = begin; at != end; ++at) {
      ++reply.deleted;
      if (remove.wants_previous) reply.previous.push_back(at->second);
      touched_.try_emplace(at->first, at->second);
    }
    keys_.erase(begin, end);
    return reply;
  }

  TxnReply run(const Txn& txn) {
    TxnReply reply;
    reply.succeeded = decisions_.at(next_decision_++);
    // The list also has the decisions of the branch that is not taken. They are skipped.
    if (!reply.succeeded) next_decision_ += nested_count(txn.success);
    for (const TxnOp& action : reply.succeeded ? txn.success : txn.failure) {
      if (const auto* get = get_if<Get>(&action)) {
        reply.replies.emplace_back(run(*get));
      } else if (const auto* put = get_if<Put>(&action)) {
        reply.replies.emplace_back(run(*put));
      } else if (const auto* remove = get_if<Delete>(&action)) {
        reply.replies.emplace_back(run(*remove));
      } else {
        std::vector<TxnReply> nested;
        nested.push_back(run(get_as<std::vector<Txn>>(action).front()));
        reply.replies.emplace_back(std::move(nested));
      }
    }
    if (reply.succeeded) next_decision_ += nested_count(txn.failure);
    return reply;
  }

  void decide(const Txn& txn) {
    decisions_.push_back(std::all_of(txn.comparisons.begin(), txn.comparisons.end(),
                                     [this](const Comparison& comparison) { return holds(comparison); }));
    for (const auto* actions : {&txn.success, &txn.failure}) {
      for (const TxnOp& action : *actions) {
        if (const auto* nested = get_if<std::vector<Txn>>(&action)) decide(nested->front());
      }
    }
  }

  static std::size_t nested_count(const std::vector<TxnOp>& actions) {
    std::size_t count = 0;
    for (const TxnOp& action : actions) {
      if (const auto* nested = get_if<std::vector<Txn>>(&action)) {
        count += 1 + nested_count(nested->front().success) + nested_count(nested->front().failure);
      }
    }
    return count;
  }

  bool holds(const Comparison& comparison) const {
    const auto [begin, end] = span(keys_, comparison.keys);
    if (begin == end) return holds_without_keys(model_, comparison);
    return std::all_of(begin, end, [&](const auto& entry) { return holds(model_, comparison, entry.second); });
  }

  static bool holds_without_keys(const Model& model, const Comparison& comparison) {
    return comparison.target != CompareTarget::value && holds(model, comparison, KeyValue());
  }

  static bool holds(const Model& model, const Comparison& comparison, const KeyValue& kv) {
    std::strong_ordering order = std::strong_ordering::equal;
    switch (comparison.target) {
      case CompareTarget::version:
        order = kv.version <=> comparison.number;
        break;
      case CompareTarget::create:
        order = kv.create_revision <=> comparison.number;
        break;
      case CompareTarget::mod:
        order = kv.mod_revision <=> comparison.number;
        break;
      case CompareTarget::value:
        order = kv.value <=> comparison.value;
        if (comparison.result == CompareResult::greater || comparison.result == CompareResult::less)
          model.count_guess(kv.value, comparison.value);
        break;
      case CompareTarget::lease:
        order = kv.lease <=> comparison.number;
        break;
    }
    switch (comparison.result) {
      case CompareResult::equal:
        return order == 0;
      case CompareResult::greater:
        return order > 0;
      case CompareResult::less:
        return order < 0;
      case CompareResult::not_equal:
        return order != 0;
    }
    UNREACHABLE();
  }

  const Model& model_;
  Keys& keys_;
  Former touched_;
  bool is_refused_ = false;
  std::vector<bool> decisions_;
  std::size_t next_decision_ = 0;
};

Response Model::apply(const Request& request) {
  Evaluation evaluation(*this);
  Response response = evaluation.answer(request);
  former_ = std::move(evaluation.touched());
  is_refused_ = evaluation.is_refused();
  if (has_changed()) ++revision_;
  for (const auto& [key, former] : former_) {
    const auto found = keys_.find(key);
    past_[key].push_back(found == keys_.end() ? Past{revision_} : Past::of(found->second));
  }
  return response;
}

void Model::count_guess(const std::string& a, const std::string& b) const {
  guesses_ += std::min(a.size(), b.size()) > kept_value_bytes && a != b &&
              a.compare(0, kept_value_bytes, b, 0, kept_value_bytes) == 0;
}

void Model::forget(std::string_view key, std::int64_t revision) {
  const auto found = past_.find(key);
  if (found == past_.end()) return;
  std::vector<Past>& versions = found->second;
  auto kept = std::ranges::upper_bound(versions, revision, {}, &Past::revision);
  if (kept != versions.begin() && !std::prev(kept)->is_deleted()) --kept;
  if (kept == versions.begin()) return;
  versions.erase(versions.begin(), kept);
  versions.shrink_to_fit();
  if (versions.empty()) past_.erase(found);
}

void Model::undo() {
  if (has_changed()) --revision_;
  for (auto& [key, former] : former_) {
    const auto versions = past_.find(key);
    versions->second.pop_back();
    if (versions->second.empty()) past_.erase(versions);
    if (former.version == 0) {
      keys_.erase(key);
    } else {
      keys_[key] = std::move(former);
    }
  }
  former_.clear();
  is_refused_ = false;
}

Response Model::read(const Get& get) const { return {revision_, Evaluation::get_from(*this, get)}; }

Response Model::read_at(const Request& request, std::int64_t revision) const {
  const auto read = [&](Get get) {
    if (get.revision <= 0 && revision != revision_) get.revision = revision;
    return Evaluation::get_from(*this, get);
  };
  if (const auto* get = get_if<Get>(&request)) return {revision, read(*get)};
  const Txn& txn = get_as<Txn>(request);
  TxnReply reply;
  reply.succeeded = std::ranges::all_of(
      txn.comparisons, [&](const Comparison& comparison) { return Evaluation::held_at(*this, comparison, revision); });
  for (const TxnOp& action : reply.succeeded ? txn.success : txn.failure)
    reply.replies.emplace_back(read(get_as<Get>(action)));
  return {revision, std::move(reply)};
}

void Model::restore(const Change& change) {
  const KeyValue& kv = change.kv;
  revision_ = std::max(revision_, kv.mod_revision);
  past_[kv.key].push_back(change.is_delete ? Past{kv.mod_revision} : Past::of(kv));
  if (change.is_delete) {
    keys_.erase(kv.key);
  } else {
    keys_[kv.key] = kv;
  }
}

std::vector<Model::Change> Model::last_changes() const {
  std::vector<Change> changes;
  for (const auto& [key, former] : former_) {
    const auto found = keys_.find(key);
    changes.push_back(found == keys_.end() ? Change{true, {.key = key, .value = {}, .mod_revision = revision_}}
                                           : Change{false, found->second});
  }
  return changes;
}

std::optional<KeyValue> Model::find(std::string_view key, std::int64_t revision) const {
  const auto found = past_.find(key);
  const Past* const past = found == past_.end() ? nullptr : Evaluation::version_at(found->second, revision);
  return past == nullptr ? std::nullopt : std::optional(past->with(found->first));
}

const std::string* Model::key_of(const Change& change) const {
  const auto found = past_.find(change.kv.key);
  if (found == past_.end()) return nullptr;
  const auto later = std::ranges::upper_bound(found->second, change.kv.mod_revision, {}, &Past::revision);
  return later != found->second.begin() && std::prev(later)->with(found->first) == change.kv ? &found->first : nullptr;
}

bool Model::end_lease(std::int64_t lease) {
  const std::int64_t revision = revision_ + 1;
  for (auto at = keys_.begin(); at != keys_.end();) {
    if (at->second.lease != lease) {
      ++at;
      continue;
    }
    revision_ = revision;
    past_[at->first].push_back({revision});
    at = keys_.erase(at);
  }
  return revision_ == revision;
}

std::int64_t Model::gone_after(std::string_view key, std::int64_t revision) const {
  const auto found = past_.find(key);
  if (found == past_.end()) return 0;
  const auto gone = std::find_if(found->second.begin(), found->second.end(), [revision](const Past& past) {
    return past.is_deleted() && past.revision > revision;
  });
  return gone == found->second.end() ? std::numeric_limits<std::int64_t>::max() : gone->revision;
}

std::vector<std::string> Model::keys_of(std::int64_t lease, std::int64_t revision) const {
  std::vector<std::string> keys;
  for (const auto& entry : past_) {
    const Past* const kv = Evaluation::version_at(entry.second, revision);
    if (kv != nullptr && kv->lease == lease) keys.push_back(entry.first);
  }
  return keys;
}

std::vector<Model::Change> Model::changes() const {
  std::vector<Change> changes;
  for (const auto& [key, versions] : past_) {
    for (const Past& past : versions) {
      changes.push_back({past.is_deleted(), past.with(key)});
    }
  }
  // A total order, because a key changes once in a revision.
  std::sort(changes.begin(), changes.end(), [](const Change& a, const Change& b) {
    return std::tie(a.kv.mod_revision, a.kv.key) < std::tie(b.kv.mod_revision, b.kv.key);
  });
  return changes;
}

}  // namespace metastore::sim
