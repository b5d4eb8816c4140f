#include "base/ip_address.h"

#include <gtest/gtest.h>

namespace moldau {
namespace {

bool is_in_subnet(std::string_view address, std::string_view subnet) {
  return parse_subnet(subnet).value().contains(parse_ip_address(address).value());
}

TEST(Subnet, contains_addresses_with_matching_prefix) {
  EXPECT_TRUE(is_in_subnet("10.1.2.3", "10.1.0.0/16"));
  EXPECT_FALSE(is_in_subnet("10.2.2.3", "10.1.0.0/16"));
  EXPECT_TRUE(is_in_subnet("10.1.2.3", "10.1.2.2/31"));
  EXPECT_FALSE(is_in_subnet("10.1.2.4", "10.1.2.2/31"));
  EXPECT_TRUE(is_in_subnet("10.1.2.3", "10.1.2.3/32"));
  EXPECT_TRUE(is_in_subnet("200.1.2.3", "0.0.0.0/0"));
  EXPECT_TRUE(is_in_subnet("fd00:1::5", "fd00::/8"));
  EXPECT_FALSE(is_in_subnet("fe00:1::5", "fd00::/8"));
  EXPECT_FALSE(is_in_subnet("10.1.2.3", "::/0"));
  EXPECT_FALSE(is_in_subnet("::1", "0.0.0.0/0"));
}

TEST(Subnet, rejects_invalid_cidr_notation) {
  for (const char* text : {"", "/", "10.0.0.0", "10.0.0.0/", "10.0.0.0/33", "10.0.0/8", "10.0.0.0/-1", "10.0.0.0/8/8",
                           "::/129", "example.com/8", "10.0.0.0/255.0.0.0"})
    EXPECT_FALSE(parse_subnet(text)) << text;
}

TEST(IpAddress, unmaps_ipv4_mapped_addresses) {
  EXPECT_EQ(parse_ip_address("::ffff:10.0.0.1")->unmapped(), parse_ip_address("10.0.0.1"));
  EXPECT_EQ(parse_ip_address("::fffe:10.0.0.1")->unmapped(), parse_ip_address("::fffe:10.0.0.1"));
}

TEST(IpAddress, leading_zeros_are_decimal) {
  EXPECT_TRUE(is_in_subnet("10.0.100.9", "010.000.100.009/32"));
  EXPECT_TRUE(is_in_subnet("a00:a::", "00a00:0000a::0000/128"));
}

TEST(IpAddress, ignores_a_trailing_separator) {
  EXPECT_TRUE(is_in_subnet("10.0.0.1", "10.0.0.1./32"));
  EXPECT_TRUE(is_in_subnet("::1", "::1:/128"));
}

TEST(IpAddress, rejects_embedded_nul_and_oversized_input) {
  EXPECT_FALSE(parse_ip_address(std::string("10.0.0.1") + '\0'));
  EXPECT_FALSE(parse_ip_address(std::string(100, '1')));
  EXPECT_TRUE(parse_ip_address("ffff:ffff:ffff:ffff:ffff:ffff:255.255.255.255"));
}

}  // namespace
}  // namespace moldau
