// Reports how far a long piece of work is, as one log line for each percent. The sink decides how many it shows.
#ifndef METASTORE_STORAGE_PROGRESS_METER_H_
#define METASTORE_STORAGE_PROGRESS_METER_H_

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include "core/host/port/executors.h"

namespace metastore::storage {

class ProgressMeter {
 public:
  /// `sink` may be null. `work` is a literal.
  ProgressMeter(port::Logger* sink, std::string_view work, std::uint64_t total)
      : sink_(sink), work_(work), total_(std::max<std::uint64_t>(total, 1)) {}

  void advance(std::uint64_t amount) {
    done_ += amount;
    const std::uint64_t percent = done_ * 100 / total_;
    if (sink_ == nullptr || std::exchange(percent_, percent) == percent) return;
    sink_->log({{LogLevel::info, work_, {{"percent", percent}}}});
  }

 private:
  port::Logger* sink_;
  std::string_view work_;
  std::uint64_t total_;
  std::uint64_t done_ = 0;
  std::uint64_t percent_ = 0;
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_PROGRESS_METER_H_
