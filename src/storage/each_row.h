// Makes a port::RowVisitor of a function. The function takes a key and a value, and returns a StorageStatus.
#ifndef METASTORE_STORAGE_EACH_ROW_H_
#define METASTORE_STORAGE_EACH_ROW_H_

#include <utility>

#include "core/host/port/engine.h"

namespace metastore::storage {

template <typename Visit>
class EachRow final : public port::RowVisitor {
 public:
  explicit EachRow(Visit visit) : visit_(std::move(visit)) {}
  port::StorageStatus row(BytesView key, BytesView value) override { return visit_(key, value); }

 private:
  Visit visit_;
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_EACH_ROW_H_
