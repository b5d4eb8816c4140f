#include "http/sum_partitions.h"

#include <gtest/gtest.h>

namespace moldau::http {
namespace {

MetricFamily make_lag_family(std::string name) {
  return {.name = std::move(name),
          .help = "",
          .kind = MetricKind::gauge,
          .samples = {{.labels = {{"group", "billing"}, {"topic", "orders"}, {"partition", "0"}}, .value = 7},
                      {.labels = {{"group", "billing"}, {"topic", "clicks"}, {"partition", "0"}}, .value = 1},
                      {.labels = {{"group", "billing"}, {"topic", "orders"}, {"partition", "1"}}, .value = 5}}};
}

TEST(SumPartitions, sums_lag_in_records_and_takes_maximum_of_lag_in_seconds) {
  std::vector<MetricFamily> families{make_lag_family("moldau_group_lag_records"),
                                     make_lag_family("moldau_group_lag_seconds")};
  sum_partitions(families);
  ASSERT_EQ(families[0].samples.size(), 2u);
  EXPECT_EQ(families[0].samples[0].labels, (MetricLabels{{"group", "billing"}, {"topic", "orders"}}));
  EXPECT_EQ(families[0].samples[0].value, 12);
  EXPECT_EQ(families[0].samples[1].value, 1);
  EXPECT_EQ(families[1].samples[0].value, 7);
}

}  // namespace
}  // namespace moldau::http
