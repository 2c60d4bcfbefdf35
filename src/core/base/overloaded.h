// Combines several lambdas into one visitor of a variant:
// visit(Overloaded{[](const Put& put) { ... }, [](const auto& other) { ... }}, request);
// Use `auto` only for alternatives that are really alike. If each one differs, list them all, so that a new alternative
// fails to compile.
#ifndef METASTORE_CORE_BASE_OVERLOADED_H_
#define METASTORE_CORE_BASE_OVERLOADED_H_

namespace metastore {

template <typename... Functions>
struct Overloaded : Functions... {
  using Functions::operator()...;
};

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_OVERLOADED_H_
