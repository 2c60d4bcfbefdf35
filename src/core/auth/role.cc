#include "core/auth/role.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace metastore::auth {

Role::Role(std::vector<Permission> permissions) {
  // Permissions with one key keep their order, which is part of the state's hash.
  for (Permission& permission : permissions) {
    const auto place = std::ranges::upper_bound(permissions_, permission.key, {}, &Permission::key);
    permissions_.insert(place, std::move(permission));
  }
  merge();
}

void Role::grant(Permission permission) {
  const auto same_key = std::ranges::equal_range(permissions_, permission.key, {}, &Permission::key);
  bool is_new = true;
  // A role that comes from etcd can have one range several times.
  for (Permission& known : same_key) {
    if (known.range_end != permission.range_end) continue;
    known.access = permission.access;
    is_new = false;
  }
  if (is_new) permissions_.insert(same_key.end(), std::move(permission));
  merge();
}

bool Role::revoke(BytesView key, BytesView range_end) {
  const auto is_it = [&](const Permission& known) { return known.key == key && known.range_end == range_end; };
  if (std::erase_if(permissions_, is_it) == 0) return false;
  merge();
  return true;
}

const Role& Role::without_empty_start() const {
  const auto first = std::ranges::upper_bound(permissions_, "", {}, &Permission::key);
  return narrowed_.empty() ? narrowed_.emplace_back(std::vector(first, permissions_.end())) : narrowed_.front();
}

void Role::merge() {
  narrowed_.clear();
  for (const Access access : {Access::read, Access::write}) {
    auto& intervals = intervals_[static_cast<std::size_t>(access)];
    intervals.clear();
    std::string* last_end = nullptr;
    for (const Permission& permission : permissions_) {
      if (permission.access != access && permission.access != Access::read_write) continue;
      // No key is empty, so a permission for the empty key alone permits nothing.
      if (permission.key.empty() && permission.range_end.empty()) continue;
      std::string end = permission.range_end.empty() ? permission.key + '\0' : permission.range_end;
      if (end != no_end && end <= permission.key) continue;
      if (last_end == nullptr || *last_end < permission.key) {
        last_end = &intervals.emplace_hint(intervals.end(), permission.key, std::move(end))->second;
      } else if (end == no_end || end > *last_end) {
        *last_end = std::move(end);
      }
      if (*last_end == no_end) break;
    }
  }
}

std::optional<BytesView> Role::reach(BytesView key, Access access, EmptyStart rule) const {
  if (rule == EmptyStart::permits_nothing && has_empty_start()) return without_empty_start().reach(key, access, rule);
  const auto& intervals = intervals_[static_cast<std::size_t>(access)];
  const auto behind = intervals.upper_bound(key);
  if (behind == intervals.begin()) return std::nullopt;
  const BytesView end = std::prev(behind)->second;
  if (end != no_end && end <= key) return std::nullopt;
  return end;
}

}  // namespace metastore::auth
