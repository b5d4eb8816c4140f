#include <fmt/format.h>

#include "base/base64.h"
#include "serde/protobuf_json.h"
#include "serde/schema_for_test.h"

namespace moldau::serde {
namespace {

SchemaSource proto3(std::string_view text) {
  return {.format = Format::protobuf, .text = fmt::format(R"(syntax = "proto3"; package shop; {})", text)};
}

SchemaSource with_field(std::string_view type, std::string_view file = "") {
  const std::string import = file.empty() ? "" : fmt::format(R"(import "{}.proto";)", file);
  return proto3(fmt::format("{} message M {{ {} f = 1; }} enum E {{ A = 0; B = 1; }}", import, type));
}

const SchemaSource several_types = proto3(R"(
  message First { string name = 1; map<string, int32> counts = 2; message Late { string late = 1; } }
  message Second { string second = 1; message Inner { string inner = 1; } })");

TEST(Protobuf, converts_each_type_in_both_directions) {
  expect_pair(with_field("uint64"), "08d295fcd8ceb1aaaaab01", R"({"f":"12345678901234567890"})");
  expect_pair(with_field("sint32"), "0803", R"({"f":-2})");
  expect_pair(with_field("float"), "0dcdcccc3d", R"({"f":0.1})");
  expect_pair(with_field("bytes"), "0a02ff00", R"({"f":"/wA="})");
  expect_pair(with_field("E"), "0801", R"({"f":"B"})");
  expect_pair(with_field("repeated string"), "0a01610a011b", R"({"f":["a","\u001b"]})");
  expect_pair(with_field("map<int32, bool>"), "0a0408071001", R"({"f":{"7":true}})");
  EXPECT_EQ(encoded(with_field("uint64"), R"({"f":12345678901234567890})"), "08d295fcd8ceb1aaaaab01");
}

TEST(Protobuf, writes_equal_keys_as_equal_bytes) {
  const SchemaSource key =
      proto3(R"(message K { string tenant_name = 1; int64 id = 2; int32 shard = 3; repeated int32 r = 4;
                                                 repeated int32 u = 5 [packed = false]; optional bool b = 6; })");
  EXPECT_EQ(encoded(key, R"({"shard":0,"id":"5","r":[],"b":null,"tenantName":"a"})"), "0a01611005");
  EXPECT_EQ(encoded(key, R"({"b":false,"u":[1,2],"r":[1,2]})"), "22020102280128023000");
  expect_pair(with_field("double"), "090000000000000080", R"({"f":-0})");
}

// The bytes are those of Protobuf's Python library, and the descriptor is that of the text.
TEST(Protobuf, follows_the_features_of_an_edition) {
  const std::string text = R"(edition = "2023";
    option features.field_presence = IMPLICIT; option features = { message_encoding: DELIMITED };
    message K {
      int32 zero = 1; int32 kept = 2 [features.field_presence = EXPLICIT];
      repeated int32 r = 3; repeated int32 u = 4 [features.repeated_field_encoding = EXPANDED];
      K g = 5; K p = 6 [features.message_encoding = LENGTH_PREFIXED]; map<int32, K> m = 7; oneof o { int32 one = 8; }
    })";
  const std::string descriptor =
      "CgdrLnByb3RvIsABCgFLEgwKBHplcm8YASABKAUSEwoEa2VwdBgCIAEoBUIFqgECCAESCQoBchgDIAMoBRIQCgF1GAQgAygFQgWqAQIYAhINCgFn"
      "GAUgASgLMgIuSxIUCgFwGAYgASgLMgIuS0IFqgECKAESFAoBbRgHIAMoCzIJLksuTUVudHJ5Eg0KA29uZRgIIAEoBUgAGiwKBk1FbnRyeRILCgNr"
      "ZXkYASABKAUSEQoFdmFsdWUYAiABKAsyAi5LOgI4AUIDCgFvQgeSAwQIAigCYghlZGl0aW9uc3DoBw==";
  for (const std::string& schema : {text, descriptor}) {
    const SchemaSource key{.format = Format::protobuf, .text = schema};
    EXPECT_EQ(encoded(key, R"({"zero":0,"kept":0,"r":[1,2],"u":[1,2],"g":{"zero":1},"p":{},"m":{"0":{}},"one":0})"),
              "10001a020102200120022b08012c32003a04080012004000");
    EXPECT_EQ(decoded(key, "2b08012c"), R"({"zero":0,"r":[],"u":[],"g":{"zero":1,"r":[],"u":[],"m":{}},"m":{}})");
  }
}

TEST(Protobuf, never_rounds_or_guesses) {
  EXPECT_EQ(encoded(with_field("int64"), R"({"f":9007199254740993.0})"), "088180808080808010");
  const std::pair<SchemaSource, const char*> cases[] = {
      {with_field("int64"), "-9223372036854775809"},
      {with_field("uint32"), "-1"},
      {with_field("int32"), "1.5"},
      {with_field("bool"), R"("yes")"},
      {with_field("repeated int32"), "[1,null]"},
      {with_field("repeated int32"), "[[1]]"},
      {with_field("E"), R"("C")"},
      {with_field("float"), "1e39"},
      {with_field("google.protobuf.Timestamp", "google/protobuf/timestamp"), R"("2026-12-26T12:30:00.1234567891Z")"}};
  for (const auto& [source, value] : cases)
    EXPECT_THAT(encoded(source, fmt::format(R"({{"f":{}}})", value)), testing::StartsWith("error: at .f")) << value;
}

TEST(Protobuf, prints_fields_without_presence_and_unknown_fields) {
  EXPECT_EQ(decoded(with_field("bool"), ""), R"({"f":false})");
  EXPECT_EQ(decoded(with_field("optional bool"), ""), "{}");
  EXPECT_EQ(decoded(with_field("E"),
                    "0809"
                    "1203666967"),
            R"({"f":9,"2":"fig"})");
}

TEST(Protobuf, follows_the_rules_for_fields_that_repeat_or_change_their_encoding) {
  const SchemaSource source = proto3(R"(message M { int32 a = 1; repeated sint32 r = 2; M m = 3;
                                                    oneof o { string x = 4; M y = 5; } })");
  EXPECT_EQ(decoded(source,
                    "1002"
                    "0801"
                    "12020406"
                    "08ffffffffffffffffff01"
                    "1001"),
            R"({"a":-1,"r":[1,2,3,-1]})");
  EXPECT_EQ(decoded(source,
                    "1a020801"
                    "1a021002"),
            R"({"a":0,"r":[],"m":{"a":1,"r":[1]}})");
  EXPECT_EQ(decoded(source,
                    "2a020801"
                    "220178"),
            R"({"a":0,"r":[],"x":"x"})");
  EXPECT_EQ(decoded(source,
                    "2a020801"
                    "220178"
                    "2a00"),
            R"({"a":0,"r":[],"y":{"a":0,"r":[]}})");
  EXPECT_EQ(decoded(source, "0a0178"), R"({"a":0,"r":[],"1":"x"})");
  for (const char* malformed : {"08", "1a0508", "120180", "0c", "00", "0f", "0b", "2201ff"})
    EXPECT_THAT(decoded(source, malformed), HasSubstr("error: ")) << malformed;
  EXPECT_EQ(decoded(with_field("map<string, M>"), "0a00"), R"({"f":{"":{"f":{}}}})");
  const SchemaSource old{.format = Format::protobuf,
                         .text = "message M { optional group G = 1 { required bool b = 2; } }"};
  expect_pair(old, "0b10010c", R"({"g":{"b":true}})");
  EXPECT_EQ(encoded(old, R"({"g":{}})"), "error: at .g.b: the field is required");
  EXPECT_EQ(decoded(old, "0b0c"), "error: the required field M.G.b is missing");
}

TEST(Protobuf, knows_the_well_known_types_without_references) {
  const auto well_known = [](std::string_view type, std::string_view file) {
    return with_field(fmt::format("google.protobuf.{}", type), fmt::format("google/protobuf/{}", file));
  };
  expect_pair(well_known("Timestamp", "timestamp"), "0a06080110c0843d", R"({"f":"1970-01-01T00:00:01.001Z"})");
  expect_pair(well_known("Duration", "duration"), "0a02083c", R"({"f":"60s"})");
  expect_pair(well_known("Int64Value", "wrappers"), "0a020805", R"({"f":"5"})");
  expect_pair(well_known("Struct", "struct"), "0a090a070a016112022001", R"({"f":{"a":true}})");
  const SchemaSource any = well_known("Any", "any");
  for (const char* nested : {R"({"f":{"@type":"example.org/shop.M"}})", R"({"f":{"type_url":"x/Y","value":"CAE="}})"})
    EXPECT_EQ(decoded(any, encoded(any, nested)), nested);
  expect_pair(with_field("google.type.Decimal", "google/type/decimal"), "0a030a0131", R"({"f":{"value":"1"}})");
}

TEST(Protobuf, finds_the_type_by_indexes_or_by_name) {
  const std::string fig = "0a03666967";
  for (const char* prefix : {"00", "0200", "070a054669727374", "070a0546697273740200"})
    EXPECT_EQ(decoded(several_types, prefix + fig, true), R"({"name":"fig","counts":{}})") << prefix;
  EXPECT_EQ(decoded(several_types, "0202" + fig, true), R"({"second":"fig"})");
  for (const char* prefix : {"040200", "070a05496e6e6572"})
    EXPECT_EQ(decoded(several_types, prefix + fig, true), R"({"inner":"fig"})") << prefix;
  for (const char* prefix : {"040002", "040000"})  // with and without counting the map's entry type
    EXPECT_EQ(decoded(several_types, prefix + fig, true), R"({"late":"fig"})") << prefix;
  EXPECT_THAT(decoded(several_types, "0208" + fig, true), HasSubstr("error"));

  EXPECT_EQ(encoded(several_types, R"({"name":"fig"})", true), "00" + fig);
  EXPECT_EQ(encoded(several_types, R"({"inner":"fig"})", true, "shop.Second.Inner"), "040200" + fig);
  EXPECT_EQ(encoded(several_types, "{}", true, "Third"),
            "error: the schema has no message type 'Third', but has shop.First, shop.Second");
  EXPECT_THAT(encoded(several_types, R"({"nme":"fig"})"), HasSubstr("nme"));
}

TEST(Protobuf, reads_descriptors_editions_and_imports) {
  // message M { string f = 1; }
  const std::string descriptor = to_base64(from_hex("220e0a014d12090a0166180120012809"));
  expect_pair({.format = Format::protobuf, .text = descriptor}, "0a0178", R"({"f":"x"})");
  expect_pair({.format = Format::protobuf, .text = R"(// A comment.
    edition = "2023"; option features.utf8_validation = NONE;
    message M { int32 f = 1 [features.field_presence = EXPLICIT, (my.rule) = { min: 1 }]; })"},
              "0800", R"({"f":0})");

  SchemaSource source = with_field("geo.Place", "geo/place");
  EXPECT_EQ(decoded(source, "0a030a0178"), R"({"f":{"1":"x"}})");
  source.references = {{"geo/place.proto", R"(syntax = "proto3"; package geo; message Place { string city = 1; })"}};
  expect_pair(source, "0a030a0178", R"({"f":{"city":"x"}})");
  source.references[0].text = R"(syntax = "proto3"; import "geo/place.proto";)";
  EXPECT_THAT(decoded(source, ""), HasSubstr("it imports itself"));
  EXPECT_THAT(decoded(proto3("message M { int32 f }"), ""), HasSubstr("line 1, column"));
}

TEST(Protobuf, bounds_depth_and_size) {
  const SchemaSource tree = proto3("message M { M m = 1; }");
  std::string nested;
  for (int level = 0; level < 110; ++level)  // each length is padded to two bytes
    nested = fmt::format("0a{:02x}{:02x}{}", nested.size() / 2 % 128 + 128, nested.size() / 2 / 128, nested);
  EXPECT_THAT(decoded(tree, nested), HasSubstr("nested more than 100 levels"));
  EXPECT_THAT(decoded(with_field("int32"), repeated("0801", 40'000)), HasSubstr("expands to more than 1.0 MiB"));
  const SchemaSource long_name =
      proto3(fmt::format("message M {{ repeated M m = 1; bool {} = 2; }}", repeated("n", 5000)));
  EXPECT_THAT(decoded(long_name, repeated("0a00", 1000)), HasSubstr("expands to more than 1.0 MiB"));
}

TEST(Protobuf, shows_field_numbers_without_a_schema) {
  EXPECT_EQ(protobuf_field_numbers(from_hex("0a03666967"
                                            "1001"
                                            "1002"
                                            "1a020807"
                                            "2501000000")),
            R"({"1":"fig","2":[1,2],"3":{"1":7},"4":"0x00000001"})");
  EXPECT_EQ(protobuf_field_numbers(from_hex("06666967")), std::nullopt);
}

}  // namespace
}  // namespace moldau::serde
