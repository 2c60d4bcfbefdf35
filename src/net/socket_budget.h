// Counts all connections of the process, so that they never take the file descriptors that files need. At the limit,
// a new caller takes the place of an unfinished handshake. Clients past their handshake have a lower limit in the
// gateway (descriptors_posix.h), so a peer always finds room.
#ifndef METASTORE_NET_SOCKET_BUDGET_H_
#define METASTORE_NET_SOCKET_BUDGET_H_

#include <algorithm>
#include <cstdint>
#include <vector>

namespace metastore::net {

class SocketBudget {
 public:
  /// Holds connections that may be closed for a new caller.
  class Handshakes {
   public:
    virtual std::size_t closable() const = 0;
    /// Closes its socket within the call. Requires: closable() > 0.
    virtual void close_oldest() = 0;

   protected:
    ~Handshakes() = default;
  };

  void limit_to(std::uint64_t sockets) { open_max_ = sockets; }
  void add(Handshakes& handshakes) { handshakes_.push_back(&handshakes); }
  void remove(Handshakes& handshakes) { std::erase(handshakes_, &handshakes); }
  void on_opened() { ++open_; }
  void on_closed() { --open_; }

  /// Makes room for one caller, at the port with the most handshakes. False if the caller must be turned away.
  bool make_room() {
    while (open_ >= open_max_) {
      const auto most = std::ranges::max_element(handshakes_, {}, &Handshakes::closable);
      if (most == handshakes_.end() || (*most)->closable() == 0) return false;
      (*most)->close_oldest();
    }
    return true;
  }

 private:
  std::uint64_t open_ = 0;
  std::uint64_t open_max_ = UINT64_MAX;
  std::vector<Handshakes*> handshakes_;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_SOCKET_BUDGET_H_
