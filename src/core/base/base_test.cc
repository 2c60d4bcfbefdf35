#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/encoder.h"
#include "core/base/endian.h"
#include "core/base/error.h"
#include "core/base/prng.h"
#include "core/base/tagged.h"

namespace metastore {
namespace {

TEST_CASE("numbers of one to eight bytes are stored and loaded in both byte orders") {
  const std::string rising = "\x01\x02\x03\x04\x05\x06\x07\xf8";
  const std::string falling(rising.rbegin(), rising.rend());
  constexpr std::uint64_t number = 0x0102'0304'0506'07f8;
  for (std::size_t size = 1; size <= 8; ++size) {
    CHECK(big_endian(number, size) == rising.substr(8 - size));
    CHECK(little_endian(number, size) == falling.substr(0, size));
    CHECK(load_big(rising.substr(0, size)) == number >> (64 - 8 * size));
    CHECK(load_little(falling.substr(8 - size)) == number >> (64 - 8 * size));
  }
}

TEST_CASE("bytes are shared, sliced and compared by content") {
  const Bytes whole = Bytes::copy_of("revision");
  const Bytes part = whole.slice(2, 3);
  CHECK(part.view() == "vis");
  CHECK(part.data() == whole.data() + 2);
  Bytes moved = Bytes(part);
  CHECK(moved == Bytes::copy_of("vis"));
  moved = whole;
  CHECK(moved.data() == whole.data());
  CHECK(Bytes().empty());
  CHECK(Bytes::copy_of("") == Bytes());
}

TEST_CASE("a copy in pieces writes all bytes, and no others") {
  std::string letters;
  for (int i = 0; i < 5'000; ++i) letters += static_cast<char>('a' + i % 23);
  for (const std::size_t size : {0, 1, 2'047, 2'048, 2'049, 4'096, 5'000}) {
    std::string out(size + 2, '-');
    CHECK(copy_bytes(&out[1], BytesView(letters).substr(0, size)) - out.data() == 1 + size);
    CHECK(out == "-" + letters.substr(0, size) + "-");
  }
}

TEST_CASE("the generator gives the same numbers on every machine, and different ones in each stream") {
  Prng one(1, "disk");
  const std::vector<std::uint64_t> drawn = {one.next(), one.next(), one.next()};
  // Golden values: a change here changes the run of every recorded seed.
  CHECK(drawn == std::vector<std::uint64_t>{7184221536538640584u, 3286872864489841809u, 17986899939266750527u});
  CHECK(Prng(1, "disk").next() == drawn[0]);
  CHECK(Prng(1, "net").next() != drawn[0]);
  CHECK(Prng(2, "disk").next() != drawn[0]);
}

TEST_CASE("draws stay within their bounds and reach every value") {
  Prng prng(7, "test");
  std::vector<int> hits(5);
  for (int i = 0; i < 1000; ++i) ++hits[static_cast<std::size_t>(prng.between(-2, 2) + 2)];
  for (const int hit : hits) CHECK(hit > 100);
  const std::uint32_t weights[] = {0, 3, 1};
  std::vector<int> chosen(3);
  for (int i = 0; i < 1000; ++i) ++chosen[prng.weighted(weights, 3)];
  CHECK(chosen[0] == 0);
  CHECK(chosen[1] > 2 * chosen[2]);
  CHECK_FALSE(prng.chance(0, 10));
  CHECK(prng.chance(10, 10));
}

TEST_CASE("a decoder reads what an encoder wrote, and refuses everything else") {
  std::string out;
  Encoder encoder(out);
  encoder.u64(~std::uint64_t{0});
  encoder.i64(-1);
  encoder.i64(INT64_MIN);
  encoder.bytes("key");
  encoder.boolean(true);
  encoder.tagged(Revision(-7));
  encoder.instant(Instant::never());

  Decoder decoder(out);
  CHECK(decoder.u64() == ~std::uint64_t{0});
  CHECK(decoder.i64() == -1);
  CHECK(decoder.i64() == INT64_MIN);
  CHECK(decoder.bytes() == "key");
  CHECK(decoder.boolean());
  CHECK(decoder.tagged<Revision>() == Revision(-7));
  CHECK(decoder.instant() == Instant::never());
  CHECK(decoder.at_end());
  CHECK(decoder.ok());

  for (std::size_t cut = 0; cut < out.size(); ++cut) {
    Decoder short_one(BytesView(out).substr(0, cut));
    short_one.u64();
    short_one.i64();
    short_one.i64();
    short_one.bytes();
    short_one.boolean();
    short_one.i64();
    short_one.instant();
    CHECK_FALSE(short_one.ok());
  }
}

TEST_CASE("varints of every length keep each of their bits") {
  Prng prng(1, "varints");
  for (int i = 0; i < 6'400; ++i) {
    const std::uint64_t value = prng.next() >> i % 64;
    std::string bytes;
    append_varint(bytes, value);
    REQUIRE(bytes.size() == varint_size(value));
    REQUIRE(Decoder(bytes).u64() == value);
  }
}

TEST_CASE("a varint has exactly one encoding") {
  CHECK_FALSE([] {
    Decoder decoder(BytesView("\x80\x00", 2));
    decoder.u64();
    return decoder.ok();
  }());
  CHECK_FALSE([] {
    Decoder decoder(BytesView("\xff\xff\xff\xff\xff\xff\xff\xff\xff\x02", 10));
    decoder.u64();
    return decoder.ok();
  }());
}

TEST_CASE("errors carry etcd's code and text") {
  CHECK(status_code(ErrorCode::compacted) == StatusCode::out_of_range);
  CHECK(text(ErrorCode::compacted) == "etcdserver: mvcc: required revision has been compacted");
  CHECK(status_code(ErrorCode::too_many_requests) == StatusCode::unknown);
  CHECK(name(ErrorCode::future_revision) == "future_revision");
}

}  // namespace
}  // namespace metastore
