// Sizes, times and shares for people.
#ifndef METASTORE_TOOLS_TERMINAL_FIGURES_H_
#define METASTORE_TOOLS_TERMINAL_FIGURES_H_

#include <cstddef>
#include <cstdint>
#include <string>

namespace metastore::tools {

/// "1.5" for 15.
inline std::string tenths_text(std::uint64_t tenths) {
  return std::to_string(tenths / 10) + (tenths < 1'000 ? "." + std::to_string(tenths % 10) : "");
}

inline std::string bytes_text(std::uint64_t bytes) {
  if (bytes < 1'024) return std::to_string(bytes) + " B";
  std::size_t unit = 0;
  for (; bytes >= 1'024 * 1'024 && unit < 3; ++unit) bytes /= 1'024;
  return tenths_text(bytes * 10 / 1'024) + " " + "KMGT"[unit] + "iB";
}

inline std::string time_text(std::uint64_t microseconds) {
  return microseconds < 1'000'000 ? tenths_text(microseconds / 100) + " ms"
                                  : tenths_text(microseconds / 100'000) + " s";
}

inline std::string percent_text(std::uint64_t part, std::uint64_t whole) {
  return std::to_string(whole == 0 ? 0 : (part * 100 + whole / 2) / whole) + "%";
}

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_TERMINAL_FIGURES_H_
