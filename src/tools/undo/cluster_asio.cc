#include "tools/undo/cluster_asio.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <numeric>
#include <utility>

#include "core/base/text.h"
#include "core/proto/rpc.pb.h"
#include "storage/progress_meter.h"

namespace metastore::tools::undo {
namespace {

/// One response. A first page of the largest values that a member takes by default fits.
constexpr std::size_t page_bytes_max = 64 << 20;
constexpr std::int64_t first_page_keys = 16;
/// Pages grow while they are smaller than this, up to so many keys. Larger ones would not be faster.
constexpr std::size_t small_page_bytes = 1 << 20;
constexpr std::int64_t page_keys_max = 4'096;
/// How often a watch asks whether it has all events. etcd drops the question while the answer is no.
constexpr Duration progress_period = Duration::milliseconds(200);
constexpr Duration progress_wait_max = Duration::seconds(3);
/// A watch sends nothing while the member searches its history. Five million changes take about a second.
constexpr Duration search_time_max = Duration::seconds(60);

bool is_too_large(const server::CallFailure& failure) {
  return is(failure, ErrorCode::request_too_large) || failure.text.contains("larger than max");
}

/// Earlier releases of etcd report a watch's progress before its events (etcd issue 15220), or never (17507).
bool has_sound_watches(std::string_view text) {
  using Version = std::array<int, 3>;
  Version version{};
  for (int& number : version) {
    const auto digits =
        static_cast<std::size_t>(std::from_chars(text.data(), text.data() + text.size(), number).ptr - text.data());
    text.remove_prefix(std::min(digits + 1, text.size()));
  }
  return version >= Version{3, 5, 13} || (version >= Version{3, 4, 31} && version < Version{3, 5, 0});
}

server::StreamWish watch_of(const etcdserverpb::WatchRequest& request, Duration silence_max) {
  etcdserverpb::WatchRequest question;
  question.mutable_progress_request();
  return {"/etcdserverpb.Watch/Watch", request.SerializeAsString(), question.SerializeAsString(), progress_period,
          silence_max};
}

Event event_of(const mvccpb::Event& event) {
  const mvccpb::KeyValue& kv = event.kv();
  if (event.type() == mvccpb::Event::DELETE) return {Revision(kv.mod_revision())};
  return {Revision(kv.mod_revision()), kv.version() == 1 ? Event::Kind::creation : Event::Kind::update,
          mark_of(kv.value()), kv.lease() != 0};
}

void add_compare(const Difference& one, etcdserverpb::Compare::CompareResult result, etcdserverpb::TxnRequest& txn) {
  etcdserverpb::Compare& compare = *txn.add_compare();
  compare.set_key(one.key);
  compare.set_target(etcdserverpb::Compare::MOD);
  compare.set_result(result);
  compare.set_mod_revision(one.expected.value());
}

std::optional<etcdserverpb::TxnResponse> response_of(const api::CallResult& txn) {
  etcdserverpb::TxnResponse response;
  if (txn.code != StatusCode::ok || !response.ParseFromArray(txn.message.data(), static_cast<int>(txn.message.size())))
    return std::nullopt;
  return response;
}

void add_write(const Write& write, etcdserverpb::TxnRequest& txn) {
  const Difference& one = write.difference;
  add_compare(one, etcdserverpb::Compare::EQUAL, txn);
  if (one.change == Change::created) {
    txn.add_success()->mutable_request_delete_range()->set_key(one.key);
    return;
  }
  etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put();
  put.set_key(one.key);
  put.set_value(write.value);
  put.set_lease(write.lease.value());
  put.set_ignore_lease(one.change == Change::changed);
}

}  // namespace

Cluster::Cluster(ClientSettings settings)
    : ClusterClient(std::move(settings), page_bytes_max, [this] { return check_version(); }),
      page_keys_(first_page_keys) {}

Status<server::CallFailure> Cluster::check_version() {
  reports_progress_.reset();
  etcdserverpb::StatusResponse response;
  const Status<server::CallFailure> status = call("Maintenance/Status", etcdserverpb::StatusRequest(), response);
  // Releases that ask for a permission here are new enough.
  if (!status) return is(status.error(), ErrorCode::permission_denied) ? Done{} : status;
  responder_ = MemberId(response.header().member_id());
  if (has_sound_watches(response.version())) return Done{};
  return server::CallFailure{StatusCode::failed_precondition,
                             "etcd " + response.version() +
                                 " cannot tell when a watch has all events, so an undo could miss "
                                 "deletions; it needs MetaStore, or etcd from 3.4.31 or 3.5.13 on"};
}

Answer<Revision> Cluster::current_revision(const std::string& key) {
  etcdserverpb::RangeRequest request;
  request.set_key(key);
  request.set_count_only(true);
  etcdserverpb::RangeResponse response;
  const auto status = retry([&] { return call("KV/Range", request, response); });
  if (!status) return sentence(status.error());
  return seen_ = Revision(response.header().revision());
}

Answer<Page> Cluster::read(const KeySpan& span, Revision revision) {
  etcdserverpb::RangeRequest request;
  request.set_key(span.from);
  request.set_range_end(span.end);
  request.set_revision(revision.value());
  etcdserverpb::RangeResponse response;
  const auto status = retry([&] {
    for (;;) {
      request.set_limit(page_keys_);
      Status<server::CallFailure> answered = call("KV/Range", request, response);
      if (answered) return answered;
      // Large values may follow small ones. Such a page is too large, or takes too long.
      page_keys_ = page_keys_ > first_page_keys ? first_page_keys : 1;
      if (!is_too_large(answered.error()) || request.limit() == 1) return answered;
    }
  });
  if (!status && is(status.error(), ErrorCode::compacted)) {
    return "revision " + std::to_string(revision.value()) +
           " is compacted; use --from-snapshot or --from-archive for an older point";
  }
  if (!status) return sentence(status.error());
  if (response.more()) {
    const std::size_t bytes = response.ByteSizeLong();
    if (bytes < small_page_bytes) page_keys_ = std::min(2 * page_keys_, page_keys_max);
    if (bytes > 4 * small_page_bytes) page_keys_ = std::clamp<std::int64_t>(page_keys_ / 2, 1, first_page_keys);
  }
  Page page{.keys = {}, .has_more = response.more(), .count = static_cast<std::uint64_t>(response.count())};
  for (auto& kv : *response.mutable_kvs()) {
    page.keys.push_back({std::move(*kv.mutable_key()), std::move(*kv.mutable_value()), Revision(kv.create_revision()),
                         Revision(kv.mod_revision()), LeaseId(kv.lease())});
  }
  return page;
}

Answer<std::optional<KeyState>> Cluster::get(const std::string& key, Revision revision) {
  Page page = TRY(read(KeySpan::of_key(key), revision));
  return page.keys.empty() ? std::optional<KeyState>() : std::move(page.keys.front());
}

Answer<bool> Cluster::may_read(const KeySpan& span) {
  etcdserverpb::RangeRequest request;
  request.set_key(span.from);
  request.set_range_end(span.end);
  request.set_count_only(true);
  etcdserverpb::RangeResponse response;
  const auto status = retry([&] { return call("KV/Range", request, response); });
  if (!status && !is(status.error(), ErrorCode::permission_denied)) return sentence(status.error());
  return status.ok();
}

Answer<Revision> Cluster::oldest_readable(const std::string& key, Revisions among) {
  etcdserverpb::RangeRequest request;
  request.set_key(key);
  request.set_count_only(true);
  etcdserverpb::RangeResponse response;
  for (Revision tried = among.first; among.first < among.last;) {
    request.set_revision(tried.value());
    const auto status = retry([&] { return call("KV/Range", request, response); });
    if (!status && !is(status.error(), ErrorCode::compacted)) return sentence(status.error());
    among = status ? Revisions{among.first, tried} : Revisions{tried.next(), among.last};
    tried = Revision(std::midpoint(among.first.value(), among.last.value()));
  }
  return among.last;
}

Answer<std::vector<MemberId>> Cluster::member_ids() {
  etcdserverpb::MemberListResponse response;
  const auto status = retry([&] { return call("Cluster/MemberList", etcdserverpb::MemberListRequest(), response); });
  if (!status && !is(status.error(), ErrorCode::permission_denied)) return sentence(status.error());
  // etcd's grpc-proxy lists itself, but passes a member's Status on.
  std::vector<MemberId> ids{responder_};
  for (const etcdserverpb::Member& member : response.members()) ids.emplace_back(member.id());
  return ids;
}

Status<server::CallFailure> Cluster::search(const KeySpan& span, Revisions wanted, const Selection& selection,
                                            port::Logger& progress, Changes& changes, Revision& compacted) {
  const auto is_silence = [](const Status<server::CallFailure>& status) {
    return !status && status.error().kind == server::CallFailure::Kind::silent_stream;
  };
  if (!reports_progress_) {
    // A member responds at once for a watch that has nothing to catch up. etcd's grpc-proxy drops the question.
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key(span.from);
    const Instant deadline = now() + progress_wait_max;
    reports_progress_ = false;
    const auto status = connection().read_stream(watch_of(request, progress_wait_max), [&](BytesView message) {
      etcdserverpb::WatchResponse response;
      // The real watch reports a refusal.
      reports_progress_ = !response.ParseFromArray(message.data(), static_cast<int>(message.size())) ||
                          response.watch_id() == -1 || response.canceled();
      return !*reports_progress_ && now() < deadline;
    });
    if (!status && !is_silence(status)) return status;
  }
  if (*reports_progress_) return watch(span, wanted, selection, progress, changes, compacted);
  // Each revision has an event of some key.
  const std::string all(1, '\0');
  Status<server::CallFailure> status = watch({all, all}, wanted, selection, progress, changes, compacted);
  if (status || (is_passing(status.error()) && !is_silence(status))) return status;
  return server::CallFailure{is_silence(status) ? StatusCode::aborted : StatusCode::unavailable,
                             "it answers no progress request, like etcd's grpc-proxy, and a watch of all keys fails (" +
                                 status.error().text + "); give the endpoint of a member"};
}

Status<server::CallFailure> Cluster::watch(const KeySpan& span, Revisions wanted, const Selection& selection,
                                           port::Logger& progress, Changes& changes, Revision& compacted) {
  const Revision first = wanted.first;
  const Revision last = wanted.last;
  etcdserverpb::WatchRequest request;
  etcdserverpb::WatchCreateRequest& create = *request.mutable_create_request();
  create.set_key(span.from);
  create.set_range_end(span.end);
  create.set_start_revision(first.value());
  create.set_fragment(true);
  const server::StreamWish wish = watch_of(request, std::max(search_time_max, settings().command_timeout));
  storage::ProgressMeter searched(&progress, "searching the history",
                                  static_cast<std::uint64_t>(last.value() - first.value()));
  Revision reached = first;
  std::optional<server::CallFailure> refusal;
  const auto status = connection().read_stream(wish, [&](BytesView message) {
    etcdserverpb::WatchResponse response;
    if (!response.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
      refusal = foreign_answer();
    } else if (response.compact_revision() != 0) {
      compacted = Revision(response.compact_revision());
      return false;
    } else if (response.canceled()) {
      // The reason is Go's text of an error, which ends with the description.
      const std::string& reason = response.cancel_reason();
      const std::size_t description = reason.find("etcdserver: ");
      refusal = {StatusCode::canceled, description == std::string::npos ? reason : reason.substr(description)};
    }
    if (refusal) return false;
    for (const auto& event : response.events()) {
      const Revision revision(event.kv().mod_revision());
      if (revision > last) return false;
      if (selection.contains(event.kv().key())) changes.add(event.kv().key(), event_of(event));
      searched.advance(static_cast<std::uint64_t>(revision.value() - std::exchange(reached, revision).value()));
    }
    if (!response.events().empty() && reached == last && !response.fragment()) return false;
    return response.watch_id() != -1 || response.header().revision() < last.value();
  });
  return refusal ? *refusal : status;
}

Step Cluster::read_changes(const Selection& selection, Revision last, port::Logger& progress, Changes& changes) {
  for (const KeySpan& span : selection.spans()) {
    while (changes.end() < last) {
      Revision compacted;
      const Revisions wanted{changes.end().next(), last};
      const auto status = retry([&] { return search(span, wanted, selection, progress, changes, compacted); });
      if (!status) return sentence(status.error());
      if (compacted == Revision()) break;
      // The revision before a change must be readable, so a change at the compacted revision does not count.
      changes.skip_to(std::clamp(compacted, wanted.first, last));
    }
  }
  changes.complete_to(last);
  return Done{};
}

Answer<bool> Cluster::has_lease(LeaseId lease) {
  etcdserverpb::LeaseTimeToLiveRequest request;
  request.set_id(lease.value());
  etcdserverpb::LeaseTimeToLiveResponse response;
  const auto status = retry([&] { return call("Lease/LeaseTimeToLive", request, response); });
  if (!status) return sentence(status.error());
  return response.ttl() >= 0;
}

Status<server::CallFailure> Cluster::send_once(const Attempt& send, std::string& lost) {
  return retry([&]() -> Status<server::CallFailure> {
    if (!lost.empty()) return Done{};
    Status<server::CallFailure> status = send();
    if (!status && is_passing(status.error())) lost = sentence(status.error());
    return status;
  });
}

Answer<Outcome> Cluster::write(std::span<const Write> writes) {
  etcdserverpb::TxnRequest request;
  for (const Write& one : writes) add_write(one, request);
  etcdserverpb::TxnResponse response;
  std::string lost;
  const auto status = send_once([&] { return call("KV/Txn", request, response); }, lost);
  if (status && !lost.empty()) return Outcome{.refusal = {}, .lost = lost};
  const auto refused = [](std::string reason) { return Outcome{.refusal = std::move(reason), .lost = {}}; };
  if (status) seen_ = Revision(response.header().revision());
  if (status) return response.succeeded() ? Outcome() : refused("it has changed meanwhile");
  if (status.error().text.starts_with(text(ErrorCode::prefix_full)))
    return refused(to_notation(status.error().text) + "; delete keys there or raise --prefix-quotas, and run it again");
  if (is_too_large(status.error())) return refused("it is too large for the cluster's --max-request-bytes");
  if (is(status.error(), ErrorCode::too_many_ops)) return refused("the cluster's --max-txn-ops permits no write");
  if (is(status.error(), ErrorCode::lease_not_found)) return refused("its lease has ended meanwhile");
  return "stopped at the key " + to_notation(writes.front().difference.key) + ": " + sentence(status.error());
}

Answer<Changes> Cluster::settle(const Difference& written, const Selection& selection, port::Logger& progress) {
  // A read would not wait for an entry that is not committed yet. This goes through the log, and its condition fails.
  etcdserverpb::TxnRequest request;
  add_compare({.key = written.key}, etcdserverpb::Compare::LESS, request);
  request.add_success()->mutable_request_delete_range()->set_key(written.key);
  etcdserverpb::TxnResponse response;
  const auto status = retry([&] { return call("KV/Txn", request, response); });
  if (!status) return "stopped at the key " + to_notation(written.key) + ": " + sentence(status.error());
  const Revisions since{seen_.next(), Revision(response.header().revision())};
  Changes changes(std::exchange(seen_, since.last));
  TRY(read_changes(selection, since.last, progress, changes));
  if (changes.unknown(since))
    return "a compaction hides whether " + to_notation(written.key) + " and the next keys were written";
  return changes;
}

Answer<std::vector<std::optional<bool>>> Cluster::write_each(std::span<const Write> writes) {
  std::vector<Bytes> requests;
  for (std::size_t i = 0; i < writes.size(); ++i) {
    etcdserverpb::TxnRequest request;
    add_write(writes[i], request);
    // A server may reorder calls, or lose one with its leader. Then the later ones must fail, to keep the order.
    if (i > 0) add_compare(writes[i - 1].difference, etcdserverpb::Compare::NOT_EQUAL, request);
    requests.push_back(Bytes::copy_of(request.SerializeAsString()));
  }
  std::vector<std::optional<bool>> outcomes(writes.size());
  // After a failure, the window is not sent again. It may be too large for a slow link.
  const auto send = [&]() -> Status<server::CallFailure> {
    const auto results = TRY(connection().call_all("/etcdserverpb.KV/Txn", requests, settings().command_timeout));
    Revision last = seen_;
    for (std::size_t i = 0; i < writes.size(); ++i) {
      const auto response = response_of(results[i]);
      if (results[i].code == StatusCode::permission_denied) outcomes[i] = false;
      if (response) outcomes[i] = response->succeeded();
      if (response) last = std::max(last, Revision(response->header().revision()));
    }
    if (!std::ranges::contains(outcomes, std::optional<bool>())) seen_ = last;
    return Done{};
  };
  std::string lost;
  if (const auto status = send_once(send, lost); !status) return sentence(status.error());
  return outcomes;
}

}  // namespace metastore::tools::undo
