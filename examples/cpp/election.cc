// election NAME waits until it is elected, and leads until it is stopped.
#include "examples/cpp/store.h"

int main(int argc, char** argv) try {
  if (argc != 2) throw std::runtime_error("usage: election NAME");
  Session session;
  call("election/campaign", {{"name", encode("leader")}, {"lease", session.lease()}, {"value", encode(argv[1])}});
  std::cout << argv[1] << " leads" << std::endl;
  session.wait();
} catch (const std::exception& error) {
  std::cerr << error.what() << std::endl;
  return 1;
}
