// How a command ends: its exit status, and what is left to print. Status 2 means a mistake in the command line, and 1
// another failure, as in Go and etcd.
#ifndef METASTORE_CLI_EXIT_H_
#define METASTORE_CLI_EXIT_H_

#include <string>
#include <string_view>

namespace metastore::cli {

struct Exit {
  int status = 0;
  std::string to_stdout;
  std::string to_stderr;
};

inline Exit failed(const std::string& sentence) { return {1, {}, "metastore: " + sentence + "\n"}; }

/// For flags of a member that do not fit together. The text is etcd's.
inline Exit bad_configuration(std::string_view sentence) {
  return {1, {}, "error verifying flags, " + std::string(sentence) + ". See 'metastore --help'.\n"};
}

}  // namespace metastore::cli

#endif  // METASTORE_CLI_EXIT_H_
