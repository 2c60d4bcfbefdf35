// Where a member keeps its files, relative to its data directory. docs/internals/disk_format.md describes them.
#ifndef METASTORE_STORAGE_PATHS_H_
#define METASTORE_STORAGE_PATHS_H_

#include <string>
#include <string_view>

namespace metastore::storage {

inline constexpr std::string_view member_directory = "member";
inline constexpr std::string_view identity_path = "member/identity";
inline constexpr std::string_view wal_directory = "member/wal";
inline constexpr std::string_view engine_directory = "member/db";
inline constexpr std::string_view engine_file = "member/db/data.mdb";
inline constexpr std::string_view staged_file = "member/db/staged.mdb";
inline constexpr std::string_view default_trace_directory = "member/trace";
inline constexpr std::string_view etcd_database = "member/snap/db";

/// An empty `directory` is the data directory itself.
inline std::string path_in(std::string_view directory, std::string_view name) {
  std::string joined(directory);
  if (!joined.empty()) joined.push_back('/');
  return joined.append(name);
}

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_PATHS_H_
