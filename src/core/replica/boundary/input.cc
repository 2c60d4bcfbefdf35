#include "core/replica/boundary/input.h"

namespace metastore {
namespace {

struct EventDescriber {
  std::string operator()(const Woken&) { return "woken"; }
  std::string operator()(const Stopping&) { return "stopping"; }
  std::string operator()(const Envelope& event) { return "peer message: " + describe(event); }
  std::string operator()(const LogWritten& event) { return "log written up to #" + std::to_string(event.id.value()); }
  std::string operator()(const EntriesRead& event) {
    return std::to_string(event.entries.size()) + " entries read from " + std::to_string(event.read.first.value());
  }
  std::string operator()(const ClientRequest& event) {
    return "request #" + std::to_string(event.id.value()) + ": " + std::string(kv::name(event.method)) + ", " +
           std::to_string(event.message.size()) + " bytes";
  }
  std::string operator()(const BatchEnded&) { return "batch ended"; }
  std::string operator()(const StreamOpened& event) {
    return stream(event.id) + " opened: " + std::string(kv::name(event.method));
  }
  std::string operator()(const StreamRequest& event) {
    return stream(event.id) + ": request of " + std::to_string(event.message.size()) + " bytes";
  }
  std::string operator()(const StreamRequestsEnded& event) { return stream(event.id) + ": requests ended"; }
  std::string operator()(const StreamDrained& event) {
    return stream(event.id) + ": " + std::to_string(event.bytes) + " bytes drained";
  }
  std::string operator()(const StreamClosed& event) { return stream(event.id) + " closed"; }
  std::string operator()(const RequestCanceled& event) {
    return "request #" + std::to_string(event.id.value()) + " canceled";
  }
  std::string operator()(const MemoryCharged& event) {
    return "memory for " + std::string(use_names[static_cast<std::size_t>(event.use)]) + ": " +
           std::to_string(event.bytes) + " bytes";
  }
  std::string operator()(const MemoryResized& event) {
    return "memory limit: " + std::to_string(event.bytes) + " bytes";
  }
  std::string operator()(const ConnectionFull& event) {
    return "connection " + std::to_string(event.connection) + (event.is_full ? " is full" : " has room");
  }
  std::string operator()(const CheckpointWritten& event) {
    return "checkpoint written up to entry " + std::to_string(event.applied_index.value());
  }
  std::string operator()(const Fetched& event) {
    return "fetch " + std::to_string(event.id) + ": " + std::to_string(event.messages.size()) + " values read";
  }
  std::string operator()(const Defragmented& event) { return "defragmented " + event.failure; }
  std::string operator()(const PeerConnected& event) { return "peer " + raft::describe(event.peer) + " connected"; }
  std::string operator()(const PeerUnreachable& event) { return "peer " + raft::describe(event.peer) + " unreachable"; }

  std::string operator()(const PeerLost& event) { return "peer " + raft::describe(event.peer) + " lost"; }
  std::string operator()(const PeerReported& event) {
    return "peer " + raft::describe(event.peer) + " " + describe(event.report);
  }
  std::string operator()(const LinkChanged& event) {
    return "link to " + raft::describe(event.peer) + (event.is_blocked ? " blocked" : " open") +
           (event.is_probed ? ", probed" : "");
  }
  std::string operator()(const PeerMemoryLimit& event) {
    return "peer " + raft::describe(event.peer) + " has a memory limit of " + std::to_string(event.bytes);
  }
  std::string operator()(const DiskMeasured& event) {
    return "the engine has room for " + std::to_string(event.room_bytes) + " bytes";
  }
  std::string operator()(const ScrubEnded& event) { return event.has_finding ? "scrub failed" : "scrub passed"; }
  std::string operator()(const Expelled& event) { return "removed, reports " + raft::describe(event.by); }
  std::string operator()(const RejoinAsked& event) { return "asked to replace " + raft::describe(event.member); }
  std::string operator()(const ImageStaged& event) {
    return "image " + std::to_string(event.image) + ": " + std::to_string(event.parts) + " parts staged";
  }
  std::string operator()(const BackupRead& event) {
    return "backup #" + std::to_string(event.id.value()) + ": " + std::to_string(event.pages.size()) + " bytes read";
  }
  std::string operator()(const BackupFailed& event) {
    return "backup #" + std::to_string(event.id.value()) + ": the read failed";
  }
  std::string operator()(const ImageInstalled& event) { return "image " + std::to_string(event.image) + " installed"; }
  std::string operator()(const PasswordChecked& event) {
    return "password of login " + std::to_string(event.login) + ": " +
           std::string(event.error.has_value() ? name(*event.error) : "matches");
  }

  static std::string stream(RequestId id) { return "stream #" + std::to_string(id.value()); }
};

}  // namespace

std::string describe(const Input& input) {
  return "[" + std::to_string(input.now.nanoseconds() / 1'000) + " us] " + visit(EventDescriber{}, input.event);
}

}  // namespace metastore
