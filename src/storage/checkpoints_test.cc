#include "storage/checkpoints.h"

#include <gtest/gtest.h>

namespace moldau::storage {
namespace {

TEST(Checkpoints, encoding_matches_kafka) {
  EXPECT_EQ(as_text(encode_partition_offsets({{"a b", 0, Offset(7)}, {"t", 12, Offset(9)}})),
            "0\n2\na b 0 7\nt 12 9\n");
  EXPECT_EQ(as_text(encode_partition_metadata(Uuid{1, 2})), "version: 0\ntopic_id: AAAAAAAAAAEAAAAAAAAAAg");
  LeaderEpochs epochs;
  epochs.assign(LeaderEpoch(0), Offset(0));
  epochs.assign(LeaderEpoch(3), Offset(8));
  EXPECT_EQ(as_text(encode_leader_epochs(epochs)), "0\n2\n0 0\n3 8\n");
}

TEST(Checkpoints, decodes_valid_files) {
  const auto offsets = decode_partition_offsets(as_bytes("0\n2\nx 1 5\ny 0 -1\n"));
  ASSERT_TRUE(offsets);
  EXPECT_EQ(*offsets, (std::vector<PartitionOffset>{{"x", 1, Offset(5)}, {"y", 0, Offset(-1)}}));
  EXPECT_TRUE(decode_leader_epochs(as_bytes(""))->entries().empty());
  EXPECT_EQ(*decode_partition_metadata(as_bytes("version: 0\ntopic_id: AAAAAAAAAAEAAAAAAAAAAg")), (Uuid{1, 2}));
}

TEST(Checkpoints, rejects_malformed_files) {
  for (const char* malformed :
       {"1\n0\n", "0\n", "0\nx\n", "0\n-1\n", "0\n2\nt 0 1\n", "0\n1\nt 0 1\nt 1 1\n", "0\n1\nt 0\n",
        "0\n1\nt zero 1\n", "0\n1\nt 0 1 1\n", "0\n1\nt 0 99999999999999999999\n"})
    EXPECT_FALSE(decode_partition_offsets(as_bytes(malformed))) << malformed;
  for (const char* malformed : {"0\n1\n-1 0\n", "0\n1\n1 -5\n", "0\n1\n1\n"})
    EXPECT_FALSE(decode_leader_epochs(as_bytes(malformed))) << malformed;
  for (const char* malformed : {"", "version: 1\ntopic_id: AAAAAAAAAAEAAAAAAAAAAg", "version: 0\n",
                                "version: 0\ntopic_id: x", "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAA"})
    EXPECT_FALSE(decode_partition_metadata(as_bytes(malformed))) << malformed;
}

}  // namespace
}  // namespace moldau::storage
