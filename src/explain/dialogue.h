// What the clients of one member asked and got, read from its turns: requests are joined to their replies, chunks to
// whole messages, and watch responses to their watchers. It checks nothing. It sees what the replica emitted, which a
// client that leaves in the same moment does not get.
#ifndef METASTORE_EXPLAIN_DIALOGUE_H_
#define METASTORE_EXPLAIN_DIALOGUE_H_

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/replica/replica.h"

namespace metastore::explain {

/// A place in a recording.
struct TracePoint {
  WallTime wall;
  Instant now;              ///< The member's steady clock. It compares only within one run.
  std::uint64_t event = 0;  ///< For --break.
};

/// The fields of a WatchResponse. The views point into its message.
struct WatchReport {
  struct Event {
    bool is_delete = false;
    BytesView key;
    std::int64_t revision = 0;
  };
  static WatchReport of(BytesView message);

  std::int64_t revision = 0;  ///< The header's.
  std::int64_t watch_id = 0;  ///< -1: a refusal, or the progress of all watchers of the stream.
  bool is_created = false;
  bool is_canceled = false;
  std::int64_t compact_revision = 0;
  BytesView cancel_reason;
  std::vector<Event> events;
};

class Dialogue {
 public:
  /// A unary call or a stream.
  struct Call {
    RequestId id;
    kv::Method method = kv::Method::range;
    TracePoint began;
    auth::Caller caller;    ///< With the client's address, if the recording has it.
    std::string user = {};  ///< Also that of a simple token. Empty if there is none, or the member does not know it.
    Bytes request = {};     ///< Of a unary call.
    bool is_older = false;  ///< A stream that was open at the anchor. `began` is the anchor.
    /// Its watchers had responses queued at the anchor. Those precede their first_revision, and the rest of a message
    /// that had begun is not reported. This ends with the lines `resumed`.
    bool was_sending = false;
    bool is_grpc = false;                         ///< Known only for a watch stream, and not in every trace.
    std::optional<TracePoint> answer_began = {};  ///< The turn of the first bytes of its answer.

    bool is_stream() const { return kv::kind(method) == kv::Kind::stream; }
    /// The Lock or Election service makes it for a client.
    bool is_lock_step() const;
  };

  struct Watch {
    std::uint64_t number = 0;  ///< From 1 on, through all anchors.
    std::int64_t id = -1;      ///< On its stream. A client may choose any number.
    watch::CreateRequest request;
    TracePoint asked;
    /// The first revision that it must get. For an older one: the first that it had not been sent at the anchor.
    std::int64_t first_revision = 0;
    bool is_older = false;  ///< It existed at the anchor.
    bool is_created = false;
    bool is_cancel_asked = false;
  };

  struct Line {
    enum class Kind : std::uint8_t {
      asked,      ///< A unary request, or a request on a stream: `message`. With `watch` if it creates or cancels one.
      answered,   ///< The end of a unary call: the whole `message`, or `error`.
      opened,     ///< A stream begins, or was open at the anchor.
      watching,   ///< `watch` existed at the anchor.
      resumed,    ///< The responses that were queued at the anchor are sent. Once alone, then with each `watch`.
      told,       ///< A whole `message` on a stream. With `watch` if it is for one watcher, even if it refuses that.
      unwatched,  ///< `watch` ends with its stream, whose line follows. `error` is that line's.
      ended,      ///< The member ends a stream, with or without `error`.
      left,       ///< The client closes a stream, or leaves during a large answer.
    };
    Kind kind = Kind::asked;
    TracePoint at;  ///< The event is that of the input, or the last one of the turn for an effect.
    const Call* call = nullptr;
    Bytes message = {};
    std::optional<ErrorCode> error = {};
    const Watch* watch = nullptr;
  };

  /// A command that this turn has applied.
  struct Applied {
    const Trail::Command* command = nullptr;
    const Call* call = nullptr;  ///< If a client of this member asked for it, even if that call has timed out.
  };

  /// Empty if the caller has no user, or the replica does not know its token.
  static std::string_view user_of(const Replica& replica, const auth::Caller& caller);

  /// Begins again with this replica, and makes it keep its trail. Unary calls that are under way are not reported.
  void on_anchor(Replica& replica, const TracePoint& at);
  /// After the whole turn was stepped. `first` is the stamp of its first input.
  void on_turn(const Replica& replica, std::span<const Input> inputs, const Effects& effects, const TracePoint& first);

  /// Of the last anchor or turn: first what clients asked, then what they got, then the calls that they closed. All
  /// pointers stay valid until the next anchor or turn.
  const std::vector<Line>& lines() const { return lines_; }
  const std::vector<Applied>& applied() const { return applied_; }

 private:
  struct Open {
    Call call;
    std::string arriving = {};
    std::uint64_t missing_bytes = 0;  ///< Of the message that is arriving.
    std::list<Watch> uncreated = {};
    std::map<std::int64_t, Watch> watches = {};
    bool has_ended = false;
    std::optional<Waiting::Key> proposal = {};  ///< The call is kept as long as its entry may still be applied.
  };

  void forget_turn();
  /// Takes the watcher as the replica has it, and adds a line of this kind.
  void adopt(const Replica& replica, const watch::Watcher& watcher, Line::Kind kind, const TracePoint& at);
  void resume(const Replica& replica, Open& stream, const TracePoint& at);
  Open* find(RequestId id);
  Open& begin(const Replica& replica, Call call);
  void on_input(const Replica& replica, const Event& event, const TracePoint& at);
  const Watch* on_watch_request(Open& stream, BytesView message, const TracePoint& at);
  void on_chunk(Open& open, const Chunk& chunk, const TracePoint& at);
  const Watch* on_watch_response(Open& stream, BytesView message);
  void end(Open& open, Line line);
  void follow(const Trail& trail);

  std::map<RequestId, Open> calls_;
  std::map<Waiting::Key, RequestId> proposed_;
  std::vector<RequestId> sending_;  ///< See Call::was_sending.
  std::uint64_t watches_ = 0;
  std::vector<Line> lines_;
  std::vector<Applied> applied_;
  // What the lines of the turn still point to.
  std::vector<RequestId> ended_;
  std::list<Watch> answered_;
  std::vector<std::map<std::int64_t, Watch>::node_type> canceled_;
};

}  // namespace metastore::explain

#endif  // METASTORE_EXPLAIN_DIALOGUE_H_
