// The versions that a member reports. The etcd version is the API level, by which clients decide what they may use.
#ifndef METASTORE_CORE_BASE_VERSION_H_
#define METASTORE_CORE_BASE_VERSION_H_

#include <string_view>

namespace metastore {

inline constexpr std::string_view metastore_version = "0.11.0";
inline constexpr std::string_view etcd_version = "3.7.5";
/// The version reported for a cluster until all its members have published theirs.
inline constexpr std::string_view etcd_cluster_version_min = "3.0.0";

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_VERSION_H_
