// What an undo knows of the keys and values of Kubernetes. It only reads values, and writes them back unchanged.
// Source: k8s.io/apiserver (storage prefixes, encryption prefixes) and the .proto files of k8s.io/apimachinery.
#ifndef METASTORE_TOOLS_UNDO_KUBERNETES_H_
#define METASTORE_TOOLS_UNDO_KUBERNETES_H_

#include <cstdint>
#include <optional>

#include "core/base/bytes.h"
#include "core/base/time.h"

namespace metastore::tools::undo {

/// The parts of ROOT/[GROUP/]RESOURCE/[NAMESPACE/]NAME.
struct ObjectKey {
  BytesView resource;        ///< The key up to the resource and its slash.
  BytesView namespace_name;  ///< Empty for an object of the whole cluster.
};

/// `root` is the apiserver's --etcd-prefix with a slash at its end.
std::optional<ObjectKey> object_key(BytesView root, BytesView key);

/// Whether an object has a deletionTimestamp. A value is unreadable if it is encrypted, or not an object of Kubernetes.
enum class DeletionMark : std::uint8_t { absent, present, unreadable };
DeletionMark mark_of(BytesView value);

/// The provider and the name of the key, such as "k8s:enc:aescbc:v1:key1". Empty if the value is not encrypted.
BytesView encryption_key_of(BytesView value);

/// Whether the value is a Lease whose last renewal lies within its duration of `now`.
bool is_held_lease(BytesView value, WallTime now);

}  // namespace metastore::tools::undo

#endif  // METASTORE_TOOLS_UNDO_KUBERNETES_H_
