#include "security/quotas/limits.h"

#include <gtest/gtest.h>

namespace moldau::quotas {
namespace {

const std::string key = producer_byte_rate;

// Formats the scope and rate as USER/CLIENT=RATE, with * for any.
std::string resolved_quota(const ClientQuotas& quotas, const std::string& user, const std::string& client_id) {
  const auto limit = find_limit(quotas, key, user, client_id);
  if (!limit) return "none";
  return limit->scope.user.value_or("*") + "/" + limit->scope.client_id.value_or("*") + "=" +
         std::to_string(static_cast<int>(limit->rate));
}

TEST(FindLimit, uses_the_most_specific_entity) {
  const std::optional<std::string> default_entity;
  struct Step {
    metadata::QuotaEntity entity;
    const char* expected;
  };
  // From least to most specific: each overrides the previous ones.
  const Step steps[] = {
      {{{"client-id", default_entity}}, "*/app=1"},
      {{{"client-id", "app"}}, "*/app=2"},
      {{{"user", default_entity}}, "ann/*=3"},
      {{{"user", default_entity}, {"client-id", default_entity}}, "ann/app=4"},
      {{{"user", default_entity}, {"client-id", "app"}}, "ann/app=5"},
      {{{"user", "ann"}}, "ann/*=6"},
      {{{"user", "ann"}, {"client-id", default_entity}}, "ann/app=7"},
      {{{"user", "ann"}, {"client-id", "app"}}, "ann/app=8"},
  };
  ClientQuotas quotas;
  EXPECT_EQ(resolved_quota(quotas, "ann", "app"), "none");
  double rate = 0;
  for (const Step& step : steps) {
    quotas.insert_or_assign(step.entity, {{key, ++rate}});
    EXPECT_EQ(resolved_quota(quotas, "ann", "app"), step.expected);
  }
  EXPECT_EQ(resolved_quota(quotas, "ann", "other"), "ann/other=7");
  EXPECT_EQ(resolved_quota(quotas, "bob", "app"), "bob/app=5");
  EXPECT_EQ(resolved_quota(quotas, "bob", "other"), "bob/other=4");
  EXPECT_EQ(resolved_quota(quotas, "ann", ""), "ann/*=6") << "client-id quotas do not apply to an empty client id";
  EXPECT_EQ(resolved_quota(quotas, "bob", ""), "bob/*=3");
}

TEST(FindLimit, resolves_each_key_independently) {
  ClientQuotas quotas;
  quotas.insert_or_assign({{"user", "ann"}, {"client-id", "app"}}, {{consumer_byte_rate, 1}});
  quotas.insert_or_assign({{"client-id", "app"}}, {{key, 2}});
  EXPECT_EQ(resolved_quota(quotas, "ann", "app"), "*/app=2");
}

TEST(FindLimit, truncates_a_long_client_id) {
  ClientQuotas quotas;
  quotas.insert_or_assign({{"client-id", std::nullopt}}, {{key, 2}});
  EXPECT_EQ(resolved_quota(quotas, "ann", std::string(32'000, 'c')),
            "*/" + std::string(max_client_id_bytes, 'c') + "=2");
}

}  // namespace
}  // namespace moldau::quotas
