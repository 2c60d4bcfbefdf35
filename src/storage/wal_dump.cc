#include "storage/wal_dump.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

#include "core/base/json_text.h"
#include "core/base/text.h"
#include "core/proto/raft.pb.h"
#include "core/proto/raft_internal.pb.h"

namespace metastore::storage {

using port::StorageError;
using port::StorageResult;

namespace {

/// The longest text of a payload; the rest is left out, to keep lines readable.
constexpr std::size_t payload_text_max = 1000;

std::string in_quotes(BytesView bytes) {
  std::string text = "\"";
  for (const char c : bytes) {
    if (c >= ' ' && c <= '~' && c != '"' && c != '\\') {
      text.push_back(c);
    } else {
      text += backslash_escape(c);
    }
  }
  return text + "\"";
}

/// The fields of the message, or the raw bytes if they cannot be parsed: etcd writes other data before version 3.5.
template <typename Message>
std::string message_text(BytesView bytes) {
  Message message;
  const bool whole = message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  return whole ? message.ShortDebugString() : in_quotes(bytes);
}

std::string payload_text(const raft::Entry& entry) {
  const BytesView data = entry.data.view();
  std::string text;
  if (data.starts_with('\0')) {
    text = in_quotes(data);  // Entries that etcd's tools must skip (docs/internals/disk_format.md).
  } else if (entry.type == raft::EntryType::normal) {
    text = message_text<etcdserverpb::InternalRaftRequest>(data);
  } else {
    text = message_text<raftpb::ConfChange>(data);
  }
  if (text.size() <= payload_text_max) return text;
  return text.substr(0, payload_text_max) + "... (" + std::to_string(data.size()) + " bytes in all)";
}

std::string position_text(Term term, LogIndex index) {
  return "term=" + std::to_string(term.value()) + " index=" + std::to_string(index.value());
}

struct Line {
  std::string operator()(const ChainValue& chain) const { return "crc " + hexadecimal(chain.crc, 8); }
  std::string operator()(const Metadata& metadata) const {
    return "metadata member=" + hexadecimal(metadata.member_id.value()) +
           " cluster=" + hexadecimal(metadata.cluster_id.value());
  }
  std::string operator()(const raft::Entry& entry) const {
    constexpr std::string_view types[] = {"normal", "conf_change"};
    return "entry " + position_text(entry.term, entry.index) + " " +
           std::string(types[static_cast<std::size_t>(entry.type)]) +
           (entry.data.empty() ? "" : " " + payload_text(entry));
  }
  std::string operator()(const raft::HardState& state) const {
    return "hard_state term=" + std::to_string(state.term.value()) + " vote=" + hexadecimal(state.vote.value()) +
           " commit=" + std::to_string(state.commit.value());
  }
  std::string operator()(const raft::Mark& mark) const {
    return "snapshot " + position_text(mark.term, mark.index) +
           (mark.conf_state == raft::ConfState() ? "" : " " + raft::describe(mark.conf_state));
  }
};

struct RecordJson {
  JsonText& json;

  void operator()(const ChainValue& chain) const { json.string("type", "crc").number("crc", chain.crc); }
  void operator()(const Metadata& metadata) const {
    json.string("type", "metadata").string("member", hexadecimal(metadata.member_id.value()));
    json.string("cluster", hexadecimal(metadata.cluster_id.value()));
  }
  void operator()(const raft::Entry& entry) const {
    json.string("type", "entry").number("term", entry.term.value()).number("index", entry.index.value());
    json.flag("conf_change", entry.type != raft::EntryType::normal).string("payload", payload_text(entry));
  }
  void operator()(const raft::HardState& state) const {
    json.string("type", "hard_state").number("term", state.term.value());
    json.string("vote", hexadecimal(state.vote.value())).number("commit", state.commit.value());
  }
  void operator()(const raft::Mark& mark) const {
    json.string("type", "snapshot").number("term", mark.term.value()).number("index", mark.index.value());
    json.string("members", raft::describe(mark.conf_state));
  }
};

}  // namespace

StorageResult<WalDump> WalDump::open(port::Files& files) {
  const std::string directory = files.exists("member/wal") ? "member/wal" : "";
  std::vector<Segment> segments = TRY(list_segments(files, directory));
  if (segments.empty()) {
    return StorageError{"no log there: neither the directory nor member/wal in it holds a file named like " +
                        file_name(Segment{})};
  }
  return WalDump(WalReader(files, directory, std::move(segments)));
}

StorageResult<bool> WalDump::next(std::string& out, bool as_json) {
  if (ended_) return false;
  const std::optional<Record> record = TRY(reader_.next());
  if (!record) {
    ended_ = true;
    const WalTail tail = reader_.tail();
    if (tail.torn.empty()) return false;
    // Not "torn": a healthy log of etcd may end in entries without a hard state.
    out += as_json ? JsonText().string("type", "incomplete").string("reason", tail.torn).line()
                   : "incomplete at the end: " + tail.torn + "\n";
    return true;
  }
  if (as_json) {
    JsonText json;
    visit(RecordJson{json.string("file", file_name(reader_.segment())).number("offset", reader_.offset())}, *record);
    out += json.line();
    return true;
  }
  if (holds_alternative<ChainValue>(*record)) out += file_name(reader_.segment()) + "\n";
  out += std::to_string(reader_.offset()) + " " + visit(Line{}, *record) + "\n";
  return true;
}

}  // namespace metastore::storage
