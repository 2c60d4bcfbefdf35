// In the models of a recording, a digest stands for a large value: its first bytes, its size and its hash. Digests are
// equal if their values are, and are ordered like them unless both begin with the same bytes.
#ifndef METASTORE_SIM_ORACLES_MODELS_ABRIDGED_H_
#define METASTORE_SIM_ORACLES_MODELS_ABRIDGED_H_

#include <cstring>

#include "core/mvcc/hash.h"
#include "sim/oracles/models/model.h"

namespace metastore::sim {

inline std::string abridged(std::string_view value) {
  if (value.size() <= kept_value_bytes) return std::string(value);
  const auto size = static_cast<std::uint32_t>(value.size());
  const std::uint64_t hash = mvcc::hash_of(value);
  std::string digest(kept_value_bytes + sizeof size + sizeof hash, '\0');
  value.copy(digest.data(), kept_value_bytes);
  std::memcpy(&digest[kept_value_bytes], &size, sizeof size);
  std::memcpy(&digest[kept_value_bytes + sizeof size], &hash, sizeof hash);
  return digest;
}

inline std::size_t unabridged_size(std::string_view value) {
  auto size = static_cast<std::uint32_t>(value.size());
  if (size > kept_value_bytes) std::memcpy(&size, &value[kept_value_bytes], sizeof size);
  return size;
}

inline KeyValue abridged(const KeyValue& kv) {
  return {kv.key, abridged(kv.value), kv.create_revision, kv.mod_revision, kv.version, kv.lease};
}

/// Abridges all values in a request or a response, or in a part of one.
template <typename Part>
void abridge(Part& part) {
  if constexpr (requires { part.has_value(); }) {
    if (part.has_value()) abridge(*part);
  } else if constexpr (requires { part.begin(); }) {
    for (auto& item : part) abridge(item);
  } else if constexpr (requires { part.index(); }) {
    visit([](auto& one) -> void { abridge(one); }, part);
  } else if constexpr (requires { part.value; }) {
    abridged(part.value).swap(part.value);
  }
  if constexpr (requires { part.reply; }) abridge(part.reply);
  if constexpr (requires { part.replies; }) abridge(part.replies);
  if constexpr (requires { part.kvs; }) abridge(part.kvs);
  if constexpr (requires { part.previous; }) abridge(part.previous);
  if constexpr (std::is_same_v<Part, Txn>) {
    abridge(part.comparisons);
    abridge(part.success);
    abridge(part.failure);
  }
}

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_MODELS_ABRIDGED_H_
