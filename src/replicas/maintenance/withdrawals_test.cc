#include "replicas/maintenance/withdrawals.h"

#include <gtest/gtest.h>

namespace moldau::replicas {
namespace {

metadata::Partition three_replicas(int32_t leader, std::vector<int32_t> isr, std::vector<int32_t> elr = {}) {
  return {.replicas = {1, 2, 3},
          .directories = {{1, 1}, {2, 2}, {3, 3}},
          .isr = std::move(isr),
          .eligible_leader_replicas = std::move(elr),
          .leader = leader};
}

TEST(Withdrawals, corrupt_replica_is_withdrawn_if_an_intact_one_exists) {
  for (const ReplicaCondition condition :
       {ReplicaCondition{.is_incomplete = true}, {.needs_truncation = true}, {.has_quarantined_records = true}}) {
    EXPECT_TRUE(must_withdraw(three_replicas(1, {1, 2}), 1, condition));
    EXPECT_TRUE(must_withdraw(three_replicas(2, {1, 2}), 1, condition));
    EXPECT_TRUE(must_withdraw(three_replicas(-1, {}, {1, 2}), 1, condition));
  }
  EXPECT_FALSE(must_withdraw(three_replicas(1, {1, 2}), 1, {}));
}

TEST(Withdrawals, last_eligible_replica_is_withdrawn_only_if_incomplete) {
  metadata::Partition partition = three_replicas(-1, {}, {1, 2});
  partition.directories[1] = metadata::lost_directory;
  EXPECT_FALSE(must_withdraw(partition, 1, {.needs_truncation = true, .has_quarantined_records = true}));
  EXPECT_TRUE(must_withdraw(partition, 1, {.is_incomplete = true}));
  EXPECT_FALSE(must_withdraw(three_replicas(1, {1}, {2}), 1, {.has_quarantined_records = true}))
      << "the other replica is down";
  EXPECT_FALSE(must_withdraw({.replicas = {1}, .isr = {1}, .leader = 1}, 1, {.is_incomplete = true}));
}

TEST(Withdrawals, replica_with_a_lost_tail_is_withdrawn_if_it_could_be_elected) {
  metadata::Partition partition = three_replicas(-1, {});
  partition.last_known_elr = {1};
  EXPECT_TRUE(must_withdraw(partition, 1, {.has_lost_tail = true}));
  EXPECT_FALSE(must_withdraw(partition, 2, {.has_lost_tail = true}));
  EXPECT_TRUE(must_withdraw(three_replicas(-1, {2}), 2, {.has_lost_tail = true}));
}

TEST(Withdrawals, unwritable_replica_is_withdrawn_only_where_that_helps) {
  const auto withdraws = [](const metadata::Partition& partition) {
    return must_withdraw(partition, 1, {.is_hung = true}, 2);
  };
  EXPECT_TRUE(withdraws(three_replicas(1, {1, 2})));
  EXPECT_TRUE(withdraws(three_replicas(2, {1, 2, 3})));
  EXPECT_TRUE(withdraws(three_replicas(2, {2}, {1})));
  EXPECT_FALSE(withdraws(three_replicas(1, {1}, {2})));
  EXPECT_FALSE(withdraws(three_replicas(2, {1, 2})));
  EXPECT_FALSE(withdraws(three_replicas(-1, {}, {1, 2})));
  EXPECT_TRUE(must_withdraw(three_replicas(1, {1, 2, 3}), 1, {.lacks_space = true}, 2));
  EXPECT_FALSE(must_withdraw(three_replicas(1, {1, 2}), 1, {.lacks_space = true}, 2));
}

TEST(Withdrawals, ineligible_replica_is_withdrawn_only_if_it_must_replicate_again) {
  EXPECT_FALSE(must_withdraw(three_replicas(2, {2, 3}), 1, {.has_quarantined_records = true}));
  EXPECT_TRUE(must_withdraw(three_replicas(2, {2, 3}), 1, {.is_incomplete = true}));
  EXPECT_TRUE(must_withdraw(three_replicas(2, {2, 3}), 1, {.needs_truncation = true}));
}

}  // namespace
}  // namespace moldau::replicas
