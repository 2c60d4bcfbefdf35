// discovery ADDRESS registers an address for as long as it runs. Without one, it lists those that are alive.
#include "examples/cpp/store.h"

int main(int argc, char** argv) try {
  if (argc < 2) {
    Json read = call("kv/range", under("services"));
    for (const Json& kv : read["kvs"]) std::cout << value(kv) << '\n';
    return 0;
  }
  const std::string address = argv[1];
  Session session;
  call("kv/put", {{"key", encode("services/" + address)}, {"value", encode(address)}, {"lease", session.lease()}});
  std::cout << "registered " << address << std::endl;
  session.wait();
} catch (const std::exception& error) {
  std::cerr << error.what() << std::endl;
  return 1;
}
