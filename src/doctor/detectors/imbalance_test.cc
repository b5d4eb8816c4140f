#include <gtest/gtest.h>

#include "balancer/planner/model_for_test.h"
#include "doctor/detectors/detectors.h"

namespace moldau::doctor {
namespace {

TEST(Imbalance, does_not_advise_a_second_balancer) {
  balancer::ModelForTest model(2);
  model.add(10, {1});
  ClusterSnapshot snapshot;
  snapshot.balance.model = model;
  EXPECT_EQ(find_imbalance(snapshot).at(0).remedies.at(0), "moldau cluster balance");
  snapshot.balance.is_controller_balancing = true;
  EXPECT_TRUE(find_imbalance(snapshot).at(0).remedies.at(0).starts_with("The controller balances"));
}

}  // namespace
}  // namespace moldau::doctor
