#include "tools/undo/undo_flags.h"

#include <cstdint>

#include "backup/etcd_schema.h"

namespace metastore::tools::undo {
namespace {

constexpr ClientFlag own_flags[] = {
    {"prefix", "", "Select the keys with this prefix; '' selects all. \\xNN stands for a byte. It can be repeated."},
    {"pattern", "", "Select the keys that match. * stands for any bytes, and ? for one. It can be repeated."},
    {"namespace", "", "Select this namespace of Kubernetes with its objects, and revert their deletion marks."},
    {"etcd-prefix", "/registry", "The flag of that name of kube-apiserver."},
    {"revision", "",
     "The earlier point. By default: before the last deletion of the namespace or of a selected key, or the "
     "snapshot's end."},
    {"until", "", "Undo only what happened up to this revision. By default: that deletion, or the current revision."},
    {"from-snapshot", "", "Take the earlier point from this file, and not from the store's history."},
    {"from-archive", "", "Take it from this directory of --archive-dir. It can be repeated."},
    {"time", "", "The earlier point in the archive: a time such as 14:05, '2026-12-30 14:05 UTC' or 10m."},
    {"history", "", "Which history of the archive, if several have the point."},
    {"skip-hash-check", "false", "Accept a snapshot without a hash, such as the database of a stopped etcd."},
    {"apply", "false", "Write. Without it, the difference is only shown."},
    {"revert-changed", "false", "Also set changed keys to their earlier values."},
    {"delete-created", "false", "Also delete keys that did not exist at the earlier point."},
    {"with-leased", "false", "Include keys with leases. If its lease has ended, a key comes back without one."},
    {"ignore-controller-manager", "false", "Write a namespace although a kube-controller-manager runs."},
    {"ignore-encryption-keys", "false", "Write a namespace although no live value uses one of its encryption keys."},
    {"max-txn-ops", "1", "Keys in one transaction. More are faster, but a watch that resumes can miss some of them."},
    {"rows", "20", "Keys that each list names; 0: all."},
};

constexpr ClientSyntax syntax = {
    "undo",
    "  Bring deleted keys of a running cluster back, from its history, a snapshot file or an archive.\n"
    "  It shows the difference, and writes only with --apply.\n",
    own_flags};

std::optional<Revision> revision_flag(ClientFlags& flags, std::string_view name) {
  if (!flags.is_given(name)) return std::nullopt;
  return Revision(static_cast<std::int64_t>(flags.number(name, 1, backup::revision_max, "a revision, from 1 on")));
}

ArchiveCommand export_of(ClientFlags& flags, std::optional<Revision> revision, WallTime now) {
  ArchiveCommand command;
  command.kind = ArchiveCommand::Kind::export_point;
  command.directories = flags.all("from-archive");
  if (command.directories.empty()) {
    if (flags.is_given("time") || flags.is_given("history"))
      flags.refuse("--time and --history need --from-archive, because only an archive has the times of revisions");
    return command;
  }
  if (flags.is_given("from-snapshot")) flags.refuse("give --from-snapshot or --from-archive, not both");
  if (flags.is_given("history")) command.history = flags.number("history", 1, SIZE_MAX, "a number, from 1 on");
  if (!revision && !flags.is_given("time")) return command;
  // A second run adds the revision that the preview has found for the time.
  const std::optional<archive::Target> target =
      revision ? archive::Target{archive::Target::Kind::revision, revision->value()}
               : parse_target(flags.text("time"), now);
  // 1405 is a mistyped time, and must not become a revision.
  flags.demand(target && (revision || target->kind != archive::Target::Kind::revision), "time", time_forms);
  command.to = target.value_or(archive::Target());
  return command;
}

void read_selection(ClientFlags& flags, UndoCommand& command) {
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

Result<UndoCommand, server::Exit> parse_command(std::span<const std::string_view> arguments,
                                                std::span<const std::string_view> environment, WallTime now) {
  Result<ClientFlags, server::Exit> given = ClientFlags::parse(syntax, arguments, environment);
  if (!given) return given.error();
  ClientFlags& flags = given.value();
  UndoCommand command;
  command.client = flags.settings();
  read_selection(flags, command);
  command.snapshot = flags.text("from-snapshot");
  flags.demand(command.snapshot.empty() != flags.is_given("from-snapshot"), "from-snapshot", "a file");
  command.skips_hash_check = flags.boolean("skip-hash-check");
  command.revision = revision_flag(flags, "revision");
  command.has_point = command.revision || flags.is_given("time");
  command.archive = export_of(flags, command.revision, now);
  command.until = revision_flag(flags, "until");
  command.wishes = {flags.boolean("revert-changed"), flags.boolean("delete-created"), flags.boolean("with-leased"),
                    command.selection.is_namespace()};
  command.applies = flags.boolean("apply");
  command.ignores_controller_manager = flags.boolean("ignore-controller-manager");
  command.ignores_encryption_keys = flags.boolean("ignore-encryption-keys");
  command.txn_ops_max = flags.number("max-txn-ops", 1, SIZE_MAX, "a number, from 1 on");
  command.rows = flags.number("rows", 0, SIZE_MAX, "a number");
  if (command.rows == 0) command.rows = SIZE_MAX;
  if (command.reads_history() && command.revision && command.until) {
    flags.demand(*command.until > *command.revision, "until", "above --revision");
  }
  // The last deletion may be another one than in the preview.
  if (command.applies && !command.has_point && command.snapshot.empty() && !command.selection.is_namespace()) {
    flags.refuse("--apply needs --revision; a run without --apply finds it");
  }
  if (flags.mistake()) return *flags.mistake();
  return command;
}

}  // namespace metastore::tools::undo
