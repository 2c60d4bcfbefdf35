// A value of one of several types, with the names of std::variant. It exists for the time of the build: for each
// alternative and each operation, std::variant instantiates about a dozen templates whose names list all alternatives.
// A Variant always holds a value, because the constructors of our types throw only when memory is exhausted.
#ifndef METASTORE_CORE_BASE_VARIANT_H_
#define METASTORE_CORE_BASE_VARIANT_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <new>
#include <type_traits>
#include <utility>

#include "core/base/assert.h"

namespace metastore {

/// The alternative of a Variant that holds nothing.
struct Nothing {
  bool operator==(const Nothing&) const = default;
};

/// Offers T to overload resolution, for values that convert to it without narrowing.
template <typename T>
struct ConversionTo {
  template <typename From>
    requires requires(From&& from) { std::type_identity_t<T[]>{static_cast<From&&>(from)}; }
  static T* choose(T, std::type_identity<From>);
};

/// Requires: the types differ. By default it holds the first one.
template <typename... Types>
class Variant {
  struct Conversions : ConversionTo<Types>... {
    using ConversionTo<Types>::choose...;
  };
  template <typename From>
  using Converted =
      std::remove_pointer_t<decltype(Conversions::choose(std::declval<From>(), std::type_identity<From>()))>;
  template <typename T, typename...>
  static T* first();
  static constexpr bool is_trivial = (std::is_trivially_copyable_v<Types> && ...);

 public:
  using First = std::remove_pointer_t<decltype(first<Types...>())>;
  static constexpr std::size_t size = sizeof...(Types);
  /// `size` if T is no alternative.
  template <typename T>
  static constexpr std::size_t index_of = [] {
    std::size_t index = 0;
    static_cast<void>(((__is_same(T, Types) || (++index, false)) || ...));
    return index;
  }();

  Variant() { construct<First>(); }
  template <typename T>
    requires(index_of<std::remove_cvref_t<T>> < size)
  Variant(T&& value) {
    construct<std::remove_cvref_t<T>>(static_cast<T&&>(value));
  }
  /// Only for a few alternatives, because overload resolution tries each.
  template <typename T>
    requires(size <= 4 && !std::is_same_v<std::remove_cvref_t<T>, Variant> &&
             index_of<std::remove_cvref_t<T>> == size && requires { typename Converted<T>; })
  Variant(T&& value) {
    construct<Converted<T>>(static_cast<T&&>(value));
  }

  Variant(const Variant&)
    requires is_trivial
  = default;
  Variant(Variant&&)
    requires is_trivial
  = default;
  Variant& operator=(const Variant&)
    requires is_trivial
  = default;
  Variant& operator=(Variant&&)
    requires is_trivial
  = default;
  ~Variant()
    requires is_trivial
  = default;

  Variant(const Variant& other) : index_(other.index_) {
    static_cast<void>(((index_ == index_of<Types> && new (bytes_) Types(*other.as<Types>())) || ...));
  }
  Variant(Variant&& other) noexcept { take(other); }
  Variant& operator=(const Variant& other) {
    if (this != &other) *this = Variant(other);
    return *this;
  }
  /// Requires: `other` is no part of this value.
  Variant& operator=(Variant&& other) noexcept {
    if (this == &other) return *this;
    destroy();
    take(other);
    return *this;
  }
  ~Variant() { destroy(); }

  template <typename T, typename... Arguments>
  T& emplace(Arguments&&... arguments) noexcept {
    destroy();
    construct<T>(static_cast<Arguments&&>(arguments)...);
    return *as<T>();
  }

  std::size_t index() const { return index_; }
  bool operator==(const Variant& other) const {
    return index_ == other.index_ && ((index_ == index_of<Types> && *as<Types>() == *other.as<Types>()) || ...);
  }

  /// For the functions below. Requires: it holds a T.
  template <typename T>
  T* as() const {
    return __builtin_launder(static_cast<T*>(const_cast<void*>(static_cast<const void*>(bytes_))));
  }

 private:
  template <typename T, typename... Arguments>
  void construct(Arguments&&... arguments) {
    new (bytes_) T(static_cast<Arguments&&>(arguments)...);
    index_ = index_of<T>;
  }
  void take(Variant& other) {
    index_ = other.index_;
    static_cast<void>(
        ((index_ == index_of<Types> && new (bytes_) Types(static_cast<Types&&>(*other.as<Types>()))) || ...));
  }
  void destroy() { static_cast<void>(((index_ == index_of<Types> && (as<Types>()->~Types(), true)) || ...)); }

  alignas(Types...) unsigned char bytes_[std::max({sizeof(Types)...})];  // NOLINT(bugprone-sizeof-expression)
  std::uint8_t index_;
};

template <typename T, typename... Types>
bool holds_alternative(const Variant<Types...>& variant) {
  static_assert(Variant<Types...>::template index_of<T> < sizeof...(Types));
  return variant.index() == Variant<Types...>::template index_of<T>;
}

/// Null if `variant` is null or holds another type.
template <typename T, typename... Types>
T* get_if(Variant<Types...>* variant) {
  return variant != nullptr && holds_alternative<T>(*variant) ? variant->template as<T>() : nullptr;
}
template <typename T, typename... Types>
const T* get_if(const Variant<Types...>* variant) {
  return variant != nullptr && holds_alternative<T>(*variant) ? variant->template as<T>() : nullptr;
}

/// Requires: it holds a T.
template <typename T, typename... Types>
T& get_as(Variant<Types...>& variant) {
  ASSERT(holds_alternative<T>(variant));
  return *variant.template as<T>();
}
template <typename T, typename... Types>
const T& get_as(const Variant<Types...>& variant) {
  ASSERT(holds_alternative<T>(variant));
  return *variant.template as<T>();
}
template <typename T, typename... Types>
T&& get_as(Variant<Types...>&& variant) {
  return std::move(get_as<T>(variant));
}

template <typename Returned, typename Visitor, typename Reference>
Returned visit_one(Visitor& visitor, void* value) {
  return visitor(static_cast<Reference>(*__builtin_launder(static_cast<std::remove_cvref_t<Reference>*>(value))));
}
template <typename FirstReference, typename... References, typename Visitor>
decltype(auto) visit_as(Visitor& visitor, std::size_t index, void* value) {
  using Returned = decltype(visitor(std::declval<FirstReference>()));
  static constexpr Returned (*calls[])(Visitor&, void*) = {visit_one<Returned, Visitor, FirstReference>,
                                                           visit_one<Returned, Visitor, References>...};
  return calls[index](visitor, value);
}

/// Calls `visitor` with the value. The call with the first alternative decides the type of the result.
template <typename Visitor, typename... Types>
decltype(auto) visit(Visitor&& visitor, const Variant<Types...>& variant) {
  return visit_as<const Types&...>(visitor, variant.index(), variant.template as<unsigned char>());
}
template <typename Visitor, typename... Types>
decltype(auto) visit(Visitor&& visitor, Variant<Types...>& variant) {
  return visit_as<Types&...>(visitor, variant.index(), variant.template as<unsigned char>());
}
template <typename Visitor, typename... Types>
decltype(auto) visit(Visitor&& visitor, Variant<Types...>&& variant) {
  return visit_as<Types&&...>(visitor, variant.index(), variant.template as<unsigned char>());
}

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_VARIANT_H_
