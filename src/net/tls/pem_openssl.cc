#include "net/tls/pem_openssl.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <cerrno>
#include <fstream>
#include <system_error>

#include "core/base/saved_text.h"

namespace metastore::net {

Status<std::string> read_key_file(const std::string& path, std::string& content) {
  if (path.empty()) return Done{};
  constexpr std::size_t bytes_max = 64 << 20;
  std::ifstream file(path, std::ios::binary);
  content.clear();
  for (char block[4096]; file && content.size() <= bytes_max;) {
    file.read(block, sizeof block);
    content.append(block, static_cast<std::size_t>(file.gcount()));
  }
  if (content.size() > bytes_max) return path + " is larger than 64 MiB";
  if (!file.is_open() || file.bad()) {
    const std::string reason = std::generic_category().message(errno);
    return "cannot read " + path + ": " + reason;
  }
  return Done{};
}

Status<std::string> read_pem_file(const std::string& path, std::string& pem) {
  TRY(read_key_file(path, pem));
  // As in Go, the bytes between the blocks may be in any encoding.
  std::optional<std::string> decoded = decode_saved_text(pem);
  if (!decoded) return path + " is not valid UTF-16; save it as UTF-8";
  pem = *std::move(decoded);
  return Done{};
}

bool has_read_all(const std::string& pem, const std::string& type, std::size_t count) {
  const bool is_at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  ERR_clear_error();
  // OpenSSL skips a block whose first line is damaged.
  const std::string last_line = "\n-----END " + type + "-----";
  std::size_t blocks = 0;
  for (std::size_t at = pem.find(last_line); at != std::string::npos; at = pem.find(last_line, at + 1)) ++blocks;
  return is_at_end && blocks <= count;
}

Result<std::vector<Certificate>, std::string> certificates_in(const std::string& pem, const std::string& path) {
  std::vector<Certificate> certificates;
  const Bio bio = reader(pem);
  while (X509* next = PEM_read_bio_X509(bio.get(), nullptr, give_no_password, nullptr)) certificates.emplace_back(next);
  if (!has_read_all(pem, "CERTIFICATE", certificates.size())) return path + " has a damaged block in PEM format";
  if (certificates.empty()) return path + " has no certificate in PEM format";
  return certificates;
}

Key private_key_in(const std::string& pem) {
  return Key(PEM_read_bio_PrivateKey(reader(pem).get(), nullptr, give_no_password, nullptr));
}

Key public_key_in(const std::string& pem) {
  if (const auto chain = certificates_in(pem, "")) return Key(X509_get_pubkey(chain.value().front().get()));
  return Key(PEM_read_bio_PUBKEY(reader(pem).get(), nullptr, give_no_password, nullptr));
}

}  // namespace metastore::net
