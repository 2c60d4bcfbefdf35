#include "tools/backup/backup_source_asio.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "api/http2/http2_client.h"
#include "backup/snapshot_file.h"
#include "core/base/text.h"
#include "core/proto/rpc.pb.h"
#include "storage/progress_meter.h"

namespace metastore::tools {
namespace {

/// A failed download may have read the whole store, so there are fewer rounds than for other calls.
constexpr std::size_t download_rounds = 3;
/// A balancer may choose another member for each connection.
constexpr std::size_t connections_to_find_a_member = 10;

Result<etcdserverpb::ResponseHeader, server::CallFailure> read_linearizably(ClusterClient& client) {
  etcdserverpb::RangeRequest request;
  request.set_key("health");
  request.set_count_only(true);
  etcdserverpb::RangeResponse response;
  TRY(client.call("KV/Range", request, response));
  return response.header();
}

bool is_sign_of_lost_quorum(const server::CallFailure& failure) {
  return failure.code == StatusCode::deadline_exceeded || is(failure, ErrorCode::no_leader) ||
         is(failure, ErrorCode::timeout);
}

/// Asks on a new connection, and returns the id of the member that responds.
std::optional<std::uint64_t> probe(ClientSettings settings, const Url& url) {
  settings.endpoints = {url};
  ClusterClient client(std::move(settings), server::BlockingClient::usual_message_bytes_max);
  std::optional<std::uint64_t> member;
  const auto ask = [&]() -> Status<server::CallFailure> {
    const auto header = TRY(read_linearizably(client));
    member = header.member_id();
    return Done{};
  };
  return client.open() && client.retry(ask, 1) ? member : std::nullopt;
}

std::vector<Url> urls_to_probe(const std::vector<Url>& endpoints, const etcdserverpb::MemberListResponse& list,
                               std::size_t voters) {
  if (endpoints.size() >= voters) return endpoints;
  // A balancer needs several connections to show each of its members.
  std::vector<Url> urls;
  for (std::size_t round = 0; round < 2 * voters; ++round) urls.append_range(endpoints);
  // The endpoints may never lead to the other members. The password must not go there with less protection.
  for (const etcdserverpb::Member& member : list.members()) {
    for (const std::string& text : member.clienturls()) {
      if (const auto url = parse_url(text); url && url.value().scheme == endpoints.front().scheme)
        urls.push_back(url.value());
    }
  }
  return urls;
}

port::StorageResult<Revision> verify_download(port::File& file, ProgressLines& progress) {
  TRY(file.sync());
  file.drop_cached_pages();
  auto reader = TRY(backup::open_snapshot(file, "the download", backup::HashCheck::required, &progress));
  const auto status = TRY(backup::status_of(std::move(reader)));
  return status.current();
}

}  // namespace

port::StorageResult<Revision> BackupSource::fetch(port::File& file) {
  Called fetched = client_.retry([&] { return attempt(file, true); }, download_rounds);
  // The alarm can blame the wrong member, and that member may have the last copy.
  if (!fetched && has_avoided_ && is_passing(fetched.error()))
    fetched = client_.retry([&] { return attempt(file, false); }, 1);
  const std::string cause = fetched ? "" : client_.sentence(fetched.error());
  // No attempt is left, but a spare voter would make it safe to run the command again.
  const auto demand = [this] { return demand_spare_voter(); };
  const auto finds_spare_voter = [&] { return is_passing(fetched.error()) && client_.retry(demand, 1); };
  if (has_spared_quorum_ && !finds_spare_voter()) {
    return port::StorageError{"a member has vanished during the backup: " + loss_,
                              "no other member was asked for a snapshot, because the quorum may need it. Start or "
                              "replace the missing member, and run this again. To take the risk instead, name one "
                              "sound member alone in --endpoints, without --keep"};
  }
  if (!fetched) {
    if (is(fetched.error(), ErrorCode::differs))
      return port::StorageError{cause,
                                "use another member. To save this member's data anyway, use etcdctl snapshot save"};
    if (has_read_ || !is_sign_of_lost_quorum(fetched.error())) return port::StorageError{cause};
    return port::StorageError{cause, "if the quorum is lost, use etcdctl snapshot save, or --data-dir after a stop"};
  }
  if (!written_) return written_.error();
  // The alarm may have been raised during the download.
  if (const Called read = client_.retry([this] { return read_alarms(); }); !read && doubt_.empty())
    doubt_ = "the alarms cannot be read (" + client_.sentence(read.error()) + ")";
  return revision_;
}

BackupSource::Called BackupSource::demand_spare_voter() {
  const auto has_spare = has_spare_voter();
  has_spared_quorum_ = !has_spare || !has_spare.value();
  if (!has_spared_quorum_) return Done{};
  return has_spare ? server::CallFailure{StatusCode::aborted, ""} : has_spare.error();
}

BackupSource::Called BackupSource::attempt(port::File& file, bool avoids_blamed) {
  if (!loss_.empty()) {
    // A damaged file may have crashed that member, and the next member's file may be damaged too.
    TRY(demand_spare_voter());
  }
  TRY(read_alarms());
  const auto header = TRY(read_linearizably(client_));
  has_read_ = true;
  if (avoids_blamed && blamed_.contains(header.member_id())) {
    has_avoided_ = true;
    return server::CallFailure{.text = "the alarm CORRUPT names this member"};
  }
  const Revision read(header.revision());
  written_ = file.truncate(0);
  if (written_) written_ = prepare_(read);
  if (Called fetched = written_ ? download(file, header.member_id()) : Done{}; !fetched || !written_) return fetched;
  const port::StorageResult<Revision> held = verify_download(file, progress_);
  if (!held) written_ = held.error();
  if (held) revision_ = held.value();
  if (!held || revision_ >= read) return Done{};
  return server::CallFailure{.text = "the snapshot ends at revision " + std::to_string(revision_.value()) +
                                     ", but the cluster had reached " + std::to_string(read.value())};
}

BackupSource::Called BackupSource::read_alarms() {
  etcdserverpb::AlarmResponse response;
  TRY(client_.call("Maintenance/Alarm", etcdserverpb::AlarmRequest(), response));
  for (const etcdserverpb::AlarmMember& alarm : response.alarms()) {
    if (alarm.alarm() == etcdserverpb::CORRUPT) blamed_.insert(alarm.memberid());
  }
  if (!blamed_.empty()) doubt_ = "the alarm CORRUPT is raised";
  return Done{};
}

BackupSource::Called BackupSource::download(port::File& file, std::uint64_t member) {
  // A member reads its whole store before it sends the first bytes. Pings tell that from a frozen member, at the rate
  // of etcdctl, which servers permit.
  const server::StreamWish wish{.path = "/etcdserverpb.Maintenance/Snapshot",
                                .period = Duration::seconds(10),
                                .silence_max = std::max(client_.settings().command_timeout, Duration::seconds(300))};
  std::optional<storage::ProgressMeter> meter;
  std::uint64_t offset = 0;
  const Called read = client_.connection().read_stream(wish, [&](BytesView message) {
    etcdserverpb::SnapshotResponse part;
    if (!part.ParseFromArray(message.data(), static_cast<int>(message.size())))
      written_ = port::StorageError{foreign_answer().text};
    const BytesView blob = part.blob();
    if (written_) written_ = file.write_at(std::exchange(offset, offset + blob.size()), {&blob, 1});
    if (!meter) meter.emplace(&progress_, "downloading", blob.size() + part.remaining_bytes());
    meter->advance(blob.size());
    return written_.ok();
  });
  if (read) return Done{};
  const server::CallFailure& failure = read.error();
  const bool is_damaged = failure.text.starts_with(text(ErrorCode::unreadable_database));
  if (is_damaged) damage_.insert_or_assign(client_.endpoint(), to_notation(failure.text));
  if (is_damaged || is(failure, ErrorCode::compacted)) return server::CallFailure{.text = failure.text};
  // A closed connection is harmless if `member` still responds. A balancer may have sent the call to another member,
  // but such a balancer does not close the connection when that member fails.
  if (failure.kind == server::CallFailure::Kind::closed_by_server && still_responds(member)) return failure;
  // A member that responds with an error of its own is still there. A proxy's 429 only limits the rate of calls.
  const bool is_refused =
      failure.text.starts_with("etcdserver: ") || failure.text == std::string(api::no_grpc_status) + "429";
  if (is_passing(failure) && !is_refused) {
    loss_ = client_.sentence(failure);
    has_spared_quorum_ = true;  // Until a spare voter is found.
  }
  return failure;
}

bool BackupSource::still_responds(std::uint64_t member) const {
  for (std::size_t connections = 0; connections < connections_to_find_a_member; ++connections) {
    const std::optional<std::uint64_t> found = probe(client_.settings(), client_.url());
    if (!found || found == member) return found.has_value();
  }
  return false;
}

Result<bool, server::CallFailure> BackupSource::has_spare_voter() {
  etcdserverpb::MemberListResponse list;
  TRY(client_.call("Cluster/MemberList", etcdserverpb::MemberListRequest(), list));
  std::set<std::uint64_t> silent;
  for (const etcdserverpb::Member& member : list.members()) {
    if (!member.islearner()) silent.insert(member.id());
  }
  const std::size_t voters = silent.size();
  const std::vector<Url>& endpoints = client_.settings().endpoints;
  for (const Url& url : urls_to_probe(endpoints, list, voters)) {
    if (const auto member = probe(client_.settings(), url)) silent.erase(*member);
    if (voters - silent.size() > voters / 2 + 1) return true;
  }
  // The operator has named the only member.
  return voters == 1 && endpoints.size() == 1;
}

}  // namespace metastore::tools
