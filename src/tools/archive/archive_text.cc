#include "tools/archive/archive_text.h"

#include <set>

#include "core/base/text.h"

namespace metastore::tools {
namespace {

using archive::Span;

std::string entries_text(LogIndex after, LogIndex last) {
  return "entries " + std::to_string(after.value() + 1) + " to " + std::to_string(last.value());
}

/// What lies before a span's oldest base. `former` may be null.
std::string gap_text(const Span* former, const Span& span) {
  std::string text;
  if (former != nullptr) {
    text = "  gap: " + entries_text(former->last.index, span.first.index) + " are not archived" +
           (span.gap.empty() ? "" : ": " + to_notation(span.gap)) + "\n";
  }
  if (!span.restorable) {
    text += "  no base: " + stamp_text(span.first) + " to " + stamp_text(span.last) +
            "; that file is missing, or not written yet\n";
  } else if (span.lacks_a_base) {
    text += "  no base: " + stamp_text(span.first) + " to " + stamp_text(*span.restorable) + "; that file is missing\n";
  }
  return text;
}

std::pair<std::set<std::string>, std::uint64_t> members_and_bytes(const archive::History& history) {
  std::set<std::string> members;
  std::uint64_t bytes = 0;
  for (const archive::Filed& file : history.files()) {
    members.insert(file.name.member);
    bytes += file.name.bytes;
  }
  return {members, bytes};
}

}  // namespace

std::string stamp_text(const archive::Stamp& stamp) {
  std::string text = "revision " + std::to_string(stamp.revision.value()) + " at ";
  append_time(text, stamp.time);
  return text;
}

std::string heading_of(const archive::History& history, std::size_t number) {
  const auto [members, bytes] = members_and_bytes(history);
  std::string text = "History " + std::to_string(number) + ", by";
  for (const std::string& member : members) text += " " + to_notation(member) + ",";
  return text + " in " + std::to_string(history.files().size()) + " files of " +
         std::to_string((bytes + 999'999) / 1'000'000) + " MB:\n";
}

std::string spans_text(const archive::History& history) {
  std::string text;
  const Span* former = nullptr;
  for (const std::vector<Span> spans = history.spans(); const Span& span : spans) {
    text += gap_text(std::exchange(former, &span), span);
    if (span.restorable) text += "  from " + stamp_text(*span.restorable) + " to " + stamp_text(span.last) + "\n";
  }
  return text;
}

std::string steps_text(const archive::History& history) {
  std::string text;
  for (const archive::Filed& file : history.files()) {
    if (file.head.kind != archive::FileKind::step || file.is_damaged) continue;
    text += "  the clock of " + to_notation(file.name.member) + " stepped from " + stamp_text(file.head.first) + " to ";
    append_time(text, file.head.last.time);
    text += "\n";
  }
  return text;
}

std::string nearest_text(const archive::History& history, const archive::Target& target) {
  std::string text;
  const Span* former = nullptr;
  for (const std::vector<Span> spans = history.spans(); const Span& span : spans) {
    text += gap_text(std::exchange(former, &span), span);
    if (!span.restorable) continue;
    if (!target.lies_after(span.last))
      return text + "  the nearest later point is " + stamp_text(*span.restorable) + "\n";
    text = "  the nearest earlier point is " + stamp_text(span.last) + "\n";
  }
  return text;
}

std::string doubt_text(const archive::TimeMatch& moment) {
  std::string text = "  " + to_notation(moment.doubt) + "\n";
  for (const archive::Stamp& choice : moment.choices) text += "  it may mean " + stamp_text(choice) + "\n";
  return text;
}

std::string changes_text(const mvcc::Store& store, const archive::Entry& entry, const ArchiveCommand& command,
                         std::size_t history) {
  std::string text;
  std::optional<kv::Command> cause;
  store.history(entry.stamp.revision, [&](mvcc::Record record) {
    if (command.is_prefix ? !record.key().starts_with(command.key) : record.key() != command.key) return true;
    if (!cause) cause = *kv::decode_command(entry.command);
    const bool is_by_lease = holds_alternative<kv::LeaseRevokeRequest>(cause->body);
    const std::string user =
        cause->caller.kind == auth::Caller::Kind::user ? to_notation(cause->caller.name.view()) : "";
    if (command.writes_json) {
      JsonText json;
      write_stamp(json.number("history", history), entry.stamp);
      json.string("type", record.tombstone() ? "delete" : "put").string("key", to_notation(record.key()));
      text += json.flag("lease_ended", is_by_lease).string("user", user).line();
      return true;
    }
    append_time(text, entry.stamp.time);
    text += "  revision " + std::to_string(entry.stamp.revision.value()) +
            (record.tombstone() ? "  delete  " : "  put     ") + to_notation(record.key()) +
            (is_by_lease ? "  at the end of its lease" : "") + (user.empty() ? "" : "  by " + user) + "\n";
    return true;
  });
  return text;
}

void write_stamp(JsonText& json, const archive::Stamp& stamp) {
  std::string time;
  append_time(time, stamp.time);
  json.number("revision", stamp.revision.value()).string("time", time);
}

JsonText history_json(const archive::History& history, std::size_t number) {
  JsonText json;
  const auto point = [&](std::string_view name, const std::optional<archive::Stamp>& stamp) {
    if (stamp) json.object(name, [&] { write_stamp(json, *stamp); });
    if (!stamp) json.null(name);
  };
  const auto [members, bytes] = members_and_bytes(history);
  json.number("history", number)
      .number("files", history.files().size())
      .number("bytes", bytes)
      .strings("members", members);
  json.table("spans", history.spans(), [&](const Span& span) {
    point("first", span.first);
    point("restorable_from", span.restorable);
    point("last", span.last);
    json.string("gap_reason", span.gap).flag("lacks_a_file", span.lacks_a_file || span.lacks_a_base);
  });
  json.array("clock_steps", history.files(), [&](const archive::Filed& file) {
    if (file.head.kind != archive::FileKind::step || file.is_damaged) return;
    json.object({}, [&] {
      json.string("member", file.name.member);
      point("from", file.head.first);
      point("to", file.head.last);
    });
  });
  return json;
}

}  // namespace metastore::tools
