// Work that a call causes besides its request and its response, such as the keys that a sort looks at. The accounting
// ranks clients by it. No decision reads it.
#ifndef METASTORE_CORE_BASE_WORK_H_
#define METASTORE_CORE_BASE_WORK_H_

#include <cstdint>

#include "core/base/tagged.h"

namespace metastore {

struct Work {
  /// Less is not reported, so that small calls stay cheap.
  static constexpr std::uint64_t bytes_min = 4'096;
  /// Looking at a key takes about as long as sending this many bytes.
  static constexpr std::uint64_t key_bytes = 128;

  RequestId id;
  std::uint64_t bytes = 0;  ///< A response of this size would take as long.
  bool operator==(const Work&) const = default;
};

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_WORK_H_
