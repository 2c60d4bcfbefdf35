// The keys that clients have stored by etcd's v2 API, which MetaStore does not serve. They are in the newest file
// *.snap and in the log behind it. If the outcome of a conditional request is in doubt, the key counts
// as present, so none is ever overlooked.
// Source: server/etcdserver/apply_v2.go and api/v2store/node.go of etcd 3.5.
#ifndef METASTORE_BACKUP_V2_KEYS_H_
#define METASTORE_BACKUP_V2_KEYS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "core/base/bytes.h"

namespace metastore::backup {

/// The keys of clients are below this path. etcd keeps its members below /0, and the users of v2 below /2.
inline constexpr BytesView v2_keys_root = "/1";

struct V2Request {
  BytesView method;
  BytesView path;
  BytesView value;
  bool is_directory = false;
  BytesView previous_value;
  std::uint64_t previous_index = 0;
  std::optional<bool> must_exist;
  std::int64_t expires_at_ns = 0;  ///< Since 1970. 0: never.
  bool is_recursive = false;
  std::int64_t now_ns = 0;  ///< Of a SYNC, which deletes the expired keys.
  bool keeps_value = false;
};

/// None if the entry is something else.
std::optional<V2Request> v2_request(BytesView data);

class V2Keys {
 public:
  /// A key of a file *.snap. `expires_at` has the form of RFC 3339.
  void restore(const std::string& path, const std::string& value, BytesView expires_at);
  void apply(const V2Request& request);

  /// The first key, as clients name it. None if there are no keys.
  std::optional<std::string> first() const;

 private:
  struct Key {
    std::optional<std::string> value;  ///< None: it is in doubt.
    std::int64_t expires_at_ns = 0;
  };

  void put(const std::string& path, const V2Request& request);
  void erase(const std::string& path, const V2Request& request);

  std::map<std::string, Key> keys_;
  std::int64_t next_expiry_ns_ = 0;  ///< No key expires earlier.
};

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_V2_KEYS_H_
