#include <doctest/doctest.h>

#include <string>

#include "core/raft/types.h"
#include "core/raft/wire_codec.h"

namespace metastore::raft {
namespace {

template <typename T>
std::string encoded(const T& value) {
  std::string out;
  Writer encoder{Encoder(out)};
  write_value(encoder, value);
  return out;
}

const Entry put{Term(2), LogIndex(7), EntryType::normal, Bytes::copy_of("kv")};

TEST_CASE("the canonical encodings are these bytes") {
  CHECK(encoded(put) == std::string("\x02\x07\x00\x02kv", 6));
  CHECK(encoded(HardState{Term(1), MemberId(200), LogIndex(3)}) == "\x01\xc8\x01\x03");
  CHECK(encoded(ConfState{{MemberId(1), MemberId(2)}, {MemberId(3)}}) ==
        std::string("\x02\x01\x02\x01\x03\x00\x00\x00", 8));
  CHECK(encoded(LogWrite{LogWriteId(4), HardState{Term(1), MemberId(2), LogIndex(3)}, {put}}) ==
        std::string("\x04\x01\x01\x02\x03\x01\x02\x07\x00\x02kv\x00\x00", 14));
  CHECK(encoded(LogWrite{LogWriteId(4), std::nullopt, {}}) == std::string("\x04\x00\x00\x00\x00", 5));
}

TEST_CASE("a joint configuration is refused") {
  const auto decoded = [](const std::string& bytes) {
    Decoder in(bytes);
    return decode_conf_state(in);
  };
  const std::string lists("\x01\x01\x00", 3);
  CHECK(decoded(lists + std::string("\x00\x00\x00", 3)) == ConfState{{MemberId(1)}, {}});
  CHECK_FALSE(decoded(lists + std::string("\x01\x02\x00\x00", 4)).has_value());
  CHECK_FALSE(decoded(lists + std::string("\x00\x01\x02\x00", 4)).has_value());
  CHECK_FALSE(decoded(lists + std::string("\x00\x00\x01", 3)).has_value());
  CHECK_FALSE(decoded(lists + std::string("\x00\x00", 2)).has_value());
}

}  // namespace
}  // namespace metastore::raft
