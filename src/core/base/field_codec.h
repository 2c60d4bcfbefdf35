// Writes and reads any value in its canonical encoding, by the lists of fields.h. A list is its size and its items, an
// optional value a flag and the value, a variant its index and the value. The output or input may take over a type with
// put() or get(), and all classes with get_fields().
#ifndef METASTORE_CORE_BASE_FIELD_CODEC_H_
#define METASTORE_CORE_BASE_FIELD_CODEC_H_

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "core/base/encoder.h"
#include "core/base/error.h"
#include "core/base/fields.h"
#include "core/base/variant.h"

namespace metastore {

template <typename T>
concept IsNumber = std::is_integral_v<T> || std::is_enum_v<T>;
template <typename T>
concept IsTagged = requires { typename T::Integer; };
template <typename T>
concept IsTime = std::is_same_v<T, Instant> || std::is_same_v<T, Duration>;
template <typename T>
concept IsText = std::is_same_v<T, std::string> || std::is_same_v<T, Bytes>;
template <typename T>
concept IsOptional = requires(T& value) { value.has_value(); };
/// A std::unique_ptr that is never null.
template <typename T>
concept IsOwner = requires { typename T::deleter_type; };
template <typename T>
concept IsVariant = requires { typename T::First; };
template <typename T>
concept IsPair = requires { typename T::first_type; };
template <typename T>
concept IsList = requires { typename T::iterator; };

/// Takes the first of the names that Fields::visit() passes.
inline std::string_view take_field_name(std::string_view& names) {
  const std::string_view first = names.substr(0, names.find(','));
  names.remove_prefix(std::min(names.size(), first.size() + 2));
  return first;
}

/// `out` has the functions of an Encoder.
template <typename Out, typename T>
inline void write_value(Out& out, const T& value) {
  if constexpr (requires { out.put(&value); }) {
    out.put(&value);
  } else if constexpr (std::is_same_v<T, ErrorCode>) {
    // By name, because the numbers may differ between builds.
    out.bytes(name(value));
  } else if constexpr (std::is_signed_v<T>) {
    out.i64(value);
  } else if constexpr (IsNumber<T>) {
    out.u64(static_cast<std::uint64_t>(value));
  } else if constexpr (IsTagged<T>) {
    write_value(out, value.value());
  } else if constexpr (IsTime<T>) {
    out.i64(value.nanoseconds());
  } else if constexpr (IsText<T>) {
    out.bytes(BytesView(value.data(), value.size()));
  } else if constexpr (IsOptional<T>) {
    out.u64(value.has_value());
    if (value.has_value()) write_value(out, *value);
  } else if constexpr (IsOwner<T>) {
    write_value(out, *value);
  } else if constexpr (IsVariant<T>) {
    out.u64(value.index());
    visit([&out](const auto& held) { write_value(out, held); }, value);
  } else if constexpr (IsPair<T>) {
    write_value(out, value.first);
    write_value(out, value.second);
  } else if constexpr (IsList<T>) {
    out.u64(value.size());
    for (const auto& item : value) write_value(out, item);
  } else if constexpr (!std::is_empty_v<T>) {
    Fields::visit(value, [&out]([[maybe_unused]] std::string_view names, const auto&... fields) {
      if constexpr (requires { out.describe(names); }) out.describe(names, fields...);
      (write_value(out, fields), ...);
    });
  }
}

/// Replaces `value`. `in` has the functions of a Decoder, and is not ok() afterwards if the bytes were invalid.
/// Bounds: time and memory are proportional to the bytes, whatever sizes they state.
template <typename In, typename T>
void read_value(In& in, T& value);

template <typename In, typename T>
void read_list(In& in, T& list) {
  std::uint64_t count = in.u64();
  if constexpr (requires { list.clear(); }) {
    for (list.clear(); count > 0 && in.ok(); --count) {
      if constexpr (requires { typename T::key_type; }) {
        typename T::key_type key{};
        read_value(in, key);
        if constexpr (requires { typename T::mapped_type; }) {
          read_value(in, list[key]);
        } else {
          list.insert(key);
        }
      } else {
        read_value(in, list.emplace_back());
      }
    }
  } else {
    if (count != list.size()) in.fail();
    for (auto& item : list) read_value(in, item);
  }
}

template <typename In, typename... Alternatives>
void read_variant(In& in, Variant<Alternatives...>& value) {
  const std::uint64_t wanted = in.u64();
  std::uint64_t index = 0;
  ((index++ == wanted ? read_value(in, value.template emplace<Alternatives>()) : void()), ...);
  if (wanted >= index) in.fail();
}

template <typename In, typename T>
void read_value(In& in, T& value) {
  if constexpr (requires { in.get(&value); }) {
    in.get(&value);
  } else if constexpr (std::is_same_v<T, ErrorCode>) {
    const std::optional<ErrorCode> code = error_named(in.bytes());
    if (!code.has_value()) return in.fail();
    value = *code;
  } else if constexpr (std::is_signed_v<T>) {
    value = static_cast<T>(in.i64());
  } else if constexpr (IsNumber<T>) {
    const std::uint64_t number = in.u64();
    value = static_cast<T>(number);
    if (static_cast<std::uint64_t>(value) != number) in.fail();
  } else if constexpr (IsTagged<T>) {
    value = in.template tagged<T>();
  } else if constexpr (IsTime<T>) {
    value = T() + Duration::nanoseconds(in.i64());
  } else if constexpr (std::is_same_v<T, Bytes>) {
    value = Bytes::copy_of(in.bytes());
  } else if constexpr (IsText<T>) {
    value = in.bytes();
  } else if constexpr (IsOptional<T>) {
    value.reset();
    if (in.boolean()) read_value(in, value.emplace());
  } else if constexpr (IsOwner<T>) {
    if constexpr (std::is_default_constructible_v<typename T::element_type>) {
      if (value == nullptr) value = std::make_unique<typename T::element_type>();
    }
    read_value(in, *value);
  } else if constexpr (IsVariant<T>) {
    read_variant(in, value);
  } else if constexpr (IsPair<T>) {
    read_value(in, value.first);
    read_value(in, value.second);
  } else if constexpr (IsList<T>) {
    read_list(in, value);
  } else if constexpr (std::is_empty_v<T>) {
    return;
  } else if constexpr (requires { in.get_fields(value); }) {
    in.get_fields(value);
  } else {
    Fields::visit(value, [&in](std::string_view, auto&... fields) { (read_value(in, fields), ...); });
  }
}

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_FIELD_CODEC_H_
