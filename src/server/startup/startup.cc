#include "server/startup/startup.h"

#include <algorithm>
#include <utility>

#include "core/base/text.h"
#include "net/peer/url_match.h"
#include "server/startup/bootstrap.h"
#include "storage/marks.h"

namespace metastore::server {
namespace {

constexpr Duration between_inquiries = Duration::milliseconds(200);
/// The answer of a waiting process expires if the next one is this much later than expected.
constexpr Duration lateness_max = Duration::seconds(1);
/// Members that run repeat their answers about once a second.
constexpr Duration answer_lifetime = Duration::seconds(5);
/// Callers can invent ids.
constexpr std::size_t rosters_max = 32;
/// The first answers need a moment.
constexpr Duration before_first_line = Duration::seconds(2);
constexpr Duration between_equal_lines = Duration::seconds(30);

Result<std::unique_ptr<port::Listener>, std::string> listen_at(const ListenAddress& address, port::Network& plain,
                                                               port::Acceptor& acceptor, std::string_view flag) {
  auto listener =
      (address.encrypted != nullptr ? *address.encrypted : plain).listen(address.host, address.port, acceptor);
  if (!listener) return listener.error().message + "; stop what uses it, or change " + std::string(flag);
  return std::move(listener).value();
}

}  // namespace

Startup::Startup(Configuration flags, DirectoryState directory, const StartupPorts& ports)
    : flags_(std::move(flags)), directory_(std::move(directory)), ports_(ports) {
  begin();
}

void Startup::begin() {
  has_ended_ = false;
  ports_.loop.run_soon(*this);
  looks_at_ = began_ = ports_.loop.now();
  logs_at_ = began_ + before_first_line;
  if (!listens()) return;
  last_outline_ = outline_ = outline_of(ports_.files);
  if (const Status<Decision> status = listen(); !status) return end(status.error());
  if (directory_.kind == DirectoryState::Kind::sound) return;
  if (!flags_.member.config.replaces_members)
    return ports_.logger.log({{LogLevel::info, "listening for an existing cluster before the bootstrap", {}}});
  ports_.logger.log({{directory_.kind == DirectoryState::Kind::empty ? LogLevel::info : LogLevel::warn,
                      "looking for a place in the cluster",
                      {{"reason", directory_.reason()}}}});
}

Status<Decision> Startup::listen() {
  port::Task& called = *this;
  port_.emplace(ports_.loop, flags_.member.config.limits, called);
  for (const ListenAddress& address : flags_.member.peer_addresses) {
    auto listener = listen_at(address, ports_.networks.plain, *port_, "--listen-peer-urls");
    if (!listener) return refusal(listener.error());
    listeners_.emplace_back(std::move(listener).value())->accept();
  }
  for (const InitialMember& member : flags_.initial_cluster) {
    if (member.name != flags_.member.config.name) askers_.push_back({member});
  }
  return Done{};
}

void Startup::run() {
  if (has_ended_) return;
  resolve_own_urls();
  if (!listens()) return ask_once();
  if (has_directory_changed()) return end(std::nullopt);
  for (const net::WaitingPort::Call& call : port_->take_calls()) on_call(call);
  for (Asker& asker : askers_) ask(asker);
  expire_answers();
  std::vector<net::Roster> own = answers_.rosters;
  std::erase_if(own,
                [this](const net::Roster& roster) { return !answers_.own_clusters.contains(roster.from.cluster); });
  take_spelling(own);
  const Duration left = listening_time - answers_.listened;
  const bool ends_sooner = !flags_.member.config.replaces_members && left > Duration() && left < between_inquiries;
  ports_.loop.run_at(*this, ports_.loop.now() + (ends_sooner ? left : between_inquiries));
  // Files that are being copied in must not pass for damaged ones.
  if (last_outline_ != outline_) return port_->ask_for({});
  Decision decision = decide({flags_, directory_, answers_});
  if (decision.outcome != StartOutcome::wait && decision.outcome != StartOutcome::ask) return end(std::move(decision));
  if (const Status<Decision> status = prepare(decision); !status) return end(status.error());
  report(decision);
}

void Startup::resolve_own_urls() {
  answers_.lacks_own_address =
      !server::resolve_own_urls(flags_, ports_.networks.plain) && ports_.loop.now() < began_ + resolving_time;
}

void Startup::take_spelling(const std::vector<net::Roster>& rosters) {
  if (directory_.kind == DirectoryState::Kind::sound || !flags_.bootstrap_mistake.empty()) return;
  flags_.advertise_peer_urls =
      net::spelling_in(rosters, flags_.advertise_peer_urls, urls_of_others(flags_), ports_.networks.plain);
}

void Startup::ask_once() {
  if (const Decision decision = decide({flags_, directory_, answers_}); decision.outcome == StartOutcome::wait) {
    ports_.loop.run_at(*this, ports_.loop.now() + between_inquiries);
    return report(decision);
  }
  const std::optional<net::PeerInquiry::Subject> subject = inquiry_of(flags_, directory_);
  if (subject && inquiry_ == nullptr) {
    port::Task& ended = *this;
    inquiry_ = std::make_unique<net::PeerInquiry>(ports_.loop, ports_.networks, *subject, ended);
    return;
  }
  if (inquiry_ != nullptr && inquiry_->roster()) answers_.rosters = {*inquiry_->roster()};
  if (!flags_.starts_new_cluster) take_spelling(answers_.rosters);
  end(decide({flags_, directory_, answers_}));
}

bool Startup::has_directory_changed() {
  if (ports_.files.is_displaced()) return true;
  if (ports_.loop.now() < looks_at_) return false;
  looks_at_ = ports_.loop.now() + between_inquiries;
  const std::string before = std::exchange(last_outline_, outline_of(ports_.files));
  return last_outline_ != outline_ && last_outline_ == before;
}

void Startup::ask(Asker& asker) {
  const Instant now = ports_.loop.now();
  if (asker.inquiry != nullptr && asker.inquiry->has_ended()) {
    const std::unique_ptr<net::PeerInquiry> ended = std::move(asker.inquiry);
    asker.delay = ended->waiting() || ended->roster() ? now - asker.asks_at : Duration();
    asker.asks_at = now + between_inquiries;
    asker.failure = ended->failure();
    answers_.waiting.erase(asker.member.name);
    if (ended->waiting()) answers_.waiting[asker.member.name] = *ended->waiting();
    if (ended->roster()) on_roster(*ended->roster(), {});
  }
  if (now >= asker.asks_at + asker.delay * 2 + lateness_max) answers_.waiting.erase(asker.member.name);
  if (asker.inquiry != nullptr || now < asker.asks_at) return;
  asker.asks_at = now;
  net::PeerInquiry::Subject subject{.urls = asker.member.peer_urls,
                                    .wanted = {},
                                    .cluster = {},
                                    .patience = net::call_patience(flags_.member.config.limits),
                                    .asks_again = false,
                                    .is_one_process = true};
  port::Task& ended = *this;
  asker.inquiry = std::make_unique<net::PeerInquiry>(ports_.loop, ports_.networks, std::move(subject), ended);
}

void Startup::on_call(const net::WaitingPort::Call& call) {
  const Instant now = ports_.loop.now();
  if (call.roster) on_roster(*call.roster, call.token);
  if (!call.verdict || call.data_id != directory_.promise.data_id) return;
  // The call shows that its sender still lists this URL.
  const auto heard = heard_.find({call.hello.from.cluster, call.hello.from.member});
  if (heard != heard_.end()) heard->second.at = now;
  // Followers say this beside each verdict of the leader.
  if (call.verdict == RejoinVerdict::no_leader && answers_.verdict.value_or(*call.verdict) != *call.verdict) return;
  answers_.verdict = call.verdict;
  answers_.verdict_for = call.hello.to;
  verdict_at_ = now;
}

void Startup::on_roster(const net::Roster& roster, TokenHash token) {
  if (is_contradicted_by(flags_, directory_, {roster, token})) answers_.is_contradicted = true;
  if (!net::has_sender(roster)) return;
  const net::WaitingPort::Place sender{roster.from.cluster, roster.from.member};
  if (heard_.size() >= rosters_max && !heard_.contains(sender)) return;
  heard_[sender] = {roster, ports_.loop.now()};
  if (is_own(flags_, directory_, roster, token)) answers_.own_clusters.insert(roster.from.cluster);
  if (roster.peers.size() > 1 && is_from_founder(roster)) answers_.founder_with_peers = roster.from.data_id;
}

void Startup::expire_answers() {
  const Instant now = ports_.loop.now();
  // The calls of other members are probably as slow as the calls to them.
  Duration delay;
  for (const Asker& asker : askers_) delay = std::max(delay, asker.delay);
  const Duration lifetime = answer_lifetime + delay * 2;
  std::erase_if(heard_, [&](const auto& one) { return now >= one.second.at + lifetime; });
  answers_.rosters.clear();
  for (const auto& [sender, heard] : heard_) answers_.rosters.push_back(heard.roster);
  if (answers_.verdict && now >= verdict_at_ + lifetime) answers_.verdict.reset();
  answers_.listened = now - began_ - delay;
}

Status<Decision> Startup::prepare(const Decision& decision) {
  const Promise& promise = directory_.promise;
  Status<Decision> status = Done{};
  std::set<net::WaitingPort::Place> places;
  bool is_noted = false;
  bool has_run = false;
  for (const auto& [listed, data_id] : decision.places) {
    places.insert(listed);
    is_noted = is_noted || (data_id.is_known() && data_id == promise.data_id);
    has_run = has_run || data_id.is_known();
  }
  // With `join`, the directory's own member would come back without its data. The next data id replaces that member.
  const bool is_spent = answers_.verdict == RejoinVerdict::data_id_was_used ||
                        (answers_.verdict == RejoinVerdict::join && answers_.verdict_for == directory_.owner.member);
  if (decision.offers_data_id && !promise.data_id.is_known()) status = draw_data_id(false, true);
  if (decision.outcome == StartOutcome::ask) {
    if (!std::exchange(can_boot_, true)) status = check_boot();
    const bool has_data_id = is_noted || (promise.has_asked && promise.data_id.is_known());
    // A copy of a kept data id could start a second time. So it is kept only where no replacement may be possible.
    if (status && (!has_data_id || is_spent))
      status = draw_data_id(true, directory_.kind == DirectoryState::Kind::empty && !has_run);
  }
  TRY(status);
  const MemberOptions::NewCluster cluster = new_cluster_of(flags_);
  const bool is_empty = answers_as_empty({flags_, directory_, answers_});
  port_->answer_as({cluster.self, is_empty ? cluster.cluster : ClusterId(), promise.data_id});
  port_->ask_for(std::move(places));
  return Done{};
}

Status<Decision> Startup::check_boot() {
  port::StorageStatus status = check_room(ports_.files, directory_.kind);
  const bool keeps_failing = !status && status.error().kind == port::StorageError::Kind::damage;
  if (status) status = check_permissions(ports_.files);
  if (!status)
    return refusal(directory_.reason() + "; " + status.error().message(),
                   keeps_failing ? RefusalCause::failing_disk : RefusalCause::other);
  for (const auto& [addresses, flag] : {std::pair(&flags_.member.client_addresses, "--listen-client-urls"),
                                        std::pair(&flags_.member.http_addresses, "--listen-client-http-urls")}) {
    for (const ListenAddress& address : *addresses) {
      if (const auto listener = listen_at(address, ports_.networks.plain, *port_, flag); !listener)
        return refusal(listener.error());
    }
  }
  return Done{};
}

Status<Decision> Startup::draw_data_id(bool has_asked, bool is_kept) {
  const DataId drawn = DataId::with_token(ports_.loop.entropy()[0], token_of(flags_));
  const port::StorageStatus status = write_promise(ports_.files, {is_kept ? drawn : DataId(), has_asked});
  if (!status) return refusal(status.error().message());
  directory_.promise = {drawn, has_asked};
  answers_.verdict.reset();
  return Done{};
}

void Startup::report(const Decision& decision) {
  const Instant now = ports_.loop.now();
  // Members call about once a second, so the lack of a verdict says nothing at first.
  const bool is_new = !logged_.empty() && decision.why != logged_ &&
                      (decision.outcome == StartOutcome::wait || answers_.verdict.has_value());
  if (now < logs_at_ && !is_new) return;
  logged_ = decision.why;
  logs_at_ = now + between_equal_lines;
  LogLine line{LogLevel::warn, "cannot start yet", {{"reason", directory_.reason()}, {"waits-for", logged_}}};
  std::string failures;
  for (const Asker& asker : askers_) {
    if (!asker.failure.empty()) failures += (failures.empty() ? "" : "; ") + asker.member.name + ": " + asker.failure;
  }
  if (!failures.empty()) line.fields.push_back({"unreachable", std::move(failures)});
  ports_.logger.log({std::move(line)});
}

void Startup::end(std::optional<Decision> decision) {
  has_ended_ = true;
  decision_ = std::move(decision);
  inquiry_.reset();
  listeners_.clear();
  askers_.clear();
  port_.reset();
  ports_.loop.run_soon(ports_.done);
}

Result<std::optional<MemberOptions>, std::string> Startup::finish() {
  if (!std::exchange(has_ended_, true)) decision_ = decide({flags_, directory_, answers_});
  if (!decision_) {
    ports_.logger.log({{LogLevel::info, "the data directory has changed; reading it again", {}}});
    return std::optional<MemberOptions>();
  }
  if (decision_->outcome == StartOutcome::refuse) {
    // The members may be out of reach during the next start.
    const bool must_remember = decision_->cause == RefusalCause::second_cluster &&
                               directory_.kind == DirectoryState::Kind::empty && !directory_.promise.has_asked;
    const port::StorageStatus kept = must_remember ? write_promise(ports_.files, {.has_asked = true}) : Done{};
    return kept ? decision_->why : decision_->why + ". Also, " + kept.error().message();
  }
  if (decision_->outcome == StartOutcome::run || !listens() || !flags_.member.config.replaces_members)
    return std::optional(options_of(*decision_));
  LogLine line{LogLevel::info,
               "found a place in the cluster",
               {{"local-member-id", hexadecimal(decision_->new_cluster->self.value())}}};
  if (directory_.kind != DirectoryState::Kind::empty) {
    const port::StorageResult<std::string> suffix = put_member_aside(ports_.files, directory_.kind);
    if (!suffix) return suffix.error().message();
    line.fields.push_back({"former-files-end-in", suffix.value()});
  }
  ports_.logger.log({std::move(line)});
  return std::optional(options_of(*decision_));
}

MemberOptions Startup::options_of(const Decision& decision) const {
  MemberOptions options = flags_.member;
  options.peer_urls = flags_.advertise_peer_urls;
  options.token = token_of(flags_);
  options.can_rejoin = flags_.bootstrap_mistake.empty();
  options.is_contradicted = decision.is_contradicted;
  options.new_cluster = decision.new_cluster;
  if (decision.outcome == StartOutcome::bootstrap && !options.new_cluster->data_id.is_known())
    options.new_cluster->data_id = DataId::with_token(ports_.loop.entropy()[0], options.token);
  // As in etcd, the flag has no effect at a first start.
  if (decision.outcome != StartOutcome::run && std::exchange(options.forces_new_cluster, false)) {
    ports_.logger.log({{LogLevel::warn, "ignored --force-new-cluster, since the data directory is empty", {}}});
  }
  if (decision.roster) {
    options.config.initial_peers = decision.roster->peers;
    options.initial_peers_cluster = decision.roster->from.cluster;
  }
  return options;
}

bool Startup::on_boot_failed(const port::StorageError& error) {
  using enum port::StorageError::Kind;
  if (!rejoins(flags_) || decision_->outcome != StartOutcome::run || (error.kind != damage && error.kind != foreign))
    return false;
  if (error.kind == foreign && !storage::mark(ports_.files, storage::second_cluster_path)) return false;
  directory_.kind = error.kind == damage ? DirectoryState::Kind::damaged : DirectoryState::Kind::second_cluster;
  directory_.fault = error.kind == damage ? error : marked_as_second_cluster();
  begin();
  return true;
}

}  // namespace metastore::server
