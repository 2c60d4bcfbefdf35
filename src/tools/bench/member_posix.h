// A member that `metastore bench` starts: MetaStore or etcd, alone in its cluster and on loopback. It dies with the
// thread that has started it. A failure ends this process.
#ifndef METASTORE_TOOLS_BENCH_MEMBER_POSIX_H_
#define METASTORE_TOOLS_BENCH_MEMBER_POSIX_H_

#include <sys/types.h>

#include <string>
#include <vector>

namespace metastore::bench {

struct Product {
  std::string name;
  std::string program;
};

/// What the program prints with this one flag. Its output goes through a file in `folder`.
std::string output_of(const Product& product, const std::string& flag, const std::string& folder);

/// The last line that each member in `folder` has logged.
std::string last_words_in(const std::string& folder);

class MemberProcess {
 public:
  /// With a `certificate`, which is a file with a self-signed one and its key, clients need mutual TLS.
  MemberProcess(Product product, const std::string& folder, const std::string& certificate);
  /// Removes its files.
  ~MemberProcess();
  MemberProcess(const MemberProcess&) = delete;
  MemberProcess& operator=(const MemberProcess&) = delete;

  /// Returns when it has served a linearizable read.
  void start();
  void kill();

  const std::string& name() const { return product_.name; }
  const std::string& endpoint() const { return endpoint_; }
  /// Since its start, in seconds.
  double cpu() const;
  double main_thread_cpu() const;

 private:
  const Product product_;
  const std::string directory_;
  int port_ = 0;
  std::string endpoint_;
  std::vector<std::string> flags_;
  pid_t process_ = 0;
};

}  // namespace metastore::bench

#endif  // METASTORE_TOOLS_BENCH_MEMBER_POSIX_H_
