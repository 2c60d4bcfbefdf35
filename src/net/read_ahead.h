// A connection whose first bytes were read already, to tell its protocol. Its next user gets them again.
#ifndef METASTORE_NET_READ_AHEAD_H_
#define METASTORE_NET_READ_AHEAD_H_

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "core/host/port/loop.h"
#include "core/host/port/network.h"

namespace metastore::net {

class ReadAhead final : public port::Connection, private port::Task {
 public:
  ReadAhead(port::Loop& loop, std::unique_ptr<port::Connection> raw, std::string first)
      : loop_(loop), raw_(std::move(raw)), first_(std::move(first)) {
    raw_->pause_reading(true);
  }
  ~ReadAhead() override { loop_.cancel(*this); }

  void set_user(port::ConnectionUser& user) override {
    user_ = &user;
    raw_->set_user(user);
    loop_.run_soon(*this);
  }
  void write(Rope bytes) override { raw_->write(std::move(bytes)); }
  void pause_reading(bool paused) override {
    is_paused_ = paused;
    if (first_.empty()) return raw_->pause_reading(paused);
    if (!paused) loop_.run_soon(*this);
  }
  void shut_down() override { raw_->shut_down(); }
  std::uint64_t unsent_bytes() const override { return raw_->unsent_bytes(); }
  std::uint64_t unwritten_bytes() const override { return raw_->unwritten_bytes(); }
  std::uint64_t unread_bytes() const override { return first_.size() + raw_->unread_bytes(); }
  void discard_on_close() override { raw_->discard_on_close(); }
  std::string_view remote_address() const override { return raw_->remote_address(); }
  bool is_encrypted() const override { return raw_->is_encrypted(); }
  bool has_old_certificates() const override { return raw_->has_old_certificates(); }
  std::string_view common_name() const override { return raw_->common_name(); }

 private:
  void run() override {
    if (is_paused_ || first_.empty()) return;
    const std::string first = std::exchange(first_, {});
    raw_->pause_reading(false);
    user_->on_bytes(first);
  }

  port::Loop& loop_;
  const std::unique_ptr<port::Connection> raw_;
  std::string first_;
  port::ConnectionUser* user_ = nullptr;
  bool is_paused_ = false;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_READ_AHEAD_H_
