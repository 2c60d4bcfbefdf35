#include "tools/backup/backup_flags.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>
#include <vector>

namespace metastore::tools {
namespace {

constexpr std::uint64_t default_bump = 1'000'000'000;

/// Sets of commands, with one bit for each BackupCommand::Kind.
constexpr unsigned of_status = 1, of_restore = 2, of_migrate = 4, of_save = 8, of_revert = 16;

struct BackupFlag {
  enum Type : std::uint8_t { text, boolean, number, of_server };
  std::string_view name;
  Type type;
  unsigned commands;
  std::string_view help;
};

constexpr BackupFlag backup_flags[] = {
    {"from", BackupFlag::text, of_migrate, "Data directory of a stopped etcd member; it is only read."},
    {"from-wal-dir", BackupFlag::text, of_migrate, "That member's --wal-dir, if it has one."},
    {"dry-run", BackupFlag::boolean, of_migrate, "Read everything and print where the log ends, but write nothing."},
    {"data-dir", BackupFlag::of_server, of_restore | of_migrate | of_save | of_revert,
     "The member's data directory; a new one is NAME.metastore by default."},
    {"wal-dir", BackupFlag::of_server, of_restore | of_migrate | of_save | of_revert,
     "Directory of its log, if not within --data-dir."},
    {"salvage", BackupFlag::boolean, of_save,
     "Save the newest consistent state of damaged files, which are only read."},
    {"etcd-version", BackupFlag::text, of_revert, "3.5, 3.6 or 3.7; the default is the one that the member came from."},
    {"name", BackupFlag::of_server, of_restore | of_migrate, "Name of the new member."},
    {"initial-advertise-peer-urls", BackupFlag::of_server, of_restore | of_migrate, "Peer URLs of the new member."},
    {"initial-cluster", BackupFlag::of_server, of_restore, "Members of the new cluster: name=url,..."},
    {"initial-cluster-token", BackupFlag::of_server, of_restore | of_migrate, "Part of the new cluster's ids."},
    {"bump-revision", BackupFlag::number, of_restore, "Added to the revision; the default is 1000000000."},
    {"mark-compacted", BackupFlag::boolean, of_restore, "Compact at the new revision; on unless --bump-revision=0."},
    {"initial-memory-map-size", BackupFlag::number, of_restore, "Ignored: the map grows by itself."},
    {"skip-hash-check", BackupFlag::boolean, of_status | of_restore, "Accept a file whose hash is missing or wrong."},
    {"write-out", BackupFlag::text, of_status | of_restore, "Or -w. Format of a status: simple, json, table, fields."},
};

constexpr std::string_view backup_usage[] = {
    "metastore snapshot status FILE [flags]",
    "metastore snapshot restore FILE [flags]",
    "metastore migrate --from ETCD_DATA_DIR --data-dir DIR [flags]",
    "metastore snapshot save FILE --data-dir DIR [flags]",
    "metastore revert --data-dir DIR [flags]",
};

server::Exit backup_help() {
  std::string text = "Usage:\n";
  for (unsigned kind = 0; kind < std::size(backup_usage); ++kind) {
    text += "\n" + std::string(backup_usage[kind]) + "\n";
    for (const BackupFlag& flag : backup_flags) {
      if ((flag.commands >> kind & 1) == 0) continue;
      text += "  --" + std::string(flag.name) + "\n    " + std::string(flag.help) + "\n";
    }
  }
  return {0, text, {}};
}

server::Exit wrong_backup_usage(const std::string& sentence) {
  return {2, {}, "metastore: " + sentence + "; see 'metastore snapshot --help'\n"};
}

struct BackupArguments {
  std::vector<std::string_view> words;
  std::vector<const BackupFlag*> given;
  std::map<std::string_view, std::string_view> texts;
  std::map<std::string_view, bool> booleans;
  std::map<std::string_view, std::uint64_t> numbers;
  std::vector<std::string> of_server;
};

Result<BackupArguments, server::Exit> split_backup_arguments(std::span<const std::string_view> arguments) {
  BackupArguments split;
  bool are_flags_over = false;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string_view argument = arguments[i];
    if (are_flags_over || !argument.starts_with('-')) {
      split.words.push_back(argument);
      continue;
    }
    are_flags_over = argument == "--";
    if (are_flags_over) continue;
    if (argument == "--help" || argument == "-h") return backup_help();
    const std::string spelled(argument.substr(0, argument.starts_with("-w") ? 2 : argument.find('=')));
    const auto* flag = std::find_if(std::begin(backup_flags), std::end(backup_flags), [&](const BackupFlag& row) {
      return "--" + std::string(row.name) == (spelled == "-w" ? "--write-out" : spelled);
    });
    if (flag == std::end(backup_flags)) return wrong_backup_usage("unknown flag: " + spelled);
    std::string_view value = argument.substr(spelled.size());
    if (value.starts_with('=')) {
      value.remove_prefix(1);
    } else if (flag->type == BackupFlag::boolean) {
      value = "true";
    } else if (value.empty()) {
      if (++i == arguments.size()) return wrong_backup_usage("flag needs an argument: " + spelled);
      value = arguments[i];
    }
    split.given.push_back(flag);
    split.texts[flag->name] = value;
    if ((flag->type == BackupFlag::boolean && !server::parse_value(value, split.booleans[flag->name])) ||
        (flag->type == BackupFlag::number && !server::parse_value(value, split.numbers[flag->name]))) {
      return wrong_backup_usage("invalid argument \"" + std::string(value) + "\" for " + spelled);
    }
    if (flag->type == BackupFlag::of_server && !value.empty()) {
      split.of_server.push_back(spelled + "=" + std::string(value));
    }
  }
  return split;
}

Result<server::Configuration, server::Exit> configure_restored(const std::vector<std::string>& arguments) {
  const auto flags = server::parse_flags(std::vector<std::string_view>(arguments.begin(), arguments.end()), {});
  if (!flags) return flags.error();
  Result<server::Configuration, server::Exit> member = server::configure(flags.value());
  if (member && !member.value().bootstrap_mistake.empty())
    return server::bad_configuration(member.value().bootstrap_mistake);
  return member;
}

}  // namespace

bool is_backup_command(std::span<const std::string_view> arguments) {
  // Scripts for etcdutl often have the format first.
  std::size_t first = 0;
  if (!arguments.empty() && (arguments[0].starts_with("-w") || arguments[0].starts_with("--write-out"))) {
    if (arguments[0] == "-wal-dir") return false;
    first = arguments[0] == "-w" || arguments[0] == "--write-out" ? 2 : 1;
  }
  const std::string_view word = first < arguments.size() ? arguments[first] : "";
  return word == "snapshot" || word == "migrate" || word == "revert";
}

Result<BackupCommand, server::Exit> parse_backup_command(std::span<const std::string_view> arguments) {
  Result<BackupArguments, server::Exit> split = split_backup_arguments(arguments);
  if (!split) return split.error();
  auto& [words, given, texts, booleans, numbers, of_server] = split.value();

  BackupCommand command;
  if (words[0] == "migrate") {
    command.kind = BackupCommand::Kind::migrate;
    command.source = texts["from"];
    if (words.size() > 1 || command.source.empty()) return wrong_backup_usage("usage: " + std::string(backup_usage[2]));
  } else if (words[0] == "revert") {
    command.kind = BackupCommand::Kind::revert;
    if (words.size() > 1 || texts["data-dir"].empty())
      return wrong_backup_usage("usage: " + std::string(backup_usage[4]));
  } else if (words.size() > 1 && words[1] == "save") {
    command.kind = BackupCommand::Kind::save;
    if (words.size() != 3 || texts["data-dir"].empty()) {
      return wrong_backup_usage("usage: " + std::string(backup_usage[3]) +
                                "; for a running member, use 'etcdctl snapshot save'");
    }
    command.source = words[2];
  } else if (words.size() > 1 && (words[1] == "status" || words[1] == "restore")) {
    command.kind = words[1] == "status" ? BackupCommand::Kind::status : BackupCommand::Kind::restore;
    if (words.size() != 3) {
      return wrong_backup_usage("snapshot " + std::string(words[1]) + " requires exactly one argument");
    }
    command.source = words[2];
  } else {
    return wrong_backup_usage("snapshot has the commands save, status and restore");
  }
  for (const BackupFlag* flag : given) {
    if ((flag->commands >> static_cast<unsigned>(command.kind) & 1) != 0) continue;
    return wrong_backup_usage("this command has no flag --" + std::string(flag->name));
  }

  command.source_wal_dir = texts["from-wal-dir"];
  command.etcd_version = texts["etcd-version"];
  command.salvages = booleans["salvage"];
  command.is_dry_run = booleans["dry-run"];
  command.skips_hash_check = booleans["skip-hash-check"];
  if (texts.contains("write-out")) command.format = texts["write-out"];
  if (command.format != "simple" && command.format != "json" && command.format != "table" &&
      command.format != "fields") {
    return wrong_backup_usage("unsupported output format \"" + command.format + "\"");
  }
  if (command.kind == BackupCommand::Kind::restore) {
    const auto marks = booleans.find("mark-compacted");
    command.bump = marks == booleans.end() || marks->second ? default_bump : 0;
    if (numbers.contains("bump-revision")) command.bump = numbers["bump-revision"];
    if (marks != booleans.end() && marks->second != (command.bump > 0)) {
      return wrong_backup_usage("--mark-compacted is required if --bump-revision > 0, and not allowed otherwise");
    }
  }
  Result<server::Configuration, server::Exit> member = configure_restored(of_server);
  if (!member) return member.error();
  command.member = std::move(member).value();
  return command;
}

}  // namespace metastore::tools
