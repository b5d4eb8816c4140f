#include <fmt/format.h>

#include "serde/schema_for_test.h"

namespace moldau::serde {
namespace {

std::string validated(std::string schema, std::string_view json, std::vector<SchemaSource::Reference> references = {}) {
  return decoded({.format = Format::json, .text = std::move(schema), .references = std::move(references)},
                 to_hex(as_bytes(json)));
}

TEST(JsonSchema, keeps_numbers_as_they_were_written) {
  EXPECT_EQ(validated(R"({"items":{"type":"number"}})", "[ 12345678901234567890,\n 0.10, 1e400 ]"),
            "[12345678901234567890,0.10,1e400]");
}

TEST(JsonSchema, checks_each_keyword) {
  const struct {
    const char* schema;
    const char* valid;
    const char* invalid;
  } cases[] = {
      {R"({"type":"integer"})", "12345678901234567890", "1.5"},
      {R"({"type":["integer","null"]})", "1.0", R"("1")"},
      {R"({"enum":["a",1]})", "1", "2"},
      {R"({"exclusiveMinimum":0})", "1", "0"},
      {R"({"minimum":0,"exclusiveMinimum":true})", "1", "0"},
      {R"({"maximum":9007199254740992})", "9007199254740992", "9007199254740993"},
      {R"({"exclusiveMaximum":1.5})", R"("2")", "1.5"},
      {R"({"const":{"a":1,"b":[2]}})", R"({"b":[2.0],"a":1})", R"({"a":true,"b":[2]})"},
      {R"({"minLength":2})", R"("ab")", R"("é")"},
      {R"({"minItems":1,"maxItems":1})", "[1]", "[1,2]"},
      {R"({"minProperties":1,"maxProperties":1})", R"({"a":1})", "{}"},
      {R"({"multipleOf":0.01})", "19.99", "19.995"},
      {R"({"pattern":"^a+$","maxLength":3})", R"("aa")", R"("ab")"},
      {R"({"type":"integer"})", "123456789012345678901234567890", "0.5"},
      {R"({"uniqueItems":true})", "[9007199254740992,9007199254740993]", R"([{"a":1,"b":2},{"b":2,"a":1}])"},
      {R"({"pattern":"^[\\u0061-\\u0062]$"})", R"("a")", R"("c")"},
      {R"x({"not":{"pattern":"(?=b)"},"type":"string"})x", R"("a")", "1"},
      {R"({"$schema":"http://json-schema.org/draft-07/schema#","$ref":"#/d/a%20b","d":{"a b":{"minimum":1}},"maximum":0})",
       "1", "0"},
      {R"({"required":["a"]})", R"({"a":1})", "{}"},
      {R"({"patternProperties":{"^x":{"type":"string"}},"additionalProperties":false})", R"({"x1":""})", R"({"y":1})"},
      {R"({"propertyNames":{"maxLength":1}})", R"({"a":1})", R"({"ab":1})"},
      {R"({"dependentRequired":{"a":["b"]}})", R"({"a":1,"b":1})", R"({"a":1})"},
      {R"({"prefixItems":[{"type":"string"}],"items":{"type":"null"}})", R"(["",null])", "[null]"},
      {R"({"items":[true],"additionalItems":false})", "[1]", "[1,2]"},
      {R"({"contains":{"const":1},"uniqueItems":true})", "[2,1]", "[2]"},
      {R"({"oneOf":[{"minimum":1},{"maximum":3}]})", "4", "2"},
      {R"({"anyOf":[{"minimum":3},{"not":{"minimum":1}}]})", "0", "2"},
      {R"({"if":{"minimum":1},"then":{"maximum":3},"else":false})", "2", "4"},
      {R"({"$defs":{"n":{"$anchor":"n","type":"null"}},"allOf":[{"$ref":"#n"},{"$ref":"#/$defs/n"}]})", "null", "1"},
      {R"({"type":"array","items":{"$ref":"#"}})", "[[],[[]]]", "[[1]]"},
  };
  for (const auto& [schema, valid, invalid] : cases) {
    EXPECT_EQ(validated(schema, valid), valid) << schema;
    EXPECT_THAT(validated(schema, invalid), testing::StartsWith("error: ")) << schema;
  }
}

TEST(JsonSchema, follows_references_and_names_the_field) {
  const std::string schema = R"({"properties":{"to":{"items":{"$ref":"address.json"}}}})";
  const std::string json = R"({"to":[{"zip":1}]})";
  EXPECT_EQ(validated(schema, json), "error: the schema refers to address.json, which is unknown");
  EXPECT_THAT(validated(schema, json, {{"address.json", R"({"properties":{"zip":{"type":"string"}}})"}}),
              HasSubstr("error: at .to[0].zip: "));
}

TEST(JsonSchema, an_invalid_keyword_is_an_error) {
  for (const char* schema :
       {R"({"type":"strng"})", R"({"minimum":"x"})", R"({"required":[{}]})", R"({"maxLength":-1})"})
    EXPECT_THAT(validated(schema, "1"), HasSubstr("error: the schema is invalid")) << schema;
}

TEST(JsonSchema, bounds_depth_and_steps) {
  std::string chain = R"({"$ref":"#/$defs/0","$defs":{"310":true)";
  for (int i = 0; i < 310; ++i) chain += fmt::format(R"(,"{}":{{"$ref":"#/$defs/{}"}})", i, i + 1);
  EXPECT_EQ(validated(chain + "}}", "1"), "error: the schema refers to itself, or is nested more than 300 levels deep");
  EXPECT_EQ(validated(R"({"items":{"enum":[)" + repeated("1,", 500) + "1]}}", "[" + repeated("1,", 1000) + "1]"),
            "error: validating it takes too many steps");
}

}  // namespace
}  // namespace moldau::serde
