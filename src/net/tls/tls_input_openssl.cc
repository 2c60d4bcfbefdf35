#include "net/tls/tls_input_openssl.h"

#include "core/base/assert.h"

namespace metastore::net {

const BIO_METHOD* TlsInput::new_method() {
  BIO_METHOD* const method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "view");
  ASSERT(method != nullptr);
  BIO_meth_set_create(method, [](BIO* bio) {
    BIO_set_data(bio, new TlsInput);
    BIO_set_init(bio, 1);
    return 1;
  });
  BIO_meth_set_destroy(method, [](BIO* bio) {
    delete &of(bio);
    return 1;
  });
  BIO_meth_set_write_ex(method, [](BIO* bio, const char* data, std::size_t size, std::size_t* written) {
    of(bio).add({data, size});
    of(bio).keep();
    *written = size;
    return 1;
  });
  BIO_meth_set_read(method, [](BIO* bio, char* out, int size) {
    BytesView& unread = of(bio).unread_;
    if (unread.empty()) {
      BIO_set_retry_read(bio);
      return -1;
    }
    BIO_clear_retry_flags(bio);
    const BytesView piece = unread.substr(0, static_cast<std::size_t>(size));
    copy_bytes(out, piece);
    unread.remove_prefix(piece.size());
    return static_cast<int>(piece.size());
  });
  BIO_meth_set_ctrl(method, [](BIO*, int, long, void*) -> long { return 0; });
  return method;
}

BIO* TlsInput::new_bio() {
  static const BIO_METHOD* const method = new_method();
  BIO* const bio = BIO_new(method);
  ASSERT(bio != nullptr);
  return bio;
}

void TlsInput::add(BytesView bytes) {
  if (!empty()) keep();
  unread_ = empty() ? bytes : BytesView(kept_.append(bytes));
}

void TlsInput::keep() {
  if (empty() && kept_.empty()) return;
  std::string(unread_).swap(kept_);
  unread_ = kept_;
}

}  // namespace metastore::net
