#include "tooling/record_filter.h"

#include <gtest/gtest.h>

namespace moldau::tooling {
namespace {

const client::FetchedRecord filtered_order{
    .key = to_bytes("order-7"),
    .value = to_bytes(R"({"city": "M\u00fcnchen", "id": 9007199254740993, "total": "12.50", "note": "salt and pepper",
                          "items": [{"name": "fig"}, {"name": "pear"}], "paid": true})")};

TEST(RecordFilter, finds_text_as_it_is_shown) {
  for (const char* text : {"München", R"("paid":true)", R"("city": "München", "id")", R"(pepper", "items)"})
    EXPECT_TRUE(contains_text(filtered_order.value, {}, text)) << text;
  for (const char* text : {"Bern", "p ear", R"("paid": false)"})
    EXPECT_FALSE(contains_text(filtered_order.value, {}, text)) << text;
}

TEST(RecordFilter, compares_fields) {
  const auto matches = [](const char* text) { return FieldFilter::parse(text)->matches(filtered_order, {}); };
  for (const char* text : {"", "city=München", "items.name=pear and paid = true", "total>9", "id>9007199254740992",
                           "key~-7", R"(note="salt and pepper" and city!=Bern)", "city<N"})
    EXPECT_TRUE(matches(text)) << text;
  for (const char* text :
       {"city=Mün", "total>12.5", "id=9007199254740992", "absent!=1", "city>1", "paid=true and key=order"})
    EXPECT_FALSE(matches(text)) << text;
  for (const char* text : {"city", "=1", "a!1", ".=1", "a=1 or a=2", "a=1 && b=2", "a<>1", "s='x'", R"(s="x" y)"})
    EXPECT_FALSE(FieldFilter::parse(text)) << text;
}

}  // namespace
}  // namespace moldau::tooling
