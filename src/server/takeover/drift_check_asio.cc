#include "server/takeover/drift_check_asio.h"

#include <algorithm>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "api/grpc/schema.h"
#include "api/json/json_reader.h"
#include "backup/offline_state.h"
#include "core/base/crc32c.h"
#include "core/base/integer.h"
#include "core/base/text.h"
#include "core/proto/rpc.pb.h"
#include "core/replica/stored/conf_change.h"
#include "net/network_asio.h"
#include "server/client/blocking_client_asio.h"
#include "server/client/page_request.h"
#include "server/logging/log_posix.h"
#include "server/startup/networks_asio.h"

namespace metastore::server {
namespace {

/// For a connection, and for an answer that etcd has in memory.
constexpr Duration quick_answer_time = Duration::seconds(3);
/// etcd reads its whole database for a hash.
constexpr Duration hash_answer_time = Duration::seconds(60);
/// The list of five million leases.
constexpr std::size_t lease_list_bytes_max = 64 << 20;
/// Only a difference leads to a second round, and only one that has gone to a third.
constexpr std::size_t drift_rounds_max = 3;
constexpr Duration between_drift_rounds = Duration::milliseconds(500);
/// How often a round tries to find all members at one applied index.
constexpr int applied_state_attempts_max = 10;

Result<std::vector<Member>, std::string> read_members_page(const PageAnswer& answer, ClusterId expected) {
  if (answer.status == 0) return to_notation(answer.body);
  const std::uint64_t cluster = to_integer<std::uint64_t>(answer.cluster_id, 16).value_or(0);
  auto members = decode_members_json(answer.body);
  if (answer.status != 200 || !members) return "/members has the status " + std::to_string(answer.status);
  if (ClusterId(cluster) != expected) return std::string("a member of another cluster answers");
  return *std::move(members);
}

std::optional<etcdserverpb::HashKVResponse> read_hash_page(std::string_view json) {
  const auto rpc = std::ranges::find(api::rpc_types(), "/etcdserverpb.Maintenance/HashKV", &api::RpcType::path);
  const auto bytes = api::take_json_message(rpc->response, json);
  etcdserverpb::HashKVResponse response;
  if (!bytes || !response.ParseFromString(std::string(bytes.value().view()))) return std::nullopt;
  return response;
}

/// etcd stores some URLs that no member here could dial. Nobody dials the only member.
Status<std::string> check_peer_urls(const Configuration& configuration, const std::vector<Member>& members) {
  if (members.size() < 2) return Done{};
  const bool has_tls = configuration.peer_tls.makes_certificate || configuration.peer_tls.settings.has_certificate();
  for (const Member& member : members) {
    for (const std::string& text : member.peer_urls) {
      const auto url = parse_url(text);
      const std::string id = hexadecimal(member.id.value());
      const std::string refusal = "MetaStore could not reach member " + id + ": its peer URL ";
      if (!url || url.value().port == 0) {
        return refusal + (url ? "'" + text + "' has no port to dial" : url.error()) +
               ". Correct it with 'etcdctl member update " + id + " --peer-urls=URLS' while etcd serves";
      }
      if (url.value().is_encrypted() && !has_tls)
        return refusal + "'" + text + "' needs --peer-cert-file and --peer-key-file on this member";
    }
  }
  return Done{};
}

class DriftCheck {
 public:
  DriftCheck(const Configuration& configuration, backup::Conversion& conversion)
      : configuration_(configuration), conversion_(conversion) {}

  DriftVerdict run() && {
    if (const auto status = find_members(); !status)
      return {.warnings = {"The members were not compared: " + status.error()}};
    if (const auto status = check_peer_urls(configuration_, conversion_.members); !status)
      return {.refusal = status.error()};
    identify_programs();
    std::vector<DriftRound> rounds{samples()};
    if (DriftVerdict verdict = judge_drift(rounds); verdict.skipped) return verdict;
    if (conversion_.committed) sample_own_files(*conversion_.committed);
    for (rounds.clear();; run_for(loop_, between_drift_rounds)) {
      sample_running_members();
      rounds.push_back(samples());
      DriftVerdict verdict = judge_drift(rounds);
      if (!verdict.wants_another_round || rounds.size() == drift_rounds_max) return verdict;
    }
  }

 private:
  using Program = MemberSample::Program;

  struct Subject {
    Member member;
    MemberSample sample;
    Url peer_url = {};                            ///< At which it has answered.
    std::unique_ptr<BlockingClient> client = {};  ///< Null after a failure.

    bool runs_etcd() const { return sample.program == Program::etcd; }
    void note(const std::string& obstacle) {
      if (sample.obstacle.empty()) sample.obstacle = obstacle;
    }
  };

  DriftRound samples() const {
    DriftRound round;
    for (const Subject& subject : subjects_) round.push_back(subject.sample);
    return round;
  }

  /// Uses the certificates with which etcd calls its peers, and its own client port.
  Status<std::string> open_tls() {
    // This keeps the certificates of --auto-tls in memory.
    Configuration caller = configuration_;
    caller.keeps_state = false;
    net::TlsSettings& settings = caller.client_tls.settings;
    settings.offers_http2 = true;
    settings.trusts_any_server = caller.client_tls.makes_certificate;
    // These restrict clients, not servers.
    settings.common_names.clear();
    settings.hosts.clear();
    encryption_ = TRY(encryption_of(caller, loop_, {loop_, network_, silent_}));
    return Done{};
  }

  /// The URLs of the list that this member can call.
  static std::vector<Url> callable(const std::vector<std::string>& texts, const std::unique_ptr<net::TlsNetwork>& tls) {
    std::vector<Url> urls;
    for (const std::string& text : texts) {
      if (const auto url = parse_url(text); url && (tls != nullptr || !url.value().is_encrypted()))
        urls.push_back(url.value());
    }
    return urls;
  }

  port::Network& network_to(const Url& url, const std::unique_ptr<net::TlsNetwork>& tls) {
    return url.is_encrypted() ? static_cast<port::Network&>(*tls) : network_;
  }

  std::unique_ptr<PageRequest> request(const Url& url, const std::string& target, Duration time = quick_answer_time,
                                       const std::string& body = {}) {
    return std::make_unique<PageRequest>(loop_, network_to(url, encryption_.peers), url,
                                         PageWish{target, {}, quick_answer_time, time, body}, stop_);
  }

  PageAnswer await(const std::unique_ptr<PageRequest>& page) {
    while (!page->answer()) loop_.run();
    return *page->answer();
  }

  /// The files tell only the minor version, which stays if the page has none.
  void read_version(const std::string& page) {
    constexpr std::string_view field = R"("etcdserver":")";
    if (!page.contains(field)) return;
    const std::string rest = page.substr(page.find(field) + field.size());
    conversion_.etcd_version = rest.substr(0, rest.find_first_not_of("0123456789."));
  }

  /// The files of a running etcd do not give its members, so it is asked.
  Result<std::vector<Member>, std::string> members_of_running_etcd() {
    std::vector<std::string> texts = configuration_.advertise_peer_urls;
    for (const Url& url : configuration_.listen_peer_urls) texts.push_back(to_string(url));
    std::string failure = "it has no peer URL";
    for (const Url& url : callable(texts, encryption_.peers)) {
      auto members = read_members_page(await(request(url, "/members")), conversion_.metadata.cluster_id);
      if (members) {
        read_version(await(request(url, "/version")).body);
        return members;
      }
      failure = to_string(url) + ": " + members.error();
    }
    return "this member's etcd did not list them: " + failure;
  }

  Status<std::string> find_members() {
    TRY(open_tls());
    if (!conversion_.committed) {
      conversion_.members = TRY(members_of_running_etcd());
    }
    for (const Member& member : conversion_.members) {
      // Names need not be unique, and `etcdctl member remove` takes the id.
      const std::string hex = hexadecimal(member.id.value());
      MemberSample sample{member.name.empty() ? hex : to_notation(member.name) + " (" + hex + ")", !member.is_learner};
      if (conversion_.committed && member.id == conversion_.metadata.member_id) sample.program = Program::stopped_etcd;
      subjects_.push_back({member, std::move(sample)});
    }
    return Done{};
  }

  /// Asks all peer URLs at once. Both programs have /members. A GET of /leases changes nothing: etcd wants a POST
  /// there, and MetaStore lacks the route.
  void identify_programs() {
    struct Probe {
      Subject& subject;
      Url url;
      std::unique_ptr<PageRequest> members;
      std::unique_ptr<PageRequest> leases;
    };
    std::list<Probe> probes;
    for (Subject& subject : subjects_) {
      if (subject.sample.program != Program::unknown) continue;
      subject.sample.obstacle = "it has no peer URL that this member can call";
      for (const Url& url : callable(subject.member.peer_urls, encryption_.peers))
        probes.push_back({subject, url, request(url, "/members"), request(url, "/leases")});
    }
    while (!probes.empty()) {
      const auto probe =
          std::ranges::find_if(probes, [](const Probe& one) { return one.members->answer() && one.leases->answer(); });
      if (probe == probes.end()) {
        loop_.run();
        continue;
      }
      Subject& subject = probe->subject;
      const auto members = read_members_page(*probe->members->answer(), conversion_.metadata.cluster_id);
      const int status = probe->leases->answer()->status;
      if (members && (status == 404 || status == 405)) {
        subject.sample.program = status == 404 ? Program::metastore : Program::etcd;
        subject.peer_url = probe->url;
        if (!subject.runs_etcd()) return;
      } else if (!subject.runs_etcd()) {
        subject.sample.obstacle =
            to_string(probe->url) + ": " + (members ? "it does not answer as etcd" : members.error());
      }
      probes.erase(probe);
    }
  }

  void sample_own_files(backup::CommittedState& committed) {
    const auto own = std::ranges::find_if(
        subjects_, [](const Subject& subject) { return subject.sample.program == Program::stopped_etcd; });
    if (own == subjects_.end()) return;
    std::vector<LeaseId> leases = committed.leases;
    std::sort(leases.begin(), leases.end());
    own->sample.applied = {committed.index, committed.index, committed.revision, std::move(leases)};
    const mvcc::Store& store = committed.state.store();
    if (!store.check_readable(committed.revision)) return own->note("its log ends with a compaction");
    // Without keys, etcd also hashes the rows that it has not freed yet (etcd: Maintenance).
    if (store.compact_revision() != mvcc::never_compacted &&
        store.count(mvcc::KeyRange::all(), committed.revision) == 0)
      return;
    const auto hash = committed.state.hash_keys(committed.revision);
    if (!hash) return own->note(hash.error().message());
    own->sample.hashes = {hash.value()};
  }

  void sample_running_members() {
    std::vector<Subject*> running;
    std::set<Revision> wanted;
    for (Subject& subject : subjects_) {
      if (subject.runs_etcd()) {
        subject.sample = {subject.sample.name, subject.sample.is_voter, Program::etcd};
        connect(subject);
        running.push_back(&subject);
      } else if (!subject.sample.hashes.empty()) {
        wanted.insert(subject.sample.hashes.front().revision);
      }
    }
    for (int attempt = 0; attempt < applied_state_attempts_max; ++attempt) {
      std::set<LogIndex> indexes;
      for (Subject* subject : running) {
        ask_applied_state(*subject);
        if (const auto& state = subject->sample.applied) indexes.insert({state->first, state->last});
      }
      if (indexes.size() <= 1) break;
    }
    // Each member hashes its newest revision, the stopped member's, and the newest that all have. A member that lags
    // behind the others' compaction is left out of the last.
    std::optional<mvcc::HashOfKeys> common;
    for (Subject* subject : running) {
      const auto newest = ask_hash(*subject, Revision(0));
      if (newest && (!common ||
                     std::pair(common->compacted, newest->revision) < std::pair(newest->compacted, common->revision))) {
        common = newest;
      }
    }
    if (common) wanted.insert(common->revision);
    for (Subject* subject : running) {
      for (const Revision revision : wanted) {
        const std::vector<mvcc::HashOfKeys>& hashes = subject->sample.hashes;
        if (!hashes.empty() && !std::ranges::contains(hashes, revision, &mvcc::HashOfKeys::revision))
          ask_hash(*subject, revision);
      }
    }
  }

  void connect(Subject& subject) {
    std::string failure = "it has no client URL that this member can call";
    for (const Url& url : callable(subject.member.client_urls, encryption_.clients)) {
      subject.client = std::make_unique<BlockingClient>(loop_, url, lease_list_bytes_max);
      const auto status = subject.client->connect(network_to(url, encryption_.clients), quick_answer_time);
      if (status) return;
      failure = to_string(url) + ": " + to_notation(status.error().text);
    }
    subject.client.reset();
    subject.note(failure);
  }

  /// For calls whose request is empty.
  template <typename Response>
  std::optional<Response> call(Subject& subject, const std::string& path) {
    if (subject.client == nullptr) return std::nullopt;
    const auto bytes = subject.client->call("/etcdserverpb." + path, {}, quick_answer_time);
    Response response;
    if (!bytes) {
      subject.note(path + ": " + to_notation(bytes.error().text));
      // After a refusal, the connection can still be used.
      const StatusCode code = bytes.error().code;
      if (code == StatusCode::unavailable || code == StatusCode::deadline_exceeded) subject.client.reset();
    } else if (!response.ParseFromString(std::string(bytes.value().view())) ||
               MemberId(response.header().member_id()) != subject.member.id ||
               ClusterId(response.header().cluster_id()) != conversion_.metadata.cluster_id) {
      subject.note("another server answers at its client URL");
    } else {
      return response;
    }
    return std::nullopt;
  }

  /// The leases and the second revision are read after the first applied index, and before the second commit index.
  void ask_applied_state(Subject& subject) {
    const auto before = call<etcdserverpb::StatusResponse>(subject, "Maintenance/Status");
    if (!before) return;
    // A learner refuses this call.
    const auto listed =
        before->islearner() ? std::nullopt : call<etcdserverpb::LeaseLeasesResponse>(subject, "Lease/LeaseLeases");
    const auto after = call<etcdserverpb::StatusResponse>(subject, "Maintenance/Status");
    if (!after) return;
    AppliedState state{LogIndex(before->raftappliedindex()),
                       LogIndex(std::max(after->raftindex(), after->raftappliedindex())),
                       Revision(after->header().revision())};
    if (listed) {
      std::vector<LeaseId>& leases = state.leases.emplace();
      for (const etcdserverpb::LeaseStatus& lease : listed->leases()) leases.emplace_back(lease.id());
      std::sort(leases.begin(), leases.end());
    }
    subject.sample.applied = std::move(state);
  }

  /// Adds the hash to the sample. Revision 0 means the newest.
  std::optional<mvcc::HashOfKeys> ask_hash(Subject& subject, Revision revision) {
    const PageAnswer answer = await(request(subject.peer_url, "/members/hashkv", hash_answer_time,
                                            "{\"revision\":" + std::to_string(revision.value()) + "}"));
    // The member has compacted that revision, or has not reached it.
    if (answer.status == 400 && revision != Revision(0)) return std::nullopt;
    const auto response = answer.status == 200 ? read_hash_page(answer.body) : std::nullopt;
    if (!response) {
      subject.note("/members/hashkv: " +
                   (answer.status == 0 ? to_notation(answer.body) : "status " + std::to_string(answer.status)));
      return std::nullopt;
    }
    const mvcc::HashOfKeys hash{revision == Revision(0) ? Revision(response->header().revision()) : revision,
                                Revision(response->compact_revision()), response->hash()};
    // After a compaction at revision 0, etcd answers for revision 0 with the hash that it has kept of the empty store.
    if (revision == Revision(0) && hash.revision > Revision(1) && hash.hash == crc32c_extend(0, "key") &&
        hash.compacted == mvcc::never_compacted) {
      return ask_hash(subject, hash.revision);
    }
    return subject.sample.hashes.emplace_back(hash);
  }

  const Configuration& configuration_;
  backup::Conversion& conversion_;
  net::LoopAsio loop_;
  net::StopLoop stop_{loop_};
  net::NetworkAsio network_{loop_};
  LogPosix silent_{loop_, {}};
  Encryption encryption_;
  std::vector<Subject> subjects_;
};

}  // namespace

DriftVerdict check_drift(const Configuration& configuration, backup::Conversion& conversion) {
  if (const auto status = check_peer_urls(configuration, conversion.members); !status)
    return {.refusal = status.error()};
  if (!conversion.committed && !conversion.is_etcd_running) return {.skipped = "etcd has not run on this data"};
  return DriftCheck(configuration, conversion).run();
}

}  // namespace metastore::server
