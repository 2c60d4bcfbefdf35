#include "net/tls/pem_openssl.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <fstream>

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
  if (!file.is_open() || file.bad()) return "cannot read " + path;
  return Done{};
}

std::string plain_text(std::string content) {
  if (content.starts_with("\xef\xbb\xbf")) content.erase(0, 3);
  if (content.starts_with("\xff\xfe") || content.starts_with("\xfe\xff")) {
    content.erase(0, 2);
    std::erase(content, '\0');
  }
  return content;
}

std::vector<Certificate> certificates_in(const std::string& pem) {
  std::vector<Certificate> certificates;
  const Bio bio = reader(pem);
  while (X509* next = PEM_read_bio_X509(bio.get(), nullptr, give_no_password, nullptr)) certificates.emplace_back(next);
  ERR_clear_error();  // The end of the file counts as one.
  return certificates;
}

Key private_key_in(const std::string& pem) {
  return Key(PEM_read_bio_PrivateKey(reader(pem).get(), nullptr, give_no_password, nullptr));
}

Key public_key_in(const std::string& pem) {
  const std::vector<Certificate> chain = certificates_in(pem);
  if (!chain.empty()) return Key(X509_get_pubkey(chain.front().get()));
  return Key(PEM_read_bio_PUBKEY(reader(pem).get(), nullptr, give_no_password, nullptr));
}

}  // namespace metastore::net
