// The ports that the guards share. They open no socket and write no log.
#ifndef METASTORE_TESTS_GUARDS_HAND_PORTS_H_
#define METASTORE_TESTS_GUARDS_HAND_PORTS_H_

#include <doctest/doctest.h>

#include "core/host/port/executors.h"
#include "core/host/port/network.h"

namespace metastore::guards {

struct OpenListener final : port::Listener {
  void accept() override {}
};

class HandNetwork final : public port::Network {
 public:
  Result<std::unique_ptr<port::Listener>, port::NetworkError> listen(std::string_view, int,
                                                                     port::Acceptor& acceptor) override {
    acceptor_ = &acceptor;
    return std::unique_ptr<port::Listener>(std::make_unique<OpenListener>());
  }
  std::unique_ptr<port::ConnectAttempt> connect(std::string_view, int, port::Connector&) override { UNREACHABLE(); }
  void accept(std::unique_ptr<port::Connection> connection) { acceptor_->on_accepted(std::move(connection)); }

 private:
  port::Acceptor* acceptor_ = nullptr;
};

struct Silence final : port::Logger, port::Supervisor {
  void log(const std::vector<LogLine>&) override {}
  void member_failed(const port::StorageError& error) override { FAIL(error.message()); }
  void member_removed() override { FAIL("removed"); }
};

}  // namespace metastore::guards

#endif  // METASTORE_TESTS_GUARDS_HAND_PORTS_H_
