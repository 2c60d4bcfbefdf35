// The one main of all unit tests.
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include <doctest/doctest.h>

#include "tests/script/root.h"

std::string metastore::script::from_root(const std::string& path) { return METASTORE_ROOT "/" + path; }
