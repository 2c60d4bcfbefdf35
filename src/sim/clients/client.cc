#include "sim/clients/client.h"

#include <algorithm>
#include <string>
#include <utility>

#include "core/base/assert.h"
#include "sim/clients/lock_client.h"
#include "sim/oracles/calls/client_refusals.h"
#include "sim/transport/client_transport.h"
#include "sim/transport/wire.h"

namespace metastore::sim {
namespace {

/// How long a client waits for an answer after its deadline, because one may be on its way.
constexpr Duration grace = Duration::seconds(1);
/// The surveyor backs off after so many errors in a row. Otherwise it would retry a million times in a stuck run.
constexpr std::uint64_t surveyor_errors_max = 1'000;
/// Hours of heartbeats would cost more than they show. The auditor then asks from the start.
constexpr Duration auditor_silence_max = Duration::seconds(120);
/// The longest pause before a client tries again to reach a member that is down.
constexpr Duration reconnect_max = Duration::milliseconds(200);
/// The same for a client that was told which member to ask.
constexpr Duration reconnect_as_told = Duration::milliseconds(10);
/// The longest pause of the writer between attempts, and the shortest time that it waits for an answer.
constexpr Duration writer_pause = Duration::milliseconds(50);
constexpr Duration writer_patience = Duration::seconds(1);
/// A write that timed out stays in the log. The writer then backs off for up to the time of so many entries, because a
/// client that retries faster than the log commits would never get an answer from any store.
constexpr std::int64_t writer_backoff_entries = 32;

/// The surveyor must get an answer. With tiny limits, a list reads each value alone from a disk that may stall. So
/// after many errors in a row, it waits longer.
Duration surveyor_patience(std::uint64_t errors) {
  return Duration::seconds(10) * static_cast<std::int64_t>(std::min<std::uint64_t>(1 + errors / 10, 6));
}

/// Whether the surveyor can still read all unsettled revisions after this request. Drawn compactions allow that, but in
/// a shrunk run a revision may be settled later or never.
bool can_be_surveyed_behind(const Request& request, const History& history) {
  const auto* compact = get_if<Compact>(&request);
  return compact == nullptr || compact->revision <= history.settled_revision() || compact->revision >= far_future;
}

}  // namespace

Client::Client(Stage& stage, ClientTransports& transports, Role role, std::uint64_t id)
    : stage_(stage),
      transports_(transports),
      transport_(&transports.first()),
      role_(role),
      id_(id),
      prng_(stage.plan.seed, "client " + std::to_string(id)) {
  if (!is_told() && role != Role::writer) pause();
}

Client::~Client() { stop(); }

void Client::stop() {
  call_.reset();
  turn_timer_.cancel();
  patience_timer_.cancel();
}

void Client::pause_for(Duration longest) {
  turn_timer_ = stage_.world.after(prng_.between(Duration(), longest), turn_);
}

void Client::pause() {
  // A fast surveyor would take too much time from the other clients. At the end it is the only one left, until it has
  // read everything.
  Duration longest = stage_.plan.think_max;
  const bool hurries = stage_.is_final && !has_concluded_ && final_errors_ < surveyor_errors_max;
  if (role_ == Role::surveyor) longest = Duration::milliseconds(hurries ? 1 : 500);
  if (role_ == Role::auditor) longest = Duration::milliseconds(500);
  if (role_ == Role::writer) longest = stage_.writes_on ? stage_.write_pause_max : writer_pause;
  pause_for(longest);
}

void Client::start() {
  turn_timer_.cancel();
  pause();
}

void Client::ask() {
  if (is_told()) return ask_as_told();
  transport_ = &transports_.next(*transport_, prng_);
  if (!transport_->is_open()) return pause_for(reconnect_max);
  std::optional<Request> request = role_ == Role::surveyor  ? next_survey()
                                   : role_ == Role::auditor ? next_audit()
                                   : role_ == Role::writer  ? next_write()
                                                            : next_request();
  if (!request) {
    if (role_ == Role::surveyor || role_ == Role::auditor) pause();
    return;
  }
  // A member must also end leases if it receives no requests.
  if (role_ == Role::auditor && !std::exchange(has_been_silent_, true) && prng_.chance(1, 2) &&
      stage_.silence < auditor_silence_max) {
    turn_timer_ = stage_.world.after(stage_.silence, turn_);
    return;
  }
  const Duration patience = role_ == Role::worker ? prng_.between(stage_.plan.patience_min, stage_.plan.patience_max)
                            : role_ == Role::writer
                                ? std::max(stage_.plan.election_timeout * 4, writer_patience)
                                : std::max(stage_.plan.patience_max, surveyor_patience(final_errors_));
  if (role_ == Role::worker) {
    stage_.actions.add(stage_.world.now(), Ask{id_, transport_->number(), patience, *request});
  }
  begin(std::move(*request), patience);
}

void Client::perform(const Ask& ask) {
  waiting_.push_back({ask, stage_.world.now() + ask.patience});
  ask_as_told();
}

void Client::ask_as_told() {
  if (operation_ != nullptr) return;
  while (!waiting_.empty()) {
    Waiting& next = waiting_.front();
    transport_ = &transports_.of(next.ask.member);
    if (!transport_->is_open() && stage_.world.now() < next.until) {
      turn_timer_ = stage_.world.after(reconnect_as_told, turn_);
      return;
    }
    Ask ask = std::move(next.ask);
    waiting_.pop_front();
    if (transport_->is_open() && can_be_surveyed_behind(ask.request, stage_.history)) {
      return begin(std::move(ask.request), ask.patience);
    }
  }
}

void Client::begin(Request request, Duration patience) {
  operation_ = &stage_.history.begin(id_, transport_->number(), std::move(request), stage_.world.now());
  stage_.oracles.on_invoked(*operation_);
  patience_timer_ = stage_.world.after(patience + grace, finishing_);
  const std::string message = encode_request(operation_->request);
  silence_ = {};
  operation_->request_bytes = api::open_call_bytes + message.size();
  const CallTerms terms{.patience = patience, .user = id_ <= stage_.plan.user_clients() ? id_ : 0};
  call_.emplace(*transport_, method_of(operation_->request), terms, finishing_).send(message);
}

std::uint64_t Client::asked_machine() const { return call_ && !call_->is_over() ? transport_->number() : 0; }

void Client::check_promptness(const PromptnessObserver* member, Duration bound) {
  const Instant now = stage_.world.now();
  if (silence_.look(now, true, call_->moves(), member != nullptr ? member->call_excused_at() : now) <= bound) return;
  stage_.oracles.defer(Violation{Oracle::prompt_responses, now,
                                 "the replica is idle, and a client still waits: " + describe(*operation_)});
}

void Client::record(Operation& operation) {
  const Instant now = stage_.world.now();
  if (!call_->fault().empty())
    stage_.oracles.fail({Oracle::valid_protocol, now, call_->fault() + ": " + describe(operation)});
  if (!call_->is_over() || call_->error()) {
    final_errors_ += stage_.is_final;
    return stage_.history.end_failed(operation, call_->error().value_or(""), now);
  }
  final_errors_ = 0;
  // Protobuf reads the messages of a RangeStream as one.
  std::string message;
  for (const std::string& part : call_->take_messages()) message += part;
  std::optional<Response> response = decode_response(operation.request, message);
  if (!response)
    return stage_.oracles.fail({Oracle::valid_protocol, now, "a response cannot be decoded: " + describe(operation)});
  stage_.history.end_done(operation, std::move(*response), now);
  learn(operation);
}

void Client::finish() {
  Operation& operation = *std::exchange(operation_, nullptr);
  const Instant now = stage_.world.now();
  patience_timer_.cancel();
  record(operation);
  call_.reset();
  if (stage_.trace.is_wanted()) stage_.trace.add(now, "client " + std::to_string(id_), describe(operation));
  stage_.workload.learn(operation);
  stage_.oracles.on_returned(operation);
  stage_.oracles.take(
      check_refusal(stage_.history, operation, gateway_terms(stage_.plan, transport_->unlisted_bytes_max())));
  if (lock_client_ != nullptr) lock_client_->on_answer(operation);
  if (is_told()) return ask_as_told();
  if (role_ != Role::writer || operation.ending != Ending::unknown) return pause();
  pause_for(std::max(writer_pause, stage_.plan.entry_time() * writer_backoff_entries));
}

void Client::learn(const Operation& operation) {
  const bool is_wanted = role_ == Role::surveyor || role_ == Role::writer;
  if (is_wanted && stage_.is_final && !stage_.answered_at && operation.invoked >= stage_.final_since) {
    stage_.answered_at = stage_.world.now();
  }
  if (role_ == Role::surveyor) {
    const auto& get = get_as<Get>(operation.request);
    const std::int64_t revision = get.revision != 0 ? get.revision : operation.response.revision;
    stage_.history.add_survey(revision, {operation.invoked, get_as<GetReply>(operation.response.reply).kvs});
    has_concluded_ = get.revision == 0 && stage_.history.settled_revision() == stage_.history.newest_revision();
  } else if (role_ == Role::auditor) {
    const std::int64_t granted = get_as<TimeToLiveReply>(operation.response.reply).granted_seconds;
    if (granted == 0 || granted == long_ttl_seconds) ++audited_;
  } else if (role_ == Role::writer) {
    ++written_;
  }
}

std::optional<Request> Client::next_audit() {
  if (!stage_.is_final || audited_ >= stage_.history.leases().size()) return std::nullopt;
  return TimeToLive{stage_.history.leases()[audited_], true};
}

std::optional<Request> Client::next_write() const {
  if (written_ > 0 && !stage_.writes_on) return std::nullopt;
  // A delete is accepted even if there is no space left.
  if (stage_.plan.quota_bytes >= 0) return Delete{.keys = {"probe", ""}};
  return Put{.key = "probe", .value = "probe " + std::to_string(stage_.history.operations().size())};
}

std::optional<Request> Client::next_request() {
  if (stage_.operations_left == 0) return std::nullopt;
  --stage_.operations_left;
  if (const std::uint64_t most = stage_.plan.work_max; most > 0) {
    const std::uint64_t affordable = stage_.plan.operations * (most - std::min(most, stage_.work)) / most;
    stage_.operations_left = std::min(stage_.operations_left, affordable);
  }
  return stage_.workload.draw(stage_.world.now());
}

std::optional<Request> Client::next_survey() {
  const std::int64_t settled = stage_.history.settled_revision();
  if (settled == stage_.history.newest_revision()) {
    gap_ = 0;
    if (!stage_.is_final || has_concluded_) return std::nullopt;
    return Get{.keys = all_keys(), .is_count_only = !stage_.history.is_complete()};
  }
  // If the answer is only late, the gap closes by itself.
  if (std::exchange(gap_, settled + 1) != settled + 1) return std::nullopt;
  return Get{.keys = all_keys(), .revision = settled + 1};
}

}  // namespace metastore::sim
