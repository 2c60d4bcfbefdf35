// The floor of ./dev bench: a server that does no work. It has the product's loop, sockets, TLS, allocator and nghttp2.
// It stores nothing, answers with as many bytes as a store would, and syncs the bytes of each write before it answers.
// It knows only the calls of the load client, and trusts them.
//
// Usage: floor_server --data-dir=DIRECTORY --listen-client-urls=URL,... [--cert-file=PATH --key-file=PATH]
// Other flags are ignored, so it starts like a member.
#include <fcntl.h>
#include <unistd.h>

#include <deque>
#include <filesystem>
#include <list>
#include <map>
#include <optional>
#include <span>
#include <sstream>
#include <string>
#include <vector>

#include "api/http/http2_header.h"
#include "core/base/urls.h"
#include "net/network_asio.h"
#include "net/signals_asio.h"
#include "net/tls/tls_network_openssl.h"
#include "net/worker_asio.h"
#include "tests/bench/wire.h"

namespace metastore::bench {
namespace {

using api::header;
using api::nghttp2_must;
using api::text_of;

class Floor;
class Client;

struct Stream {
  Client* client = nullptr;
  std::int32_t number = 0;
  std::string method;
  std::string request;
  std::vector<BytesView> answer;  ///< Views of `own` and of the floor's records.
  std::size_t sent_parts = 0;
  std::size_t unsent_bytes = 0;
  std::deque<std::string> own;
  std::uint64_t watchers = 0;
  bool has_headers = false;

  bool is_unary() const { return method != "Watch" && method != "LeaseKeepAlive"; }
};

/// One connection.
class Client final : public port::ConnectionUser, private port::Task {
 public:
  Client(Floor& floor, port::Loop& loop, std::unique_ptr<port::Connection> connection);
  ~Client() { nghttp2_session_del(session_); }

  /// Sends a message that consists of `head` and `shared`.
  void send(Stream& stream, std::string head, BytesView shared = {}) {
    const std::size_t size = head.size() + shared.size();
    const char prefix[] = {0, static_cast<char>(size >> 24), static_cast<char>(size >> 16),
                           static_cast<char>(size >> 8), static_cast<char>(size)};
    stream.answer.emplace_back(stream.own.emplace_back(std::move(head.insert(0, prefix, sizeof prefix))));
    if (!shared.empty()) stream.answer.push_back(shared);
    stream.unsent_bytes += sizeof prefix + size;
    loop_.run_soon(*this);
    if (std::exchange(stream.has_headers, true)) return void(nghttp2_session_resume_data(session_, stream.number));
    const nghttp2_nv headers[] = {header(":status", "200", api::uncopied),
                                  header("content-type", "application/grpc", api::uncopied)};
    const nghttp2_data_provider provider{{.ptr = &stream}, read_body};
    nghttp2_must(nghttp2_submit_response(session_, stream.number, headers, std::size(headers), &provider));
  }

 private:
  static Client& self(void* user) { return *static_cast<Client*>(user); }
  static Stream* find(nghttp2_session* session, std::int32_t number) {
    return static_cast<Stream*>(nghttp2_session_get_stream_user_data(session, number));
  }

  static int on_begin_headers(nghttp2_session* session, const nghttp2_frame* frame, void* user) {
    Client& client = self(user);
    if (client.unused_.empty()) client.unused_.push_back(&client.streams_.emplace_back());
    Stream* const stream = client.unused_.back();
    client.unused_.pop_back();
    stream->client = &client;
    stream->number = frame->hd.stream_id;
    return nghttp2_session_set_stream_user_data(session, stream->number, stream);
  }
  static int on_header(nghttp2_session* session, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_size, const std::uint8_t* value, std::size_t value_size, std::uint8_t, void*) {
    const std::string_view path = text_of(value, value_size);
    if (text_of(name, name_size) == ":path")
      find(session, frame->hd.stream_id)->method = path.substr(path.rfind('/') + 1);
    return 0;
  }
  static int on_data(nghttp2_session*, std::uint8_t, std::int32_t number, const std::uint8_t* data, std::size_t size,
                     void* user);
  static int on_stream_closed(nghttp2_session* session, std::int32_t number, std::uint32_t, void* user) {
    Stream* const stream = find(session, number);
    stream->has_headers = false;
    self(user).unused_.push_back(stream);
    return 0;
  }
  static ssize_t read_body(nghttp2_session* session, std::int32_t, std::uint8_t*, std::size_t size,
                           std::uint32_t* flags, nghttp2_data_source* source, void*) {
    const Stream& stream = *static_cast<Stream*>(source->ptr);
    if (stream.unsent_bytes == 0) return NGHTTP2_ERR_DEFERRED;
    *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    if (stream.unsent_bytes <= size && stream.is_unary()) {
      *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
      const nghttp2_nv status = header("grpc-status", "0", api::uncopied);
      nghttp2_must(nghttp2_submit_trailer(session, stream.number, &status, 1));
    }
    return static_cast<ssize_t>(std::min(stream.unsent_bytes, size));
  }
  static int send_data(nghttp2_session*, nghttp2_frame*, const std::uint8_t* head, std::size_t size,
                       nghttp2_data_source* source, void* user) {
    std::string& out = self(user).out_;
    if (out.size() >= write_bytes) return NGHTTP2_ERR_WOULDBLOCK;
    Stream& stream = *static_cast<Stream*>(source->ptr);
    out.append(text_of(head, api::http2_frame_head_bytes));
    stream.unsent_bytes -= size;
    while (size > 0) {
      BytesView& part = stream.answer[stream.sent_parts];
      const std::size_t taken = std::min(size, part.size());
      out.append(part.substr(0, taken));
      part.remove_prefix(taken);
      size -= taken;
      if (part.empty()) ++stream.sent_parts;
    }
    if (stream.unsent_bytes > 0) return 0;
    stream.answer.clear();
    stream.own.clear();
    stream.sent_parts = 0;
    return 0;
  }

  void on_bytes(BytesView bytes) override {
    ASSERT(nghttp2_session_mem_recv(session_, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()) >= 0);
    loop_.run_soon(*this);
  }
  void on_drained() override {
    is_writing_ = false;
    loop_.run_soon(*this);
  }
  void on_closed() override;
  void run() override {
    if (is_writing_) return;
    for (std::size_t before = SIZE_MAX; out_.size() != before && out_.size() < write_bytes;) {
      before = out_.size();
      const std::uint8_t* data = nullptr;
      const ssize_t size = nghttp2_session_mem_send(session_, &data);
      ASSERT(size >= 0);
      out_.append(text_of(data, static_cast<std::size_t>(size)));
    }
    if (out_.empty()) return;
    is_writing_ = true;
    const std::size_t size = out_.size();
    connection_->write(std::exchange(out_, {}));
    out_.reserve(size);
  }

  static constexpr std::size_t write_bytes = 262'144;
  Floor& floor_;
  port::Loop& loop_;
  std::unique_ptr<port::Connection> connection_;
  nghttp2_session* session_ = nullptr;
  std::deque<Stream> streams_;
  std::vector<Stream*> unused_;
  std::string out_;
  bool is_writing_ = false;
};

class Floor final : public port::Acceptor, public port::Logger, private port::Task {
 public:
  Floor(net::LoopAsio& loop, const std::string& log_path) : loop_(loop), sync_(*this, log_path), worker_(loop) {}

  void on_message(Stream& stream, BytesView message) {
    if (stream.method == "LeaseKeepAlive") return stream.client->send(stream, header_ + number_field(3, 3'600));
    if (stream.method == "Watch") {
      if (stream.watchers == 0) watches_.push_back(&stream);
      return stream.client->send(stream, header_ + number_field(2, stream.watchers++) + number_field(3, 1));
    }
    const BytesView operation = stream.method == "Txn" ? bytes_in(message, 2) : BytesView();
    const BytesView put = stream.method == "Put" ? message : bytes_in(operation, 2);
    if (put.empty() && stream.method != "LeaseGrant") {
      const std::uint64_t limit = stream.method == "Range" ? number_in(message, 3) : 0;
      return stream.client->send(stream, header_, records(std::max<std::uint64_t>(limit, 1)));
    }
    gathered_.bytes.append(message);
    gathered_.streams.push_back(&stream);
    if (!put.empty()) on_put(put);
    loop_.run_soon(*this);
  }
  void forget(const Client& client) {
    std::erase_if(watches_, [&](const Stream* stream) { return stream->client == &client; });
    if (watches_.empty()) sent_events_.clear();
    clients_.remove_if([&](const Client& other) { return &other == &client; });
  }

 private:
  struct Batch {
    std::string bytes;
    std::vector<Stream*> streams;
    std::string events;
    std::uint64_t revision = 1;
  };

  /// Writes a batch into a ring of blocks that are allocated already. No sync is cheaper.
  struct Sync final : port::Job {
    static constexpr std::size_t file_bytes = 64 << 20;

    Sync(Floor& floor_, const std::string& path) : floor(floor_), file(::open(path.c_str(), O_RDWR | O_CREAT, 0600)) {
      for (const std::string page(4'096, '\0'); end < file_bytes;) append(page);
      ASSERT(::fsync(file) == 0);
    }
    void append(BytesView bytes) {
      ASSERT(::pwrite(file, bytes.data(), bytes.size(), static_cast<off_t>(end)) == std::ssize(bytes));
      end += bytes.size();
    }
    void run() override {
      if (end + batch.bytes.size() > file_bytes) end = 0;
      append(batch.bytes);
      ASSERT(::fdatasync(file) == 0);
    }
    void done() override { floor.on_synced(); }

    Floor& floor;
    const int file;
    std::size_t end = 0;
    Batch batch;
  };

  void on_accepted(std::unique_ptr<port::Connection> connection) override {
    clients_.emplace_back(*this, loop_, std::move(connection));
  }
  void log(const std::vector<LogLine>&) override {}

  void on_put(BytesView put) {
    ++revision_;
    const BytesView value = bytes_in(put, 2);
    if (value.size() != std::exchange(value_bytes_, value.size())) records_.clear();
    if (watches_.empty()) return;
    gathered_.events += bytes_field(
        11, bytes_field(2, bytes_field(1, bytes_in(put, 1)) + number_field(3, revision_) + bytes_field(5, value)));
  }
  /// Of the size of the last put.
  BytesView records(std::uint64_t count) {
    std::string& bytes = records_[count];
    if (!bytes.empty()) return bytes;
    const std::string one = bytes_field(2, bytes_field(1, "/bench/000000000") + number_field(3, revision_) +
                                               bytes_field(5, std::string(value_bytes_, 'v')));
    for (std::uint64_t i = 0; i < count; ++i) bytes += one;
    return bytes;
  }

  void run() override {
    if (!sync_.batch.streams.empty() || gathered_.streams.empty()) return;
    gathered_.revision = revision_;
    std::swap(gathered_, sync_.batch);
    worker_.submit(sync_);
  }
  void on_synced() {
    Batch& batch = sync_.batch;
    header_ = header_at(batch.revision);
    for (Stream* stream : batch.streams) {
      stream->client->send(*stream, stream->method == "LeaseGrant" ? header_ + number_field(2, 1) : header_);
    }
    if (!batch.events.empty()) {
      const BytesView events = sent_events_.emplace_back(std::exchange(batch.events, {}));
      for (Stream* stream : watches_) {
        for (std::uint64_t id = 0; id < stream->watchers; ++id)
          stream->client->send(*stream, header_ + number_field(2, id), events);
      }
    }
    batch.bytes.clear();
    batch.streams.clear();
    run();
  }
  static std::string header_at(std::uint64_t revision) { return bytes_field(1, number_field(3, revision)); }

  net::LoopAsio& loop_;
  Sync sync_;
  net::WorkerAsio worker_;
  std::list<Client> clients_;
  Batch gathered_;
  std::uint64_t revision_ = 1;
  std::string header_ = header_at(1);
  std::size_t value_bytes_ = 0;
  std::map<std::uint64_t, std::string> records_;  ///< By their number.
  std::vector<Stream*> watches_;
  std::deque<std::string> sent_events_;  ///< Kept until the watchers have gone.
};

Client::Client(Floor& floor, port::Loop& loop, std::unique_ptr<port::Connection> connection)
    : floor_(floor), loop_(loop), connection_(std::move(connection)) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_must(nghttp2_session_callbacks_new(&callbacks));
  nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin_headers);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_closed);
  nghttp2_session_callbacks_set_send_data_callback(callbacks, send_data);
  nghttp2_option* option = nullptr;
  nghttp2_must(nghttp2_option_new(&option));
  nghttp2_option_set_no_closed_streams(option, 1);
  nghttp2_option_set_no_http_messaging(option, 1);
  nghttp2_must(nghttp2_session_server_new2(&session_, callbacks, this, option));
  nghttp2_option_del(option);
  nghttp2_session_callbacks_del(callbacks);
  constexpr std::int32_t window = 1 << 30;
  const nghttp2_settings_entry setting{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, window};
  nghttp2_must(nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &setting, 1));
  nghttp2_must(nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, window));
  connection_->set_user(*this);
}

int Client::on_data(nghttp2_session* session, std::uint8_t, std::int32_t number, const std::uint8_t* data,
                    std::size_t size, void* user) {
  Stream& stream = *find(session, number);
  BytesView rest = stream.request.empty() ? text_of(data, size) : stream.request.append(text_of(data, size));
  while (rest.size() >= 5) {
    std::size_t length = 0;
    for (const char byte : rest.substr(1, 4)) length = length << 8 | static_cast<unsigned char>(byte);
    if (rest.size() < 5 + length) break;
    self(user).floor_.on_message(stream, rest.substr(5, length));
    rest.remove_prefix(5 + length);
  }
  if (rest.data() != stream.request.data()) stream.request = rest;
  return 0;
}

void Client::on_closed() {
  loop_.cancel(*this);
  floor_.forget(*this);
}

int serve(std::map<std::string, std::string> flags) {
  net::LoopAsio loop;
  std::filesystem::create_directories(flags["--data-dir"]);
  Floor floor(loop, flags["--data-dir"] + "/log");
  net::NetworkAsio plain(loop);
  std::optional<net::TlsNetwork> encrypted;
  if (flags.contains("--cert-file")) {
    std::vector<std::unique_ptr<port::Worker>> workers;
    workers.push_back(std::make_unique<net::WorkerAsio>(loop));
    const net::TlsSettings settings{.certificate_file = flags["--cert-file"], .key_file = flags["--key-file"]};
    encrypted.emplace(net::TlsContexts::open(settings).value(), net::TlsPorts{loop, plain, floor}, std::move(workers),
                      "");
  }
  std::vector<std::unique_ptr<port::Listener>> listeners;
  std::istringstream urls(flags["--listen-client-urls"] + "," + flags["--listen-client-http-urls"]);
  for (std::string text; std::getline(urls, text, ',');) {
    const Url url = parse_url(text).value();
    port::Network& network = url.is_encrypted() ? static_cast<port::Network&>(*encrypted) : plain;
    listeners.emplace_back(network.listen(url.host, url.port, floor).value())->accept();
  }
  // A profile is written only by a program that ends normally.
  const net::SignalsAsio signals(loop, [&](int) { loop.stop(); });
  loop.run();
  return 0;
}

}  // namespace
}  // namespace metastore::bench

int main(int argc, char** argv) {
  std::map<std::string, std::string> flags;
  for (const std::string_view word : std::span(argv + 1, argv + argc)) {
    const std::size_t equals = word.find('=');
    flags[std::string(word.substr(0, equals))] = word.substr(equals + 1);
  }
  return metastore::bench::serve(std::move(flags));
}
