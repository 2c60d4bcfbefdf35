// A value, or the reason why there is none. Used instead of exceptions; the compiler warns if a Result is ignored.
#ifndef METASTORE_CORE_BASE_RESULT_H_
#define METASTORE_CORE_BASE_RESULT_H_

#include <utility>

#include "core/base/assert.h"
#include "core/base/error.h"
#include "core/base/variant.h"

namespace metastore {

template <typename T, typename E = ErrorCode>
class [[nodiscard]] Result {
 public:
  Result(T value) : state_(std::move(value)) {}
  Result(E error) : state_(std::move(error)) {}

  bool ok() const { return state_.index() == 0; }
  explicit operator bool() const { return ok(); }

  /// Requires: ok().
  template <typename Self>
  auto&& value(this Self&& self) {
    ASSERT(self.ok());
    return std::forward_like<Self>(*self.state_.template as<T>());
  }
  /// Requires: !ok().
  const E& error() const {
    ASSERT(!ok());
    return *state_.template as<E>();
  }

 private:
  Variant<T, E> state_;
};

/// Success without a value.
struct Done {
  bool operator==(const Done&) const = default;
};

template <typename E = ErrorCode>
using Status = Result<Done, E>;

}  // namespace metastore

/// The value of a Result. If it has an error, the calling function returns that instead. Use it only as a statement, or
/// as the whole right side of an initialization or an assignment.
#define TRY(...)                                                \
  __extension__({                                               \
    auto&& tried_result = (__VA_ARGS__);                        \
    if (!tried_result) return tried_result.error();             \
    std::forward<decltype(tried_result)>(tried_result).value(); \
  })

#endif  // METASTORE_CORE_BASE_RESULT_H_
