#include "sim/oracles/models/model.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/base/assert.h"

namespace metastore::sim {

struct ListedVersion {
  const std::string* key;
  const KeyHistory::Version* kv;
};

namespace {

constexpr std::int64_t latest = KeyHistory::latest;

/// A total order: among equal values the smaller key comes first, in descending order as well.
bool precedes(const Get& get, const ListedVersion& a, const ListedVersion& b) {
  std::strong_ordering order = std::strong_ordering::equal;
  switch (get.sorted_by) {
    case SortBy::key:
      order = *a.key <=> *b.key;
      break;
    case SortBy::version:
      order = a.kv->version <=> b.kv->version;
      break;
    case SortBy::creation:
      order = a.kv->create_revision <=> b.kv->create_revision;
      break;
    case SortBy::modification:
      order = a.kv->revision <=> b.kv->revision;
      break;
    case SortBy::value:
      order = a.kv->value <=> b.kv->value;
      break;
  }
  if (order == 0) return *a.key < *b.key;
  return get.is_descending ? order > 0 : order < 0;
}

}  // namespace

/// Executes one request on the current state.
class Model::Evaluation {
 public:
  explicit Evaluation(Model& model) : model_(model) {}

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
    response.revision = model_.revision_ + (model_.has_changed() ? 1 : 0);
    return response;
  }

  static GetReply get_from(const Model& model, const Get& get) {
    const std::int64_t revision = get.revision <= 0 ? latest : get.revision;
    GetReply reply;
    // The count includes the keys outside of the bounds.
    reply.count = model.keys_.count(get.keys, revision);
    if (get.is_count_only) return reply;
    const auto is_out = [](std::int64_t number, std::int64_t least, std::int64_t most) {
      return (least != 0 && number < least) || (most != 0 && number > most);
    };
    const bool is_by_key = get.sorted_by == SortBy::key;
    const bool takes_first = get.limit > 0 && is_by_key;
    std::vector<ListedVersion> listed;
    const auto add = [&](const std::string& key, const Version& kv) {
      if (!is_out(kv.create_revision, get.create_revision_min, get.create_revision_max) &&
          !is_out(kv.revision, get.mod_revision_min, get.mod_revision_max))
        listed.push_back({&key, &kv});
      return !takes_first || std::ssize(listed) <= get.limit;
    };
    model.keys_.visit(get.keys, revision, add, is_by_key && get.is_descending);
    reply.more = get.limit > 0 && std::ssize(listed) > get.limit;
    const auto end = reply.more ? listed.begin() + get.limit : listed.end();
    if (!is_by_key) {
      // A total order, because keys are unique.
      std::partial_sort(listed.begin(), end, listed.end(), [&](const ListedVersion& a, const ListedVersion& b) {
        if (get.sorted_by == SortBy::value) model.count_guess(a.kv->value, b.kv->value);
        return precedes(get, a, b);
      });
    }
    for (auto one = listed.begin(); one != end; ++one) {
      reply.kvs.push_back(one->kv->with(*one->key));
      if (get.is_keys_only) reply.kvs.back().value.clear();
    }
    return reply;
  }

  static bool held_at(const Model& model, const Comparison& comparison, std::int64_t revision) {
    bool has_keys = false;
    const bool holds_for_all = model.keys_.visit(comparison.keys, revision, [&](const auto&, const Version& kv) {
      has_keys = true;
      return holds(model, comparison, kv);
    });
    return has_keys ? holds_for_all : comparison.target != CompareTarget::value && holds(model, comparison, Version());
  }

 private:
  /// Of two changes of a key in one request, only the last one stays.
  void write(const std::string& key, Version version) {
    const bool is_first = model_.touched_.insert(key).second;
    version.revision = model_.revision_ + 1;
    model_.keys_.edit(key, [&](KeyHistory::Versions& versions) {
      (is_first ? versions.emplace_back() : versions.back()) = std::move(version);
    });
  }

  GetReply run(const Get& get) const { return get_from(model_, get); }
  PutReply run(const Put& put) {
    PutReply reply;
    KeyValue kv = model_.find(put.key, latest).value_or(KeyValue());
    if (kv.version > 0 && put.wants_previous) reply.previous = kv;
    if (kv.version == 0 && (put.keeps_value || put.keeps_lease)) model_.is_refused_ = true;
    if (!put.keeps_value) kv.value = put.value;
    if (!put.keeps_lease) kv.lease = put.lease;
    if (kv.version++ == 0) kv.create_revision = model_.revision_ + 1;
    write(put.key, Version::of(kv));
    return reply;
  }

  DeleteReply run(const Delete& remove) {
    DeleteReply reply;
    for (KeyValue& kv : run(Get{remove.keys}).kvs) {
      ++reply.deleted;
      write(kv.key, {});
      if (remove.wants_previous) reply.previous.push_back(std::move(kv));
    }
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
    decisions_.push_back(
        std::all_of(txn.comparisons.begin(), txn.comparisons.end(),
                    [this](const Comparison& comparison) { return held_at(model_, comparison, latest); }));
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

  static bool holds(const Model& model, const Comparison& comparison, const Version& kv) {
    std::strong_ordering order = std::strong_ordering::equal;
    switch (comparison.target) {
      case CompareTarget::version:
        order = kv.version <=> comparison.number;
        break;
      case CompareTarget::create:
        order = kv.create_revision <=> comparison.number;
        break;
      case CompareTarget::mod:
        order = kv.revision <=> comparison.number;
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

  Model& model_;
  std::vector<bool> decisions_;
  std::size_t next_decision_ = 0;
};

Response Model::apply(const Request& request) {
  touched_.clear();
  is_refused_ = false;
  Response response = Evaluation(*this).answer(request);
  if (has_changed()) ++revision_;
  return response;
}

void Model::count_guess(const std::string& a, const std::string& b) const {
  guesses_ += std::min(a.size(), b.size()) > kept_value_bytes && a != b &&
              a.compare(0, kept_value_bytes, b, 0, kept_value_bytes) == 0;
}

void Model::forget(std::string_view key, std::int64_t revision) {
  keys_.edit(key, [revision](KeyHistory::Versions& versions) {
    auto kept = std::ranges::upper_bound(versions, revision, {}, &Version::revision);
    if (kept != versions.begin() && !std::prev(kept)->is_deleted()) --kept;
    if (kept == versions.begin()) return;
    versions.erase(versions.begin(), kept);
    versions.shrink_to_fit();
  });
}

void Model::undo() {
  if (has_changed()) --revision_;
  for (const std::string& key : std::exchange(touched_, {}))
    keys_.edit(key, [](auto& versions) { versions.pop_back(); });
  is_refused_ = false;
}

bool Model::has_exactly(const std::vector<KeyValue>& kvs) const {
  auto next = kvs.begin();
  const auto is_next = [&](const std::string& key, const Version& own) {
    const KeyValue& kv = *next++;
    return std::tie(key, own.revision, own.version, own.create_revision, own.lease, own.value) ==
           std::tie(kv.key, kv.mod_revision, kv.version, kv.create_revision, kv.lease, kv.value);
  };
  return keys_.count(all_keys(), latest) == std::ssize(kvs) && keys_.visit(all_keys(), latest, is_next);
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
  keys_.edit(kv.key, [&](auto& all) { all.push_back(change.is_delete ? Version{kv.mod_revision} : Version::of(kv)); });
}

std::vector<Model::Change> Model::last_changes() const {
  std::vector<Change> changes;
  for (const std::string& key : touched_) {
    const Version& last = keys_.find(key)->versions.back();
    changes.push_back({last.is_deleted(), last.with(key)});
  }
  return changes;
}

std::optional<KeyValue> Model::find(std::string_view key, std::int64_t revision) const {
  const KeyHistory::Key* const found = keys_.find(key);
  const Version* const version = found == nullptr ? nullptr : found->at(revision);
  return version == nullptr ? std::nullopt : std::optional(version->with(found->name));
}

const std::string* Model::key_of(const Change& change) const {
  const KeyHistory::Key* const key = keys_.find(change.kv.key);
  if (key == nullptr) return nullptr;
  const auto later = std::ranges::upper_bound(key->versions, change.kv.mod_revision, {}, &Version::revision);
  return later != key->versions.begin() && std::prev(later)->with(key->name) == change.kv ? &key->name : nullptr;
}

bool Model::end_lease(std::int64_t lease) {
  const std::int64_t revision = revision_ + 1;
  for (const std::string& key : keys_of(lease, latest)) restore({true, {key, "", 0, revision}});
  return revision_ == revision;
}

std::int64_t Model::gone_after(std::string_view key, std::int64_t revision) const {
  const KeyHistory::Key* const found = keys_.find(key);
  if (found == nullptr) return 0;
  for (const Version& one : found->versions) {
    if (one.is_deleted() && one.revision > revision) return one.revision;
  }
  return latest;
}

std::vector<std::string> Model::keys_of(std::int64_t lease, std::int64_t revision) const {
  std::vector<std::string> keys;
  keys_.visit(all_keys(), revision, [&](const std::string& key, const Version& kv) {
    if (kv.lease == lease) keys.push_back(key);
    return true;
  });
  return keys;
}

std::vector<Model::Change> Model::changes() const {
  std::vector<Change> changes;
  for (const KeyHistory::Key* key : keys_.all()) {
    for (const Version& one : key->versions) changes.push_back({one.is_deleted(), one.with(key->name)});
  }
  // A total order, because a key changes once in a revision.
  std::sort(changes.begin(), changes.end(), [](const Change& a, const Change& b) {
    return std::tie(a.kv.mod_revision, a.kv.key) < std::tie(b.kv.mod_revision, b.kv.key);
  });
  return changes;
}

}  // namespace metastore::sim
