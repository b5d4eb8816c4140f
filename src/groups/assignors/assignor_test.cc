// Example rebalances with expected assignments, and randomized tests of the guarantees in assignor.h.
#include "groups/assignors/assignor.h"

#include <gmock/gmock.h>

#include <algorithm>
#include <functional>
#include <numeric>
#include <random>
#include <set>
#include <sstream>

#include "base/rounds_for_test.h"

namespace moldau::groups {
namespace {

constexpr Uuid t1{1, 1};
constexpr Uuid t2{1, 2};
constexpr Uuid t3{1, 3};

SubscribedMember subscriber(std::string id, std::vector<Uuid> topics, Partitions current = {}) {
  return {.id = std::move(id),
          .instance_id = {},
          .topics = std::make_shared<const std::vector<Uuid>>(std::move(topics)),
          .current = std::make_shared<const Partitions>(std::move(current))};
}

std::vector<Partitions> assigned(Assignor assignor, const AssignorInput& input) {
  std::vector<Partitions> result;
  for (const PartitionsPtr& partitions : assign(assignor, input)) result.push_back(*partitions);
  return result;
}

template <class Value>
bool has(const std::vector<Value>& values, const Value& value) {
  return std::ranges::find(values, value) != values.end();
}

std::size_t size_of(const Partitions& partitions) {
  std::size_t size = 0;
  for (const auto& [topic, numbers] : partitions) size += numbers.size();
  return size;
}

TEST(Assignors, are_found_by_the_names_that_clients_send) {
  EXPECT_EQ(find_assignor("uniform"), Assignor::uniform);
  EXPECT_EQ(find_assignor("range"), Assignor::range);
  EXPECT_EQ(find_assignor("Range"), std::nullopt);
}

TEST(Assignors, accept_a_group_without_members_or_topics) {
  for (const Assignor assignor : {Assignor::uniform, Assignor::range}) {
    EXPECT_TRUE(assign(assignor, {}).empty());
    EXPECT_EQ(assigned(assignor, {.members = {subscriber("a", {}, {{t1, {0}}})}, .partition_counts = {}}),
              std::vector<Partitions>(1));
  }
}

TEST(RangeAssignor, assigns_contiguous_ranges_largest_first) {
  const AssignorInput group{.members = {subscriber("a", {t1, t2}), subscriber("b", {t1, t2}), subscriber("c", {t1})},
                            .partition_counts = {{t1, 7}, {t2, 1}}};
  EXPECT_EQ(assigned(Assignor::range, group),
            (std::vector<Partitions>{{{t1, {0, 1, 2}}, {t2, {0}}}, {{t1, {3, 4}}}, {{t1, {5, 6}}}}));
}

TEST(RangeAssignor, puts_static_members_first_so_that_a_new_member_id_changes_nothing) {
  AssignorInput group{.members = {subscriber("a", {t1}), subscriber("b", {t1}), subscriber("c", {t1})},
                      .partition_counts = {{t1, 4}}};
  group.members[1].instance_id = "two";
  group.members[2].instance_id = "one";
  EXPECT_EQ(assigned(Assignor::range, group), (std::vector<Partitions>{{{t1, {3}}}, {{t1, {2}}}, {{t1, {0, 1}}}}));
}

TEST(UniformAssignor, spreads_each_topic_over_its_subscribers) {
  const AssignorInput group{.members = {subscriber("a", {t1, t2}), subscriber("b", {t1, t2})},
                            .partition_counts = {{t1, 4}, {t2, 2}}};
  EXPECT_EQ(assigned(Assignor::uniform, group),
            (std::vector<Partitions>{{{t1, {0, 2}}, {t2, {0}}}, {{t1, {1, 3}}, {t2, {1}}}}));
}

TEST(UniformAssignor, moves_only_surplus_partitions_to_a_new_member) {
  const AssignorInput group{.members = {subscriber("a", {t1}, {{t1, {0, 1, 2}}}), subscriber("b", {t1}),
                                        subscriber("c", {t1}, {{t1, {3, 4}}})},
                            .partition_counts = {{t1, 5}}};
  EXPECT_EQ(assigned(Assignor::uniform, group), (std::vector<Partitions>{{{t1, {0, 1}}}, {{t1, {2}}}, {{t1, {3, 4}}}}));
}

TEST(UniformAssignor, balances_transitively_across_heterogeneous_subscriptions) {
  // Only member b can take partitions from member a, and only member c can take partitions from b.
  const AssignorInput group{.members = {subscriber("a", {t1}, {{t1, {0, 1, 2, 3, 4, 5}}}),
                                        subscriber("b", {t1, t2}, {{t2, {0, 1, 2, 3}}}), subscriber("c", {t2})},
                            .partition_counts = {{t1, 6}, {t2, 4}}};
  const std::vector<Partitions> result = assigned(Assignor::uniform, group);
  EXPECT_THAT(result[0].at(t1), ::testing::SizeIs(4));
  EXPECT_EQ(size_of(result[1]), 3U);
  EXPECT_THAT(result[2].at(t2), ::testing::SizeIs(3));
}

TEST(UniformAssignor, ignores_stale_partitions_in_the_current_assignment) {
  const AssignorInput group{.members = {subscriber("a", {t1}, {{t1, {0, 7}}, {t2, {0}}, {t3, {0}}}),
                                        subscriber("b", {t1, t2}, {{t1, {0, 1}}})},
                            .partition_counts = {{t1, 2}, {t2, 1}}};
  EXPECT_EQ(assigned(Assignor::uniform, group), (std::vector<Partitions>{{{t1, {0}}}, {{t1, {1}}, {t2, {0}}}}));
}

// A group whose members and topics change randomly, with its current target assignment.
class RandomGroup {
 public:
  RandomGroup(uint32_t seed, bool same_subscriptions) : random_(seed), same_subscriptions_(same_subscriptions) {
    for (int topics = 1 + pick(6); topics > 0; --topics) add_topic();
    for (int members = 1 + pick(8); members > 0; --members) add_member();
  }

  [[nodiscard]] const AssignorInput& input() const { return input_; }
  void accept(const std::vector<PartitionsPtr>& assignment) {
    for (std::size_t i = 0; i < assignment.size(); ++i) input_.members[i].current = assignment[i];
  }
  void change() {
    std::vector<SubscribedMember>& members = input_.members;
    switch (pick(6)) {
      case 0:
        return add_member();
      case 1:
        if (members.size() > 1) members.erase(members.begin() + pick(static_cast<int>(members.size())));
        return;
      case 2:
        if (!same_subscriptions_)
          members[static_cast<std::size_t>(pick(static_cast<int>(members.size())))].topics = random_topics();
        return;
      case 3:
        input_.partition_counts.begin()->second += pick(6);
        return;
      case 4:
        if (input_.partition_counts.size() > 1) delete_topic(input_.partition_counts.begin()->first);
        return;
      default:
        return add_topic();
    }
  }

 private:
  int pick(int bound) { return static_cast<int>(random_() % static_cast<uint32_t>(bound)); }

  void add_topic() {
    input_.partition_counts.emplace(Uuid{pick(1000) - 500, pick(1000)}, 1 + pick(12));
    if (!same_subscriptions_) return;
    const auto all = random_topics();
    for (SubscribedMember& member : input_.members) member.topics = all;
  }
  void delete_topic(Uuid topic) {
    input_.partition_counts.erase(topic);
    for (SubscribedMember& member : input_.members) {
      std::vector<Uuid> topics = *member.topics;
      std::erase(topics, topic);
      member.topics = std::make_shared<const std::vector<Uuid>>(std::move(topics));
    }
  }
  void add_member() {
    SubscribedMember member = subscriber("member-" + std::to_string(1000 + pick(9000)), {});
    member.topics = random_topics();
    if (pick(3) == 0) member.instance_id = member.id.substr(8);
    std::vector<SubscribedMember>& members = input_.members;
    const auto position = std::ranges::lower_bound(members, member.id, {}, &SubscribedMember::id);
    if (position == members.end() || position->id != member.id) members.insert(position, std::move(member));
  }
  std::shared_ptr<const std::vector<Uuid>> random_topics() {
    std::vector<Uuid> topics;
    for (const auto& [id, partitions] : input_.partition_counts)
      if (same_subscriptions_ || pick(2) == 0) topics.push_back(id);
    return std::make_shared<const std::vector<Uuid>>(std::move(topics));
  }

  std::mt19937 random_;
  bool same_subscriptions_;
  AssignorInput input_;
};

using Partition = std::pair<Uuid, int32_t>;

// Maps each partition to the index of its owner. Fails if a partition has several owners, or an owner that does not
// subscribe to the topic.
std::map<Partition, std::size_t> owners_in(const AssignorInput& input, const std::vector<PartitionsPtr>& assignment) {
  std::map<Partition, std::size_t> owners;
  for (std::size_t i = 0; i < assignment.size(); ++i) {
    for (const auto& [topic, partitions] : *assignment[i]) {
      EXPECT_THAT(*input.members[i].topics, ::testing::Contains(topic));
      EXPECT_FALSE(partitions.empty());
      EXPECT_TRUE(std::ranges::is_sorted(partitions));
      for (const int32_t partition : partitions) EXPECT_TRUE(owners.emplace(Partition(topic, partition), i).second);
    }
  }
  return owners;
}

void check_owners(const AssignorInput& input, const std::vector<PartitionsPtr>& assignment) {
  ASSERT_EQ(assignment.size(), input.members.size());
  std::set<Uuid> subscribed;
  for (const SubscribedMember& member : input.members) subscribed.insert(member.topics->begin(), member.topics->end());
  std::size_t partitions = 0;
  for (const Uuid& topic : subscribed) partitions += static_cast<std::size_t>(input.partition_counts.at(topic));
  EXPECT_EQ(owners_in(input, assignment).size(), partitions);
}

// Checks balance: no partition's owner has two or more partitions more than another subscriber of the topic. Checks
// stickiness: a partition moved only if that improved the balance, that is, its new owner ends up with no more
// partitions than its previous owner.
void check_balance(const AssignorInput& input, const std::vector<PartitionsPtr>& assignment) {
  for (const auto& [partition, owner] : owners_in(input, assignment)) {
    const std::size_t load = size_of(*assignment[owner]);
    for (std::size_t i = 0; i < assignment.size(); ++i) {
      if (i == owner || !has(*input.members[i].topics, partition.first)) continue;
      const std::size_t other_load = size_of(*assignment[i]);
      EXPECT_LE(load, other_load + 1);
      const auto previous = input.members[i].current->find(partition.first);
      if (previous != input.members[i].current->end() && has(previous->second, partition.second)) {
        EXPECT_LE(load, other_load);
      }
    }
  }
}

// With homogeneous subscriptions the minimum number of moves is known: members keep their partitions up to their quota,
// and the larger quotas go to the members that own the most.
void check_minimal_moves(const AssignorInput& input, const std::vector<PartitionsPtr>& assignment) {
  std::vector<std::size_t> loads;
  std::size_t kept = 0;
  std::size_t partitions = 0;
  for (std::size_t i = 0; i < assignment.size(); ++i) {
    partitions += size_of(*assignment[i]);
    std::size_t& load = loads.emplace_back();
    for (const auto& [topic, before] : *input.members[i].current) {
      if (input.partition_counts.contains(topic)) load += before.size();
      const auto after = assignment[i]->find(topic);
      if (after == assignment[i]->end()) continue;
      kept += static_cast<std::size_t>(
          std::ranges::count_if(before, [&](int32_t partition) { return has(after->second, partition); }));
    }
  }
  std::ranges::sort(loads, std::greater<>());
  std::size_t max_kept = 0;
  for (std::size_t i = 0; i < loads.size(); ++i)
    max_kept += std::min(loads[i], partitions / loads.size() + (i < partitions % loads.size() ? 1 : 0));
  EXPECT_EQ(kept, max_kept);
}

std::string describe(const AssignorInput& input) {
  std::ostringstream text;
  for (const auto& [topic, partitions] : input.partition_counts)
    text << topic.to_string() << ": " << partitions << "\n";
  for (const SubscribedMember& member : input.members)
    text << member.id << " subscribes to " << member.topics->size() << ", has " << size_of(*member.current) << "\n";
  return text.str();
}

TEST(Assignors, invariants_hold_under_random_group_changes) {
  for (uint32_t seed = 0; seed < rounds_for_test(150) && !HasFailure(); ++seed) {
    const bool same_subscriptions = seed % 2 == 0;
    RandomGroup group(seed, same_subscriptions);
    for (int step = 0; step < 12 && !HasFailure(); ++step) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", step " + std::to_string(step) + "\n" + describe(group.input()));
      check_owners(group.input(), assign(Assignor::range, group.input()));
      const std::vector<PartitionsPtr> assignment = assign(Assignor::uniform, group.input());
      check_owners(group.input(), assignment);
      check_balance(group.input(), assignment);
      if (same_subscriptions) check_minimal_moves(group.input(), assignment);
      group.accept(assignment);
      EXPECT_EQ(assign(Assignor::uniform, group.input()), assignment)
          << "unchanged assignments must be returned as the same pointers";
      for (int changes = 1 + step % 3; changes > 0; --changes) group.change();
    }
  }
}

}  // namespace
}  // namespace moldau::groups
