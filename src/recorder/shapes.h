// The shape of a field says how a block encodes it. With it, a build can skip a field that it does not have.
// docs/internals/trace_format.md explains the letters.
#ifndef METASTORE_RECORDER_SHAPES_H_
#define METASTORE_RECORDER_SHAPES_H_

#include <ranges>
#include <string>
#include <string_view>

#include "core/base/field_codec.h"
#include "core/replica/boundary/input.h"

namespace metastore::recorder {

/// In an anchor, it stands between the names of an object's fields and their shapes.
inline constexpr char shapes_mark = ';';

template <typename T>
constexpr std::string shape_of();

template <typename... Alternatives>
constexpr std::string shape_of_variant(const Variant<Alternatives...>*) {
  return "<" + (shape_of<Alternatives>() + ...) + ">";
}

/// Follows write_value() and BlockWriter::put().
template <typename T>
constexpr std::string shape_of() {
  if constexpr (std::is_same_v<T, Instant>) {
    return "?n";
  } else if constexpr (std::is_same_v<T, Bytes>) {
    return "b";
  } else if constexpr (std::is_same_v<T, auth::Caller>) {
    return "c";
  } else if constexpr (std::is_same_v<T, mvcc::Record>) {
    return "(so)";
  } else if constexpr (std::is_same_v<T, Fetched>) {
    return "(n*n)";
  } else if constexpr (std::is_same_v<T, StreamOpened>) {
    return "(nn?nnc)";
  } else if constexpr (std::is_same_v<T, ErrorCode> || IsText<T>) {
    return "s";
  } else if constexpr (IsNumber<T> || IsTagged<T> || IsTime<T>) {
    return "n";
  } else if constexpr (IsOptional<T>) {
    return "?" + shape_of<typename T::value_type>();
  } else if constexpr (IsOwner<T>) {
    return shape_of<typename T::element_type>();
  } else if constexpr (IsVariant<T>) {
    return shape_of_variant(static_cast<const T*>(nullptr));
  } else if constexpr (IsPair<T>) {
    return "(" + shape_of<std::remove_const_t<typename T::first_type>>() + shape_of<typename T::second_type>() + ")";
  } else if constexpr (IsList<T>) {
    return "*" + shape_of<std::ranges::range_value_t<T>>();
  } else {
    return std::is_empty_v<T> ? "()" : "o";
  }
}

/// The shapes of these fields, one after the other.
template <typename... Types>
inline constexpr auto shapes_of = [] {
  std::array<char, (shape_of<Types>().size() + ... + 0)> shapes{};
  std::ranges::copy((shape_of<Types>() + ... + std::string()), shapes.begin());
  return shapes;
}();

/// Takes the first shape. If that is not whole, it takes all.
std::string_view take_shape(std::string_view& shapes);

/// The shapes of the object with these names in an anchor of 0.10 or older, which has none. Empty if there is no such
/// object.
std::string_view released_shapes(std::string_view names);

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_SHAPES_H_
