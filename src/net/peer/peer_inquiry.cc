#include "net/peer/peer_inquiry.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "core/base/text.h"
#include "core/base/urls.h"
#include "core/replica/stored/conf_change.h"
#include "net/peer/peer_address.h"
#include "net/peer/peer_frame.h"
#include "net/peer/url_match.h"

namespace metastore::net {
namespace {

constexpr Duration pause = Duration::milliseconds(100);
/// A question without an answer after this time is asked again. The oldest one stays open, as the path may be slow.
constexpr Duration question_time = Duration::seconds(1);

/// 0 if the header is missing. `head` and `name` are in lower case.
std::uint64_t id_in_header(std::string_view head, std::string_view name) {
  const std::string start = "\r\n" + std::string(name) + ": ";
  const std::size_t at = head.find(start);
  std::uint64_t id = 0;
  if (at != std::string_view::npos) std::from_chars(head.data() + at + start.size(), head.data() + head.size(), id, 16);
  return id;
}

/// The answer of etcd's peer port to GET /members: the cluster in a header, and the members as JSON.
std::optional<Roster> decode_members_page(BytesView response) {
  const std::size_t head_end = response.find("\r\n\r\n");
  if (head_end == BytesView::npos) return std::nullopt;
  const std::string head = lower_case(response.substr(0, head_end + 2));
  if (head.find(" 200 ") != head.find(' ')) return std::nullopt;
  const std::uint64_t cluster = id_in_header(head, "x-etcd-cluster-id");
  const auto members = decode_members_json(response.substr(head_end + 4));
  if (cluster == 0 || !members) return std::nullopt;
  Roster roster{.from = {.cluster = ClusterId(cluster)}, .peers = {}};
  for (const Member& member : *members) {
    // As in etcd, a member has run if it has published its client URLs.
    roster.peers.push_back({member.id, member.peer_urls, member.client_urls.empty() ? DataId() : DataId::under_etcd()});
  }
  return roster;
}

}  // namespace

std::optional<Roster> decode_etcd_call(BytesView request) {
  if (!request.starts_with("GET /raft/stream/")) return std::nullopt;
  const std::string head = lower_case(request.substr(0, request.rfind("\r\n")));
  const ClusterId cluster(id_in_header(head, "x-etcd-cluster-id"));
  const MemberId called(id_in_header(head, "x-raft-to"));
  if (cluster == ClusterId() || called == MemberId()) return std::nullopt;
  return Roster{.from = {.cluster = cluster}, .peers = {{called, {}, DataId::under_etcd()}}};
}

/// One question to one URL.
class PeerInquiry::Question final : private port::Connector, private port::ConnectionUser {
 public:
  Question(PeerInquiry& inquiry, const std::string& url, const PeerAddress& address, bool is_http)
      : inquiry_(inquiry),
        url_(url),
        host_(is_http ? address_text(address.host, address.port) : ""),
        budget_{roster_bytes_max, 0},
        reader_(budget_, roster_bytes_max) {
    attempt_ = inquiry_.networks_.to(address)->connect(address.host, address.port, *this);
  }
  Question(const Question&) = delete;
  Question& operator=(const Question&) = delete;

  bool is_over() const { return is_over_; }
  bool is_like(const Question& other) const { return url_ == other.url_ && host_ == other.host_; }

 private:
  void on_connected(std::unique_ptr<port::Connection> connection) override {
    attempt_.reset();
    connection_ = std::move(connection);
    connection_->set_user(*this);
    // With HTTP/1.0, the answer is not chunked.
    if (!host_.empty()) return connection_->write("GET /members HTTP/1.0\r\nHost: " + host_ + "\r\n\r\n");
    std::string out;
    append_frame(out, FrameKind::inquiry, encode_inquiry());
    connection_->write(std::move(out));
  }
  void on_connect_failed(const port::ConnectError& error) override {
    inquiry_.failure_ = error.message;
    fail();
  }
  void on_bytes(BytesView bytes) override {
    if (is_over_) return;
    if (!host_.empty()) return on_page_bytes(bytes);
    const auto frame = reader_.next(bytes);
    if (!frame) return fail();
    if (!frame.value().has_value()) return;
    is_over_ = true;
    const auto welcome =
        frame.value()->kind == FrameKind::welcome ? decode_welcome(frame.value()->payload) : std::nullopt;
    if (welcome) inquiry_.waiting_ = welcome->from;
    if (welcome && inquiry_.subject_.is_one_process) return inquiry_.end();
    auto roster = frame.value()->kind == FrameKind::roster ? decode_roster(frame.value()->payload) : std::nullopt;
    // A peer's roster is empty before its first turn. That does not mean that this member was removed.
    if (!roster || roster->peers.empty()) return inquiry_.on_failed();
    inquiry_.on_answered(*std::move(roster), url_);
  }
  void on_drained() override {}
  void on_closed() override { fail(); }

  /// etcd may keep the connection open for seconds, so the page ends with its list.
  void on_page_bytes(BytesView bytes) {
    if (response_.append(bytes).size() > roster_bytes_max) return fail();
    auto roster = response_.ends_with("]\n") ? decode_members_page(response_) : std::nullopt;
    if (!roster) return;
    inquiry_.on_members_page(*std::move(roster));
    fail();
  }

  void fail() {
    if (!std::exchange(is_over_, true)) inquiry_.on_failed();
  }

  PeerInquiry& inquiry_;
  const std::string url_;
  const std::string host_;  ///< Empty unless the question is for /members.
  std::string response_;
  FrameBudget budget_;
  FrameReader reader_;
  std::unique_ptr<port::ConnectAttempt> attempt_;
  std::unique_ptr<port::Connection> connection_;
  bool is_over_ = false;
};

PeerInquiry::PeerInquiry(port::Loop& loop, PeerNetworks networks, Subject subject, port::Task& done)
    : loop_(loop),
      networks_(networks),
      subject_(std::move(subject)),
      ends_at_(loop.now() + subject_.patience),
      done_(done) {
  ask();
}

PeerInquiry::~PeerInquiry() { loop_.cancel(*this); }

void PeerInquiry::ask() {
  for (std::unique_ptr<Question>& question : std::exchange(questions_, {})) {
    const auto is_like = [&](const auto& older) { return older->is_like(*question); };
    if (!question->is_over() && std::ranges::none_of(questions_, is_like)) questions_.push_back(std::move(question));
  }
  for (const std::string& url : subject_.urls) {
    if (const auto address = parse_peer_url(url); address && networks_.to(*address) != nullptr) {
      questions_.push_back(std::make_unique<Question>(*this, url, *address, false));
      if (subject_.asks_etcd) questions_.push_back(std::make_unique<Question>(*this, url, *address, true));
    }
  }
  open_ = questions_.size();
  if (open_ == 0) return end();
  loop_.run_at(*this, std::min(ends_at(), loop_.now() + question_time));
}

bool PeerInquiry::is_helpful(const std::optional<Roster>& roster) const {
  if (!roster.has_value()) return false;
  if (subject_.cluster != ClusterId() && roster->from.cluster != subject_.cluster) return false;
  return subject_.wanted.empty() || wanted_in(*roster) != nullptr;
}

const Peer* PeerInquiry::wanted_in(const Roster& roster) const {
  const std::vector<std::string> wanted = spelling_in({&roster, 1}, subject_.wanted, subject_.urls, networks_.plain);
  const auto found = std::ranges::find_if(roster.peers, [&wanted](const Peer& peer) {
    std::vector<std::string> urls = peer.urls;
    // Comparing whole strings is a total order.
    std::sort(urls.begin(), urls.end());
    return urls == wanted;
  });
  return found == roster.peers.end() ? nullptr : &*found;
}

bool PeerInquiry::objects(const std::optional<Roster>& roster) const {
  return subject_.doubt > Duration() && is_helpful(roster) && wanted_in(*roster)->data_id.is_known();
}

bool PeerInquiry::is_page_enough() const {
  // Only the first useful page is kept, so it may be older than the other answers.
  return is_helpful(page_) && objections_.empty() && !(roster_ && objects(page_));
}

void PeerInquiry::on_answered(Roster roster, const std::string& url) {
  // A later answer must not replace the useful one.
  if (has_ended_) return;
  Peer self{.id = roster.from.member, .urls = {url}};
  self.data_id = roster.from.data_id;
  std::erase_if(roster.peers, [&self](const Peer& peer) { return peer.id == self.id; });
  roster.peers.push_back(std::move(self));
  roster_ = std::move(roster);
  if (objections_.empty()) objected_at_ = loop_.now();
  objections_.erase(roster_->from.member);
  if (objects(roster_)) objections_.emplace(roster_->from.member, roster_);
  if (is_helpful(roster_) && objections_.empty()) return end();
  // The asked member may not have applied the wanted change yet.
  on_failed();
}

void PeerInquiry::on_members_page(Roster roster) {
  if (!has_ended_ && !is_helpful(page_) && !roster.peers.empty()) page_ = std::move(roster);
}

void PeerInquiry::on_failed() {
  if (--open_ > 0 || has_ended_) return;
  if (!subject_.asks_again || is_page_enough()) return end();
  loop_.run_at(*this, std::min(ends_at(), loop_.now() + pause));
}

void PeerInquiry::end() {
  if (std::exchange(has_ended_, true)) return;
  loop_.cancel(*this);
  loop_.run_soon(done_);
}

void PeerInquiry::run() {
  if (loop_.now() >= ends_at() || is_page_enough()) return end();
  ask();
}

}  // namespace metastore::net
