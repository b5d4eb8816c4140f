#include "tooling/record_format.h"

#include <gtest/gtest.h>

namespace moldau::tooling {
namespace {

const client::TopicPartition partition{"orders", 2};

client::FetchedRecord record() {
  return {.offset = 7,
          .timestamp_ms = 1'750'000'000'000,
          .key = to_bytes("k"),
          .value = to_bytes("v1"),
          .headers = {{"h", to_bytes("x")}, {"n", std::nullopt}}};
}

TEST(RecordFormat, named_formats_end_with_a_newline) {
  EXPECT_EQ((*RecordFormat::parse("value"))(partition, record()), "v1\n");
  EXPECT_EQ((*RecordFormat::parse("key-value"))(partition, record()), "k\tv1\n");
  EXPECT_EQ((*RecordFormat::parse("full"))(partition, record()),
            "2025-06-15T15:06:40.000Z  orders-2@7  k  v1  h=x,n=null\n");
}

TEST(RecordFormat, template_expands_its_fields) {
  EXPECT_EQ((*RecordFormat::parse("%t/%p/%o %T %K:%V 100%%"))(partition, record()),
            "orders/2/7 1750000000000 1:2 100%\n");
  EXPECT_EQ((*RecordFormat::parse("%v\\0"))(partition, record()), std::string("v1\0", 3));
  client::FetchedRecord tombstone = record();
  tombstone.value.reset();
  EXPECT_EQ((*RecordFormat::parse("%k=%v (%V)"))(partition, tombstone), "k= (-1)\n");
  for (const char* invalid_input : {"", "values", "%", "%x", "%v\\x"})
    EXPECT_FALSE(RecordFormat::parse(invalid_input)) << invalid_input;
}

TEST(RecordFormat, json_distinguishes_null_text_and_binary_values) {
  client::FetchedRecord binary = record();
  binary.key.reset();
  binary.value = from_hex("ff00");
  binary.headers.resize(1);
  EXPECT_EQ((*RecordFormat::parse("json"))(partition, binary),
            R"({"topic":"orders","partition":2,"offset":7,"timestamp":1750000000000,"key":null,"value_base64":"/wA=",)"
            R"("headers":[{"name":"h","value":"x"}]})"
            "\n");
}

TEST(RecordFormat, a_terminal_gets_no_control_characters) {
  client::FetchedRecord hostile = record();
  hostile.key = to_bytes("\x1b[2J");
  hostile.value = to_bytes("\xc2\x9b\x7f\r");
  hostile.headers = {{"\a", to_bytes("\b")}};
  EXPECT_EQ((*RecordFormat::parse("%k %v %h"))(partition, hostile, {}, true), R"(\x1b[2J \xc2\x9b\x7f\x0d \x07=\x08)"
                                                                              "\n");
  EXPECT_TRUE((*RecordFormat::parse("json"))(partition, hostile).contains(R"("value":"\u009b\u007f\r")"));
}

TEST(RecordFormat, decoded_json_replaces_the_bytes) {
  const DecodedRecord decoded{.key = {.error = "why", .id = {{.number = 3}}},
                              .value = {.json = "[1]", .format = "avro"}};
  EXPECT_EQ((*RecordFormat::parse("%k %v %V"))(partition, record(), decoded), "k [1] 2\n");
  EXPECT_TRUE(
      (*RecordFormat::parse("json"))(partition, record(), decoded)
          .contains(
              R"("key":"k","key_schema":{"id":3},"key_error":"why","value":[1],"value_schema":{"format":"avro"})"));
}

}  // namespace
}  // namespace moldau::tooling
