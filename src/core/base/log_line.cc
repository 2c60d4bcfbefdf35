#include "core/base/log_line.h"

namespace metastore {

std::string duration_field(Duration duration) {
  const bool has_seconds = duration >= Duration::seconds(1);
  const std::int64_t thousandths = duration.nanoseconds() / (has_seconds ? 1'000'000 : 1'000);
  std::string text = std::to_string(thousandths / 1'000) + "." + std::to_string(1'000 + thousandths % 1'000).substr(1);
  while (text.back() == '0') text.pop_back();
  if (text.back() == '.') text.pop_back();
  return text + (has_seconds ? "s" : "ms");
}

}  // namespace metastore
