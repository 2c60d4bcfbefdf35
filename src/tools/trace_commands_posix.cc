#include "tools/trace_commands_posix.h"

#include <unistd.h>

#include <cstdio>
#include <filesystem>

#include "core/base/crc32c.h"
#include "core/base/field_codec.h"
#include "core/replica/stored/image_reader.h"
#include "recorder/block_writer.h"
#include "recorder/digest.h"
#include "recorder/playback_posix.h"
#include "recorder/redaction.h"

namespace metastore::tools {
namespace {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;
using Found = recorder::Playback::Found;

constexpr std::string_view trace_usage =
    "usage: metastore trace save DIR [--data-dir FROM | --trace-dir FROM]\n"
    "         Copy the trace of a stopped member into the new directory DIR. FROM is default.metastore by default.\n"
    "       metastore trace redact FROM DIR\n"
    "         Copy the trace in FROM, with other values of the same length and other client addresses. Keys stay.\n";

/// Replays a trace twice: to collect its values, and to write it with their replacements.
class Redactor {
 public:
  explicit Redactor(port::Files& to) : to_(to) {}

  StorageResult<std::string> run(const std::string& from) {
    if (const auto status = pass(from); !status) return status.error();
    redaction_.decide();
    if (const auto status = pass(from); !status) return status.error();
    if (files_ == 0) return StorageError{from + " has no usable anchor"};
    return "Replaced " + std::to_string(redaction_.values()) +
           " different values; their lengths and their order stay.\nReplaced the addresses of " +
           std::to_string(redaction_.hosts()) +
           " hosts of clients; their ports stay.\n"
           "Keys are not replaced. Neither are names, URLs, permissions and the hashes of passwords.\n";
  }

 private:
  StorageStatus pass(const std::string& from) {
    const auto opened = recorder::Playback::open(from, &redaction_);
    if (!opened) return opened.error();
    recorder::Playback& playback = *opened.value();
    std::string shown;
    for (Found found = playback.next(); found != Found::end; found = playback.next()) {
      if (playback.events() >= 100'000 && std::exchange(shown, playback.progress()) != playback.progress()) {
        std::fprintf(stderr, "%s %s\n", redaction_.is_decided() ? "writing" : "reading", shown.c_str());
      }
      if (const auto status = redaction_.is_decided() ? write(found, playback) : learn(found, playback); !status)
        return status;
    }
    return Done{};
  }

  StorageStatus learn(Found found, recorder::Playback& playback) {
    if (found == Found::damage || found == Found::skipped)
      std::fprintf(stderr, "left out: %s\n", playback.text().c_str());
    if (found == Found::turn && playback.turn().is_finished) {
      const Effects effects = playback.step();
      if (recorder::digest_of(effects) != playback.turn().digest) {
        return StorageError{"the trace does not replay with this build", "use the build " + playback.head().build};
      }
      outlines_.push_back(outline_of(effects, *playback.replica()));
    }
    if (playback.replica() == nullptr) return Done{};
    if (const auto& own = playback.replica()->compared_hash()) redaction_.learn_own_hash(own->hash);
    return Done{};
  }

  StorageStatus write(Found found, recorder::Playback& playback) {
    if (found == Found::turn && !playback.turn().is_finished) writer_.add_unfinished_turn(playback.turn().inputs, 0);
    if (found == Found::turn && playback.turn().is_finished) {
      const Effects effects = playback.step();
      if (outline_of(effects, *playback.replica()) != outlines_.at(turns_++)) {
        return StorageError{"with other values, the trace takes another course at event " +
                            std::to_string(playback.first_event())};
      }
      writer_.add_turn(playback.turn().inputs, effects);
    }
    if (writer_.size() > (found == Found::turn ? 16'384U : 0U)) {
      if (const auto status = file_.append(writer_.take_turns()); !status) return status;
    }
    if (found == Found::note) return file_.append({recorder::BlockKind::note, playback.text()});
    return found == Found::anchor ? begin_file(playback.head(), *playback.replica()) : Done{};
  }

  StorageStatus begin_file(recorder::TraceHead head, const Replica& replica) {
    auto turns = recorder::FileWriter::create(to_, recorder::numbered_name(++files_, recorder::turns_suffix));
    auto records = recorder::FileWriter::create(to_, recorder::numbered_name(files_, recorder::rows_suffix));
    if (!turns || !records) return turns ? records.error() : turns.error();
    recorder::RowsFile rows(std::move(records).value());
    if (const auto status = recorder::visit_records(replica.store(), rows); !status) return status;
    if (const auto status = rows.finish(); !status) return status;
    file_ = std::move(turns).value();
    head.continues = false;
    head.store_hash = replica.store().hash();
    const StorageStatus status = file_.append(recorder::head_block(head));
    return status ? file_.append(writer_.anchor(replica)) : status;
  }

  /// What a turn did, as far as it must not depend on values.
  static std::uint32_t outline_of(const Effects& effects, const Replica& replica) {
    std::string outline;
    Encoder out(outline);
    write_value(out, std::array{effects.log_writes.size(), effects.messages.size(), effects.replies.size(),
                                effects.chunks.size(), effects.image_steps.size(), replica.raft().last_index().value(),
                                replica.store().encoded_bytes()});
    out.instant(effects.wake_at);
    return crc32c_extend(0, outline);
  }

  port::Files& to_;
  recorder::Redaction redaction_;
  recorder::BlockWriter writer_;
  recorder::FileWriter file_;
  std::vector<std::uint32_t> outlines_;
  std::size_t turns_ = 0;
  std::uint64_t files_ = 0;
};

StorageResult<std::string> save_trace(const std::string& from, storage::PosixFiles& to) {
  const auto trace = recorder::TraceDirectory::open(from);
  if (!trace) return trace.error();
  if (const auto status = trace.value().copy_turns(to); !status) return status.error();
  if (const auto status = trace.value().copy_records(to); !status) return status.error();
  return std::string(
      "The copy has all keys, values and client addresses. 'metastore trace redact' replaces the last two.\n");
}

StorageResult<std::string> copy_trace(const std::string& from, const std::string& to, bool redacts) {
  std::error_code error;
  if (std::filesystem::exists(to, error) && !std::filesystem::is_empty(to, error)) {
    return StorageError{to + " is not empty", "name a new directory for the copy (see 'metastore trace --help')"};
  }
  const auto copy = recorder::NewDirectory::create(to);
  if (!copy) return copy.error();
  auto text = redacts ? Redactor(copy.value()->files()).run(from) : save_trace(from, copy.value()->files());
  if (!text) return text;
  if (const auto status = copy.value()->complete(); !status) return status.error();
  return text.value() + "Replay it with: metastore-sim replay " + to + "\n";
}

}  // namespace

server::Exit run_trace_command(std::span<const std::string_view> arguments) {
  std::vector<std::string> words;
  std::string from = "default.metastore";
  server::Exit wrong{2, {}, std::string(trace_usage)};
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string_view name = arguments[i].substr(0, arguments[i].find('='));
    if (name == "--help" || name == "-h") return {0, std::string(trace_usage), {}};
    if (name == "--data-dir" || name == "--trace-dir") {
      if (name == arguments[i] && i + 1 == arguments.size()) return wrong;
      from = name == arguments[i] ? arguments[++i] : arguments[i].substr(name.size() + 1);
    } else if (name.empty() || name.starts_with('-')) {
      return wrong;
    } else {
      words.emplace_back(arguments[i]);
    }
  }
  const bool redacts = words.size() == 3 && words[0] == "redact";
  if (!redacts && (words.size() != 2 || words[0] != "save")) return wrong;
  const auto text = copy_trace(redacts ? words[1] : from, words.back(), redacts);
  return text ? server::Exit{0, text.value(), {}} : server::Exit{1, {}, "metastore: " + text.error().message() + "\n"};
}

}  // namespace metastore::tools
