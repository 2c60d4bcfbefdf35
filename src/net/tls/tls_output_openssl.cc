#include "net/tls/tls_output_openssl.h"

#include "core/base/assert.h"

namespace metastore::net {
namespace {

std::string& bytes_of(BIO* output) { return *static_cast<std::string*>(BIO_get_data(output)); }

const BIO_METHOD* new_output_method() {
  BIO_METHOD* const method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "string");
  ASSERT(method != nullptr);
  BIO_meth_set_create(method, [](BIO* output) {
    BIO_set_data(output, new std::string);
    BIO_set_init(output, 1);
    return 1;
  });
  BIO_meth_set_destroy(method, [](BIO* output) {
    delete &bytes_of(output);
    return 1;
  });
  BIO_meth_set_write_ex(method, [](BIO* output, const char* data, std::size_t size, std::size_t* written) {
    bytes_of(output).append(data, size);
    *written = size;
    return 1;
  });
  BIO_meth_set_ctrl(method, [](BIO*, int command, long, void*) -> long { return command == BIO_CTRL_FLUSH ? 1 : 0; });
  return method;
}

}  // namespace

BIO* new_output() {
  static const BIO_METHOD* const method = new_output_method();
  BIO* const output = BIO_new(method);
  ASSERT(output != nullptr);
  return output;
}

std::string& output_of(SSL* ssl) { return bytes_of(SSL_get_wbio(ssl)); }

}  // namespace metastore::net
