// Where messages between members and rows of the engine differ from the plain encoding of their fields. Peers and
// stored rows fix these bytes. The reader also refuses values that no correct member sends.
#ifndef METASTORE_CORE_RAFT_WIRE_CODEC_H_
#define METASTORE_CORE_RAFT_WIRE_CODEC_H_

#include <concepts>

#include "core/base/field_codec.h"
#include "core/raft/types.h"

namespace metastore::raft {

struct Writer : Encoder {
  /// After voters and learners come the three fields for joint configurations: two empty lists and a false flag.
  void put(const ConfState* conf) {
    write_value<Encoder>(*this, *conf);
    u64(0);
    u64(0);
    boolean(false);
  }
};

struct Reader : Decoder {
  /// Terms and indexes of 2^63 and more are refused, so that adding to them never overflows.
  template <typename T>
    requires std::same_as<T, Term> || std::same_as<T, LogIndex>
  void get(T* value) {
    *value = tagged<T>();
    if (value->value() >> 63 != 0) fail();
  }
  void get(EntryType* type) {
    read_value<Decoder>(*this, *type);
    if (*type > EntryType::conf_change) fail();
  }
  void get(ConfState* conf) {
    read_value<Decoder>(*this, *conf);
    if (u64() != 0 || u64() != 0 || boolean()) fail();
  }
};

}  // namespace metastore::raft

#endif  // METASTORE_CORE_RAFT_WIRE_CODEC_H_
