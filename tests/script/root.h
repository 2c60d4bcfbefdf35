// Finds the files that unit tests read. Only doctest_main.cc contains the path of the clone, so all clones share the
// cached objects of the tests.
#ifndef METASTORE_TESTS_SCRIPT_ROOT_H_
#define METASTORE_TESTS_SCRIPT_ROOT_H_

#include <string>

namespace metastore::script {

/// The absolute form of a path that begins at the root of the repository.
std::string from_root(const std::string& path);

}  // namespace metastore::script

#endif  // METASTORE_TESTS_SCRIPT_ROOT_H_
