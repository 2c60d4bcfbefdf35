#include "explain/turn_text.h"

#include <set>
#include <span>

#include "explain/texts.h"

namespace metastore::explain {
namespace {

std::string applied_text(const Trail::Command& command) {
  std::string line = "applied entry " + std::to_string(command.entry.index.value());
  if (command.error) return line + ": error: " + std::string(text(*command.error));
  if (command.changes.empty()) return line;
  line += " as revision " + std::to_string(command.revision.value());
  for (std::size_t i = 0; i < std::min(command.changes.size(), in_full.items); ++i)
    line += (i == 0 ? ": " : ", ") + change_text(command.changes[i]);
  if (command.changes.size() <= in_full.items) return line;
  return line + " (" + std::to_string(command.changes.size() - in_full.items) + " more)";
}

}  // namespace

std::string visible_lines(std::string_view lines) {
  std::string text;
  for (std::size_t end = 0; (end = lines.find('\n')) != std::string_view::npos; lines.remove_prefix(end + 1))
    text += visible(lines.substr(0, end)) + "\n";
  return text + visible(lines);
}

std::string change_text(const Trail::Change& change) {
  mvcc::RecordFields record;
  ASSERT(mvcc::parse(change.record.view(), record));
  return change.is_delete ? "delete " + shown(record.key) : "put " + shown(record.key) + "=" + shown(record.value, 64);
}

std::string input_text(const Input& input, const Replica& replica) {
  std::string text = visible(describe(input));
  text.erase(0, text.find("] ") + 2);
  const auto from = [&replica](const auth::Caller& caller) {
    return ", from " + client_text(Dialogue::user_of(replica, caller), caller);
  };
  const std::string name = text.substr(0, text.find(':')) + ": ";
  if (const auto* request = get_if<ClientRequest>(&input.event))
    return name + request_text(request->method, request->message.view(), in_full) + from(request->caller);
  if (const auto* opened = get_if<StreamOpened>(&input.event)) return text + from(opened->caller);
  const auto* message = get_if<StreamRequest>(&input.event);
  const auto method = message != nullptr ? replica.calls().streams.find(message->id) : std::nullopt;
  return method ? name + request_text(*method, message->message.view(), in_full) : text;
}

std::string effects_text(Effects effects, const Dialogue& dialogue) {
  std::string lines;
  for (const Dialogue::Applied& applied : dialogue.applied()) lines += applied_text(*applied.command) + "\n";
  std::set<RequestId> decoded;
  for (const Dialogue::Line& line : dialogue.lines()) {
    if (line.kind != Dialogue::Line::Kind::answered && line.kind != Dialogue::Line::Kind::told) continue;
    decoded.insert(line.call->id);
    lines += (line.call->is_stream() ? "stream #" : "reply #") + std::to_string(line.call->id.value()) + " to " +
             std::string(kv::name(line.call->method)) + ": " + response_text(line, in_full) + "\n";
  }
  // What is left shows its size: a part of a message, or the reply to a request from before the anchor.
  const auto is_decoded = [&decoded](const auto& effect) { return decoded.contains(effect.id); };
  std::erase_if(effects.replies, is_decoded);
  std::erase_if(effects.chunks, is_decoded);
  // The URLs of peers come from clients too.
  for (Peer& peer : effects.peers ? std::span(*effects.peers) : std::span<Peer>()) {
    for (std::string& url : peer.urls) url = visible(url);
  }
  lines += visible_lines(describe(effects));
  for (const LogLine& line : effects.log_lines) lines += "log: " + line_text(line) + "\n";
  return lines;
}

}  // namespace metastore::explain
