// Prints the key "config", and again whenever it changes.
#include "examples/cpp/store.h"

int main() try {
  const Json key = {{"key", encode("config")}};
  for (;;) {
    const Json read = call("kv/range", key);
    std::cout << "config: " << (read.contains("kvs") ? value(read["kvs"][0]) : "(none)") << std::endl;
    wait_for_change(key, read);
  }
} catch (const std::exception& error) {
  std::cerr << error.what() << std::endl;
  return 1;
}
