// What members exchange when a connection opens: their identities, or a refusal with its reason (decisions: Data id).
// Raft's own messages are in core/raft/types.h. Decoders accept any bytes and return a value or nothing.
#ifndef METASTORE_NET_PEER_PEER_CODEC_H_
#define METASTORE_NET_PEER_PEER_CODEC_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/limits.h"
#include "core/base/tagged.h"
#include "core/base/time.h"
#include "core/replica/boundary/effects.h"
#include "core/replica/boundary/health_report.h"

namespace metastore::net {

/// Converts a value of `Limits`.
constexpr Duration milliseconds(std::uint64_t count) {
  return Duration::milliseconds(static_cast<std::int64_t>(count));
}

/// How long a caller waits for a connection, and then for the response. etcd waits for 2 s and 10 s more with TLS.
constexpr Duration call_patience(const Limits& limits) { return milliseconds(limits.peer_hello_ms) * 6; }
/// How long the peer port waits for a caller's first frame. etcd waits for 5 s.
constexpr Duration hello_patience(const Limits& limits) { return milliseconds(limits.peer_hello_ms) * 3; }

/// How a member identifies itself to its peers.
struct PeerIdentity {
  MemberId member;
  ClusterId cluster;
  DataId data_id;
  Incarnation incarnation;
  /// Not in a hello or a welcome, whose bytes are fixed: the first Ping behind them has it.
  RunId run_id;
  bool operator==(const PeerIdentity&) const = default;
};

/// Whether it is of a process that has no data yet, and waits to become a member (waiting_port.h).
inline bool is_waiting(const PeerIdentity& identity) { return !identity.incarnation.has_started(); }

/// Whether `identity` is that of the data directory with which the member is known. True if none is known.
bool has_data_id(const PeerIdentity& identity, DataId known);

/// Each peer gets two connections, so that large messages do not delay urgent ones.
enum class Lane : std::uint8_t { urgent = 0, bulk = 1 };

constexpr Duration silence_max(const Limits& limits, Lane lane) {
  return milliseconds(limits.peer_silence_ms) * (lane == Lane::bulk ? 4 : 1);
}

/// Opens a connection.
struct Hello {
  PeerIdentity from;
  MemberId to;
  Lane lane = Lane::urgent;
  bool operator==(const Hello&) const = default;
};

/// Accepts the caller.
struct Welcome {
  PeerIdentity from;
  bool operator==(const Welcome&) const = default;
};

/// Opens a connection for the called member's own messages, which goes on as if that member had dialed it. It is sent
/// only to a member that has asked for it in a pong.
struct Reversal {
  Hello hello;  ///< With the run id.
  // Of the caller's name and URLs. They are hashes, because a greeting is short.
  std::uint64_t name_hash = 0;
  std::uint64_t urls_hash = 0;
};

/// The peer URLs in a member table that has applied the log up to `index`.
struct CommittedUrls {
  LogIndex index;
  std::map<MemberId, std::vector<std::string>> members;
};

/// A ping, or its pong. A new field goes to the end, because a peer ignores the bytes after the fields that it knows.
struct Ping {
  std::uint64_t number = 0;
  RunId run_id;                     ///< The sender's.
  bool wants_reversal = false;      ///< In a pong: the sender cannot dial the caller for this lane.
  TokenHash token = {};             ///< In the ping behind a hello: that of the sender's flags.
  LogIndex urls_index = {};         ///< Of the newest URLs that the sender knows.
  bool has_replicated = false;      ///< See PeerDirectory.
  bool confirms_caller = false;     ///< In a pong: of the caller's member, this run was the last one to get messages.
  CommittedUrls urls = {};          ///< Empty unless the receiver has reported a lower index.
  std::uint64_t report_number = 0;  ///< Rises within a run. 0: there is no report.
  HealthReport report = {};
  bool is_receiving = false;  ///< Bytes of an unfinished large message arrive from the receiver of this ping.
  bool wants_probes = false;  ///< A large message of the sender is lost.
  std::size_t padding = 0;    ///< So many zeros follow the report.
  WallTime clock = {};        ///< The sender's, in a pong on the urgent lane. It is only for a warning. 0: none.
  std::uint64_t memory_limit_bytes = 0;  ///< The sender's. 0: not told.
};

enum class RefusalReason : std::uint8_t {
  not_a_peer,  ///< The bytes are not this protocol, or another version of it.
  wrong_cluster,
  wrong_member,    ///< The caller expected another member here.
  unknown_member,  ///< Not in the member table: never added, or not yet known here.
  removed_member,  ///< Its id can never come back.
  other_data,      ///< Its data directory is not the one it joined with.
  other_run,       ///< Another run of the same member still answers.
  damaged,         ///< It was accepted, and then sent an invalid frame or message.
  other_flags,     ///< Answers only a Reversal: the caller may be a copy of the member.
};
inline constexpr std::uint64_t refusal_reasons = 9;

/// Ends a connection. The sentence is for operators, and says what to do.
struct Refusal {
  RefusalReason reason = RefusalReason::not_a_peer;
  std::string sentence;
  bool operator==(const Refusal&) const = default;
};

/// For the member whose ping or pong decode_ping() does not accept.
Refusal too_old(MemberId peer);

/// The members of a cluster. For a process that is not a member yet, does not know whether it still is one, or does not
/// know the sender.
struct Roster {
  PeerIdentity from;
  std::vector<Peer> peers;  ///< As the member table has them, the sender included. Removed members are left out.
  bool operator==(const Roster&) const = default;
};

/// No valid hello, reversal, welcome, inquiry or refusal is longer.
inline constexpr std::size_t greeting_bytes_max = 1'024;
/// Longer rosters are refused.
inline constexpr std::size_t roster_bytes_max = 1'048'576;

std::string encode(const Hello& hello);
std::string encode(const Reversal& reversal);
std::string encode(const Welcome& welcome);
std::string encode(const Ping& ping);
std::string encode(const Refusal& refusal);
/// Asks for a Roster. It does not identify the caller.
std::string encode_inquiry();
std::string encode(const Roster& roster);
std::optional<Hello> decode_hello(BytesView bytes);
std::optional<Reversal> decode_reversal(BytesView bytes);
/// None if a field is missing: the sender is too old to be a peer.
std::optional<Ping> decode_ping(BytesView bytes);
bool is_inquiry(BytesView bytes);
/// Unprintable characters of URLs are replaced.
std::optional<Roster> decode_roster(BytesView bytes);
std::optional<Welcome> decode_welcome(BytesView bytes);
/// Unprintable characters are replaced.
std::optional<Refusal> decode_refusal(BytesView bytes);

}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_PEER_CODEC_H_
