#include "tools/undo/undo_flags.h"

#include <cstdint>

#include "backup/etcd_schema.h"
#include "tools/terminal/time_forms.h"

namespace metastore::tools::undo {
namespace {

std::optional<Revision> revision_flag(cli::Arguments& flags, std::string_view name) {
  if (!flags.has(name)) return std::nullopt;
  return Revision(static_cast<std::int64_t>(flags.number(name, 1, backup::revision_max)));
}

ArchiveCommand export_of(cli::Arguments& flags, std::optional<Revision> revision, WallTime now) {
  ArchiveCommand command;
  command.kind = ArchiveCommand::Kind::export_point;
  command.directories = flags.all("from-archive");
  if (command.directories.empty()) {
    if (flags.has("time") || flags.has("history"))
      flags.refuse("--time and --history need --from-archive, because only an archive has the times of revisions");
    return command;
  }
  if (flags.has("from-snapshot")) flags.refuse("give --from-snapshot or --from-archive, not both");
  command.history = flags.number("history", 1);
  if (!revision && !flags.has("time")) return command;
  // A second run adds the revision that the preview has found for the time.
  const std::optional<archive::Target> target =
      revision ? archive::Target{archive::Target::Kind::revision, revision->value()}
               : parse_target(flags.text("time"), now);
  // 1405 is a mistyped time, and must not become a revision.
  flags.demand(target && (revision || target->kind != archive::Target::Kind::revision), "time", time_forms);
  command.to = target.value_or(archive::Target());
  return command;
}

void read_selection(cli::Arguments& flags, UndoCommand& command) {
  const std::string notation = R"(text in which a backslash begins \xNN or \\)";
  for (const std::string& text : flags.all("prefix"))
    flags.demand(command.selection.add_prefix(text), "prefix", notation);
  for (const std::string& text : flags.all("pattern")) {
    flags.demand(command.selection.add_pattern(text), "pattern", text.empty() ? "one byte or more" : notation);
  }
  command.root = flags.text("etcd-prefix");
  if (!command.root.starts_with('/')) command.root.insert(0, 1, '/');
  if (!command.root.ends_with('/')) command.root += '/';
  for (const std::string& name : flags.all("namespace")) {
    const bool is_name =
        !name.empty() && name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos;
    flags.demand(is_name, "namespace", "a name of lower-case letters, digits and hyphens");
    flags.demand(command.selection.empty(), "namespace", "given once, and without --prefix or --pattern");
    if (command.selection.empty()) command.selection.set_namespace(command.root, name);
  }
  if (command.selection.empty()) flags.refuse("select keys with --prefix, --pattern or --namespace");
}

}  // namespace

Result<UndoCommand, cli::Exit> command_of(cli::Arguments& flags, WallTime now) {
  UndoCommand command;
  command.client = client_settings(flags);
  command.writes_json = flags.writes_json();
  read_selection(flags, command);
  command.snapshot = flags.text("from-snapshot");
  flags.demand(command.snapshot.empty() != flags.has("from-snapshot"), "from-snapshot", "a file");
  command.skips_hash_check = flags.is_on("skip-hash-check");
  command.revision = revision_flag(flags, "revision");
  command.has_point = command.revision || flags.has("time");
  command.archive = export_of(flags, command.revision, now);
  command.until = revision_flag(flags, "until");
  command.wishes = {flags.is_on("revert-changed"), flags.is_on("delete-created"), flags.is_on("with-leased"),
                    command.selection.is_namespace()};
  command.applies = flags.is_on("apply");
  command.ignores_controller_manager = flags.is_on("ignore-controller-manager");
  command.ignores_encryption_keys = flags.is_on("ignore-encryption-keys");
  command.ignores_unknown_deletions = flags.is_on("ignore-unknown-deletions");
  command.ignores_unrelated_history = flags.is_on("ignore-unrelated-history");
  command.txn_ops_max = flags.number("max-txn-ops", 1);
  command.rows = flags.number("rows");
  if (command.rows == 0) command.rows = SIZE_MAX;
  if (command.reads_history() && command.revision && command.until) {
    flags.demand(*command.until > *command.revision, "until", "above --revision");
  }
  // The last deletion may be another one than in the preview.
  if (command.applies && !command.has_point && command.snapshot.empty() && !command.selection.is_namespace()) {
    flags.refuse("--apply needs --revision; a run without --apply finds it");
  }
  if (flags.mistake) return *flags.mistake;
  return command;
}

}  // namespace metastore::tools::undo
