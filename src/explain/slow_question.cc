#include "explain/slow_question.h"

#include <algorithm>

#include "core/kv/origin.h"
#include "core/kv/request.h"
#include "explain/texts.h"

namespace metastore::explain {
namespace {

struct StageNames {
  std::string_view name;   ///< As in `top` (core/host/port/waits.h).
  std::string_view cause;  ///< Follows its time in the text.
  std::string_view field;  ///< Of the JSON, whose fields divide the time in another way.
};
/// In the order of SlowQuestion::Stage.
constexpr StageNames stage_names[] = {{"queue", "", "apply"},
                                      {"queue", " while the member did not run", "frozen"},
                                      {"leader", "", "quorum"},
                                      {"leader", " for an election", "election"},
                                      {"disk", "", "disk"},
                                      {"quorum", "", "quorum"},
                                      {"apply", "", "apply"},
                                      {"answer", "", "apply"},
                                      {"answer", " for Defragment", "disk"},
                                      {"answer", " for its client, the network or the gateway", "client"},
                                      {"answer", " for the password", "password"}};

/// The sum of the stages that have this name.
Duration time_under(std::span<const Duration> spent, std::string_view StageNames::* column, std::string_view name) {
  Duration sum;
  for (std::size_t i = 0; i < spent.size(); ++i) {
    if (stage_names[i].*column == name) sum = sum + spent[i];
  }
  return sum;
}

}  // namespace

void SlowQuestion::Wait::enter(Stage next, const Clock& clock) {
  if (clock.now > since.now) {
    const auto add = [this](Stage to, Duration span) {
      Duration& sum = spent[static_cast<std::size_t>(to)];
      sum = sum + span;
    };
    const Duration frozen = clock.frozen - since.frozen;
    const bool needs_leader = stage == Stage::quorum || stage == Stage::forwarded;
    const Duration leaderless = needs_leader ? clock.leaderless - since.leaderless : Duration();
    add(Stage::frozen, frozen);
    add(Stage::election, leaderless);
    add(stage, clock.now - since.now - frozen - leaderless);
    since = clock;
  }
  stage = next;
}

void SlowQuestion::Wait::follow(const EntryTimes& entry) {
  has_outrun_disk = entry.committed && (!entry.durable || entry.durable->now > entry.committed->now);
  enter(has_outrun_disk ? Stage::quorum : Stage::disk, entry.appended);
  if (entry.durable && !has_outrun_disk) enter(Stage::quorum, *entry.durable);
  if (entry.committed) enter(Stage::apply, *entry.committed);
  likely_entry = LogIndex();
}

SlowQuestion::Wait* SlowQuestion::Recording::find(RequestId id) {
  const auto found = waits.find(id);
  return found == waits.end() ? nullptr : &found->second;
}

void SlowQuestion::see(const Scene& scene) {
  Recording& recording = recordings_[scene.trace];
  if (scene.kind == Scene::Kind::end) {
    for (auto& [id, wait] : recording.waits)
      add_if_slow(scene, recording, wait, "no answer: " + scene.name + " " + scene.ending_text);
    recording = {};
    return;
  }
  if (scene.kind == Scene::Kind::turn) see_turn(scene, recording);
  const raft::Raft& raft = scene.replica->raft();
  recording.clock.now = scene.at.now;
  recording.has_leader = raft.leader() != MemberId();
  recording.durable = raft.persisted_index();
  recording.committed = raft.commit_index();
}

SlowQuestion::Stage SlowQuestion::first_stage(const Dialogue::Call& call, bool is_leader) {
  const kv::Method method = call.method;
  if (method == kv::Method::defragment) return Stage::defragment;
  const bool needs_peers = (method >= kv::Method::member_add && method <= kv::Method::member_promote) ||
                           method == kv::Method::move_leader ||
                           (method == kv::Method::lease_time_to_live && !is_leader);
  if (needs_peers) return Stage::quorum;
  return kv::consistency_of(method, call.request.view()) == kv::Consistency::proposed ? Stage::queue : Stage::answer;
}

void SlowQuestion::see_turn(const Scene& scene, Recording& recording) {
  using enum Dialogue::Line::Kind;
  Clock& clock = recording.clock;
  if (!recording.has_leader) clock.leaderless = clock.leaderless + (scene.at.now - clock.now - scene.frozen);
  clock.frozen = clock.frozen + scene.frozen;
  clock.now = scene.at.now;
  if (scene.frozen > limit_ && window_.overlaps(scene.at.wall - scene.frozen, scene.at.wall)) {
    facts_.push_back({scene.at.wall - scene.frozen, scene.name, "frozen",
                      "does not run for " + span_text(scene.frozen) + "; requests that arrive meanwhile wait unseen",
                      JsonFields().span("duration", scene.frozen)});
  }
  const bool is_leader = scene.replica->progress().is_leader;
  for (const Dialogue::Line& line : scene.dialogue->lines()) {
    if (line.kind != asked || line.call->is_stream()) continue;
    recording.waits.emplace(line.call->id, Wait{*line.call, clock, first_stage(*line.call, is_leader)});
    // A single member confirms a read in the turn in which it arrives.
    if (kv::consistency_of(line.call->method, line.call->request.view()) == kv::Consistency::linearizable)
      recording.unconfirmed.insert(line.call->id);
  }
  for (const Input& input : scene.inputs) {
    const auto* canceled = get_if<RequestCanceled>(&input.event);
    Wait* const wait = canceled != nullptr ? recording.find(canceled->id) : nullptr;
    if (wait != nullptr) finish(scene, recording, *wait, "its client or the gateway canceled it");
  }
  follow_reads(scene, recording);
  follow_log(scene, recording);
  follow_answers(scene, recording);
  for (const Dialogue::Line& line : scene.dialogue->lines()) {
    Wait* const wait = line.kind == answered || line.kind == left ? recording.find(line.call->id) : nullptr;
    if (wait == nullptr) continue;
    wait->call.user = line.call->user;
    const std::string outcome = line.error ? "error: " + std::string(text(*line.error)) : "ok";
    finish(scene, recording, *wait, line.kind == left ? "its client or the gateway canceled it" : outcome);
  }
}

void SlowQuestion::follow_reads(const Scene& scene, Recording& recording) {
  const auto enter = [&recording](RequestId id, Stage stage) {
    if (Wait* const wait = recording.find(id)) wait->enter(stage, recording.clock);
  };
  const Calls& calls = scene.replica->calls();
  for (const RequestId id : std::exchange(recording.unconfirmed, {})) {
    enter(id, Stage::apply);
    recording.confirmed[id] = calls.reads.confirmed();
  }
  calls.reads.visit_unconfirmed([&](const Read& read) {
    if (const auto id = calls.waiting.find(read.key)) recording.unconfirmed.insert(*id);
  });
  std::erase_if(recording.confirmed, [&](const auto& read) {
    const bool is_ready = read.second <= calls.reads.taken();
    if (is_ready) enter(read.first, Stage::answer);
    return is_ready || recording.unconfirmed.contains(read.first);
  });
  for (const RequestId id : recording.unconfirmed) enter(id, Stage::quorum);
  // The entry that issues the token counts too.
  for (const PasswordCheck& check : scene.effects->password_checks) enter(check.id, Stage::password);
}

void SlowQuestion::follow_log(const Scene& scene, Recording& recording) {
  const raft::Raft& raft = scene.replica->raft();
  auto& entries = recording.entries;
  for (const raft::LogWrite& write : scene.effects->log_writes) {
    if (write.append.empty()) continue;
    entries.erase(entries.lower_bound(write.append.front().index), entries.end());
    for (const raft::Entry& entry : write.append) entries.emplace(entry.index, EntryTimes{recording.clock});
  }
  const auto mark = [&](LogIndex after, LogIndex last, std::optional<Clock> EntryTimes::* time) {
    for (auto next = entries.upper_bound(after); next != entries.end() && next->first <= last; ++next)
      next->second.*time = recording.clock;
  };
  mark(recording.durable, raft.persisted_index(), &EntryTimes::durable);
  mark(recording.committed, raft.commit_index(), &EntryTimes::committed);
  for (const auto& [key, id] : scene.replica->trail().proposed) {
    Wait* const wait = recording.find(id);
    if (wait == nullptr) continue;
    // A leader appends it at once, unless it is a large transaction that waits for its turn.
    wait->enter(raft.accepts_proposals() ? Stage::queue : Stage::forwarded, recording.clock);
    if (raft.accepts_proposals()) wait->likely_entry = raft.last_index();
  }
  for (const Dialogue::Applied& applied : scene.dialogue->applied()) {
    Wait* const wait = applied.call != nullptr ? recording.find(applied.call->id) : nullptr;
    const auto entry = entries.find(applied.command->entry.index);
    if (wait == nullptr || entry == entries.end()) continue;
    // Another leader has replaced the entry that this member appended for it.
    if (wait->likely_entry != LogIndex() && kv::origin_of(applied.command->entry.data.view()))
      wait->stage = Stage::forwarded;
    wait->follow(entry->second);
  }
  entries.erase(entries.begin(), entries.upper_bound(scene.replica->progress().applied));
}

void SlowQuestion::follow_answers(const Scene& scene, Recording& recording) {
  for (const Input& input : scene.inputs) {
    const auto* drained = get_if<StreamDrained>(&input.event);
    if (Wait* const wait = drained != nullptr ? recording.find(drained->id) : nullptr)
      wait->undrained_bytes -= drained->bytes;
  }
  for (const Chunk& chunk : scene.effects->chunks) {
    Wait* const wait = recording.find(chunk.id);
    if (wait == nullptr) continue;
    recording.sending.insert(chunk.id);
    for (const Bytes& part : chunk.parts) wait->undrained_bytes += part.size();
  }
  const Limits& limits = scene.replica->config().limits;
  for (const RequestId id : recording.sending) {
    Wait& wait = *recording.find(id);
    // A replica that could send more would not sleep.
    const bool lacks_credit =
        scene.effects->wake_at > scene.at.now ||
        wait.undrained_bytes + grant_bytes(limits) > scene.replica->calls().scheduler.window_bytes();
    wait.enter(lacks_credit ? Stage::client : Stage::answer, recording.clock);
  }
}

void SlowQuestion::finish(const Scene& scene, Recording& recording, Wait& wait, const std::string& outcome) {
  const RequestId id = wait.call.id;
  add_if_slow(scene, recording, wait, outcome);
  recording.waits.erase(id);
  recording.sending.erase(id);
}

void SlowQuestion::add_if_slow(const Scene& scene, Recording& recording, Wait& wait, const std::string& outcome) {
  const Dialogue::Call& call = wait.call;
  const Duration took = recording.clock.now - call.began.now;
  if (took <= limit_ || !window_.overlaps(call.began.wall, scene.at.wall)) return;
  if (!client_.empty() && !is_client(client_, call)) return;
  if (wait.likely_entry != LogIndex()) {
    const auto entry = recording.entries.find(wait.likely_entry);
    entry != recording.entries.end() ? wait.follow(entry->second) : void(wait.stage = Stage::quorum);
  }
  wait.enter(Stage::apply, recording.clock);
  const std::string request = request_text(call.method, call.request.view(), brief);
  Fact fact{call.began.wall, scene.name, "request", span_text(took) + " ("};
  fact.fields.text("method", kv::name(call.method)).text("request", request).client(call.user, call.caller);
  fact.fields.text("outcome", outcome).span("duration", took);
  JsonFields waits;
  for (const std::string_view name : {"queue", "leader", "disk", "quorum", "apply", "answer"})
    waits.number(name, time_under(wait.spent, &StageNames::name, name).microseconds());
  fact.fields.json.raw("waits_us", waits.json.object());
  for (const std::string_view field : {"disk", "quorum", "apply", "client", "password", "election", "frozen"})
    fact.fields.span(field, time_under(wait.spent, &StageNames::field, field));
  static_assert(std::size(stage_names) == stages);
  std::multimap<Duration, StageNames, std::greater<>> longest_first;
  for (std::size_t i = 0; i < stages; ++i) {
    if (wait.spent[i] > took / 100) longest_first.emplace(wait.spent[i], stage_names[i]);
  }
  for (const auto& [spent, stage] : longest_first) {
    fact.text.append(fact.text.ends_with('(') ? "" : ", ").append(stage.name).append(" " + span_text(spent));
    fact.text += stage.cause;
    if (stage.name == "quorum" && wait.has_outrun_disk) fact.text += " while its own disk was not done either";
  }
  fact.text += "): " + request + ", by " + client_text(call) + (outcome == "ok" ? "" : "; " + outcome);
  facts_.push_back(std::move(fact));
}

std::vector<Fact> SlowQuestion::answer() {
  sort_by_time(facts_);
  return std::move(facts_);
}

}  // namespace metastore::explain
