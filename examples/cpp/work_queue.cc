// work_queue ITEM adds an item. Without one, it waits for the oldest item, removes it and prints it.
#include <random>

#include "examples/cpp/store.h"

int main(int argc, char** argv) try {
  if (argc > 1) {
    std::random_device random;
    const std::string key = "queue/" + std::to_string(random()) + "-" + std::to_string(random());
    call("kv/put", {{"key", encode(key)}, {"value", encode(argv[1])}});
    return 0;
  }
  Json oldest = under("queue");
  oldest.update({{"sort_target", "CREATE"}, {"sort_order", "ASCEND"}, {"limit", 1}});
  for (;;) {
    const Json read = call("kv/range", oldest);
    if (!read.contains("kvs")) {
      wait_for_change(under("queue"), read);
    } else if (call("kv/deleterange", {{"key", read["kvs"][0]["key"]}}).contains("deleted")) {
      // Several workers may read the same item, but only one deletes it.
      std::cout << value(read["kvs"][0]) << '\n';
      return 0;
    }
  }
} catch (const std::exception& error) {
  std::cerr << error.what() << std::endl;
  return 1;
}
