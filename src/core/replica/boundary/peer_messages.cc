#include "core/replica/boundary/peer_messages.h"

#include <tuple>
#include <utility>

#include "core/raft/wire_codec.h"

namespace metastore {
namespace {

bool is_well_formed(const raft::AppendRequest& request) {
  LogIndex index = request.previous_index;
  Term term = request.previous_term;
  for (const raft::Entry& entry : request.entries) {
    if (entry.index != index.next() || entry.term < term) return false;
    index = entry.index;
    term = entry.term;
  }
  return term <= request.term;
}

/// A snapshot holds committed entries. So its term is not above the leader's, and its configuration has voters.
bool is_well_formed(const raft::SnapshotOffer& offer) {
  return offer.mark.term <= offer.term && !offer.mark.conf_state.voters.empty();
}

std::string text(std::uint64_t value) { return std::to_string(value); }
std::string text(Term term) { return text(term.value()); }
std::string text(LogIndex index) { return text(index.value()); }

struct MessageText {
  std::string operator()(const ProposalForward& proposal) {
    return "proposal #" + text(proposal.sequence) + " for term=" + text(proposal.term) + " of " +
           text(proposal.data.size()) + " bytes";
  }
  std::string operator()(const ProposalRefused& refusal) {
    return "proposal #" + text(refusal.sequence) + " for term=" + text(refusal.term) +
           " refused: " + std::string(name(refusal.reason));
  }
  std::string operator()(const LeaderCall& call) {
    return std::string(call.method.view()) + " #" + text(call.id) + " for the leader of term=" + text(call.term);
  }
  std::string operator()(const LeaderReply& reply) {
    return "answer #" + text(reply.id) + ": " +
           (reply.ok ? text(reply.message.size()) + " bytes" : std::string(name(reply.error)));
  }
  std::string operator()(const StateHash& state) {
    return "state at " + text(state.index) + " hashes to " + text(state.hash) + " term=" + text(state.term);
  }
  std::string operator()(const SnapshotPart& part) {
    return "snapshot part " + text(part.number) + (part.is_last ? ", the last" : "") + " term=" + text(part.term) +
           " " + text(part.rows.size()) + " bytes";
  }
  std::string operator()(const LogReminder& reminder) {
    return "reminder of entry " + text(reminder.index) + ", acknowledged in term=" + text(reminder.term);
  }
  std::string operator()(const RejoinReply& reply) {
    return "verdict " + text(static_cast<std::uint64_t>(reply.verdict)) + " on the wish to rejoin";
  }
  std::string operator()(const ReplacementRequest& request) { return "replace me, term=" + text(request.term); }
  std::string operator()(const auto& message) { return raft::describe(raft::Message(message)); }
};

}  // namespace

void encode(Encoder& out, const Envelope& envelope) {
  raft::Writer writer{out};
  write_value(writer, envelope);
}

std::optional<Envelope> decode_envelope(BytesView bytes) {
  raft::Reader in{Decoder(bytes)};
  Envelope envelope;
  read_value(in, envelope);
  if (!in.ok() || !in.at_end()) return std::nullopt;
  const auto* append = get_if<raft::AppendRequest>(&envelope.message);
  if (append != nullptr && !is_well_formed(*append)) return std::nullopt;
  const auto* offer = get_if<raft::SnapshotOffer>(&envelope.message);
  if (offer != nullptr && !is_well_formed(*offer)) return std::nullopt;
  return envelope;
}

std::string describe(const Envelope& envelope) {
  return raft::describe(envelope.from) + " > " + raft::describe(envelope.to) + " " +
         visit(MessageText{}, envelope.message);
}

}  // namespace metastore
