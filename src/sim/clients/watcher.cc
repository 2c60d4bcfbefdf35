#include "sim/clients/watcher.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "sim/clients/lock_client.h"
#include "sim/transport/client_transport.h"
#include "sim/transport/wire.h"

namespace metastore::sim {
namespace {

constexpr Duration final_pause = Duration::milliseconds(20);
/// The longest time until the deadline of a stream.
constexpr Duration deadline_max = Duration::seconds(4);
/// Leases may end long after everything else has, and cause more events.
constexpr Duration concluded_pause = Duration::milliseconds(500);
/// No watch has this id.
constexpr std::int64_t unused_id = 999;
/// The watch id of a response for all watches of its stream.
constexpr std::int64_t every_watch = -1;

}  // namespace

Watcher::Watcher(Stage& stage, ClientTransports& transports, std::uint64_t id)
    : stage_(stage),
      transports_(transports),
      transport_(&transports.first()),
      id_(id),
      name_("watcher " + std::to_string(id)),
      prng_(stage.plan.seed, name_),
      leader_prng_(stage.plan.seed, name_ + " requires a leader"),
      mistakes_(stage.plan.seed, name_ + " makes mistakes"),
      deadlines_(stage.plan.seed, name_ + " has deadlines") {
  if (!stage.plan.is_scripted && is_own_master())
    turn_ = stage.world.after(prng_.between(Duration(), stage.plan.think_max), *this);
}

bool Watcher::has_concluded() const {
  if (!is_own_master()) return watches_.empty();
  return stage_.is_final && !watches_.empty() && std::all_of(watches_.begin(), watches_.end(), [&](const Watch& watch) {
           return watch.told_up_to >= stage_.history.newest_revision();
         });
}

void Watcher::run() {
  const Duration pause = has_concluded()   ? concluded_pause
                         : stage_.is_final ? final_pause
                                           : std::max(stage_.plan.think_max * 4, final_pause);
  turn_ = stage_.world.after(prng_.between(Duration::microseconds(1), pause), *this);
  // A stream that is not read never shows its end, and its member may have stopped for good.
  if (transport_->is_out_of_reach() || (stage_.is_final && !transport_->is_open())) close();
  if (!has_stream()) transport_ = &transports_.next(*transport_, prng_);
  if (!transport_->is_open()) return;
  if (!has_stream()) {
    open();
  } else {
    if (!stage_.is_final && mistakes_.chance(1, 40)) make_mistake();
    act();
  }
}

template <typename Kind>
void Watcher::decide(const Kind& kind) {
  // The actions of the final phase are not recorded: they follow from the state at its beginning.
  if (!stage_.is_final) stage_.actions.add(stage_.world.now(), kind);
  perform(kind);
}

void Watcher::retire() {
  if (!is_own_master()) return close();
  turn_.cancel();
  // The draws of the final phase must not depend on how many were made before.
  prng_ = Prng(stage_.plan.seed, name_ + " at the end");
  leader_prng_ = Prng(stage_.plan.seed, name_ + " requires a leader at the end");
  // Nor must the next member depend on earlier draws.
  if (!has_stream()) transport_ = &transports_.of(1);
  turn_ = stage_.world.after(prng_.between(Duration(), final_pause), *this);
}

void Watcher::stop() {
  turn_.cancel();
  call_.reset();
}

AddWatch Watcher::draw_watch() {
  AddWatch watch{.watcher = id_, .keys = all_keys()};
  const auto key = [&] { return "key/" + std::to_string(prng_.below(stage_.plan.keys)); };
  if (prng_.chance(1, 3)) watch.keys = {key(), ""};
  if (prng_.chance(1, 4)) watch.keys = {key(), std::string(1, '\0')};
  const std::int64_t newest = stage_.history.newest_revision();
  if (resume_at_.has_value() && prng_.chance(2, 3)) {
    watch.start = *resume_at_;
  } else if (prng_.chance(1, 2)) {
    watch.start = prng_.between(std::int64_t{1}, newest + 3);
  }
  if (const Traffic& traffic = stage_.workload.traffic();
      stage_.plan.traffic_percent > 0 && traffic.listed_revision() > 0 && prng_.chance(1, 2)) {
    // A Kubernetes client watches from the revision of its list on.
    watch.keys = Traffic::objects();
    watch.start = traffic.listed_revision() + 1;
  }
  if (stage_.is_final && watch.start > newest) watch.start = 0;
  watch.wants_previous = prng_.chance(1, 2);
  watch.without_puts = prng_.chance(1, 8);
  watch.without_deletes = prng_.chance(1, 8);
  watch.wants_fragments = prng_.chance(1, 3);
  watch.wants_progress = prng_.chance(1, 3);
  // The member picks such ids, too.
  if (prng_.chance(1, 4)) watch.id = prng_.between(std::int64_t{1}, std::int64_t{4});
  return watch;
}

void Watcher::make_mistake() {
  if (mistakes_.chance(1, 4)) return decide(CancelWatch{id_, unused_id});
  AddWatch watch{.watcher = id_, .keys = all_keys()};
  const auto picked =
      std::find_if(watches_.begin(), watches_.end(), [](const Watch& other) { return other.id.value_or(0) != 0; });
  if (picked != watches_.end() && mistakes_.chance(1, 2)) {
    watch.id = *picked->id;
  } else if (mistakes_.chance(1, 2)) {
    watch.start = -1;
  } else {
    watch.keys = {"key/1", mistakes_.chance(1, 2) ? "key/1" : "key/0"};
  }
  decide(watch);
}

void Watcher::open() {
  const bool is_eager = prng_.chance(1, 4);
  const bool has_deadline = !stage_.is_final && deadlines_.chance(1, 4);
  decide(OpenStream{id_, transport_->number(), is_eager, leader_prng_.chance(1, 2),
                    has_deadline ? deadlines_.between(Duration::milliseconds(1), deadline_max) : Duration()});
  const std::uint64_t count = prng_.chance(1, 2) ? 1 : prng_.between(std::uint64_t{1}, watches_a_stream_max - 2);
  while (watches_asked_ < count) decide(draw_watch());
}

void Watcher::perform(const OpenStream& open) {
  if (call_ != nullptr) close();
  transport_ = &transports_.of(open.member);
  if (!transport_->is_open()) return;
  call_ = std::make_unique<ClientCall>(*transport_, kv::Method::watch, CallTerms{open.requires_leader, open.patience},
                                       news_);
  is_slow_ = false;
  is_eager_ = open.is_eager;
  fragments_.reset();
  owed_ = quiet_ = {};
  progress_asked_at_.reset();
  responses_ = 0;
  revision_ = 0;
  watches_asked_ = 0;
  next_id_ = 0;
}

void Watcher::perform(const AddWatch& add) {
  if (!has_stream() || watches_asked_ == watches_a_stream_max) return;
  WatchSession& session = stage_.oracles.begin_watch({.watcher = id_,
                                                      .opened = stage_.world.now(),
                                                      .keys = add.keys,
                                                      .asked_start = add.start,
                                                      .wants_previous = add.wants_previous,
                                                      .without_puts = add.without_puts,
                                                      .without_deletes = add.without_deletes,
                                                      .wants_fragments = add.wants_fragments,
                                                      .wants_progress = add.wants_progress,
                                                      .asked_id = add.id});
  ++watches_asked_;
  watches_.push_back({&session, {}});
  call_->send(encode_watch(session));
}

void Watcher::perform(const CancelWatch& cancel) {
  if (!has_stream()) return;
  const std::optional<std::int64_t> id = cancel.id != 0     ? std::optional(cancel.id)
                                         : watches_.empty() ? std::nullopt
                                                            : watches_.front().id;
  if (!id) return;
  for (Watch& watch : watches_) {
    watch.is_canceled = watch.is_canceled || watch.id == id;
    // By the time the request arrives, a watch that is not created yet may have this id.
    const bool may_get_it = !watch.id && watch.session->asked_id == 0 && *id >= next_id_ && *id != unused_id;
    if (may_get_it || watch.id.value_or(watch.session->asked_id) == *id) watch.session->is_cancel_asked = true;
  }
  call_->send(encode_watch_cancel(*id));
}

void Watcher::perform(const AskProgress&) {
  if (!has_stream()) return;
  if (!progress_asked_at_ && !watches_.empty()) progress_asked_at_ = stage_.world.now();
  call_->send(encode_progress_request());
}

void Watcher::perform(const ReadStream& read) {
  if (call_ == nullptr) return;
  is_slow_ = !read.wants_more;
  call_->read_on(read.wants_more);
}

void Watcher::perform(const CloseStream&) { close(); }

void Watcher::act() {
  if (watches_.empty()) return decide(CloseStream{id_});
  bool is_slow = is_slow_;
  if (stage_.is_final) {
    // A watch that starts at a future revision receives no progress.
    const std::int64_t newest = stage_.history.newest_revision();
    if (std::any_of(watches_.begin(), watches_.end(),
                    [&](const Watch& watch) { return watch.session->asked_start > newest + 1; })) {
      return decide(CloseStream{id_});
    }
    is_slow = false;
    if (!has_concluded()) decide(AskProgress{id_});
    check_silence();
  } else if (prng_.chance(1, 40)) {
    return decide(CloseStream{id_});
  } else if (prng_.chance(1, 20)) {
    is_slow = !is_slow;
  } else if (prng_.chance(1, 20)) {
    decide(AskProgress{id_});
  } else if (prng_.chance(1, 20) && watches_asked_ < watches_a_stream_max) {
    decide(draw_watch());
  } else if (prng_.chance(1, 30) && watches_.front().id) {
    decide(CancelWatch{id_});
    if (prng_.chance(1, 2) && watches_asked_ < watches_a_stream_max) decide(draw_watch());
  }
  decide(ReadStream{id_, !is_slow});
}

void Watcher::check_silence() {
  const auto wants_progress = [](const Watch& watch) { return watch.session->wants_progress; };
  if (!has_concluded() || std::ranges::none_of(watches_, wants_progress)) return;
  // An interval with events has no notification. The third one covers jitter and slow clocks.
  const Plan& plan = stage_.plan;
  const Duration bound = plan.watch_progress_interval * 3 +
                         (plan.disk.work_max + plan.disk.stall + plan.network.delay_max) * 4 + concluded_pause;
  if (stage_.world.now() <= std::max(heard_at_, stage_.final_since) + bound) return;
  stage_.oracles.fail(
      {Oracle::no_missed_event, stage_.world.now(), name_ + ": no progress notification for three intervals"});
}

std::uint64_t Watcher::asked_machine() const { return has_stream() ? transport_->number() : 0; }

bool Watcher::is_owed(Watch& watch, const mvcc::Store& store) {
  if (!watch.id || watch.is_canceled) return true;
  const WatchSession& session = *watch.session;
  const Revision from(std::max({session.next(), watch.searched_up_to + 1, store.compact_revision().value() + 1}));
  if (from > store.current_revision()) return false;
  bool has_event = false;
  store.history(from, [&](mvcc::Record record) {
    has_event =
        session.keys.contains(record.key()) && !(record.tombstone() ? session.without_deletes : session.without_puts);
    return !has_event;
  });
  if (!has_event) watch.searched_up_to = store.current_revision().value();
  return has_event;
}

std::string_view Watcher::find_late_progress(Duration quiet, Duration bound) {
  const Duration asked = stage_.world.now() - progress_asked_at_.value_or(stage_.world.now());
  // A request that finds a watch behind is dropped, as in etcd. With eager progress, it is repeated with a backoff.
  if (asked >= quiet && !stage_.plan.tuning.has_eager_progress) progress_asked_at_.reset();
  const Duration backoff = asked < quiet ? Duration() : Duration::milliseconds(1'200);
  if (progress_asked_at_ && std::min(asked, quiet) > bound + backoff) return "a progress request has no response";
  const auto wants_progress = [](const Watch& watch) { return watch.session->wants_progress; };
  const bool is_due = quiet > stage_.plan.watch_progress_interval * 3 + bound;
  return is_due && std::ranges::any_of(watches_, wants_progress) ? "no progress notification for three intervals" : "";
}

void Watcher::check_promptness(const PromptnessObserver* member, Duration bound) {
  const Instant now = stage_.world.now();
  const bool may_await_leader = call_->terms().requires_leader && responses_ == 0;
  Instant excused_at = now;
  if (member != nullptr && !call_->is_stalled() && !may_await_leader)
    excused_at = responses_ == 0 ? member->request_excused_at() : member->stream_excused_at();
  const auto waits = [&](Watch& watch) { return is_owed(watch, member->store()); };
  const auto has_begun = [&](const Watch& watch) {
    return watch.session->asked_start <= member->store().current_revision().value() + 1;
  };
  const bool is_waiting = excused_at < now && std::ranges::any_of(watches_, waits);
  const bool is_quiet = excused_at < now && !is_waiting && std::ranges::all_of(watches_, has_begun);
  std::string_view late = find_late_progress(quiet_.look(now, is_quiet, call_->moves(), excused_at), bound);
  if (owed_.look(now, is_waiting, call_->moves(), excused_at) > bound) late = "an event or a response is late";
  if (late.empty()) return;
  stage_.oracles.defer(
      Violation{Oracle::prompt_responses, now,
                name_ + " on member " + std::to_string(transport_->number()) + ": " + std::string(late)});
}

void Watcher::close() {
  call_.reset();
  for (Watch& watch : watches_) end(watch);
  watches_.clear();
}

void Watcher::end(Watch& watch) {
  watch.session->is_open = false;
  watch.session->is_cut_off = fragments_ && watch.id == fragments_->watch_id;
  if (watch.session->created_revision == 0) return;
  // Half of the watchers resume after the last header, as many libraries do. The others follow clientv3.
  resume_at_ = std::max(watch.session->next(), id_ % 2 == 1 ? watch.session->last_header() + 1 : 0);
}

Watcher::Watch* Watcher::find(std::int64_t id) {
  const auto found =
      std::find_if(watches_.begin(), watches_.end(), [id](const Watch& watch) { return watch.id == id; });
  return found == watches_.end() ? nullptr : &*found;
}

void Watcher::take_news() {
  if (!call_->fault().empty())
    stage_.oracles.fail({Oracle::within_limits, stage_.world.now(), name_ + ": " + call_->fault()});
  bool has_events = false;
  for (const std::string& bytes : call_->take_messages()) {
    auto message = decode_watch_message(bytes, stage_.oracles.watched_records());
    if (!message.has_value()) {
      return stage_.oracles.fail(
          {Oracle::valid_protocol, stage_.world.now(), name_ + ": a response that does not decode"});
    }
    has_events = has_events || !message->events.empty();
    on_message(std::move(*message));
  }
  // A lock client takes no action to read on. At the end, thousands of events may be left, and one in a turn would take
  // too long.
  if (!is_own_master() || stage_.is_final) call_->read_on(true);
  if (!call_->is_over()) {
    if (has_events && is_eager_ && transport_->is_open()) perform(AskProgress{id_});
    if (lock_client_ != nullptr) lock_client_->on_news();
    return;
  }
  for (Watch& watch : watches_) end(watch);
  watches_.clear();
  if (lock_client_ != nullptr) lock_client_->on_news();
}

void Watcher::on_message(WatchMessage message) {
  ++responses_;
  heard_at_ = stage_.world.now();
  // A request for progress gets no response if it finds the stream without a watch.
  if (message.watch_id == every_watch || message.is_canceled) progress_asked_at_.reset();
  // Only the response that ends a watch for a compaction has no revision. Events have the last one that they cover.
  // So has the response that creates a watch with past events.
  const auto next = std::ranges::find_if(watches_, [](const Watch& watch) { return !watch.id; });
  const bool precedes_start = message.is_created && !message.is_canceled && next != watches_.end() &&
                              next->session->asked_start > 0 &&
                              message.revision == std::max<std::int64_t>(next->session->asked_start - 1, 1);
  if (message.events.empty() && message.revision != 0 && message.revision < revision_ && !precedes_start) {
    return stage_.oracles.fail(
        {Oracle::no_missed_event, stage_.world.now(), name_ + ": the revision in the headers of a stream falls"});
  }
  revision_ = std::max(revision_, message.revision);
  const auto wrong = [&](const std::string& what) {
    stage_.oracles.fail({Oracle::no_missed_event, stage_.world.now(), name_ + ": " + what});
  };
  if (fragments_ && (message.watch_id != fragments_->watch_id || message.revision != fragments_->revision ||
                     message.events.empty())) {
    return wrong("another response between two fragments");
  }
  if (message.is_created) {
    if (next == watches_.end()) return wrong("a watch was created without a request");
    WatchSession& session = *next->session;
    session.is_id_taken = session.asked_id != 0 && find(session.asked_id) != nullptr;
    if (message.is_canceled) {
      session.canceled = std::move(message);
      session.is_open = false;
      watches_.erase(next);
      return;
    }
    if (find(message.watch_id) != nullptr) return wrong("two watches have one id");
    if (session.asked_id != 0 && message.watch_id != session.asked_id)
      return wrong("a watch has another id than it asked for");
    if (session.asked_id == 0) {
      // Source: etcd's watchStream.Watch. A client could take late events of an ended watch for those of a new one.
      while (find(next_id_) != nullptr) ++next_id_;
      if (message.watch_id != next_id_++) return wrong("the member picked another id than the next free one");
    }
    next->id = message.watch_id;
    session.created_revision = message.revision;
    return;
  }
  if (message.watch_id == every_watch) return on_progress(message);
  Watch* const watch = find(message.watch_id);
  if (watch == nullptr) return wrong("a response for a watch that is not open");
  WatchSession& session = *watch->session;
  if (message.is_canceled) {
    end(*watch);
    if (message.compact_revision != 0) resume_at_ = message.compact_revision;
    session.canceled = std::move(message);
    watches_.erase(watches_.begin() + (watch - watches_.data()));
    return;
  }
  if (message.events.empty()) {
    if (!session.wants_progress) return wrong("an empty response");
    return on_progress(message);
  }
  if (message.revision < message.events.back().kv->mod_revision)
    return wrong("a header with a lower revision than its events");
  if (message.is_fragment && !session.wants_fragments)
    return wrong("a fragment for a watch that did not ask for fragments");
  stage_.history.saw_revision(message.revision);
  // All fragments of a response count as one response.
  const Fragments whole = fragments_.value_or(Fragments{message.watch_id, message.revision, responses_});
  fragments_ = message.is_fragment ? std::optional(whole) : std::nullopt;
  if (message.is_fragment) ++session.fragments;
  for (WatchEvent& event : message.events) {
    event.response = whole.response;
    event.header_revision = whole.revision;
    event.newest_compaction = stage_.history.newest_compaction();
    stage_.revisions_watched += event.kv->mod_revision >= session.next();
    session.events.push_back(event);
  }
}

void Watcher::on_progress(const WatchMessage& message) {
  stage_.history.saw_revision(message.revision);
  for (Watch& watch : watches_) {
    if (!watch.id || (message.watch_id != every_watch && watch.id != message.watch_id)) continue;
    watch.session->progress.push_back({watch.session->events.size(), message.revision});
    watch.told_up_to = message.revision;
  }
}

}  // namespace metastore::sim
