#include "core/base/text.h"

#include <doctest/doctest.h>

#include "core/base/saved_text.h"

namespace metastore {
namespace {

TEST_CASE("saved text is UTF-16 only with a byte-order mark, and must then be valid") {
  using std::string_view_literals::operator""sv;
  const std::string text = "a\u00e4\U0001f511";
  CHECK(decode_saved_text("\xef\xbb\xbf" + text) == text);
  CHECK(decode_saved_text("\xff\xfe\x61\0\xe4\0\x3d\xd8\x11\xdd"sv) == text);
  CHECK(decode_saved_text("\xfe\xff\0\x61\0\xe4\xd8\x3d\xdd\x11"sv) == text);
  for (const std::string_view same : {""sv, "a\0b\0"sv, "\xe4"sv}) CHECK(decode_saved_text(same) == same);
  for (const std::string_view invalid : {"\xff\xfe\x61"sv, "\xff\xfe\x3d\xd8\x61\0"sv, "\xfe\xff\xdd\x11"sv})
    CHECK(!decode_saved_text(invalid));
}

TEST_CASE("numbers are padded and never cut") {
  CHECK(hexadecimal(0) == "0");
  CHECK(hexadecimal(0xab, 4) == "00ab");
  CHECK(hexadecimal(UINT64_MAX, 2) == "ffffffffffffffff");
  CHECK(decimal(UINT64_MAX, 21) == "018446744073709551615");
  CHECK(hexadecimal_bytes("\x01\xfe") == "01fe");
  CHECK(percent_escape('\xfe') == "%FE");
}

TEST_CASE("a time before 1970 has a valid fraction") {
  std::string written;
  append_time(written, {-1'000});
  CHECK(written == "1969-12-31T23:59:59.999999Z");
}

TEST_CASE("each style of JSON keeps its released spelling") {
  const std::string sample = "\"\\\n<ö\xff";
  CHECK(json_string(sample, JsonStyle::plain) == R"("\"\\\u000a<ö\ufffd")");
  CHECK(json_string(sample, JsonStyle::log) == R"("\"\\\n<ö\ufffd")");
  CHECK(json_string(sample, JsonStyle::visible) == R"("\"\\\u000a\u003cö\u00ff")");
  CHECK(json_string(sample, JsonStyle::bytes) == R"("\"\\\u000a\u003c\u00c3\u00b6\u00ff")");
  CHECK(json_string("\x7f\xf3\xa0\x80\x81", JsonStyle::visible) == "\"\\u007f\\udb40\\udc01\"");
}

TEST_CASE("the notation hides no byte, shows no control, and can be read back") {
  CHECK(to_notation("größe \\ \x1b[2J\xc2\x9b\xe2\x80\xae\xff\n") == R"(größe \\ \x1b[2J\xc2\x9b\xe2\x80\xae\xff\x0a)");
  for (int number = 0; number < 65'536; ++number) {
    const std::string bytes = {static_cast<char>(number >> 8), static_cast<char>(number), 'x', '4', '1'};
    const std::string text = to_notation(bytes);
    std::string again;
    for (std::string_view rest = text; !rest.empty();) again += take_byte(rest).value();
    REQUIRE(again == bytes);
  }
  for (std::string_view wrong : {"\\", "\\n", "\\x4", "\\x4g", "\\x-1"}) CHECK(!take_byte(wrong).has_value());
}

}  // namespace
}  // namespace metastore
