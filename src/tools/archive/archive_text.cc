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

}  // namespace

std::string stamp_text(const archive::Stamp& stamp) {
  std::string text = "revision " + std::to_string(stamp.revision.value()) + " at ";
  append_time(text, stamp.time);
  return text;
}

std::string heading_of(const archive::History& history, std::size_t number) {
  std::set<std::string> members;
  std::uint64_t bytes = 0;
  for (const archive::Filed& file : history.files()) {
    members.insert(file.name.member);
    bytes += file.name.bytes;
  }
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

std::string changes_text(const mvcc::Store& store, const archive::Entry& entry, BytesView key, bool is_prefix) {
  std::string text;
  std::string start;
  std::string end;
  store.history(entry.stamp.revision, [&](mvcc::Record record) {
    if (is_prefix ? !record.key().starts_with(key) : record.key() != key) return true;
    if (start.empty()) {
      append_time(start, entry.stamp.time);
      start += "  revision " + std::to_string(entry.stamp.revision.value());
      const kv::Command command = *kv::decode_command(entry.command);
      if (holds_alternative<kv::LeaseRevokeRequest>(command.body)) end = "  at the end of its lease";
      if (command.caller.kind == auth::Caller::Kind::user) end += "  by " + to_notation(command.caller.name.view());
    }
    text += start + (record.tombstone() ? "  delete  " : "  put     ") + to_notation(record.key()) + end + "\n";
    return true;
  });
  return text;
}

}  // namespace metastore::tools
