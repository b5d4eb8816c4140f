#include <fmt/format.h>

#include "serde/schema_for_test.h"

namespace moldau::serde {
namespace {

SchemaSource avro(std::string text) { return {.format = Format::avro, .text = std::move(text)}; }

SchemaSource logical(std::string_view type, std::string_view name, std::string_view more = "") {
  return avro(fmt::format(R"({{"type":"{}","name":"F","logicalType":"{}"{}}})", type, name, more));
}

const SchemaSource order = avro(R"({"type":"record","name":"Order","namespace":"shop","fields":[
  {"name":"id","type":"long"},
  {"name":"items","type":{"type":"array","items":{"type":"record","name":"Item","fields":[{"name":"n","type":"int"}]}}},
  {"name":"note","type":["null","string"],"default":null},
  {"name":"tag","type":"bytes","default":"\u00ff"}]})");

TEST(Avro, converts_each_type_in_both_directions) {
  expect_pair(avro(R"("long")"), "feffffffffffffffff01", "9223372036854775807");
  expect_pair(avro(R"("int")"), "03", "-2");
  expect_pair(avro(R"("boolean")"), "01", "true");
  expect_pair(avro(R"("float")"), "cdcccc3d", "0.1");
  expect_pair(avro(R"("double")"), "000000000000f0ff", R"("-Infinity")");
  expect_pair(avro(R"("double")"), "0100000000000000", "5e-324");
  expect_pair(avro(R"("string")"), "0a1b7fc29b22", R"("\u001b\u007f\u009b\"")");
  expect_pair(avro(R"("bytes")"), "04ff00", R"("/wA=")");
  expect_pair(avro(R"({"type":"fixed","name":"F","size":0})"), "", R"("")");
  expect_pair(avro(R"({"type":"enum","name":"E","symbols":["A","B"]})"), "02", R"("B")");
  expect_pair(avro(R"({"type":"map","values":"int"})"), "04066100620202630400", R"({"a\u0000b":1,"c":2})");
  expect_pair(order,
              "0204020400020278"
              "00",
              R"({"id":1,"items":[{"n":1},{"n":2}],"note":"x","tag":""})");
}

TEST(Avro, reads_arrays_in_several_blocks_with_sizes) {
  EXPECT_EQ(decoded(avro(R"({"type":"array","items":"int"})"),
                    "03040204"
                    "0206"
                    "00"),
            "[1,2,3]");
}

TEST(Avro, names_a_union_branch_only_if_several_are_not_null) {
  const SchemaSource several = avro(R"(["null","int","long","string"])");
  expect_pair(several, "00", "null");
  expect_pair(several, "0406", R"({"long":3})");
  EXPECT_EQ(encoded(several, "3"), "0206");
  EXPECT_EQ(encoded(several, "4294967296"), "048080808020");
  EXPECT_EQ(encoded(several, "[]"), "error: expected one of null, int, long, string, got an array");
  EXPECT_EQ(encoded(avro(R"(["null","string"])"), R"({"string":"x"})"), "020278");
  expect_pair(avro(R"(["null",{"type":"map","values":"int"}])"), "0202066d61700200", R"({"map":1})");
}

TEST(Avro, shows_logical_types_as_text) {
  const SchemaSource decimal = logical("bytes", "decimal", R"(,"precision":30,"scale":2)");
  expect_pair(decimal, "04fb2e", R"("-12.34")");
  expect_pair(decimal, "0200", R"("0.00")");
  expect_pair(decimal, "040080", R"("1.28")");
  expect_pair(decimal, "0280", R"("-1.28")");
  EXPECT_EQ(decoded(decimal, encoded(decimal, "12345678901234567890.12")), R"("12345678901234567890.12")");
  EXPECT_EQ(encoded(decimal, "1.5e1"), encoded(decimal, R"("15.000")"));
  EXPECT_THAT(encoded(decimal, "0.001"), HasSubstr("expected a decimal with precision 30 and scale 2"));
  expect_pair(logical("fixed", "decimal", R"(,"size":4,"precision":9,"scale":2)"), "fffffb2e", R"("-12.34")");
  expect_pair(logical("bytes", "big-decimal"), "0804fb2e04", R"("-12.34")");
  expect_pair(logical("int", "date"), "9ac502", R"("2026-12-26")");
  expect_pair(logical("int", "date"), "feffffff0f", "2147483647");
  expect_pair(logical("int", "time-millis"), "02", R"("00:00:00.001")");
  expect_pair(logical("long", "timestamp-micros"), "01", R"("1969-12-31T23:59:59.999999Z")");
  expect_pair(logical("long", "timestamp-nanos"), "ffffffffffffffffff01", R"("1677-09-21T00:12:43.145224192Z")");
  expect_pair(logical("long", "local-timestamp-millis"), "d00f", R"("1970-01-01T00:00:01.000")");
  expect_pair(logical("fixed", "uuid", R"(,"size":16)"), "123e4567e89b12d3a456426614174000",
              R"("123e4567-e89b-12d3-a456-426614174000")");
  expect_pair(logical("fixed", "duration", R"(,"size":12)"), "010000000200000003000000",
              R"({"months":1,"days":2,"milliseconds":3})");
  expect_pair(logical("long", "date"), "02", "1");  // invalid, so ignored
}

TEST(Avro, never_rounds_or_guesses_a_time) {
  const SchemaSource millis = logical("long", "timestamp-millis");
  EXPECT_EQ(encoded(millis, R"("1970-01-01T01:00:01+01:00")"), "d00f");
  for (const char* text : {"1970-01-01T00:00:00.0001Z", "1970-01-01T00:00:00", "2026-02-30T00:00:00Z", "soon", ""})
    EXPECT_THAT(encoded(millis, fmt::format("\"{}\"", text)), HasSubstr("such as \"1970-01-01T00:00:00.000Z\""));
}

TEST(Avro, fills_in_defaults_and_names_the_field_that_does_not_fit) {
  EXPECT_EQ(encoded(order, R"({"items":[],"id":1})"), "02000002ff");
  EXPECT_EQ(encoded(order, R"({"items":[]})"), "error: at .id: the field is missing, and has no default");
  EXPECT_EQ(encoded(order, R"({"id":1,"items":[{"n":1},{"n":2147483648}]})"),
            "error: at .items[1].n: expected a 32-bit integer, got 2147483648");
  EXPECT_EQ(encoded(order, R"({"id":1,"items":[],"nte":"x"})"),
            "error: shop.Order has no field 'nte'; its fields are id, items, note, tag");
  EXPECT_THAT(encoded(order, R"({"id":1} x)"), HasSubstr("invalid JSON"));
}

TEST(Avro, confluent_writes_a_bytes_schema_without_length) {
  EXPECT_EQ(decoded(avro(R"("bytes")"), "666967", true), R"("Zmln")");
  EXPECT_EQ(encoded(avro(R"("bytes")"), R"("Zmln")", true), "666967");
}

TEST(Avro, resolves_the_types_of_references) {
  SchemaSource source = avro(R"({"type":"record","name":"a.Two","fields":[{"name":"x","type":"b.Day"}]})");
  EXPECT_THAT(decoded(source, "00"), HasSubstr("b.Day"));
  source.references = {{"b.Day", R"({"type":"record","name":"Day","namespace":"b","fields":[
                                     {"name":"d","type":{"type":"int","logicalType":"date"}}]})"}};
  expect_pair(source, "00", R"({"x":{"d":"1970-01-01"}})");
}

TEST(Avro, accepts_what_other_libraries_accept) {
  SchemaSource source = avro(R"({"type":"error","name":"E","fields":[{"name":"a-b","type":"bytes","default":"\u0000"},
    {"name":"big","type":"float","default":100000000000000000000},{"name":"x","type":["a.X","a.Y"]}]})");
  for (const char* name : {"X", "Y"})
    source.references.push_back({name, fmt::format(R"({{"type":"record","name":"{}","namespace":"a","fields":[
      {{"name":"e","type":{{"type":"enum","name":"Shared","symbols":["S"]}}}}]}})",
                                                   name)});
  EXPECT_EQ(decoded(source, encoded(source, R"({"x":{"a.Y":{"e":"S"}}})")),
            R"({"a-b":"AA==","big":1e+20,"x":{"a.Y":{"e":"S"}}})");
}

TEST(Avro, says_where_a_payload_does_not_fit) {
  EXPECT_EQ(decoded(order, "020402"), "error: at .items[1].n: the payload ends early, or a length is wrong");
  EXPECT_EQ(decoded(order, "0200000000"), "error: there are bytes after the last field");
  EXPECT_THAT(decoded(order, "020008"), HasSubstr("at .note: a number or a union's branch index"));
  EXPECT_THAT(decoded(avro(R"("string")"), "02ff"), HasSubstr("not UTF-8"));
  EXPECT_THAT(decoded(avro(R"("string")"), "d00f"), HasSubstr("a length is wrong"));
}

TEST(Avro, bounds_depth_and_size) {
  const SchemaSource list = avro(R"({"type":"record","name":"L","fields":[{"name":"next","type":["null","L"]}]})");
  expect_pair(list, "0200", R"({"next":{"next":null}})");
  EXPECT_THAT(decoded(list, repeated("02", 200) + "00"), HasSubstr("nested more than 256 levels"));

  const SchemaSource nulls = avro(R"({"type":"array","items":"null"})");
  EXPECT_THAT(decoded(nulls, "80897a00"), HasSubstr("expands to more than 1.0 MiB"));  // a million

  std::string doubling = R"({"type":"record","name":"T0","fields":[]})";
  for (int level = 1; level <= 18; ++level)
    doubling = fmt::format(R"({{"type":"record","name":"T{}","fields":[{{"name":"a","type":{},"default":{{}}}},)"
                           R"({{"name":"b","type":"T{}","default":{{}}}}]}})",
                           level, doubling, level - 1);
  EXPECT_THAT(decoded(avro(doubling), ""), HasSubstr("expands to more than"));
  EXPECT_THAT(encoded(avro(doubling), "{}"), HasSubstr("expands to more than"));
}

}  // namespace
}  // namespace moldau::serde
