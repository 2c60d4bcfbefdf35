// Reads and writes whole text files for the simulator's command line. Simulated code must not use it.
#ifndef METASTORE_SIM_TOOLS_TEXT_FILE_POSIX_H_
#define METASTORE_SIM_TOOLS_TEXT_FILE_POSIX_H_

#include <optional>
#include <string>
#include <string_view>

namespace metastore::sim {

/// Undoes what editors add to a text: other line ends, tabs between words, and spaces at both ends of a line.
std::string clean_text(std::string_view text);

/// Returns the clean text. Prints an error and returns none if the file cannot be read, or is no text.
std::optional<std::string> read_text_file(const std::string& path);

/// Only the owner can read the file, because it may hold the keys and values of a trace. Prints an error if it fails.
bool write_text_file(const std::string& path, const std::string& text);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TOOLS_TEXT_FILE_POSIX_H_
