#include "tools/trace_commands_posix.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <set>

#include "core/base/crc32c.h"
#include "core/base/field_codec.h"
#include "core/replica/stored/image_reader.h"
#include "recorder/block_writer.h"
#include "recorder/digest.h"
#include "recorder/playback_posix.h"
#include "recorder/redaction.h"
#include "tools/terminal/printout.h"

namespace metastore::tools {
namespace {

using port::StorageError;
using port::StorageStatus;
using Found = recorder::Playback::Found;

/// Replays a trace twice: to collect its values, and to write it with their replacements.
class Redactor {
 public:
  explicit Redactor(port::Files& to) : to_(to) {}

  Printed run(const std::string& from) {
    TRY(pass(from));
    if (needed_build_)
      return StorageError{"the trace does not replay with this build", "use " + recorder::build_text(*needed_build_)};
    redaction_.decide();
    TRY(pass(from));
    if (files_ == 0) return StorageError{from + " has no usable anchor"};
    const std::size_t hashes = redaction_.password_hashes();
    const std::string rest = "Replaced " + std::to_string(hashes) +
                             " hashes of passwords.\nKeys are not replaced. Neither are names, URLs and permissions.\n";
    return Printout{"Replaced " + std::to_string(redaction_.values()) +
                        " different values; their lengths and their order stay.\nReplaced the addresses of " +
                        std::to_string(redaction_.hosts()) + " hosts of clients; their ports stay.\n" + rest,
                    JsonText()
                        .number("replaced_values", redaction_.values())
                        .number("replaced_hosts", redaction_.hosts())
                        .number("replaced_password_hashes", hashes)};
  }

 private:
  StorageStatus pass(const std::string& from) {
    const auto opened = TRY(recorder::Playback::open(from, {.redaction = &redaction_}));
    recorder::Playback& playback = *opened;
    std::string shown;
    for (Found found = playback.next(); found != Found::end; found = playback.next()) {
      if (playback.events() >= 100'000 && std::exchange(shown, playback.progress()) != playback.progress()) {
        std::fprintf(stderr, "%s %s\n", redaction_.is_decided() ? "writing" : "reading", shown.c_str());
      }
      TRY(redaction_.is_decided() ? write(found, playback) : learn(found, playback));
    }
    return Done{};
  }

  StorageStatus learn(Found found, recorder::Playback& playback) {
    if (found == Found::anchor) needed_build_.reset();
    if (found == Found::damage || found == Found::skipped)
      std::fprintf(stderr, "left out: %s\n", to_notation(playback.text()).c_str());
    if (found == Found::turn && playback.turn().is_finished) {
      const Effects effects = playback.step();
      if (recorder::digest_of(effects) == playback.turn().digest) {
        outlines_.push_back(outline_of(effects, *playback.replica()));
      } else {
        needed_build_ = playback.head().build;
        differing_events_.insert(playback.first_event());
        playback.skip_to_next_anchor();
      }
    }
    if (playback.replica() == nullptr) return Done{};
    if (const auto& own = playback.replica()->compared_hash()) redaction_.learn_own_hash(own->hash);
    return Done{};
  }

  StorageStatus write(Found found, recorder::Playback& playback) {
    if (found == Found::turn && differing_events_.contains(playback.first_event())) {
      playback.skip_to_next_anchor();
      return Done{};
    }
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
      TRY(file_.append(writer_.take_turns()));
    }
    if (found == Found::note) return file_.append({recorder::BlockKind::note, playback.text()});
    return found == Found::anchor ? begin_file(playback.head(), *playback.replica()) : Done{};
  }

  StorageStatus begin_file(recorder::TraceHead head, const Replica& replica) {
    auto turns = recorder::FileWriter::create(to_, recorder::numbered_name(++files_, recorder::turns_suffix));
    auto records = recorder::FileWriter::create(to_, recorder::numbered_name(files_, recorder::rows_suffix));
    if (!turns || !records) return turns ? records.error() : turns.error();
    recorder::RowsFile rows(std::move(records).value());
    TRY(recorder::visit_records(replica.store(), rows));
    TRY(rows.finish());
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
  std::set<std::uint64_t> differing_events_;  ///< The first event of each turn that does not replay.
  std::optional<std::string> needed_build_;   ///< Set if the turns after the latest anchor do not replay.
  std::size_t turns_ = 0;
  std::uint64_t files_ = 0;
};

Printed save_trace(const std::string& from, storage::PosixFiles& to) {
  const auto trace = TRY(recorder::TraceDirectory::open(from));
  TRY(trace.copy_turns(to));
  TRY(trace.copy_records(to));
  return Printout{
      "The copy has all keys, values and client addresses. 'metastore trace redact' replaces the last two.\n"};
}

Printed copy_trace(const std::string& from, const std::string& to, bool redacts) {
  std::error_code error;
  if (std::filesystem::exists(to, error) && !std::filesystem::is_empty(to, error)) {
    return StorageError{to + " is not empty", "name a new directory for the copy (see 'metastore trace --help')"};
  }
  const auto copy = TRY(recorder::NewDirectory::create(to));
  Printed printed = redacts ? Redactor(copy->files()).run(from) : save_trace(from, copy->files());
  if (!printed) return printed;
  TRY(copy->complete());
  printed.value().text += "Replay it with: metastore-sim replay " + to + "\n";
  printed.value().json.string("directory", to).flag("redacted", redacts);
  return printed;
}

}  // namespace

cli::Exit run_trace_command(cli::Arguments& arguments) {
  if (std::ranges::contains(arguments.operands, "")) return arguments.refuse("the name of a directory is empty");
  const bool redacts = arguments.command->last_word() == "redact";
  std::string from = redacts ? arguments.operands[0] : arguments.text("data-dir");
  for (const auto& [flag, value] : arguments.given) {
    if (flag == "data-dir" || flag == "trace-dir") from = value;
  }
  return exit_of(arguments, copy_trace(from, arguments.operands.back(), redacts));
}

}  // namespace metastore::tools
