#include "storage/identity.h"

#include <memory>

#include "core/base/crc32c.h"
#include "core/base/integer.h"
#include "core/base/text.h"
#include "core/host/port/remedy.h"

namespace metastore::storage {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;

namespace {

constexpr std::string_view path_before = "member/identity.tmp";
constexpr std::string_view version_name = "metastore-identity ";
constexpr std::uint64_t identity_version = 1;
constexpr std::size_t identity_bytes_max = 256;

/// Takes "name value\n" from the front of `text`.
std::optional<std::uint64_t> take_line(std::string_view& text, std::string_view name, int base) {
  const std::size_t line_end = text.find('\n');
  if (line_end == std::string_view::npos || !text.starts_with(name) || line_end < name.size()) return std::nullopt;
  const auto value = to_integer<std::uint64_t>(text.substr(name.size(), line_end - name.size()), base);
  if (value) text.remove_prefix(line_end + 1);
  return value;
}

}  // namespace

std::string encode_identity(const Identity& identity) {
  std::string text = std::string(version_name) + std::to_string(identity_version) + "\ndata_id " +
                     hexadecimal(identity.data_id.value()) + "\nincarnation " +
                     std::to_string(identity.incarnation.value()) + "\n";
  return text + "crc32c " + hexadecimal(crc32c_extend(0, text)) + "\n";
}

std::optional<Identity> decode_identity(std::string_view text) {
  std::string_view rest = text;
  take_line(rest, version_name, 10);
  const std::optional<std::uint64_t> data_id = take_line(rest, "data_id ", 16);
  const std::optional<std::uint64_t> incarnation = take_line(rest, "incarnation ", 10);
  if (!data_id || !incarnation) return std::nullopt;
  const Identity identity{DataId(*data_id), Incarnation(*incarnation)};
  // There is only one valid text, so comparing it also checks the version and the checksum.
  if (encode_identity(identity) != text) return std::nullopt;
  return identity;
}

StorageResult<std::optional<Identity>> read_identity(port::Files& files) {
  if (!files.exists(identity_path)) return std::optional<Identity>();
  std::unique_ptr<port::File> file = TRY(files.open(identity_path, port::OpenMode::read));
  std::string text(identity_bytes_max, '\0');
  const std::size_t size = TRY(file->read_at(0, text));
  text.resize(size);
  std::string_view rest = text;
  const std::optional<std::uint64_t> version = take_line(rest, version_name, 10);
  if (version && *version > identity_version) {
    return StorageError{std::string(identity_path) + " has format " + std::to_string(*version) +
                            ", and this build of metastore knows formats up to " + std::to_string(identity_version),
                        "start a newer build on it"};
  }
  const std::optional<Identity> identity = decode_identity(text);
  if (!identity) return port::damage_error(std::string(identity_path) + " is damaged");
  return identity;
}

StorageStatus write_identity(port::Files& files, const Identity& identity) {
  if (files.exists(path_before)) {
    TRY(files.remove(path_before));
  }
  std::unique_ptr<port::File> file = TRY(files.open(path_before, port::OpenMode::create));
  const std::string text = encode_identity(identity);
  const BytesView part = text;
  TRY(file->write_at(0, {&part, 1}));
  TRY(file->sync());
  TRY(files.rename(path_before, identity_path));
  return files.sync_directory("member");
}

}  // namespace metastore::storage
