#include "net/peer/peer_codec.h"

#include <algorithm>

#include "core/base/encoder.h"
#include "core/base/field_codec.h"

namespace metastore::net {
namespace {

/// Peers must have the same text here, so a change of it rules out a rolling upgrade.
constexpr std::string_view protocol = "metastore-peer-1";
constexpr std::size_t sentence_bytes_max = 800;

void encode(Encoder& out, const PeerIdentity& identity) {
  out.tagged(identity.member);
  out.tagged(identity.cluster);
  out.tagged(identity.data_id);
  out.tagged(identity.incarnation);
}

PeerIdentity decode_identity(Decoder& in) {
  PeerIdentity identity;
  identity.member = in.tagged<MemberId>();
  identity.cluster = in.tagged<ClusterId>();
  identity.data_id = in.tagged<DataId>();
  identity.incarnation = in.tagged<Incarnation>();
  return identity;
}

std::string printable(BytesView bytes) {
  std::string text(bytes);
  std::replace_if(text.begin(), text.end(), [](char c) { return c < ' ' || c > '~'; }, '?');
  return text;
}

template <typename T>
std::optional<T> whole(const Decoder& in, T value) {
  if (!in.ok() || !in.at_end()) return std::nullopt;
  return value;
}

}  // namespace

bool has_data_id(const PeerIdentity& identity, DataId known) {
  if (!known.is_known() || known == identity.data_id) return true;
  return known == DataId::under_etcd() && identity.incarnation.is_converted();
}

Refusal too_old(MemberId peer) {
  return {RefusalReason::not_a_peer,
          "member " + raft::describe(peer) +
              " runs a MetaStore older than 0.10; for a rolling upgrade, first run 0.10 on all members, or else stop "
              "all members and upgrade them together"};
}

std::string encode(const Hello& hello) {
  std::string bytes;
  Encoder out(bytes);
  out.bytes(protocol);
  encode(out, hello.from);
  out.tagged(hello.to);
  out.u64(static_cast<std::uint64_t>(hello.lane));
  return bytes;
}

std::string encode(const Reversal& reversal) {
  std::string bytes;
  Encoder out(bytes);
  out.bytes(encode(reversal.hello));
  out.tagged(reversal.hello.from.run_id);
  out.u64(reversal.name_hash);
  out.u64(reversal.urls_hash);
  return bytes;
}

std::string encode(const Welcome& welcome) {
  std::string bytes;
  Encoder out(bytes);
  out.bytes(protocol);
  encode(out, welcome.from);
  return bytes;
}

std::string encode(const Ping& ping) {
  std::string bytes;
  Encoder out(bytes);
  out.u64(ping.number);
  out.tagged(ping.run_id);
  out.u64(ping.wants_reversal ? 1 : 0);
  out.tagged(ping.token);
  out.tagged(ping.urls_index);
  out.boolean(ping.has_replicated);
  out.boolean(ping.confirms_caller);
  out.tagged(ping.urls.index);
  out.u64(ping.urls.members.size());
  for (const auto& [id, urls] : ping.urls.members) {
    out.tagged(id);
    out.u64(urls.size());
    for (const std::string& url : urls) out.bytes(url);
  }
  out.u64(ping.report_number);
  write_value(out, ping.report);
  write_value(out, ping.is_receiving);
  write_value(out, ping.wants_probes);
  out.bytes(std::string(ping.padding, '\0'));
  write_value(out, ping.clock);
  out.u64(ping.memory_limit_bytes);
  return bytes;
}

std::string encode(const Refusal& refusal) {
  std::string bytes;
  Encoder out(bytes);
  out.u64(static_cast<std::uint64_t>(refusal.reason));
  out.bytes(BytesView(refusal.sentence).substr(0, sentence_bytes_max));
  return bytes;
}

std::string encode_inquiry() {
  std::string bytes;
  Encoder(bytes).bytes(protocol);
  return bytes;
}

std::string encode(const Roster& roster) {
  std::string bytes;
  Encoder out(bytes);
  out.bytes(protocol);
  encode(out, roster.from);
  for (const Peer& peer : roster.peers) {
    if (peer.is_removed) continue;
    out.tagged(peer.id);
    out.tagged(peer.data_id);
    out.u64(peer.urls.size());
    for (const std::string& url : peer.urls) out.bytes(url);
  }
  return bytes;
}

std::optional<Hello> decode_hello(BytesView bytes) {
  Decoder in(bytes);
  if (in.bytes() != protocol) return std::nullopt;
  Hello hello;
  hello.from = decode_identity(in);
  hello.to = in.tagged<MemberId>();
  hello.lane = in.boolean() ? Lane::bulk : Lane::urgent;
  return whole(in, hello);
}

std::optional<Reversal> decode_reversal(BytesView bytes) {
  Decoder in(bytes);
  std::optional<Hello> hello = decode_hello(in.bytes());
  if (!hello) return std::nullopt;
  hello->from.run_id = in.tagged<RunId>();
  return whole(in, Reversal{*hello, in.u64(), in.u64()});
}

std::optional<Welcome> decode_welcome(BytesView bytes) {
  Decoder in(bytes);
  if (in.bytes() != protocol) return std::nullopt;
  return whole(in, Welcome{decode_identity(in)});
}

std::optional<Ping> decode_ping(BytesView bytes) {
  Decoder in(bytes);
  Ping ping{in.u64(), in.tagged<RunId>(), in.u64() == 1, in.tagged<TokenHash>(), in.tagged<LogIndex>()};
  ping.has_replicated = in.boolean();
  ping.confirms_caller = in.boolean();
  ping.urls.index = in.tagged<LogIndex>();
  for (std::uint64_t members = in.u64(); members > 0 && in.ok(); --members) {
    std::vector<std::string>& urls = ping.urls.members[in.tagged<MemberId>()];
    for (std::uint64_t count = in.u64(); count > 0 && in.ok(); --count) urls.emplace_back(in.bytes());
  }
  ping.report_number = in.u64();
  read_value(in, ping.report);
  read_value(in, ping.is_receiving);
  read_value(in, ping.wants_probes);
  ping.padding = in.bytes().size();
  read_value(in, ping.clock);
  ping.memory_limit_bytes = in.u64();
  if (!in.ok()) return std::nullopt;
  return ping;
}

bool is_inquiry(BytesView bytes) {
  Decoder in(bytes);
  return in.bytes() == protocol && in.ok() && in.at_end();
}

std::optional<Roster> decode_roster(BytesView bytes) {
  Decoder in(bytes);
  if (in.bytes() != protocol) return std::nullopt;
  Roster roster{decode_identity(in), {}};
  while (in.ok() && !in.at_end()) {
    Peer peer{.id = in.tagged<MemberId>(), .urls = {}};
    peer.data_id = in.tagged<DataId>();
    for (std::uint64_t urls = in.u64(); urls > 0 && in.ok(); --urls) peer.urls.push_back(printable(in.bytes()));
    roster.peers.push_back(std::move(peer));
  }
  return whole(in, std::move(roster));
}

std::optional<Refusal> decode_refusal(BytesView bytes) {
  Decoder in(bytes);
  const std::uint64_t reason = in.u64();
  if (reason >= refusal_reasons) return std::nullopt;
  return whole(in, Refusal{static_cast<RefusalReason>(reason), printable(in.bytes().substr(0, sentence_bytes_max))});
}

}  // namespace metastore::net
