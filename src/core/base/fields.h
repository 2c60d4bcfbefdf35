// One list of fields for each class whose values are saved or sent. Encoding, decoding, digests and dumps all follow
// that list (field_codec.h). A house rule checks that no field is missing.
#ifndef METASTORE_CORE_BASE_FIELDS_H_
#define METASTORE_CORE_BASE_FIELDS_H_

namespace metastore {

/// Access to the lists, which may be private.
struct Fields {
  /// Calls `visitor(names, fields...)`. The names are one text, with ", " between them.
  template <typename T, typename Visitor>
  static void visit(T& value, Visitor&& visitor) {
    value.list_fields(visitor);
  }
  /// Lets a class rebuild what follows from its fields, such as an index.
  template <typename T>
  static void complete(T& value) {
    if constexpr (requires { value.on_loaded(); }) value.on_loaded();
  }
};

}  // namespace metastore

#define METASTORE_FIELDS(...)                                                   \
  void list_fields(auto& visitor) { visitor(#__VA_ARGS__, __VA_ARGS__); }       \
  void list_fields(auto& visitor) const { visitor(#__VA_ARGS__, __VA_ARGS__); } \
  friend struct ::metastore::Fields

#endif  // METASTORE_CORE_BASE_FIELDS_H_
