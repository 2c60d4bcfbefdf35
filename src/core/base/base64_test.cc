#include "core/base/base64.h"

#include <doctest/doctest.h>

namespace metastore {

TEST_CASE("base64 is written in one form and read in all forms") {
  const std::string texts[] = {"", "Zg==", "Zm8=", "Zm9v", "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy"};
  for (std::size_t size = 0; size <= 6; ++size) {
    const std::string bytes("foobar", size);
    CHECK(encode_base64(bytes) == texts[size]);
    CHECK(decode_base64(texts[size]) == bytes);
    CHECK(decode_base64(encode_base64_url(bytes)) == bytes);
  }
  CHECK(encode_base64("\xfb\xff") == "+/8=");
  CHECK(encode_base64_url("\xfb\xff") == "-_8");
  CHECK(decode_base64("-_8") == "\xfb\xff");
  for (const char* text : {"Z", "Zg=", "Z===", "Zg==Zg==", "Z g"}) CHECK_FALSE(decode_base64(text).has_value());
}

}  // namespace metastore
