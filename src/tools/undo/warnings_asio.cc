#include "tools/undo/warnings_asio.h"

#include <map>
#include <string>
#include <utility>

#include "core/base/text.h"
#include "tools/terminal/times_posix.h"
#include "tools/undo/sources_asio.h"

namespace metastore::tools::undo {
namespace {

/// By default a controller manager renews its lease every 2 s, and a standby tries to take it every 2 to 4.4 s.
constexpr Duration lease_poll_period = Duration::milliseconds(500);
constexpr int lease_polls = 10;

/// The flag that lets --apply go on, if it is needed.
std::string needed_flag(const UndoCommand& command, bool is_given, const std::string& flag) {
  return command.selection.is_namespace() && !is_given ? flag : "";
}

Step warn_of_controllers(const UndoCommand& command, Cluster& cluster, std::vector<Warning>& warnings) {
  const std::string key = command.root + "leases/kube-system/kube-controller-manager";
  const std::string advice =
      "Stop every kube-controller-manager before you write: its garbage collector deletes objects that come back "
      "before their owners.";
  const bool may_read = TRY(cluster.may_read(KeySpan::of_key(key)));
  if (!may_read) {
    warnings.push_back({"The user may not read " + to_notation(key) + ". " + advice});
    return Done{};
  }
  const auto first = TRY(cluster.get(key));
  if (!first) {
    if (command.selection.is_namespace()) warnings.push_back({"No lease shows whether controllers run. " + advice});
    return Done{};
  }
  bool runs = is_held_lease(first->value, wall_clock());
  // The lease may be encrypted, and the clocks may differ.
  for (int poll = 0; poll < lease_polls && !runs; ++poll) {
    cluster.pause(lease_poll_period);
    const auto again = TRY(cluster.get(key));
    runs = again && again->modified != first->modified;
  }
  if (runs) {
    warnings.push_back({"A controller manager has just renewed its lease. " + advice +
                            " Then wait until the lease has expired, by default 15 s.",
                        {},
                        needed_flag(command, command.ignores_controller_manager, "--ignore-controller-manager")});
  }
  return Done{};
}

/// What the live values of a resource tell of an encryption key.
enum class KeyUse : std::uint8_t { used, retired, no_values, unreadable };

Answer<KeyUse> key_use(Cluster& cluster, const KeySpan& resource, const std::string& encryption_key) {
  const bool may_read = TRY(cluster.may_read(resource));
  if (!may_read) return KeyUse::unreadable;
  const KeySource live = history_source(cluster, Revision());
  SpanReader cursor(live, resource);
  for (std::string key = resource.from;; key = cursor.current()->key + '\0') {
    TRY(cursor.seek(key));
    if (cursor.current() == nullptr) return key == resource.from ? KeyUse::no_values : KeyUse::retired;
    if (encryption_key_of(cursor.current()->value) == encryption_key) return KeyUse::used;
  }
}

Step warn_of_encryption(const UndoCommand& command, const UndoPlan& plan, Cluster& cluster,
                        std::vector<Warning>& warnings) {
  std::map<std::pair<std::string, std::string>, std::vector<std::string>> keys_by_use;
  for (const Difference& one : plan.differences) {
    const std::optional<ObjectKey> object = object_key(command.root, one.key);
    if (object && one.verdict == Verdict::write && !one.encryption_key.empty())
      keys_by_use[{std::string(object->resource), one.encryption_key}].push_back(one.key);
  }
  for (auto& [use, keys] : keys_by_use) {
    const KeyUse found = TRY(key_use(cluster, KeySpan::of_prefix(use.first), use.second));
    const std::string text = "These values are encrypted with " + to_notation(use.second) +
                             ". An apiserver whose encryption configuration lacks that key does not become ready. ";
    if (found == KeyUse::unreadable) {
      warnings.push_back({text + "The user may not read " + to_notation(use.first) + " to compare.", std::move(keys)});
    } else if (found == KeyUse::no_values) {
      warnings.push_back({text + to_notation(use.first) + " has no live value to compare.", std::move(keys)});
    } else if (found == KeyUse::retired) {
      warnings.push_back({text + "No live value in " + to_notation(use.first) + " uses it.", std::move(keys),
                          needed_flag(command, command.ignores_encryption_keys, "--ignore-encryption-keys")});
    }
  }
  return Done{};
}

}  // namespace

Step warn_of_kubernetes(const UndoCommand& command, const UndoPlan& plan, Cluster& cluster,
                        std::vector<Warning>& warnings) {
  Warning services{"The node ports and cluster IPs of these Services may have been given to others."};
  Warning claims{"The volumes of these claims lie outside the namespace, and may have been released or deleted."};
  Warning marked{"These objects come back with a deletion mark, so Kubernetes will delete them again."};
  Warning namespaces{"For a namespace, use --namespace NAME. It finds all objects, and the start of the deletion."};
  bool has_object = false;
  for (const Difference& one : plan.differences) {
    const std::optional<ObjectKey> object = object_key(command.root, one.key);
    if (!object || one.verdict != Verdict::write || one.change == Change::created) continue;
    has_object = true;
    if (one.is_marked) marked.keys.push_back(one.key);
    if (one.change != Change::deleted) continue;
    const BytesView resource = object->resource.substr(command.root.size());
    if (resource == "services/specs/") services.keys.push_back(one.key);
    if (resource == "persistentvolumeclaims/") claims.keys.push_back(one.key);
    if (resource == "namespaces/" && !command.selection.is_namespace()) namespaces.keys.push_back(one.key);
  }
  for (Warning* warning : {&services, &claims, &marked, &namespaces}) {
    if (!warning->keys.empty()) warnings.push_back(std::move(*warning));
  }
  if (!has_object) return Done{};
  const Step checked = warn_of_encryption(command, plan, cluster, warnings);
  return checked ? warn_of_controllers(command, cluster, warnings) : checked;
}

}  // namespace metastore::tools::undo
