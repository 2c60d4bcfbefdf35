// One rule of --prefix-quotas, as a plain value. It limits either the keys or the bytes of a prefix.
#ifndef METASTORE_CORE_MVCC_QUOTA_RULE_H_
#define METASTORE_CORE_MVCC_QUOTA_RULE_H_

#include <cstdint>
#include <string>

#include "core/base/fields.h"

namespace metastore::mvcc {

struct QuotaRule {
  std::string prefix;
  bool is_for_children = false;  ///< "PREFIX*/": each child has this quota, unless another rule names the child.
  bool counts_keys = false;      ///< Otherwise it counts live bytes.
  std::int64_t limit = 0;        ///< Positive.
  METASTORE_FIELDS(prefix, is_for_children, counts_keys, limit);
};

}  // namespace metastore::mvcc

#endif  // METASTORE_CORE_MVCC_QUOTA_RULE_H_
