#include "explain/fact.h"

#include <algorithm>

#include "core/base/base64.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/kv/origin.h"
#include "explain/texts.h"

namespace metastore::explain {

std::string Scene::name_of(MemberId id) const {
  if (id == member) return name;
  const Member* const other = replica->members().find(id);
  return other != nullptr && !other->name.empty() ? shown(other->name) : raft::describe(id);
}

JsonFields& JsonFields::text(std::string_view name, BytesView value) {
  is_utf8(value) ? json.string(name, value) : json.string(std::string(name) + "_base64", encode_base64(value));
  return *this;
}

JsonFields& JsonFields::instant(std::string_view name, WallTime value) { return text(name, wall_text(value)); }

JsonFields& JsonFields::span(std::string_view name, Duration value) {
  return number(std::string(name) + "_us", value.microseconds());
}

JsonFields& JsonFields::client(std::string_view user, const auth::Caller& caller) {
  if (!user.empty()) text("user", user);
  return caller.address.empty() ? *this : text("address", caller.address.view());
}

void sort_by_time(std::vector<Fact>& facts) {
  std::ranges::stable_sort(facts, {}, [](const Fact& fact) { return fact.at; });
}

std::string lines_of(const Fact& fact) {
  constexpr std::size_t each_end = 5;
  std::string lines = wall_text(fact.at) + " " + fact.member + "  " + fact.text + "\n";
  const std::size_t count = fact.details.size();
  const std::size_t hidden = count > 2 * each_end + 1 ? count - 2 * each_end : 0;
  for (std::size_t i = 0; i < count; ++i) {
    if (i == each_end && hidden > 0) {
      lines += std::string(28, ' ') + "... " + std::to_string(hidden) + " more, which -w json lists\n";
      i += hidden;
    }
    const Fact& detail = fact.details[i];
    // The time of day stands below that of the fact.
    lines += std::string(11, ' ') + wall_text(detail.at).substr(11) + " " + detail.member + "    " + detail.text + "\n";
  }
  return lines;
}

std::string json_of(const Fact& fact) {
  JsonFields all;
  all.instant("time", fact.at).text("member", fact.member).text("kind", fact.kind).json.add(fact.fields.json);
  all.text("text", fact.text);
  all.json.array("details", fact.details, [&](const Fact& detail) { all.json.raw({}, json_of(detail)); });
  return all.json.object();
}

void Author::learn(const Scene& scene, const Dialogue::Applied& applied, const kv::Command& command) {
  if (applied.call != nullptr) {
    caller_ = applied.call->caller;
    is_lock_step_ = applied.call->is_lock_step();
  }
  user_ = command.caller.name.view();
  const raft::Entry& entry = applied.command->entry;
  const raft::Raft& raft = scene.replica->raft();
  if (applied.command->key) {
    through_ = scene.name;
  } else if (const auto origin = kv::origin_of(entry.data.view())) {
    through_ = scene.name_of(origin->member);
  } else if (entry.term == raft.term() && raft.leader() != MemberId()) {
    through_ = scene.name_of(raft.leader());
  }
}

std::string Author::text() const {
  return client_text(user_, caller_) + (through_.empty() ? "" : " through " + through_) +
         (is_lock_step_ ? " (Lock or Election service)" : "");
}

JsonFields Author::fields() const {
  JsonFields fields;
  fields.client(user_, caller_);
  return through_.empty() ? fields : fields.text("through", through_);
}

std::string end_of_watch(const Dialogue::Line& line, const WatchReport& report) {
  if (line.kind == Dialogue::Line::Kind::unwatched)
    return line.error ? "the member ends its stream: " + std::string(text(*line.error))
                      : "its client or the gateway closes the stream";
  if (!report.is_canceled) return "";
  if (report.compact_revision > 0)
    return "its next events are lost to the compaction at revision " + std::to_string(report.compact_revision);
  return report.cancel_reason.empty() ? "its client cancels it" : visible(report.cancel_reason);
}

JsonFields watch_fields(const Dialogue::Line& line) {
  JsonFields fields;
  fields.text("watcher", std::to_string(line.call->id.value()) + "." + std::to_string(line.watch->id));
  fields.text("key", line.watch->request.key).text("range_end", line.watch->request.range_end);
  return fields.client(line.call->user, line.call->caller);
}

bool overlap(const mvcc::KeyRange& a, const mvcc::KeyRange& b) { return a.contains(b.key) || b.contains(a.key); }

std::string_view host_of(const auth::Caller& caller) {
  return caller.address.view().substr(0, caller.address.view().rfind(':'));
}

bool is_client(std::string_view client, const Dialogue::Call& call) {
  const std::string_view host = host_of(call.caller);
  return client == call.user || client == call.caller.address.view() || client == host ||
         host == "[" + std::string(client) + "]";
}

}  // namespace metastore::explain
