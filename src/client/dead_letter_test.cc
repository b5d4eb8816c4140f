#include "client/dead_letter.h"

#include <gmock/gmock.h>

namespace moldau::client {

TEST(DeadLetter, keeps_delayed_delivery_headers) {
  FetchedRecord record;
  for (const char* name :
       {"__dlq.errors.topic", "__dlq.errors.partition", "__dlq.errors.offset", "moldau.delayed.offset"})
    record.headers.emplace_back(name, to_bytes("1"));
  const auto dead_letter = read_dead_letter({"dlq.jobs", 0}, record);
  ASSERT_TRUE(dead_letter);
  EXPECT_THAT(dead_letter->record.headers, ::testing::ElementsAre(::testing::Key("moldau.delayed.offset")));
}

}  // namespace moldau::client
