#include "explain/lease_question.h"

#include <algorithm>

#include "core/kv/fields.h"
#include "core/proto/field_numbers.h"
#include "explain/texts.h"

namespace metastore::explain {
namespace {

std::string ttl_text(Duration ttl) { return std::to_string(ttl.milliseconds() / 1000) + "s"; }

}  // namespace

void LeaseQuestion::add(Fact fact) {
  if (window_.contains(fact.at)) facts_.push_back(std::move(fact));
}

void LeaseQuestion::see(const Scene& scene) {
  elections_.see(scene);
  if (scene.kind == Scene::Kind::end) {
    recorded_.erase(scene.member);
    std::erase_if(unanswered_, [&](const auto& stream) { return stream.first.first == scene.trace; });
    return;
  }
  recorded_.insert(scene.member);
  const MemberId leader = scene.replica->raft().leader();
  if (scene.kind == Scene::Kind::anchor ? recorded_.size() == 1 : leader != MemberId() && !recorded_.contains(leader))
    blind_ = scene.at.wall;
  for (const Dialogue::Applied& applied : scene.dialogue->applied()) on_applied(scene, applied);
  compare_with_state(scene);
  for (const Dialogue::Line& line : scene.dialogue->lines()) {
    if (line.call->method == kv::Method::lease_keep_alive) on_keep_alive(scene, line);
  }
  for (const Input& input : scene.inputs) {
    if (const auto* envelope = get_if<Envelope>(&input.event)) on_forwarded(scene, *envelope);
  }
}

void LeaseQuestion::compare_with_state(const Scene& scene) {
  const LogIndex applied = scene.replica->progress().applied;
  if (applied <= known_to_ || scene.replica->applier().is_half_applied()) return;
  known_to_ = applied;
  const lease::Lessor& lessor = scene.replica->lessor();
  if (lessor.exists(id_) == lives_since_.has_value()) return;
  if (lives_since_) {
    lives_.push_back({*std::exchange(lives_since_, std::nullopt), scene.at.wall});
    return add({scene.at.wall, scene.name, "gone", "the lease is gone; no recording shows its end"});
  }
  lives_since_ = renewed_ = scene.at.wall;
  lessor.all([this](LeaseId id, std::int64_t ttl_seconds, std::int64_t) {
    if (id == id_) ttl_ = Duration::seconds(ttl_seconds);
  });
  add({scene.at.wall, scene.name, "older",
       "lease " + lease_text(id_.value()) + " exists, with a time to live of " + ttl_text(ttl_) + " and " +
           count_text(lessor.keys(id_).value().size(), "key") + "; no recording shows its grant",
       JsonFields().span("ttl", ttl_)});
}

void LeaseQuestion::on_applied(const Scene& scene, const Dialogue::Applied& applied) {
  const raft::Entry& entry = applied.command->entry;
  const std::optional<kv::Command> command = kv::decode_command(entry.data.view());
  if (!command || applied.command->error) return;
  const auto* grant = get_if<kv::LeaseGrantRequest>(&command->body);
  const auto* revoke = get_if<kv::LeaseRevokeRequest>(&command->body);
  if ((grant != nullptr ? grant->id : revoke != nullptr ? revoke->id : 0) != id_.value()) return;
  const bool has_expired = command->caller.kind == auth::Caller::Kind::member;
  const auto [place, is_new] = acts_.try_emplace(entry.index);
  Act& act = place->second;
  if (!has_expired) (act.author ? *act.author : act.author.emplace()).learn(scene, applied, *command);
  if (!is_new) return;
  const bool is_newest = entry.index > known_to_;
  known_to_ = std::max(known_to_, entry.index);
  const std::string name = "lease " + lease_text(id_.value());
  if (grant != nullptr) {
    ttl_ = Duration::seconds(grant->ttl_seconds);
    act.fact = {scene.at.wall, scene.name, "granted", name + " is granted for " + ttl_text(ttl_),
                JsonFields().span("ttl", ttl_)};
    if (is_newest) lives_since_ = renewed_ = scene.at.wall;
    return;
  }
  if (is_newest && lives_since_) {
    if (has_expired) add_gap(scene);
    end_series();
    lives_.push_back({*std::exchange(lives_since_, std::nullopt), scene.at.wall});
  }
  const std::vector<Trail::Change>& changes = applied.command->changes;
  act.fact = {scene.at.wall, scene.name, has_expired ? "expired" : "revoked",
              name + (has_expired ? " expires with " : " is revoked with ") + count_text(changes.size(), "key")};
  for (const Trail::Change& change : changes) {
    mvcc::RecordFields record;
    ASSERT(mvcc::parse(change.record.view(), record));
    const std::int64_t revision = applied.command->revision.value();
    act.fact.details.push_back({scene.at.wall, scene.name, "delete",
                                "revision " + std::to_string(revision) + ": delete " + shown(record.key),
                                JsonFields().number("revision", revision).text("key", record.key)});
  }
}

void LeaseQuestion::on_keep_alive(const Scene& scene, const Dialogue::Line& line) {
  using enum Dialogue::Line::Kind;
  const Dialogue::Call& call = *line.call;
  const SeriesId id{scene.trace, call.user, host_of(call.caller)};
  const auto failure = [&](WallTime at, std::string_view kind, const std::string& what) {
    add({at, scene.name, kind, "a keep-alive by " + client_text(call) + what,
         JsonFields().client(call.user, call.caller)});
  };
  if (line.kind == ended || line.kind == left) {
    const std::string why = line.error ? "the member ends the stream: " + std::string(text(*line.error))
                                       : "the client or the gateway closes the stream";
    const auto series = series_.find(id);
    if (series != series_.end() && series->second.stream == call.id)
      series->second.ending = "; " + span_text(scene.at.wall - series->second.last) + " later " + why;
    const auto waiting = unanswered_.extract({scene.trace, call.id});
    if (waiting.empty() || waiting.mapped().empty()) return;
    const WallTime first = waiting.mapped().front();
    return failure(first, "unanswered", " gets no answer; after " + span_text(scene.at.wall - first) + " " + why);
  }
  std::int64_t lease = 0;
  std::int64_t ttl_seconds = 0;
  if (!kv::read_fields(
          line.message.view(),
          kv::field(line.kind == asked ? proto::LeaseKeepAliveRequest::ID : proto::LeaseKeepAliveResponse::ID, lease),
          kv::field(proto::LeaseKeepAliveResponse::TTL, ttl_seconds)) ||
      lease != id_.value()) {
    return;
  }
  std::deque<WallTime>& waiting = unanswered_[{scene.trace, call.id}];
  if (line.kind == asked) return waiting.push_back(scene.at.wall);
  const Duration took = waiting.empty() ? Duration() : scene.at.wall - waiting.front();
  if (!waiting.empty()) waiting.pop_front();
  if (ttl_seconds <= 0) return failure(scene.at.wall, "too_late", " comes too late: there is no such lease");
  if (took > ttl_ / 4) failure(scene.at.wall - took, "slow", " waits " + span_text(took) + " for its answer");
  Series* const series = renew(scene, id);
  if (series == nullptr) return;
  series->client = "by " + client_text(call);
  series->fact.fields = JsonFields().client(call.user, call.caller);
  series->stream = call.id;
}

void LeaseQuestion::on_forwarded(const Scene& scene, const Envelope& envelope) {
  const auto* call = get_if<LeaderCall>(&envelope.message);
  kv::LeaseRevokeRequest asked;  // A keep-alive has the same fields.
  if (call == nullptr || recorded_.contains(envelope.from) || !lives_since_ || !scene.replica->progress().is_leader ||
      call->method.view() != kv::name(kv::Method::lease_keep_alive) || !kv::read(call->message.view(), asked) ||
      asked.id != id_.value()) {
    return;
  }
  const std::string through = scene.name_of(envelope.from);
  const std::string user(kv::caller_of(call->message.view()).name.view());
  Series* const series = renew(scene, {scene.trace, user, through});
  if (series == nullptr) return;
  series->client = "by " + client_text(user, {}) + " through " + through;
  series->fact.fields = JsonFields().client(user, {}).text("through", through);
}

LeaseQuestion::Series* LeaseQuestion::renew(const Scene& scene, const SeriesId& id) {
  // Clients renew after a third of the time to live.
  if (lives_since_ && scene.at.wall - renewed_ > ttl_ / 2) add_gap(scene);
  renewed_ = scene.at.wall;
  if (!window_.contains(renewed_)) return nullptr;
  Series& series = series_.try_emplace(id, Series{{renewed_, scene.name, "keep_alives", ""}, ""}).first->second;
  ++series.count;
  series.last = renewed_;
  series.ending.clear();
  return &series;
}

void LeaseQuestion::add_gap(const Scene& scene) {
  end_series();
  if (!window_.overlaps(renewed_, scene.at.wall)) return;
  const Duration gap = scene.at.wall - renewed_;
  const bool is_certain = blind_ <= renewed_;
  facts_.push_back({renewed_, scene.name, "gap",
                    "no keep-alive for " + span_text(gap) + "; the time to live is " + ttl_text(ttl_) +
                        (is_certain ? "" : " (only the leader's recording would show all keep-alives)"),
                    JsonFields().span("duration", gap).flag("certain", is_certain)});
}

void LeaseQuestion::end_series() {
  for (auto& [id, series] : std::exchange(series_, {})) {
    Fact& fact = series.fact;
    fact.text = count_text(series.count, "keep-alive") + " " + series.client +
                (series.count > 1 ? ", the last at " + wall_text(series.last) : "") + series.ending;
    fact.fields.number("count", series.count).instant("last", series.last);
    facts_.push_back(std::move(fact));
  }
}

std::vector<Fact> LeaseQuestion::answer() {
  end_series();
  if (lives_since_) lives_.push_back({.from = *lives_since_});
  std::vector<Fact> others = std::exchange(facts_, {});
  for (auto& [index, act] : acts_) {
    if (act.author) {
      act.fact.text += ", by " + act.author->text();
      act.fact.fields.json.add(act.author->fields().json);
    }
    add(std::move(act.fact));
  }
  facts_.append_range(others);
  for (ElectionQuestion::Election& election : elections_.elections()) {
    Fact& fact = election.fact;
    const auto contains_it = [&fact](const Window& life) { return life.contains(fact.at); };
    if (fact.kind != "election" || std::ranges::none_of(lives_, contains_it)) continue;
    fact.details = {{fact.at, fact.member, "extended", "the new leader counts the lease down anew"}};
    facts_.push_back(std::move(fact));
  }
  sort_by_time(facts_);
  return std::move(facts_);
}

}  // namespace metastore::explain
