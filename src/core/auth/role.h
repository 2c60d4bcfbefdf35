// The permissions of one role. They are kept as they were granted, and merged into intervals of keys for lookups.
#ifndef METASTORE_CORE_AUTH_ROLE_H_
#define METASTORE_CORE_AUTH_ROLE_H_

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/fields.h"

namespace metastore::auth {

/// With the numbers on the wire. Any other number permits nothing.
enum class Access : std::int32_t { read = 0, write = 1, read_write = 2 };

struct Permission {
  Access access = Access::read;
  std::string key;
  std::string range_end;  ///< Empty: `key` alone. One zero byte: all keys from `key` on.
  bool operator==(const Permission&) const = default;
  METASTORE_FIELDS(access, key, range_end);
};

/// The end of an interval that has none.
inline constexpr BytesView no_end("\0", 1);

/// What a range permits if its first key is empty. Only etcd before 3.5.8 could grant one, and permits nothing by it.
enum class EmptyStart : std::uint8_t {
  permits_nothing,
  permits_range,  ///< For applying entries, whose verdicts must never change. Requests are refused before that.
};

class Role {
 public:
  Role() = default;
  explicit Role(std::vector<Permission> permissions);

  /// Sorted by key.
  const std::vector<Permission>& permissions() const { return permissions_; }
  /// Replaces a permission for the same range.
  void grant(Permission permission);
  /// Returns false if the role has no permission for exactly this range.
  bool revoke(BytesView key, BytesView range_end);

  /// The end of the permitted interval that contains `key`. Requires: `access` is read or write.
  std::optional<BytesView> reach(BytesView key, Access access, EmptyStart rule) const;
  bool has_empty_start() const { return !permissions_.empty() && permissions_.front().key.empty(); }

 private:
  void merge();
  const Role& without_empty_start() const;

  std::vector<Permission> permissions_;
  /// For reading and for writing: the end of each interval by its first key. No two of them touch.
  std::array<std::map<std::string, std::string, std::less<>>, 2> intervals_;
  mutable std::vector<Role> narrowed_;  ///< At most one, for without_empty_start().

  // Rebuilt when it is needed: narrowed_.
  METASTORE_FIELDS(permissions_, intervals_);
};

}  // namespace metastore::auth

#endif  // METASTORE_CORE_AUTH_ROLE_H_
