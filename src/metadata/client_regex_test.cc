#include "metadata/client_regex.h"

#include <gtest/gtest.h>

namespace moldau::metadata {
namespace {

TEST(ClientRegex, accepts_typical_application_patterns) {
  std::string alternation = "orders";
  for (int i = 0; i < 1000; ++i) alternation += "|billing\\." + std::to_string(i * 7919) + "\\.events";
  for (const std::string& pattern :
       {alternation, std::string("^[a-z.]{1,249}$"), std::string(".{1,249}"), std::string("\\pL+-.*")})
    EXPECT_NE(compile_client_regex(pattern), nullptr) << pattern.substr(0, 20);
}

TEST(ClientRegex, rejects_invalid_and_overly_expensive_patterns) {
  EXPECT_EQ(compile_client_regex("a{1000}b{1000}c{1000}"), nullptr);
  EXPECT_EQ(compile_client_regex("\\pN\\pN\\pN\\pN\\pN\\pN\\pN\\pN\\pN"), nullptr);
  EXPECT_EQ(compile_client_regex("("), nullptr);
}

}  // namespace
}  // namespace moldau::metadata
