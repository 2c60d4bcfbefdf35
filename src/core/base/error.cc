#include "core/base/error.h"

#include <array>

#include "core/base/assert.h"

namespace metastore {
namespace {

struct Row {
  std::string_view name;
  StatusCode status;
  std::string_view text;
  Outcome outcome;
};

constexpr Row rows[] = {
#define METASTORE_ERROR_ROW(name, code, text, outcome) Row{#name, StatusCode::code, text, Outcome::outcome},
    METASTORE_ERRORS(METASTORE_ERROR_ROW)
#undef METASTORE_ERROR_ROW
};

const Row& row(ErrorCode code) {
  const auto position = static_cast<std::size_t>(code);
  ASSERT(position < std::size(rows));
  return rows[position];
}

}  // namespace

StatusCode status_code(ErrorCode code) { return row(code).status; }
std::string_view text(ErrorCode code) { return row(code).text; }
Outcome outcome(ErrorCode code) { return row(code).outcome; }
std::string_view name(ErrorCode code) { return row(code).name; }

std::optional<ErrorCode> error_named(std::string_view name) {
  for (std::size_t position = 0; position < std::size(rows); ++position) {
    if (rows[position].name == name) return static_cast<ErrorCode>(position);
  }
  return std::nullopt;
}

}  // namespace metastore
