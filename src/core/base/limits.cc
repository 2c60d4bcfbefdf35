#include "core/base/limits.h"

#include <algorithm>
#include <string>

#include "core/base/assert.h"
#include "core/base/limit_line.h"

namespace metastore {
namespace {

struct NamedLimit {
  std::string_view name;
  Limit limit;
};

constexpr NamedLimit named_limits[] = {
#define METASTORE_NAMED_LIMIT(name, value, unit, reason) {#name, &Limits::name},
    METASTORE_LIMITS(METASTORE_NAMED_LIMIT)
#undef METASTORE_NAMED_LIMIT
};

}  // namespace

Limit limit_named(std::string_view name) {
  const auto* found = std::ranges::find(named_limits, name, &NamedLimit::name);
  return found == std::end(named_limits) ? nullptr : found->limit;
}

std::string_view name(Limit limit) {
  const auto* found = std::ranges::find(named_limits, limit, &NamedLimit::limit);
  ASSERT(found != std::end(named_limits));
  return found->name;
}

std::string flag_of(Limit limit) {
  return limit == &Limits::memory_bytes_max ? "--memory-limit" : "--limits=" + std::string(name(limit));
}

LogLine limit_line(Limit limit, LogSource source) {
  return {LogLevel::warn, limit_message, {{"limit", std::string(name(limit))}}, source};
}

Limit limit_of(const LogLine& line) {
  return line.message == limit_message ? limit_named(get_as<std::string>(line.fields.front().value)) : nullptr;
}

}  // namespace metastore
