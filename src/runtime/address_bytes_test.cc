#include "runtime/address_bytes.h"

#include <gtest/gtest.h>

namespace moldau::runtime {
namespace {

TEST(AddressBytes, are_in_network_order) {
  EXPECT_EQ(to_hex(address_bytes("10.0.1.255")), "0a0001ff");
  EXPECT_EQ(to_hex(address_bytes("::1")), "00000000000000000000000000000001");
  EXPECT_EQ(to_hex(address_bytes("2001:db8::ff00:42%eth0")), "20010db80000000000000000ff000042");
  EXPECT_EQ(to_hex(address_bytes("::ffff:10.0.0.1")), "00000000000000000000ffff0a000001");
  EXPECT_EQ(to_hex(address_bytes("1:2:3:4:5:6:7:8")), "00010002000300040005000600070008");
}

TEST(AddressBytes, are_empty_for_invalid_addresses) {
  for (const char* text :
       {"", "localhost", "1.2.3", "1.2.3.4.5", "256.1.1.1", "1:2", "1:2:3:4:5:6:7:8:9", "::g", ":::"})
    EXPECT_TRUE(address_bytes(text).empty()) << text;
}

}  // namespace
}  // namespace moldau::runtime
