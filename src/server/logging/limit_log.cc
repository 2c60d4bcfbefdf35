#include "server/logging/limit_log.h"

#include <string>

#include "core/base/limit_line.h"
#include "core/base/refusal_lines.h"

namespace metastore::server {
namespace {

/// Each limit gets so many lines in such a period.
constexpr std::uint64_t limit_lines_max = 5;
constexpr Duration limit_period = Duration::seconds(10);

}  // namespace

void LimitLog::log(const std::vector<LogLine>& lines) {
  std::vector<LogLine> passed;
  for (const LogLine& line : lines) {
    const Limit limit = limit_of(line);
    const bool is_refusal = line.message == denied_call_message || line.message == prefix_full_message;
    if (limit == nullptr && !is_refusal && !line.is_frequent) {
      passed.push_back(line);
      continue;
    }
    Count& count = limit != nullptr
                       ? counts_[name(limit)]
                       : others_[is_refusal ? get_as<std::string>(line.fields[0].value) : std::string(line.message)];
    if (++count.total == 1 || loop_.now() >= count.period_began + limit_period) count = {count.total, 0, loop_.now()};
    if (++count.logged > limit_lines_max) continue;
    std::vector<LogField>& fields = passed.emplace_back(line).fields;
    // The memory limit may have changed since the start.
    if (limit != nullptr && limit != &Limits::memory_bytes_max) fields.push_back({"value", limits_.*limit});
    const char* const also = limit == &Limits::connections_max ? ", within ulimit -n" : "";
    if (limit != nullptr) fields.push_back({"raise-with", flag_of(limit) + "=N" + also});
    fields.push_back({"times", count.total});
  }
  if (!passed.empty()) log_.log(passed);
}

}  // namespace metastore::server
